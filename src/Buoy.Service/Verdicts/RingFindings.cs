using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Quorum, the witness, and missing nodes and links.</summary>
internal static class RingFindings
{
    public static string UnknownVoter(string node) =>
        $"{node} has a vote in corosync.conf, but was deleted or has never joined";

    public static IEnumerable<Finding> Of(ClusterFacts facts, IStatusView view)
    {
        var ring = facts.Membership;
        if (!ring.Quorate)
        {
            bool stopsResources = facts.Cib.Property("no-quorum-policy") != "ignore";
            yield return new(stopsResources ? Health.Critical : Health.Warning, "No quorum", WhyNoQuorum(ring))
            {
                Reason = Reason.NoQuorum, Advice = facts.RegainQuorum(!stopsResources), IsCause = stopsResources,
            };
        }

        if (ring.Witness is { State: not "unused" } w && (w.State != "together" || w.Members.Any(m => !m.Reaches)))
        {
            yield return Warning(Reason.WitnessLost, $"Witness {w.Host}", WitnessText.Line(w, ring) + ".",
                w.State is "granted" or "long" or "refused" ? null : facts.ReachWitness());
        }

        foreach (var node in view.Nodes.Where(static n => !n.Online))
        {
            if (node.Unclean)
            {
                yield return Warning(Reason.NodeOffline, $"{node.Name} is lost", "It has not been fenced yet.",
                    $"If it is off: crm node clearstate {node.Name}") with { Health = Health.Critical, IsCause = true };
            }
            else
            {
                yield return Warning(Reason.NodeOffline, $"{node.Name} is offline", "", facts.BringBack(node));
            }
        }

        foreach (string voter in facts.UnknownVoters)
        {
            yield return Warning(Reason.NodeOffline, UnknownVoter(voter), "", facts.BringBack(voter));
        }

        foreach (var member in ring.Members.Where(static m => m is { Present: true, Local: false }))
        {
            foreach (var link in ring.Links.Where(l =>
                l.Peers.Any(p => p.NodeId == member.NodeId && p.State == "disconnected")))
            {
                yield return Warning(Reason.LinkDown, $"Link {link.LinkId} is down",
                    $"It does not reach {member.Name}.", "Check that network; corosync-cfgtool -s lists the links.");
            }
        }
    }

    private static string WhyNoQuorum(MembershipReport ring) => ring switch
    {
        _ when ring.TotalVotes < ring.Quorum =>
            $"This partition has {ring.TotalVotes} of the {ring.Quorum} votes that it needs.",
        { Witness.State: not "unused" } => "The witness has not granted it.",
        _ => "After a start, there is none until all nodes have met.",
    };
}
