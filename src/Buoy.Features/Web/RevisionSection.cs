using Buoy.Control;
using Buoy.Service.Verdicts;
using static Buoy.Features.Web.PageParts;

namespace Buoy.Features.Web;

/// <summary>The console's list of revisions, the newest first. It names files, and never shows their content.</summary>
internal static class RevisionSection
{
    private const int ShownRevisions = 5;

    public static Html Of(ClusterOverview overview)
    {
        var reports = overview.Facts.Membership.Sharing?.Revisions ?? [];
        var rows = (
            from report in reports
            from revision in report.Revisions.Reverse()
            let resource = reports.Count > 1 ? $" of {report.Resource}" : ""
            let isCurrent = revision == report.Revisions[^1]
            select Row($"Revision {revision.Number}{resource}", Worded(revision).Origin(overview.Now.Offset),
                HealthOf(revision, isCurrent), StateOf(revision, isCurrent), revision.DescribeChanges())).ToList();
        return rows.Count == 0 ? default : Html.Of($"""
            <section id="revisions"><h2>Revisions</h2>
            {Fold(rows, ShownRevisions, "revisions", Table)}
            <p class="note">To bring one back: <code>buoy apply --revision N</code></p></section>
            """);
    }

    private static Revision Worded(Revision revision) =>
        revision.How == RevisionCause.Return ? revision with { How = "return to an earlier one" } : revision;

    private static Health HealthOf(Revision revision, bool isCurrent) => revision.Probes switch
    {
        ProbeVerdict.Passed when isCurrent => Health.Good,
        ProbeVerdict.Failed when isCurrent => Health.Warning,
        _ => Health.Neutral,
    };

    private static string StateOf(Revision revision, bool isCurrent) => revision switch
    {
        _ when isCurrent => "Current",
        { WentBack: true } => "Went back",
        { Probes: ProbeVerdict.Failed } => "Probes failed",
        { Probes: ProbeVerdict.Passed } => "Probes passed",
        _ => "Earlier",
    };
}
