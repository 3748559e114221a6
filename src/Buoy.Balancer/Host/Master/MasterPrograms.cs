using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host.Master;

/// <summary>
/// The processes of the program sections (configuration manual 3.7). They are treated like workers: a successful reload
/// signals the running ones and starts new ones, and a program that fails stops everything.
/// </summary>
/// <param name="loop">The master's event loop.</param>
/// <param name="messages">Receives the messages about started programs.</param>
/// <param name="prefix">The start of this program's argv, up to its own arguments.</param>
/// <param name="ended">Called when a program has exited, with its exit code and a description of the cause.</param>
internal sealed class MasterPrograms(
    EventLoop loop, Messages messages, IReadOnlyList<string> prefix, Action<MasterPrograms.Running, int, string> ended)
    : IDisposable
{
    private readonly List<Running> _all = [];

    /// <summary>A program's process.</summary>
    internal sealed class Running(string name, PidFd process)
    {
        /// <summary>The section's name.</summary>
        public string Name => name;

        /// <summary>The process's pidfd, which becomes readable when it has exited.</summary>
        public PidFd Process => process;

        /// <summary>Whether a reload has succeeded since it was started.</summary>
        public bool Former { get; set; }

        /// <summary>The number of reloads since it was started.</summary>
        public int Reloads { get; set; }

        /// <summary>When it was started, ms of the loop's clock.</summary>
        public long Begun { get; } = EventLoop.Now;
    }

    /// <summary>
    /// The current programs in the order of the configuration, followed by the former ones, the newest first.
    /// </summary>
    public IEnumerable<Running> All => _all.Where(p => !p.Former).Concat(_all.Where(p => p.Former).Reverse());

    /// <summary>Called when a reload begins.</summary>
    public void CountReload() => _all.ForEach(p => p.Reloads++);

    /// <summary>Starts the programs of a newly loaded configuration, and marks the running ones as former.</summary>
    /// <param name="report">The new worker's report, which lists the programs.</param>
    /// <param name="masterSocket">The address of the master CLI, or null if there is none.</param>
    /// <param name="first">
    /// True at the first start, which also starts the programs that a reload does not restart.
    /// </param>
    public void Start(WorkerReport report, string? masterSocket, bool first)
    {
        _all.ForEach(p => p.Former = true);
        string[] environment =
            [.. report.Environment, .. masterSocket is null ? (string[])[] : [$"HAPROXY_MASTER_CLI={masterSocket}"]];
        foreach (var program in report.Programs.Where(p => first || p.StartOnReload))
        {
            try
            {
                var running = new Running(program.Name, ProgramStart.Start(program, prefix, environment));
                _all.Add(running);
                loop.Add(running.Process.Fd, PollEvents.Readable, _ => OnEnd(running));
                messages.Write(Severity.Notice, $"New program '{program.Name}' ({running.Process.Pid}) forked");
            }
            catch (LinuxException e)
            {
                messages.Write(Severity.Alert, $"[haproxy.main()] Cannot fork program '{program.Name}'. {e.Message}");
            }
        }
    }

    /// <summary>Signals the former ones, or all.</summary>
    public void Signal(int signal, bool formerOnly = false)
    {
        foreach (var p in _all.Where(p => p.Former || !formerOnly))
        {
            p.Process.Signal(signal);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _all.ForEach(p => p.Process.Dispose());

    private void OnEnd(Running program)
    {
        if (program.Process.TryReap() is not { } end)
        {
            return;
        }

        loop.Remove(program.Process.Fd);
        _all.Remove(program);
        program.Process.Dispose();
        int code = end.Signalled ? 128 + end.Code : end.Code;
        string how = end.Signalled ? ProcessControl.SignalText(end.Code) : "Exit";
        ended(program, code, how);
    }
}
