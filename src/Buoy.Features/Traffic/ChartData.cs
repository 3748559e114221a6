using Buoy.Control;

namespace Buoy.Features.Traffic;

/// <summary>What the console's history.js draws.</summary>
/// <param name="Incidents">A sentence for each, the newest first.</param>
internal sealed record ChartData(
    string Summary, int StepSeconds, DateTimeOffset From, IReadOnlyList<TrafficPoint> Series,
    IReadOnlyList<TrafficEvent> Events, IReadOnlyList<Period> Outages, IReadOnlyList<string> Incidents);
