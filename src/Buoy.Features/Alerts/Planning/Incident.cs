using System.Globalization;
using Buoy.Control;

namespace Buoy.Features.Alerts.Planning;

/// <summary>Something that a recipient must learn of even if the status is OK again.</summary>
/// <param name="Key">It is the same on all nodes.</param>
public sealed record Incident(string Key, DateTimeOffset At, string Text)
{
    /// <summary>Returns the failovers after a crash and the applies that went back, the oldest first.</summary>
    public static List<Incident> Of(
        IEnumerable<FailoverRecord> failovers, IEnumerable<RevisionReport> revisions, TimeSpan offset)
    {
        var crashes = failovers.Where(IsAfterCrash).Select(record => OfFailover(record, offset));
        var applies =
            from report in revisions
            from revision in report.Revisions
            where revision.WentBack
            select new Incident($"revision {revision.Id}", revision.At,
                $"An apply went back: revision {revision.Number} of {report.Resource} ({revision.Origin(offset)}). "
                + "See buoy revisions");
        var refusals =
            from report in revisions
            where report.RefusedAt is not null
            let at = report.RefusedAt!.Value
            select new Incident($"refusal {at.ToUnixTimeMilliseconds()}", at,
                $"An apply went back: the new files of {report.Resource} would have broken a probe at "
                + $"{TimeOf(at, offset)}, and were not loaded. The log of the applying node has the reason");
        return [.. crashes.Concat(applies).Concat(refusals).OrderBy(static incident => incident.At)];
    }

    /// <summary>The loss of a passive node has a record too, but nothing starts in it.</summary>
    private static bool IsAfterCrash(FailoverRecord record) =>
        record.IsUnplanned && (record.Starts.Any() || record.OutageMs is not null);

    private static Incident OfFailover(FailoverRecord record, TimeSpan offset) =>
        new($"failover {record.At.ToUnixTimeMilliseconds()}", record.At,
            $"A failure at {TimeOf(record.At, offset)}: {record.Cause}. See buoy history");

    private static string TimeOf(DateTimeOffset at, TimeSpan offset) =>
        at.ToOffset(offset).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
}
