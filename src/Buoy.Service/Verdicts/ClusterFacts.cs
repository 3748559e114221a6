using Buoy.Cib;
using Buoy.Control;
using Buoy.Scheduler;

namespace Buoy.Service.Verdicts;

/// <summary>What the verdict needs from the machine, and may not do itself.</summary>
public sealed record NodeReaders(PatternMatcher Patterns, ScriptReader Scripts);

/// <summary>What a daemon has reported when it was asked once.</summary>
/// <param name="Failovers">Oldest first.</param>
public sealed record ClusterFacts(
    MembershipReport Membership, CibDocument Cib, IReadOnlyList<FailoverRecord> Failovers,
    IReadOnlyList<DrainReport> Drains, IReadOnlyList<FencingReport> Fencings, NodeReaders Readers)
{
    public bool IsPod { get; init; }

    public IEnumerable<string> AbsentVoters => Absent.Select(static m => m.NameOrAddress);

    /// <summary>Nodes of corosync.conf that were deleted from the CIB, or have never joined.</summary>
    public IEnumerable<string> UnknownVoters =>
        Absent.Where(m => Cib.Nodes().All(n => n.Id != $"{m.NodeId}")).Select(static m => m.NameOrAddress);

    private IEnumerable<MemberReport> Absent =>
        Membership.Members.Where(static m => m is { Present: false, Votes: > 0 });
}
