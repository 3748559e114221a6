using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>The results of one probe. The properties appear in the JSON, so they must never be renamed.</summary>
/// <param name="WaitsOn">The nodes that run it and have no result yet.</param>
public sealed record ProbeSummary(string Url, string Address, string Expected,
    IReadOnlyList<string> PassesOn, IReadOnlyList<string> FailsOn, IReadOnlyList<string> WaitsOn)
{
    /// <summary>Whether its site is paused, so that no node runs it.</summary>
    public bool Paused { get; init; }

    public string Describe()
    {
        if (Paused)
        {
            return "waits for the end of its site's pause";
        }

        (string Verb, IReadOnlyList<string> Nodes)[] parts =
            [("fails", FailsOn), ("passes", PassesOn), ("has no result yet", WaitsOn)];
        return string.Join(", ", parts.Where(static part => part.Nodes.Count > 0)
            .Select(static part => $"{part.Verb} on {And(part.Nodes)}").DefaultIfEmpty("runs on no node"));
    }
}

/// <summary>Combines the probe results of all nodes.</summary>
public sealed class ProbeFindings(ClusterOverview o)
{
    public const string FilesAdvice = "The files of --ca and --cert must be on every node. Renew an expired one there.";

    private readonly ProbeSettings _settings = new(o.Facts.Cib.Root);
    private readonly IReadOnlyList<NodeProbes> _nodes = o.Facts.Membership.Probes ?? [];

    public IEnumerable<Probe> All => _settings.Valid.Values;

    /// <summary>One summary for each probe, without the URL's query. Failing probes come first.</summary>
    public IReadOnlyList<ProbeSummary> Summaries =>
        field ??= [.. WholeSummaries.Select(static probe => probe with { Url = Probe.NameOf(probe.Url) })];

    /// <summary>The same with the queries, for the operator who asks for the list.</summary>
    public IEnumerable<ProbeSummary> WholeSummaries =>
        All.Select(Summarize).OrderBy(static probe => probe.FailsOn.Count == 0);

    /// <summary>Whether there is at least one probe, and each has passed on some node and fails on none.</summary>
    public bool Pass => Summaries.Any(static p => !p.Paused)
        && Summaries.All(static p => p is { Paused: true } or { PassesOn.Count: > 0, FailsOn: [] });

    public IEnumerable<Finding> Problems =>
    [
        .. All.Select(Problem).OfType<Finding>(),
        .. _settings.Errors.Select(static error => Doubt(Reason.ProbeUnusable, $"The probe {error.Key} is not valid",
            $"No node runs it: {error.Value}.", $"Correct it with crm configure edit {error.Key}, or delete it.")),
    ];

    /// <summary>
    /// Returns how to remove a probe. The URL's query is left out, as in the finding's title, because it can hold a
    /// token.
    /// </summary>
    private static string RemoveAdvice(Probe probe)
    {
        if (probe.Url.Contains('?'))
        {
            return "Then remove this one. For its whole URL: buoy probe list";
        }

        return $"Then: buoy probe remove '{probe.Url.Replace("'", @"'\''")}' --address {probe.Address}";
    }

    /// <summary>Returns the online nodes that run a probe. One that has just joined may not yet.</summary>
    public IEnumerable<string> RunnersOf(Probe probe) =>
        IsPaused(probe) ? [] : NodesFor(probe).Intersect(_nodes.Select(static n => n.Node));

    public bool IsPaused(Probe probe) => o.Facts.Membership.Holds?.Pauses(probe) == true;

    /// <summary>The online nodes that should run a probe.</summary>
    public IEnumerable<string> NodesFor(Probe probe)
    {
        var addresses = o.Model.WithAddress(probe.Address).ToList();
        if (probe.IsLocal || addresses.Count == 0)
        {
            return addresses.SelectMany(ip => o.Owners[ip.Id]).Distinct();
        }

        return o.Facts.Membership.Members.Where(static m => m.Present).Select(static m => m.Name);
    }

    private ProbeReport? ReportOf(string node, Probe probe) =>
        _nodes.First(n => n.Node == node).Reports.FirstOrDefault(report => report.Probe == probe);

    private ProbeSummary Summarize(Probe probe)
    {
        var nodes = RunnersOf(probe).ToLookup(node => ReportOf(node, probe)?.Result.Passed);
        return new(probe.Url, probe.Address, probe.Expectation, [.. nodes[true]], [.. nodes[false]], [.. nodes[null]])
        {
            Paused = IsPaused(probe),
        };
    }

    private Finding? Problem(Probe probe)
    {
        string name = $"The probe {probe.Name}";
        if (!o.Model.WithAddress(probe.Address).Any())
        {
            return Doubt(Reason.ProbeUnusable, $"{name} has lost its address", $"{probe.Address} is no floating IP.",
                $"If its clients have moved, add it again for their address. {RemoveAdvice(probe)}");
        }

        var failed = Summarize(probe).FailsOn.Select(node => (Node: node, Report: ReportOf(node, probe)!)).ToList();
        if (failed.Count == 0)
        {
            return null;
        }

        var seen = failed.FindAll(static f => !f.Report.Result.IsOwnFault);
        if (seen.Count == 0)
        {
            return Doubt(Reason.ProbeUnusable, $"{name} cannot run on {And(failed.Select(static f => f.Node))}",
                $"It got {failed[0].Report.Result.Got}.", FilesAdvice);
        }

        string text = Describe(probe, seen);
        string nodes = And(seen.Select(static f => f.Node));
        if (seen.Count < NodesFor(probe).Count())
        {
            return Doubt(Reason.ProbeFails, $"{name} fails on {nodes}", text,
                $"Check the way from {nodes} to {probe.Target}, and rules on the client's address.");
        }

        return Outage(Reason.ProbeFails, $"{name} fails on {nodes}", text,
            "Look at what changed at that time on the servers; buoy revisions has the balancer's changes. If the new "
                + "response is intended, add the probe again.");
    }

    private string Describe(Probe probe, List<(string Node, ProbeReport Report)> failed)
    {
        var since = DateTimeOffset.FromUnixTimeSeconds(failed.Min(static f => f.Report.FailsSince) ?? 0);
        var results = failed.GroupBy(static f => f.Report.Result.Got, static f => f.Node).ToList();
        string got = results is [var only] ? only.Key : string.Join("; ", results.Select(r => $"{r.Key} on {And(r)}"));
        return $"It expected {probe.Expectation} from {probe.Target}, and got {got}, since "
            + $"{since.ToOffset(o.Now.Offset):yyyy-MM-dd HH:mm:ss}.";
    }
}
