using Buoy.Cib;
using Buoy.Scheduler.Output;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>The lines below "Cluster Summary", in the pieces that crm_mon's page has for them.</summary>
internal sealed class SummaryLines(CibDocument cib, IStatusView view, StatusOptions options)
{
    public List<StatusLine> At(DateTimeOffset now)
    {
        string? written = (string?)cib.Root.Attribute("cib-last-written");
        int nodes = view.Nodes.Count;
        bool isSymmetric = !CibBoolean.IsFalse(cib.Property("symmetric-cluster") ?? "true");
        (StatusParts Part, StatusLine? Line)[] all =
        [
            (StatusParts.Stack, Labelled("Stack", cib.Property("cluster-infrastructure") ?? "unknown")),
            (StatusParts.Dc, Dc()),
            (StatusParts.Times, Labelled("Last updated", CibDocument.CTime(now))),
            (StatusParts.Times, written is null ? null : Labelled("Last change", $" {written}{By()}")),
            (StatusParts.Counts, Plain($"{nodes} node{(nodes == 1 ? "" : "s")} configured")),
            (StatusParts.Counts, Instances()),
            (StatusParts.Options,
                Plain($"STONITH of failed nodes {(view.Status.FencingEnabled ? "enabled" : "disabled")}")),
            (StatusParts.Options, Plain($"Cluster is {(isSymmetric ? "" : "a")}symmetric")),
            (StatusParts.Options, Labelled("No quorum policy", QuorumPolicy())),
        ];
        return [.. all.Where(entry => options.Has(entry.Part)).Select(static entry => entry.Line).OfType<StatusLine>()];
    }

    private static StatusLine Plain(string text) => Joined([new(text)]);

    /// <summary>The text aligns some values with a blank, which the page lacks.</summary>
    private static StatusLine Labelled(string label, string value) =>
        new($"* {label}: {value}") { Spans = [new($"{label}: ", IsBold: true), new(value.Trim())] };

    private static StatusLine Joined(StatusSpan[] spans) =>
        new($"* {string.Concat(spans.Select(static span => span.Text))}") { Spans = spans };

    private StatusLine Dc()
    {
        if (view.Nodes.FirstOrDefault(static n => n.IsDc) is not { } dc)
        {
            return Labelled("Current DC", "NONE");
        }

        string name = options.Detail ? $"{dc.Name} ({dc.Id})" : dc.Name;
        string version = cib.Property("dc-version") ?? "unknown";
        bool isQuorate = CibBoolean.IsTrue((string?)cib.Root.Attribute("have-quorum"));
        return Joined(
        [
            new("Current DC: ", IsBold: true), new($"{name} (version {version}) -"),
            new(" partition"), new(isQuorate ? " with" : " WITHOUT"), new(" quorum"),
        ]);
    }

    private string By() => string.Concat(new[] { (" by ", "update-user"), (" via ", "update-client"),
        (" on ", "update-origin") }.Select(w => (string?)cib.Root.Attribute(w.Item2) is { } v ? w.Item1 + v : ""));

    private StatusLine Instances()
    {
        int count = view.Status.InstanceCount;
        string configured = $"{count} resource instance{(count == 1 ? "" : "s")} configured";
        string blocked = $"{view.Status.BlockedCount} BLOCKED from further action due to failure";
        bool isAnyBlocked = view.Status.BlockedCount > 0;
        if (view.Status.DisabledCount == 0)
        {
            return Plain(isAnyBlocked ? $"{configured} ({blocked})" : configured);
        }

        return Joined(
        [
            new($"{configured} ({view.Status.DisabledCount} "), new("DISABLED", IsBold: true),
            new(isAnyBlocked ? $", {blocked})" : ")"),
        ]);
    }

    private string QuorumPolicy() => cib.Property("no-quorum-policy") switch
    {
        "freeze" => "Freeze resources",
        "ignore" => "Ignore",
        "demote" => "Demote promotable resources and stop all other resources",
        "suicide" or "fence" => "Suicide",
        _ => "Stop ALL resources",
    };
}
