using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Control;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Ends a view that has a member whose release is too old. One side exits, and the side that serves goes on. Leaving
/// the old member out of the ring would not do: alone it may have quorum, and would fence the node that serves.
/// </summary>
internal static class ReleaseGate
{
    /// <summary>How much the clients depend on a member.</summary>
    private enum Service
    {
        Starting,
        Established,
        RunsResources,
        AnswersArp,
    }

    public static bool IsTooOld(StateMessage member) => SupportedReleases.IsTooOld(member.DcVersion);

    /// <summary>Makes the old members exit, or else this node.</summary>
    /// <param name="states">The states of all members, of which at least one is too old.</param>
    public static void Separate(
        ControllerContext context, ClusterView view, IReadOnlyDictionary<uint, StateMessage> states)
    {
        var old = states.Where(static member => IsTooOld(member.Value)).ToList();
        List<MemberRelease> found =
            [.. old.Select(static m => new MemberRelease(m.Value.Name, m.Value.DcVersion.Split('-')[0]))];

        // Members that this node has just met do not count, because they may have worked with the old ones until now.
        var ownSide = states.Except(old).Where(m => m.Key == context.NodeId || !view.Came.Contains(m.Key));
        var oldService = old.Max(static m => ServiceOf(m.Value));
        bool servesMore = ownSide.Max(static m => ServiceOf(m.Value)) > oldService;

        // After a stop of all nodes, one that was forgotten must not send the majority away.
        bool isIdle = states.Values.All(static member => ServiceOf(member) < Service.RunsResources);
        bool outvotesIdleNodes = isIdle && states.Count > 2 * old.Count;
        if (servesMore || outvotesIdleNodes)
        {
            context.Log(new LogEvent.OldMembersExpelled(found));
            context.Effects.AddRange(old.Select(static member => new ExpelMember(member.Key)));
            return;
        }

        context.Log(new LogEvent.ClusterTooOld(found));
        context.Effects.Add(new LeaveAndExit(WatchdogRules.FencedStatus));
    }

    private static Service ServiceOf(StateMessage member)
    {
        if (member.Speaks)
        {
            return Service.AnswersArp;
        }

        if (RunsResources(member))
        {
            return Service.RunsResources;
        }

        return member.Established ? Service.Established : Service.Starting;
    }

    private static bool RunsResources(StateMessage member)
    {
        try
        {
            var node = XElement.Parse(member.NodeState ?? "<node_state/>");
            return node.Descendants("lrm_resource").Any(resource => LrmHistory.RanLast(node, resource.Id ?? ""));
        }
        catch (XmlException)
        {
            return false;
        }
    }
}
