using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Explains why a partition without quorum starts nothing, and shows the command that lets it go ahead.
/// </summary>
internal static class QuorumSection
{
    /// <summary>Prints nothing if the partition has quorum, if quorum is ignored, or if a witness decides.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection, CibDocument cib)
    {
        if (!source.IsLive || CibBoolean.IsTrue((string?)cib.Root.Attribute("have-quorum"))
            || cib.Property("no-quorum-policy") == "ignore" || cib.Property("quorum-witness") is { Length: > 0 }
            || connection.CallIfKnown(ControlCommand.Membership) is not { } json
            || JsonSerializer.Deserialize(json, ControlJson.Default.MembershipReport) is not { Quorate: false } ring
            || ring.TotalVotes >= ring.ExpectedVotes)
        {
            return;
        }

        string reason = ring.TotalVotes >= ring.Quorum && ring.Flags.Contains("WaitForAll")
            ? "wait_for_all, which two_node turns on, waits until all nodes have met"
            : $"this partition has {ring.TotalVotes} of the {ring.Quorum} votes that it needs";
        o.Write($"\nQuorum:\n  * Nothing starts: {reason}\n"
            + (ClusterProperties.AsksToServeAlone(cib.Root) && ClusterProperties.HasThirdVote(cib.Root)
                ? "  * serve-alone has no effect with three votes or more: a majority may be serving\n" : "")
            + $"  * If the missing nodes are off: corosync-quorumtool -e {ring.TotalVotes}\n");
    }
}
