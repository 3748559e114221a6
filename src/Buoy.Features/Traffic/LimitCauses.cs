using Buoy.Control;
using Buoy.Replication;

namespace Buoy.Features.Traffic;

/// <summary>
/// Adds the limits that the balancers have reached to a floating IP's report. A maxconn is often reached by design, so
/// it is named only where clients fail.
/// </summary>
internal static class LimitCauses
{
    /// <param name="listenerOf">The port of the listener that serves a port of the floating IP.</param>
    public static TrafficReport AddTo(TrafficReport report, List<ReachedLimits> limits, Func<int, int> listenerOf)
    {
        if (report.Ports is not { } ports)
        {
            return report;
        }

        bool lacksResponses = ports.Any(static p => p.State == PortState.NotAnswered || p.Drop is not null);
        return report with
        {
            Ports = [.. ports.Select(port => WithLimit(port, listenerOf(port.Port), limits))],
            WithoutPorts = ListOrNull(limits.SelectMany(static l => l.WithoutPorts)),
            Queueing = lacksResponses ? ListOrNull(limits.SelectMany(static l => l.Queueing)) : null,
        };
    }

    private static PortReport WithLimit(PortReport port, int listener, List<ReachedLimits> limits)
    {
        if (port.State != PortState.NotAccepted)
        {
            return port;
        }

        var full = limits.SelectMany(static l => l.Full).Where(f => f.Port == listener);
        return port with { Limit = full.Select(static f => f.Limit).FirstOrDefault() };
    }

    private static List<string>? ListOrNull(IEnumerable<string> names)
    {
        var list = names.ToList();
        return list.Count > 0 ? list : null;
    }
}
