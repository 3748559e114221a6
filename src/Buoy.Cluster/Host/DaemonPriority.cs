using Buoy.Linux;
using Buoy.Membership.Configuration;

namespace Buoy.Cluster.Host;

/// <summary>
/// How this daemon goes before other programs: system {} of corosync.conf(5). Only the loop's thread does, so that what
/// it starts is ordinary. Where the file says nothing it is nice, not real-time as Corosync would be: a daemon that
/// also schedules and executes may need a processor for longer than others can wait for it.
/// </summary>
public static class DaemonPriority
{
    /// <summary>What the root of all control groups lists: v2, and v1 with its processor controller.</summary>
    private static readonly string[] s_rootGroups = ["/sys/fs/cgroup/cgroup.procs", "/sys/fs/cgroup/cpu/cgroup.procs"];

    /// <summary>Takes it for the calling thread; a line for the log where not all was granted, else null.</summary>
    public static string? Take(SystemSettings settings)
    {
        string? moved = settings.RootGroup == RootGroupUse.Yes ? MoveToRootGroup() : null;
        if (settings.RoundRobin != true)
        {
            if (Be(settings.Nice))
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

        // As Corosync: the highest ordinary priority in its place.
        _ = Be(SystemSettings.MinNice);
        return $"sched_rr: {new LinuxException("sched_setscheduler", errno).Message}; a nice value of "
            + $"{SystemSettings.MinNice} takes its place; {moved}".TrimEnd(' ', ';');
    }

    private static bool Be(int nice) => ProcessControl.GoFirst(nice);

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
