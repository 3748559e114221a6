using System.Globalization;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>
/// Plans the unfencing of a node by a fence device (meta attribute <c>provides=unfencing</c>), before any resource that
/// requires it is probed or started there (scheduler.md, "Fencing").
/// </summary>
internal sealed class Unfencing(Cluster cluster, Fencing fencing, OrderingTable orders)
{
    public void BeforeProbe(PlannedAction probe)
    {
        if (UnfencingFor(probe, required: true) is { } unfence)
        {
            orders.Relate(unfence, probe, OrderKinds.Sequence);
        }
    }

    public void BeforeStart(PlannedAction start, bool required)
    {
        if (UnfencingFor(start, start.Runnable) is { } unfence)
        {
            orders.Relate(unfence, start, OrderKinds.NeedThen);
        }
    }

    /// <summary>
    /// Returns the unfencing of the action's node, or null if the action needs none. It becomes required if the node
    /// has never been unfenced.
    /// </summary>
    private PlannedAction? UnfencingFor(PlannedAction action, bool required)
    {
        if (!cluster.NeedsUnfencing || !cluster.FencingOn || action.Node is not { Online: true, Unclean: false } node)
        {
            return null;
        }

        if (action.Resource is not { } leaf || (!leaf.IsFenceDevice && leaf.Requires != Requirement.Unfencing))
        {
            return null;
        }

        PlannedAction unfence = fencing.Plan(node, optional: true, null, "on");
        bool done = long.TryParse(
            node.Attribute("#node-unfenced"), NumberStyles.Integer, CultureInfo.InvariantCulture, out long at)
            && at > 0;
        if (!done && required && unfence.Optional && !node.ShuttingDown)
        {
            unfence.Optional = false;
            unfence.GiveReason($"required by {leaf.Id} {action.Task}");
        }

        return unfence;
    }
}
