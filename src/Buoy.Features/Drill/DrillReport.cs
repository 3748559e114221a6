namespace Buoy.Features.Drill;

/// <summary>The JSON of <c>buoy drill</c>.</summary>
/// <param name="Faults">Why it has not passed, or not started.</param>
internal sealed record DrillReport(bool Started, IReadOnlyList<string> Faults, IReadOnlyList<ProbedFrontend> Frontends)
{
    public bool Passed => Faults.Count == 0;
}

internal sealed record ProbedFrontend(string Name, string At, int Probes, int Failed, double LongestWaitMs);
