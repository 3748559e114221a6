using System.CommandLine;
using Buoy.Control;
using Buoy.Features.Floor;

namespace Buoy.Features.Apply;

/// <summary>A revision as the JSON has it, so no property is ever renamed.</summary>
/// <param name="Probes">passed, failed or untested.</param>
/// <param name="Changed">
/// The first few of the <paramref name="ChangedCount"/> files. Null if they are not known.
/// </param>
/// <param name="Kept">Its files are stored, so it can be brought back.</param>
internal sealed record ListedRevision(
    string Resource, int Number, bool Current, DateTimeOffset Time, string? Node, string How, string? User,
    string Probes, bool WentBack, bool Kept, IReadOnlyList<string>? Changed, int ChangedCount);

/// <summary><c>buoy revisions</c>: the sets of files that have served clients.</summary>
internal static class RevisionsCommand
{
    public static Command Create()
    {
        var json = DailyTask.Json();
        var root = new Command("revisions", "Lists the sets of haproxy.cfg and its files that have served clients, "
            + "the newest last. buoy diff --revision N shows what a return to one would change, and "
            + "buoy apply --revision N brings it back.")
        {
            json,
        };
        root.SetAction(p => DailyTask.Run("revisions", task => Print(task, p.GetValue(json))));
        return root;
    }

    private static void Print(DailyTask task, bool isJson)
    {
        var reports = task.Daemon.Membership().Sharing?.Revisions ?? [];
        if (isJson)
        {
            DailyTask.Print(
                [.. reports.SelectMany(Listed)], RevisionJson.Default.ListListedRevision, [], static _ => []);
            return;
        }

        if (reports.All(static report => report.Revisions.Count == 0))
        {
            Console.WriteLine("No revision is recorded yet. The first one comes when the built-in balancer starts.");
            return;
        }

        foreach (var report in reports)
        {
            if (reports.Count > 1)
            {
                Console.WriteLine($"{report.Resource}:");
            }

            DailyTask.Print([.. report.Revisions], null, ["REVISION", "TIME", "NODE", "HOW", "BY", "PROBES", "CHANGED"],
                revision => Cells(revision, revision == report.Revisions[^1]));
        }
    }

    private static IEnumerable<ListedRevision> Listed(RevisionReport report) => report.Revisions.Select(r =>
        new ListedRevision(
            report.Resource, r.Number, r == report.Revisions[^1], r.At, r.Node == "" ? null : r.Node, r.How,
            r.User, ProbesOf(r), r.WentBack, r.Version is not null, r.Changed, r.ChangedCount));

    private static string[] Cells(Revision revision, bool isCurrent) =>
    [
        isCurrent ? $"{revision.Number} (current)" : $"{revision.Number}",
        $"{revision.At.ToLocalTime():yyyy-MM-dd HH:mm:ss}",
        revision.Node == "" ? "-" : revision.Node,
        revision.WentBack ? $"{revision.How}, went back" : revision.How,
        revision.User ?? "-",
        ProbesOf(revision),
        revision.DescribeChanges(),
    ];

    private static string ProbesOf(Revision revision) => revision.Probes.ToString().ToLowerInvariant();
}
