using Buoy.Cib;
using Buoy.Control;
using Buoy.Scheduler.Model;

namespace Buoy.Service.Verdicts;

/// <summary>
/// The functions that access the local machine. They are passed in because the status evaluation may do no I/O itself.
/// </summary>
public sealed record NodeReaders(PatternMatcher Patterns, ScriptReader Scripts);

/// <summary>One snapshot of the reports from a daemon.</summary>
/// <param name="Failovers">The recorded failovers, oldest first.</param>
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
