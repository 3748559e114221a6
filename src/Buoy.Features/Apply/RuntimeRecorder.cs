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
        // A reload may have dropped the commands meanwhile.
        var times = RuntimeRecords.CommandTimes(services.Hub[setup.Name], files);
        if (times.Count == 0)
        {
            Rest();
            return;
        }

        var digests = files.ToDictionary(static file => file.Path, static file => file.Digest);
        host.Run(new ApplyRequest { Records = digests, CommandTimes = times }, (_, _) => Rest());
    }

    private void Rest()
    {
        _isBusy = false;
        _notBefore = EventLoop.Now + _pauseMs;
        _pauseMs = Math.Min(2 * _pauseMs, LastPauseMs);
    }
}
