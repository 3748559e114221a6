using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Membership.Configuration;

namespace Buoy.Cluster.Host;

/// <summary>
/// Raises the daemon's scheduling priority as the <c>system</c> section of corosync.conf(5) asks. Only the loop's
/// thread is raised, so that what it starts has normal priority. The default is a nice value, and not real-time as in
/// Corosync: a daemon that also runs the scheduler and agents may need a processor for longer than others can wait.
/// </summary>
public static class DaemonPriority
{
    /// <summary>The process list of the root cgroup, in cgroup v2 and in v1's cpu controller.</summary>
    private static readonly string[] s_rootGroups = ["/sys/fs/cgroup/cgroup.procs", "/sys/fs/cgroup/cpu/cgroup.procs"];

    /// <summary>
    /// Sets the calling thread's priority. Returns a line for the log if something was refused, otherwise null.
    /// </summary>
    public static string? Take(SystemSettings settings)
    {
        string? moved = settings.RootGroup == RootGroupUse.Yes ? MoveToRootGroup() : null;
        if (settings.RoundRobin != true)
        {
            if (TrySetNice(settings.Nice))
            {
                return moved;
            }

            return $"priority: a nice value of {settings.Nice} was not granted; {moved}".TrimEnd(' ', ';');
        }

        int errno = RealTime.UseRoundRobin();
        if (errno != 0 && settings.RootGroup == RootGroupUse.Auto)
        {
            moved = MoveToRootGroup();
            errno = RealTime.UseRoundRobin();
        }

        if (errno == 0)
        {
            return moved;
        }

        // Fall back to the highest normal priority, as Corosync does.
        _ = TrySetNice(SystemSettings.MinNice);
        return $"sched_rr: {new LinuxException("sched_setscheduler", errno).Message}; a nice value of "
            + $"{SystemSettings.MinNice} takes its place; {moved}".TrimEnd(' ', ';');
    }

    private static bool TrySetNice(int nice) => ProcessControl.RaisePriority(nice);

    private static string? MoveToRootGroup()
    {
        try
        {
            if (Array.Find(s_rootGroups, File.Exists) is not { } list)
            {
                return "move_to_root_cgroup: there are no control groups at /sys/fs/cgroup";
            }

            File.WriteAllText(list, $"{Environment.ProcessId}\n");
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"move_to_root_cgroup: {e.Message}";
        }
    }
}
