using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Shell.Status;

/// <summary>
/// Explains why a partition without quorum starts nothing, and shows the command that lets it go ahead.
/// </summary>
internal static class QuorumSection
{
    /// <summary>Prints nothing if the partition has quorum, if quorum is ignored, or if a witness decides.</summary>
    public static void Print(TextWriter o, MembershipReport? ring, CibDocument cib)
    {
        if (CibBoolean.IsTrue((string?)cib.Root.Attribute("have-quorum")))
        {
            return;
        }

        if (cib.Property("no-quorum-policy") == "ignore" || cib.Property("quorum-witness") is { Length: > 0 })
        {
            return;
        }

        if (ring is not { Quorate: false } || ring.TotalVotes >= ring.ExpectedVotes)
        {
            return;
        }

        bool waitsForAll = ring.TotalVotes >= ring.Quorum && ring.Flags.Contains("WaitForAll");
        string reason = waitsForAll
            ? "wait_for_all, which two_node turns on, waits until all nodes have met"
            : $"this partition has {ring.TotalVotes} of the {ring.Quorum} votes that it needs";
        string text = $"\nQuorum:\n  * Nothing starts: {reason}\n";
        if (ClusterProperties.AsksToServeAlone(cib.Root) && ClusterProperties.HasThirdVote(cib.Root))
        {
            text += "  * serve-alone has no effect with three votes or more: a majority may be serving\n";
        }

        o.Write(text + $"  * If the missing nodes are off: corosync-quorumtool -e {ring.TotalVotes}\n");
    }
}
