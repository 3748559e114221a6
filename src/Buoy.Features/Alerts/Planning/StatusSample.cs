using Buoy.Service.Verdicts;

namespace Buoy.Features.Alerts.Planning;

/// <summary>One result of <c>buoy status</c>, in the forms that an alert needs.</summary>
/// <param name="Lines">The first line, and then the problems with their "To do", as the command prints them.</param>
/// <param name="Json">Returns the output of <c>--json</c>. It is made on demand, as few samples are sent.</param>
public sealed record StatusSample(
    string Cluster, ServiceSummary Summary, IReadOnlyList<string> Lines, Func<string> Json)
{
    /// <summary>This mark makes a change between WARNING and CRITICAL count as a change of the reasons.</summary>
    public const string CriticalMark = "critical";

    public IReadOnlyList<Incident> Incidents { get; init; } = [];

    /// <summary>What a recipient must be told about again if it changes. Empty if the state is OK.</summary>
    public IReadOnlyList<string> Marks
    {
        get
        {
            var marks = Summary.Problems.Select(static problem => problem.Reason).Distinct().ToList();
            if (Summary.State == ServiceState.Critical)
            {
                marks.Add(CriticalMark);
            }

            return marks;
        }
    }
}
