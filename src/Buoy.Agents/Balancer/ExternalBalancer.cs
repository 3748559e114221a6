using Buoy.Linux.Processes;

namespace Buoy.Agents.Balancer;

/// <summary>A balancer that Pacemaker's script agent or systemd has started, before the cluster ran it.</summary>
public static class ExternalBalancer
{
    /// <summary>
    /// Returns the possible PID files. The usual script agent uses the pidfile of haproxy.cfg, or else one named after
    /// the resource.
    /// </summary>
    public static IEnumerable<string> PidFiles(string resource, string configuration) =>
    [
        .. from line in (File.Exists(configuration) ? DetachedDrain.TextOf(configuration) : "").Split('\n')
           where line.Contains("pidfile", StringComparison.Ordinal)
           let words = line.Split([' ', '\t', '\r', '"', '\''], StringSplitOptions.RemoveEmptyEntries)
           where words is ["pidfile", _, ..]
           select words[1],
        $"/run/{resource}.pid", $"/run/{BalancerContext.NameOf(resource)}.pid",
    ];

    /// <summary>
    /// Returns true if no daemon started this process. Every release of the daemon starts its balancers with -db.
    /// </summary>
    internal static bool Is(int pid) => ProcessArguments.Of(pid) is [_, ..] line && !line.Contains("-db");
}
