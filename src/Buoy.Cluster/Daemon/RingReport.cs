using Buoy.Control;
using Buoy.Membership;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Daemon;

/// <summary>Builds a daemon's report of members, quorum and takeovers. The simulator's checks read it too.</summary>
internal static class RingReport
{
    public static MembershipReport Of(
        IClusterEngine engine, DaemonCore core, AddressNode? addresses, Func<uint, string?, string> nameOf)
    {
        var s = engine.Status;
        bool quorate = core.Witness.IsQuorate ?? s.Quorate;
        var flags = s.Flags;
        if (quorate != s.Quorate)
        {
            var otherFlags = s.Flags.Where(static f => f != "Quorate");
            flags = quorate ? [.. otherFlags, "Quorate"] : [.. otherFlags];
        }

        return new MembershipReport
        {
            NodeId = engine.LocalNodeId, NodeName = engine.LocalNodeName, ClusterName = engine.ClusterName,
            Transport = s.Transport, RingSeq = s.RingId.Seq, RingRep = s.RingId.Rep, State = s.State,
            Quorate = quorate, QuorumProvider = "corosync_votequorum", ExpectedVotes = s.ExpectedVotes,
            HighestExpected = s.HighestExpected, TotalVotes = s.TotalVotes, Quorum = s.Quorum, Counters = s.Counters,
            Dispensable = s.Dispensable,
            IsKeyless = engine.IsKeyless,
            Flags = flags,
            Members = [.. s.Nodes.Select(n => new MemberReport(
                n.NodeId, nameOf(n.NodeId, n.Name), n.Votes, n.Present, n.NodeId == engine.LocalNodeId, n.Addresses))],
            Links = [.. s.Links.Select(l => new LinkReport(l.LinkId, TransportOf(s, l.LinkId), l.Address,
                [.. l.Peers.Select(p => new LinkPeerReport(
                    p.NodeId, p.State, s.LinkMtus.GetValueOrDefault((l.LinkId, p.NodeId))))]))],
            Takeovers = addresses?.Outlooks().Select(o => new TakeoverReport(o.Resource, nameOf(o.Node, null),
                o.Outlook.Ms, o.Outlook.Obstacle, addresses.Plans.GetValueOrDefault(o.Resource).NoEarly is not null))
                .ToList(),
            Serving = addresses?.Hosts.Select(h => (h.Resource, Node: addresses.ServerOf(h.Resource)))
                .Where(static a => a.Node is not null)
                .ToDictionary(static a => a.Resource, a => nameOf(a.Node!.Value, null)),
            Refused = [.. s.Refused.Select(static r => new RefusedSender(r.Address, r.IsKey))],
            Device = s.Device is { } device ? new DeviceReport(device.Short, device.Long) : null,
            Witness = core.Witness.Report(id => nameOf(id, null)),
        };
    }

    private static string TransportOf(EngineStatus ring, int link)
    {
        if (link == ring.SpareLink)
        {
            return "udp (spare)";
        }

        return ring.Transport.Replace("knet", "udp");
    }
}
