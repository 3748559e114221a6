using System.Globalization;
using Buoy.Control;

namespace Buoy.Features.Alerts.Planning;

/// <summary>Something that a recipient must learn of even if the status is OK again.</summary>
/// <param name="Key">It is the same on all nodes.</param>
public sealed record Incident(string Key, DateTimeOffset At, string Text)
{
    /// <summary>What has happened, in a few words.</summary>
    public string Headline { get; init; } = Text;

    /// <summary>
    /// Returns the failovers after a crash and the commits that were refused or went back, the oldest first.
    /// </summary>
    public static List<Incident> Of(
        IEnumerable<FailoverRecord> failovers, IEnumerable<RevisionReport> revisions, TimeSpan offset)
    {
        var crashes = failovers.Where(IsAfterCrash).Select(record => OfFailover(record, offset));
        var refusals = from report in revisions
                       from refusal in report.Refusals ?? []
                       select OfRefusal(report.Resource, refusal, offset);
        return [.. crashes.Concat(refusals).OrderBy(static incident => incident.At)];
    }

    /// <summary>The loss of a passive node has a record too, but nothing starts in it.</summary>
    private static bool IsAfterCrash(FailoverRecord record) =>
        record.IsUnplanned && (record.Starts.Any() || record.OutageMs is not null);

    private static Incident OfFailover(FailoverRecord record, TimeSpan offset) =>
        new($"failover {record.At.ToUnixTimeMilliseconds()}", record.At,
            $"A failure at {TimeOf(record.At, offset)}: {record.Cause}. See buoy history") { Headline = record.Cause };

    private static Incident OfRefusal(string resource, RefusalReport refusal, TimeSpan offset)
    {
        string what = refusal.How == RevisionCause.Reload ? "A reload" : "An apply";
        string fate = refusal.WasLoaded ? "went back" : "was refused";
        return new($"refusal {refusal.At.ToUnixTimeMilliseconds()}", refusal.At,
            $"{what} {fate} at {TimeOf(refusal.At, offset)}, so {resource} keeps its files: {refusal.Reason}")
        {
            Headline = $"{what} {fate}",
        };
    }

    private static string TimeOf(DateTimeOffset at, TimeSpan offset) =>
        at.ToOffset(offset).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
}
