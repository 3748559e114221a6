using Buoy.Linux.Processes;

namespace Buoy.Membership.Services;

/// <summary>What becomes of a process that failed: sam_overview(3).</summary>
public enum RecoveryPolicy
{
    /// <summary>The process is terminated and not restarted.</summary>
    Quit,

    /// <summary>The process is terminated and restarted.</summary>
    Restart,
}

/// <summary>The state of a managed process.</summary>
public enum AvailabilityState
{
    /// <summary>
    /// The process is registered, but its health is not being checked. If it exits, it is not recovered.
    /// </summary>
    Stopped,

    /// <summary>The process has asked to start, and must wait until the node is quorate.</summary>
    WaitingForQuorum,

    /// <summary>The process must report that it is alive once per interval.</summary>
    Running,

    /// <summary>The process was sent its warning signal, and is killed one interval later.</summary>
    Warned,

    /// <summary>The process was killed or has exited. It is restarted if its policy says so.</summary>
    Failed,
}

/// <summary>A process and how it is kept available.</summary>
/// <param name="Name">Its name on this node. After a restart it registers under the same name.</param>
/// <param name="ProcessId">The process ID of its current instance.</param>
/// <param name="NeedsQuorum">If true, it starts only on a quorate node, and losing quorum counts as a failure.</param>
/// <param name="IntervalMs">
/// The interval between health reports, and between the warning and the kill. With 0, no reports are required.
/// </param>
/// <param name="WarnSignal">The number of the warning signal, such as 15 for SIGTERM.</param>
/// <param name="Command">The command that restarts it: an absolute path and arguments.</param>
public sealed record ManagedProcess(
    string Name, uint ProcessId, RecoveryPolicy Policy, bool NeedsQuorum, int IntervalMs, int WarnSignal,
    IReadOnlyList<string> Command);

/// <summary>Performs the actions of the <see cref="AvailabilityManager"/>.</summary>
public interface IAvailabilitySink
{
    /// <summary>Send a signal.</summary>
    void Signal(string name, uint processId, int signal);

    /// <summary>Restarts the process. Report its PID with <see cref="AvailabilityManager.Started"/>.</summary>
    void Start(string name, IReadOnlyList<string> command, int instance);

    /// <summary>Notifies the process that it may start its work. Its health is checked from then on.</summary>
    void MayRun(string name);
}

/// <summary>
/// The pure core of the availability manager, which works like Corosync's SAM. A local process registers, starts, and
/// periodically reports that it is alive. If it exits, misses its interval, or loses a quorum that it needs, it is
/// recovered by its policy: it is warned, killed one interval later, and restarted. All times are in ms of the caller's
/// clock.
/// </summary>
public sealed class AvailabilityManager(IAvailabilitySink sink)
{
    /// <summary>
    /// The minimum time between two starts, so that a process that dies at once does not hog the CPU.
    /// </summary>
    public const int RestartEveryMs = 1000;

    private readonly SortedDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private bool _quorate;

    private sealed class Entry(ManagedProcess process)
    {
        public ManagedProcess Process { get; set; } = process;
        public AvailabilityState State { get; set; }
        public int Instance { get; set; } = 1;
        public long Alive { get; set; }
        public long Deadline { get; set; } = long.MaxValue;

        /// <summary>True if the failed process has exited, and waits to be restarted.</summary>
        public bool Ended { get; set; }
        public long LastStart { get; set; } = long.MinValue / 2;
    }

    /// <summary>When <see cref="OnTimers"/> must be called.</summary>
    public long NextDeadline => _entries.Values.Select(e => e.Deadline).DefaultIfEmpty(long.MaxValue).Min();

    /// <summary>The processes, with their state and the time of their last health report.</summary>
    public IEnumerable<(ManagedProcess Process, AvailabilityState State, int Instance, long Alive)> Processes =>
        _entries.Values.Select(e => (e.Process, e.State, e.Instance, e.Alive));

    /// <summary>
    /// Registers a process. Returns its instance number, which is 1 before any restart, or the reason for refusing it.
    /// </summary>
    public (int Instance, string? Problem) Register(long now, ManagedProcess process)
    {
        string? problem = RegistrationProblem(process);
        if (problem is not null)
        {
            return (0, problem);
        }

        if (_entries.TryGetValue(process.Name, out var again))
        {
            again.Process = process;
            again.State = AvailabilityState.Stopped;
            again.Deadline = long.MaxValue;
            again.Ended = false;
        }
        else
        {
            again = new Entry(process);
            _entries[process.Name] = again;
        }

        again.Alive = now;
        return (again.Instance, null);
    }

    private string? RegistrationProblem(ManagedProcess process)
    {
        if (process.Name.Length is 0 or > 64)
        {
            return "a name has 1 to 64 characters";
        }

        if (process.IntervalMs < 0)
        {
            return "an interval is 0 or more";
        }

        if (process.WarnSignal is < 1 or > 64)
        {
            return $"{process.WarnSignal} is not a signal number";
        }

        if (process.Policy == RecoveryPolicy.Restart && (process.Command.Count == 0 || process.Command[0][..1] != "/"))
        {
            return "to be restarted it needs a command with an absolute path";
        }

        if (_entries.TryGetValue(process.Name, out var existing) && existing.State != AvailabilityState.Failed)
        {
            return $"'{process.Name}' is registered by process {existing.Process.ProcessId}";
        }

        return null;
    }

    /// <summary>
    /// Starts the health checks of a process (sam_start), at once or, if it needs quorum, when the node is quorate.
    /// </summary>
    public void Begin(long now, string name)
    {
        if (_entries.TryGetValue(name, out var e) && e.State == AvailabilityState.Stopped)
        {
            e.State = AvailabilityState.WaitingForQuorum;
            if (_quorate || !e.Process.NeedsQuorum)
            {
                Run(now, e);
            }
        }
    }

    /// <summary>Records a health report of a process (sam_hc_send).</summary>
    public void Alive(long now, string name)
    {
        if (_entries.TryGetValue(name, out var e) && e.State == AvailabilityState.Running)
        {
            e.Alive = now;
            Arm(now, e);
        }
    }

    /// <summary>Stops the health checks of a process (sam_stop). It is not recovered after that.</summary>
    public void Stop(string name)
    {
        if (_entries.TryGetValue(name, out var e) && e.State != AvailabilityState.Failed)
        {
            e.State = AvailabilityState.Stopped;
            e.Deadline = long.MaxValue;
        }
    }

    /// <summary>Records the PID of a process that was restarted.</summary>
    public void Started(string name, uint processId)
    {
        if (_entries.TryGetValue(name, out var e))
        {
            e.Process = e.Process with { ProcessId = processId };
        }
    }

    /// <summary>Called when a process has exited for any reason, or could not be started.</summary>
    public void Ended(long now, string name, uint processId)
    {
        if (!_entries.TryGetValue(name, out var e) || e.Process.ProcessId != processId)
        {
            return;
        }

        if (e.State is AvailabilityState.Stopped or AvailabilityState.WaitingForQuorum
            || e.Process.Policy == RecoveryPolicy.Quit)
        {
            _entries.Remove(name);
            return;
        }

        e.State = AvailabilityState.Failed;
        e.Ended = true;
        e.Deadline = Math.Max(now, e.LastStart + RestartEveryMs);
        OnTimers(now);
    }

    /// <summary>Called when the node gains or loses quorum.</summary>
    public void OnQuorum(long now, bool quorate)
    {
        _quorate = quorate;
        foreach (var e in _entries.Values.Where(e => e.Process.NeedsQuorum).ToList())
        {
            if (quorate && e.State == AvailabilityState.WaitingForQuorum)
            {
                Run(now, e);
            }
            else if (!quorate && e.State == AvailabilityState.Running)
            {
                Recover(now, e);
            }
        }
    }

    /// <summary>Handles the deadlines that have passed: it warns, kills or restarts processes.</summary>
    public void OnTimers(long now)
    {
        foreach (var e in _entries.Values.Where(e => e.Deadline <= now).ToList())
        {
            e.Deadline = long.MaxValue;
            switch (e.State)
            {
                case AvailabilityState.Running:
                    Recover(now, e);
                    break;
                case AvailabilityState.Warned:
                    e.State = AvailabilityState.Failed;
                    sink.Signal(e.Process.Name, e.Process.ProcessId, ProcessControl.SigKill);
                    break;
                case AvailabilityState.Failed when e.Ended:
                    e.Ended = false;
                    e.LastStart = now;
                    e.Instance++;
                    sink.Start(e.Process.Name, e.Process.Command, e.Instance);
                    break;
                default:
                    break;
            }
        }
    }

    private void Run(long now, Entry e)
    {
        e.State = AvailabilityState.Running;
        e.Alive = now;
        Arm(now, e);
        sink.MayRun(e.Process.Name);
    }

    private static void Arm(long now, Entry e) =>
        e.Deadline = e.Process.IntervalMs > 0 ? now + e.Process.IntervalMs : long.MaxValue;

    private void Recover(long now, Entry e)
    {
        e.State = AvailabilityState.Warned;
        e.Deadline = now + e.Process.IntervalMs;
        sink.Signal(e.Process.Name, e.Process.ProcessId, e.Process.WarnSignal);
    }
}
