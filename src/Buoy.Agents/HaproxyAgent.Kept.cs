using System.Security.Cryptography;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// Balancers that the cluster has stopped because its address moves: they answer until the new one listens, and serve
/// their old connections to the end.
/// <code>
/// running --stop, the address moves--> kept --started again, same files--> running
///    |                                   \--no connection needs it--> USR1 --exit--> (none)
///    |                                   \--connections are to end--> TERM --exit--> (none)
///    \--reload, or a new one after a move: the next listens--> USR1, replaced --its connections end--> (none)
/// </code>
/// One that was replaced counts as kept as soon as the address moves: its connections are the address's too.
/// </summary>
internal sealed partial class HaproxyAgent
{
    /// <summary>Time for a soft stop: what is left then is no connection of the address.</summary>
    private const int SoftMs = 10_000;

    private readonly List<Kept> _kept = [];
    private readonly Dictionary<BalancerProcess, string> _files = [];
    private StandbyBalancers? _standby;
    private KeptMarks? _marks;

    private sealed record Kept(string ResourceId, BalancerProcess Process, string Files)
    {
        /// <summary>It was told to end.</summary>
        public bool Ending { get; set; }

        /// <summary>A younger one listens in its place on this node.</summary>
        public bool Replaced { get; set; }
    }

    /// <summary>An address of this node needs its balancer beyond its stop.</summary>
    public Func<bool> MayKeep { get; set; } = static () => false;

    /// <summary>An address that was stopped here still has, or may get, connections, or comes back.</summary>
    public Func<bool> StillNeeded { get; set; } = static () => false;

    /// <summary>Numbers of the processes that were kept.</summary>
    public IReadOnlyList<int> KeptProcesses => [.. _kept.Where(Leaves).Select(static k => k.Process.Pid)];

    private KeptMarks Marks => _marks ??= new KeptMarks(
        loop, options.StateDirectory, text => options.Log(new AgentLogLine("haproxy", "drain", true, text)));

    /// <summary>It is here for the connections of an address that has moved.</summary>
    private bool Leaves(Kept k) => !k.Ending && !(k.Replaced && _running.ContainsKey(k.ResourceId));

    /// <summary>
    /// Ends what was kept; <paramref name="done"/> is called when it is gone, at once where nothing has connections to
    /// lose.
    /// </summary>
    public void EndKept(int connections, Action done)
    {
        var left = _kept.Where(Leaves).ToList();
        int open = 0;
        foreach (var kept in left)
        {
            kept.Ending = true;
            if (connections > 0)
            {
                open++;
                kept.Process.Ended += _ => End();
                kept.Process.Signal(PidFd.SigTerm);
            }
            else
            {
                EndSoftly(kept.Process);
            }
        }

        if (open == 0)
        {
            done();
        }

        void End()
        {
            if (--open == 0)
            {
                done();
            }
        }
    }

    private void EndSoftly(BalancerProcess process)
    {
        const int sigUsr1 = 10;
        process.Signal(sigUsr1);
        _ = loop.Schedule(SoftMs, () => process.Signal(PidFd.SigTerm));
    }

    private void Keep(string resourceId, BalancerProcess process, HaproxyParameters p)
    {
        var kept = new Kept(resourceId, process, _files.GetValueOrDefault(process, ""));
        _kept.Add(kept);
        process.Ended += _ =>
        {
            _kept.Remove(kept);
            Marks.Remove(process.Pid);
        };
        Marks.Set(process.Pid);
        Forget(p.PidFile);
        _ = loop.Schedule(options.KeptLookMs, () => EndUnneeded(kept));
    }

    /// <summary>
    /// The address's own stop follows at once; where it does not, nobody needs what was kept. An address that is on its
    /// way back needs it: its clients would find the ports closed until the next balancer listens.
    /// </summary>
    private void EndUnneeded(Kept kept)
    {
        if (!_kept.Contains(kept) || kept.Ending)
        {
            return;
        }

        if (StillNeeded())
        {
            _ = loop.Schedule(options.KeptLookMs, () => EndUnneeded(kept));
            return;
        }

        kept.Ending = true;
        EndSoftly(kept.Process);
    }

    private Kept? Listening(string resourceId) =>
        _kept.LastOrDefault(k => k.ResourceId == resourceId && k is { Ending: false, Replaced: false });

    /// <summary>The balancer that was kept goes on, where it would be started from the same files.</summary>
    private bool Resume(AgentRequest request, HaproxyParameters p)
    {
        var kept = Listening(request.ResourceId);
        if (kept is null || kept.Files.Length == 0 || kept.Files != Files(p) || kept.Process.HangsForMs is not null)
        {
            return false;
        }

        _kept.Remove(kept);
        Marks.Remove(kept.Process.Pid);
        _running[request.ResourceId] = kept.Process;
        WritePidFile(request, p, kept.Process.Pid);
        return true;
    }

    /// <summary>Balancers that wait here for an early takeover of their address.</summary>
    public StandbyBalancers Standby => _standby ??= new StandbyBalancers(
        loop, options.StateDirectory, SpawnStandby,
        (resource, text) => options.Log(new AgentLogLine(resource, "standby", true, text)));

    private BalancerProcess? SpawnStandby(string resource)
    {
        if (_running.ContainsKey(resource) || _kept.Exists(k => k.ResourceId == resource)
            || Readiness.Known.FirstOrDefault(r => r.ResourceId == resource) is not { } request
            || HaproxyParameters.Read(request, options, out _) is not { } p
            || (p.BinPath is { } program && !IsOurs(program)) || !File.Exists(p.ConfFile))
        {
            return null;
        }

        p = p with { BinPath = null };
        try
        {
            var process = Spawn(request, p, null, standby: true);
            _files[process] = Files(p);
            process.Ended += words =>
            {
                _files.Remove(process);
                OnEnded(resource, process, p.PidFile, words);
            };
            return process;
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine(resource, "standby", true, e.Message));
            return null;
        }
    }

    /// <summary>The balancer that waited is the resource's now; one of other files hands its listeners over.</summary>
    private Step? Promote(AgentRequest request, HaproxyParameters p, BalancerProcess process, Action<Outcome> end)
    {
        if (_files.GetValueOrDefault(process, "") is not { Length: > 0 } files || files != Files(p))
        {
            return Launch(request, p, outcome =>
            {
                if (outcome is not { Rc: Ocf.Ok, Status: OperationStatus.Done })
                {
                    process.Signal(PidFd.SigTerm);
                }

                end(outcome);
            }, process);
        }

        _running[request.ResourceId] = process;
        Replace(request.ResourceId, process, p, null);
        WritePidFile(request, p, process.Pid);
        long begun = EventLoop.Now;
        void Look()
        {
            if (Listens(process.Pid) || EventLoop.Now - begun >= AliveMs)
            {
                _standIns.Note(request.ResourceId, process.Pid);
                end(new Outcome(Ocf.Ok));
            }
            else
            {
                // Of two signals that wait for a process without processor time the last need not be the last.
                process.Signal(StandbyBalancers.Begin);
                _ = loop.Schedule(ListenLookMs, Look);
            }
        }

        Look();
        return null;
    }

    /// <summary>
    /// A new balancer listens: what was kept of its resource, or ran until then, takes no more connections.
    /// </summary>
    private void Replace(string resourceId, BalancerProcess process, HaproxyParameters p, BalancerProcess? former)
    {
        _files[process] = Files(p);
        process.Ended += _ => _files.Remove(process);
        if (former is not null && former.Signal(0) && !_kept.Exists(k => k.Process == former))
        {
            var replaced = new Kept(resourceId, former, "");
            _kept.Add(replaced);
            former.Ended += _ => _kept.Remove(replaced);
        }

        foreach (var kept in _kept.Where(k => k.ResourceId == resourceId && k is { Ending: false, Replaced: false })
            .ToList())
        {
            kept.Replaced = true;
            const int sigUsr1 = 10;
            kept.Process.Signal(sigUsr1);
        }
    }

    /// <summary>The resource stops, and no address moves: nothing of it stays.</summary>
    private void EndReplaced(string resourceId)
    {
        foreach (var kept in _kept.Where(k => k.ResourceId == resourceId && k is { Ending: false, Replaced: true })
            .ToList())
        {
            kept.Ending = true;
            kept.Process.Signal(PidFd.SigTerm);
        }
    }

    /// <summary>
    /// What tells whether the same balancer would be started: its arguments and what its files say; empty: they cannot
    /// be read.
    /// </summary>
    private static string Files(HaproxyParameters p)
    {
        try
        {
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (string word in (string[])[p.BinPath ?? "", .. p.FileArguments()])
            {
                hash.AppendData(System.Text.Encoding.UTF8.GetBytes(word + "\0"));
                string[] files = Directory.Exists(word) ? [.. Directory.GetFiles(word).Order(StringComparer.Ordinal)]
                    : File.Exists(word) ? [word] : [];
                foreach (string file in files)
                {
                    hash.AppendData(File.ReadAllBytes(file));
                }
            }

            return Convert.ToHexString(hash.GetHashAndReset());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
