using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Linux;
using Buoy.Shell.Top;

namespace Buoy.Features.Apply;

/// <summary>Commits what <see cref="RuntimeRecords"/> finds among the edits of one resource.</summary>
internal sealed class RuntimeRecorder(ApplyServices services, ApplyHost host, string runDirectory)
{
    /// <summary>The command may follow the edit. Most edits never get one, so the pause grows.</summary>
    private const int FirstPauseMs = 1000, LastPauseMs = 60_000, AskMs = 5000;

    /// <summary>By path: the stamp of a command that a later write of the file has overruled.</summary>
    private readonly Dictionary<string, long> _overruled = [];
    private List<ChangedFile> _edits = [];
    private long _notBefore;
    private int _pauseMs = FirstPauseMs;
    private bool _isBusy;

    /// <summary>Called once a second.</summary>
    public void Observe(BalancerSetup setup, List<ChangedFile> edits)
    {
        if (!edits.SequenceEqual(_edits))
        {
            _edits = edits;
            _notBefore = 0;
            _pauseMs = FirstPauseMs;
        }

        if (_isBusy || EventLoop.Now < _notBefore || edits.TrueForAll(static edit => edit.IsConfiguration))
        {
            return;
        }

        if (RuntimeRecords.Touched(services.Hub[setup.Name]) is not [_, ..] touched)
        {
            return;
        }

        _isBusy = true;
        var newBuilder = services.Builder(setup);
        string socket = Path.Combine(runDirectory, $"balancer-{setup.Resource}.sock");
        string? Ask(string command) => BalancerState.Call(socket, command, AskMs);
        services.Worker.Run(() => new RuntimeRecords(newBuilder(), Ask).Matching(edits, touched),
            files => Commit(setup, files), _ => Rest());
    }

    private void Commit(BalancerSetup setup, List<ChangedFile> files)
    {
        var times = RuntimeRecords.CommandTimes(services.Hub[setup.Name], files);
        var overruled = times.Intersect(_overruled).Select(static command => command.Key).ToList();
        overruled.ForEach(path => times.Remove(path));

        // A reload may have dropped a command meanwhile.
        bool HasCommand(string path) =>
            times.ContainsKey(path) || times.Keys.Any(named => RuntimeRecords.IsBeside(path, named));
        var digests = files.Where(file => HasCommand(file.Path) && !overruled.Contains(file.Path))
            .ToDictionary(static file => file.Path, static file => file.Digest);
        if (digests.Count == 0)
        {
            Rest();
            return;
        }

        host.Run(new ApplyRequest { Records = digests, CommandTimes = times }, (_, end) =>
        {
            foreach (string path in end.PutBack ?? [])
            {
                _overruled[path] = times[path];
                services.LogWrite($"left {path} uncommitted: a node got the served file again after its command");
            }

            Rest();
        });
    }

    private void Rest()
    {
        _isBusy = false;
        _notBefore = EventLoop.Now + _pauseMs;
        _pauseMs = Math.Min(2 * _pauseMs, LastPauseMs);
    }
}
