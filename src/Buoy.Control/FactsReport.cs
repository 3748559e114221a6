namespace Buoy.Control;

/// <summary>All that a daemon knows of its cluster at one moment. The status is a pure function of it.</summary>
/// <param name="Cib">As much of the CIB's XML as the caller may read.</param>
/// <param name="Failovers">The recorded failovers, oldest first.</param>
public sealed record FactsReport(
    MembershipReport Membership, string Cib, IReadOnlyList<FailoverRecord> Failovers,
    IReadOnlyList<DrainReport> Drains, IReadOnlyList<FencingReport> Fencings);
