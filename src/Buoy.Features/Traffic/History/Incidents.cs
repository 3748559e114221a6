using Buoy.Control;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.History;

/// <summary>Says which minutes belong to an incident. It is pure.</summary>
internal static class Incidents
{
    /// <summary>Marks the minute for each site and backend that has failed many of its clients in it.</summary>
    public static void Mark(TrafficSummary summary, long minute)
    {
        summary.Incidents.Clear();
        foreach (var (subject, counts) in summary.Counts)
        {
            if (subject.Kind is SubjectKind.Site or SubjectKind.Backend && IsBad(counts))
            {
                summary.IncidentsOf(subject).Add(new(minute, minute + PeriodRecord.Minute));
            }
        }
    }

    /// <summary>One good minute does not end an incident.</summary>
    public static List<Period> Join(IEnumerable<TimeRange> ranges)
    {
        List<TimeRange> joined = [];
        foreach (var range in ranges.OrderBy(static range => range.From))
        {
            if (joined is [.., var last] && range.From - last.To <= PeriodRecord.Minute)
            {
                joined[^1] = last with { To = Math.Max(last.To, range.To) };
                continue;
            }

            joined.Add(range);
        }

        return joined.ConvertAll(Period.Of);
    }

    /// <summary>Five failures that are a twentieth of all, or two that are half of all.</summary>
    private static bool IsBad(TrafficCounts counts) =>
        (counts.Failed >= 5 && 20 * counts.Failed >= counts.Total)
        || (counts.Failed >= 2 && 2 * counts.Failed >= counts.Total);
}
