using System.Globalization;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// Balancers that run on a node which may have to answer at once (<see cref="EarlyAddresses"/>). They check their
/// servers and know their names, but do not listen. The resource's start takes such a process over as it is.
/// <code>
/// (none) --wanted--> waits --the holder is silent--> listens --started by the cluster--> (the agent's)
///   ^                  |  ^----- it is back -----------+
///   +-- not wanted; its files are loaded anew; it ended --
/// </code>
/// </summary>
/// <param name="spawn">Starts the balancer of a resource; null: not now.</param>
internal sealed class StandbyBalancers(
    EventLoop loop, string folder, Func<string, BalancerProcess?> spawn, Action<string, string> log) : IDisposable
{
    private const string FileEnd = ".standby";
    /// <summary>The signal at which a balancer that waits begins to listen.</summary>
    public const int Begin = 21;

    private const int SigTtou = 22, AgainMs = 10_000, AtOnceMs = 100, FirstReminderMs = 10;

    /// <summary>So long a signal may wait for a process that gets no processor time.</summary>
    private const int SignalMs = 2000;
    private readonly Dictionary<string, Standby> _there = [];
    private HashSet<string> _wanted = [];
    private EventLoop.LoopTimer? _next;
    private bool _looked;

    private sealed class Standby(BalancerProcess process)
    {
        public BalancerProcess Process { get; } = process;

        public bool IsReady { get; set; }

        public bool Ends { get; set; }

        /// <summary>When it was last told to wait again.</summary>
        public long? PausedAt { get; set; }

        public EventLoop.LoopTimer? Reminder { get; set; }
    }

    /// <summary>These resources' balancers are to wait here; no others.</summary>
    public void Want(IEnumerable<string> resources)
    {
        _wanted = [.. resources.Where(static r => r.Length > 0)];
        foreach (var (resource, standby) in _there.Where(t => !_wanted.Contains(t.Key)).ToArray())
        {
            End(standby);
        }

        Plan(AtOnceMs);
    }

    /// <summary>It could answer within a moment.</summary>
    public bool IsReady(string resource) => _there.TryGetValue(resource, out var s)
        && s is { IsReady: true, Ends: false } && s.Process.HangsForMs is null;

    /// <summary>It listens from now on, or waits again.</summary>
    public void Listen(string resource, bool listens)
    {
        if (resource is not null && _there.TryGetValue(resource, out var s))
        {
            s.Reminder?.Cancel();
            if (listens)
            {
                TellToListen(s, FirstReminderMs);
            }
            else
            {
                s.PausedAt = EventLoop.Now;
                s.Process.Signal(SigTtou);
            }
        }
    }

    /// <summary>The resource was loaded anew: what waits is started from the present files.</summary>
    public void Renew(string resource)
    {
        if (_there.TryGetValue(resource, out var s))
        {
            End(s);
        }
    }

    /// <summary>Hands the process over, which listens from now on; null: none is ready.</summary>
    public BalancerProcess? Take(string resource)
    {
        if (!IsReady(resource))
        {
            Renew(resource);
            return null;
        }

        Listen(resource, true);
        _there.Remove(resource, out var s);
        File.Delete(FileOf(resource));
        return s!.Process;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _next?.Cancel();
        foreach (var (resource, s) in _there)
        {
            s.Process.Signal(PidFd.SigTerm);
            s.Process.Dispose();
            File.Delete(FileOf(resource));
        }

        _there.Clear();
        _wanted = [];
    }

    /// <summary>Signals that wait have no order: soon after a pause it is told more than once.</summary>
    private void TellToListen(Standby s, int againMs)
    {
        if (!s.Ends && s.Process.Signal(Begin) && EventLoop.Now - s.PausedAt < SignalMs)
        {
            s.Reminder = loop.Schedule(againMs, () => TellToListen(s, 2 * againMs));
        }
    }

    private static void End(Standby s)
    {
        s.Ends = true;
        s.Process.Signal(PidFd.SigTerm);
    }

    private string FileOf(string resource) =>
        Path.Combine(folder, "balancer-" + resource.Replace('/', '-') + FileEnd);

    private void Plan(int ms)
    {
        _next?.Cancel();
        _next = _wanted.All(_there.ContainsKey) ? null : loop.Schedule(ms, Look);
    }

    private void Look()
    {
        EndLeftovers();
        foreach (string resource in _wanted.Where(r => !_there.ContainsKey(r)))
        {
            if (spawn(resource) is { } process)
            {
                Add(resource, process);
            }
        }

        Plan(AgainMs);
    }

    private void Add(string resource, BalancerProcess process)
    {
        var s = _there[resource] = new Standby(process);
        File.WriteAllText(FileOf(resource), process.Pid.ToString(CultureInfo.InvariantCulture));
        process.BecameReady += () => s.IsReady = true;
        process.Ended += words =>
        {
            if (!_there.TryGetValue(resource, out var there) || there != s)
            {
                return;
            }

            _there.Remove(resource);
            File.Delete(FileOf(resource));
            if (!s.Ends)
            {
                log(resource, $"the balancer that waits here for an early takeover ended: {words}");
            }

            Plan(s.Ends ? AtOnceMs : AgainMs);
        };
    }

    /// <summary>Those of a daemon that was killed: nobody would ever ask them to listen.</summary>
    private void EndLeftovers()
    {
        if (_looked || !Directory.Exists(folder))
        {
            return;
        }

        _looked = true;
        foreach (string file in Directory.GetFiles(folder, "balancer-*" + FileEnd))
        {
            using var left = BalancerProcess.Adopt(loop, file, ["-db"], int.MaxValue);
            left?.Signal(PidFd.SigTerm);
            File.Delete(file);
        }
    }
}
