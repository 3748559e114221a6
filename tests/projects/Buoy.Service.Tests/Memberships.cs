using Buoy.Control;

namespace Buoy.Tests;

internal static class Memberships
{
    /// <summary>Nodes a and b are members, as a reports it.</summary>
    public static readonly MembershipReport Pair = new()
    {
        NodeId = 1, NodeName = "a", ClusterName = "", Transport = "", RingSeq = 1, RingRep = 1, State = "",
        Quorate = true, QuorumProvider = "", ExpectedVotes = 2, HighestExpected = 2, TotalVotes = 2, Quorum = 1,
        Flags = [], Links = [], Counters = new Dictionary<string, long>(),
        Members = [new(1, "a", 1, true, true, []), new(2, "b", 1, true, false, [])],
    };
}
