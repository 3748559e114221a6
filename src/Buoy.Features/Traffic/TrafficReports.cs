using Buoy.Cluster.Controller;
using Buoy.Cluster.Parts;
using Buoy.Control;

namespace Buoy.Features.Traffic;

/// <summary>
/// What each member has last reported of its clients. Only what has come through the ring counts, so the status is the
/// same on all nodes. <see cref="TrafficHost"/> feeds it.
/// </summary>
internal sealed class TrafficReports(ClusterController controller, Action<byte[]> send)
{
    /// <summary>
    /// The maximum number of ports in one message, over all floating IPs. That keeps it well below the ring's size
    /// limit.
    /// </summary>
    private const int MaxPorts = 1000;

    public NodeReports<List<TrafficReport>> Nodes { get; } = new(controller.NodeId,
        new(RingMessageKind.Traffic, ControlJson.Default.ListTrafficReport), send, () => controller.HasAgreed)
    {
        KeepsOwn = true,
    };

    /// <summary>The nodes that have a floating IP and a built-in balancer behind it.</summary>
    public List<string> Serving => [.. Received.Where(static r => r.Ports is not null).Select(static r => r.Node)];

    /// <summary>The reports without what only a successor needs.</summary>
    public IEnumerable<TrafficReport> All => Received.Select(static r => r with
    {
        Ports = r.Ports?.Select(static p => p with { Regulars = null, Usual = null, Responds = null }).ToList(),
    });

    private IEnumerable<TrafficReport> Received => Nodes.ByNode.Values.SelectMany(static all => all);

    /// <summary>If there are too many ports, each floating IP reports only those in the worst state.</summary>
    public static List<TrafficReport> Bounded(List<TrafficReport> reports)
    {
        bool allPortsFit = reports.Sum(static r => r.Ports?.Count) <= MaxPorts;
        return allPortsFit ? reports : reports.ConvertAll(WithWorstPorts);

        TrafficReport WithWorstPorts(TrafficReport report) => report with
        {
            Ports = report.Ports?.OrderByDescending(static p => p.State).Take(MaxPorts / reports.Count).ToList(),
        };
    }
}
