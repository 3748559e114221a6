using Buoy.Cib;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// Has a floating IP probed again when its address has changed. A passive node knows the parameters only from its last
/// operation, and would otherwise stand by for the old address.
/// </summary>
internal sealed class AddressChanges(ControllerContext context)
{
    private static readonly string[] Place = ["ip", "cidr_netmask", "nic", "port_map", "announce"];
    private Dictionary<string, string> _known = [];

    /// <summary>
    /// Called when the cluster is idle, because only then is it known whether the change has moved the floating IP away
    /// from this node.
    /// </summary>
    public void OnIdle()
    {
        var before = _known;
        _known = new CibResources(context.Cib.Root).Primitives.Where(static p => p.IsBuiltInFloatingIp)
            .DistinctBy(static p => p.Id).ToDictionary(static p => p.Id,
                static p => string.Join(' ', Place.SelectMany(p.Values, static (name, v) => $"{name}={v.Value}")));
        foreach (var (id, place) in _known)
        {
            if (before.GetValueOrDefault(id, place) != place
                && StatusWriter.FindNodeByName(context.Cib.Status, context.NodeName) is { } own
                && !LrmHistory.RanLast(own, id) && !StatusWriter.CannotStop(own, id))
            {
                context.Send(new CleanupMessage(0, 0, id, context.NodeName));
            }
        }
    }
}
