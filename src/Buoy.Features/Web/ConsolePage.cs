using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Status;
using Buoy.Shell.Top;
using static Buoy.Features.Web.PageParts;

namespace Buoy.Features.Web;

/// <summary>The console's content. The browser fetches it each second and applies what has changed.</summary>
/// <param name="rows">The statistics of this node's balancer.</param>
internal sealed class ConsolePage(ClusterOverview overview, IReadOnlyList<ServerRow> rows, SiteFacts site, bool actions)
{
    private const int ShownProbes = 5, ShownResources = 10;

    private static readonly OverviewPanel Panel = new(quotes: true);

    /// <summary>The page if the daemon cannot be asked, or the scheduler fails.</summary>
    public static Html WithoutOverview(ServiceSummary summary)
    {
        var problems = summary.Problems is [] ? [new(summary.State, summary.Summary, null, "")] : summary.Problems;
        var shown = problems.Select(static problem => new ShownProblem(problem, []));
        return Html.Of($"{Header("Buoy", Linux.HostName.Full, summary, hasProblems: true)}{ProblemSection.Of(shown)}");
    }

    public Html Main(TrafficSection traffic)
    {
        var ring = overview.Facts.Membership;
        var summary = ServiceSummary.Of(overview, rows);
        bool isActive = BalancerState.Places(overview.Resources).Contains(ring.NodeName);
        var frontends = new FrontendSection(rows, site, isActive, actions, summary.HeldServers.Keys.ToHashSet());
        var reported = (ring.Traffic ?? []).SelectMany(static t => t.Down)
            .ToLookup(static backend => backend.Key, static backend => backend.Value);
        var problems = new ServerProblems(rows, reported).With(summary.Problems);
        var resources = overview.Resources.OrderByDescending(HealthOf).Select(Resource);
        string cluster = ring.ClusterName is "" ? "Buoy" : ring.ClusterName;
        string witness = ring.Witness is { } w ? $"Witness {w.Host}: {WitnessText.Line(w, ring)}." : "";
        var history = ring.Sharing is null ? default : HistoryCharts.Section;
        return Html.Of($"""
            {Header(cluster, ring.NodeName, summary, problems.Count > 0)}
            {ProblemSection.Of(problems)}
            {Panel.Cards(overview, [])}
            <div class="columns"><div>{traffic.Section(overview)}{history}
            {Probes(summary)}{frontends.Section()}</div><div>
            {HoldSection.Of(summary, overview.Now)}<section id="nodes"><h2>Nodes</h2>
            {Table(overview.View.Nodes.Select(Node))}
            <p class="note">Votes: {ring.TotalVotes} of {ring.ExpectedVotes}; quorum needs {ring.Quorum}.
            {witness}</p></section>
            {CertificateSection.Of(overview, site.Names)}{RevisionSection.Of(overview)}
            <section id="resources"><h2>Resources</h2>{Fold(resources, ShownResources, "resources", Table)}
            {Note("No resource is configured: crm configure adds them.", overview.Resources.Count == 0)}</section>
            {Protection(ring)}<section id="timeline"><h2>Failovers and moves</h2>
            {overview.Facts.Failovers.Reverse().Select(Failover)}
            <p class="note">The outage is the time in which no node answered clients.
            The steps go on until the cluster is idle.</p></section></div></div>
            """);
    }

    private static Html Header(string cluster, string node, ServiceSummary summary, bool hasProblems)
    {
        var (health, verdict) = summary switch
        {
            { Problems: [{ Reason: "no_address" }] } => (Health.Neutral, "No address"),
            { State: ServiceState.Ok } when hasProblems => (Health.Warning, "Server down"),
            { State: ServiceState.Ok } => (Health.Good, "Healthy"),
            { State: ServiceState.Warning } => (Health.Warning, "Degraded"),
            { State: ServiceState.Critical } => (Health.Critical, "Critical"),
            _ => (Health.Critical, "Unknown"),
        };
        return Html.Of($"""
            {ProblemSection.FirstLine(summary)}
            <header><h1>{cluster}</h1><b id="verdict" class="mark {health}">{verdict}</b>
            <span>as seen by {node} at {DateTimeOffset.Now:HH:mm:ss 'UTC'zzz}</span></header>
            """);
    }

    private static Html Probes(ServiceSummary summary)
    {
        const string None = "There is none. To have the nodes ask as a client does: buoy probe add URL";
        return Html.Of($"""
            <section id="probes"><h2>Probes</h2>{Fold(summary.Probes.Select(Probe), ShownProbes, "probes", Table)}
            {Note(None, summary.Probes.Count == 0)}</section>
            """);
    }

    private static Html Probe(ProbeSummary probe)
    {
        var (health, state) = probe switch
        {
            { FailsOn: [_, ..], PassesOn: [] } => (Health.Critical, "Fails"),
            { FailsOn: [_, ..] } => (Health.Warning, "Fails"),
            { PassesOn: [_, ..] } => (Health.Good, "Passes"),
            { Paused: true } => (Health.Neutral, "Paused"),
            _ => (Health.Neutral, "No result"),
        };

        return Row(probe.Url, $"at {probe.Address}, expects {probe.Expected}", health, state, probe.Describe());
    }

    private static Html Protection(MembershipReport ring)
    {
        var rows = (ring.Protection ?? []).Select(p => Row(p.Address, $"on {p.Node}",
            p.Protected == p.Open ? Health.Good : Health.Neutral, $"{p.Protected} of {p.Open} protected",
            string.Join("; ", ProtectionSection.Reasons(ring, p).Select(ProtectionSection.Line))));
        string note = ring.Protection switch
        {
            null => "Protection is off: connections end with their node.",
            { Count: 0 } => "No connection is open.",
            _ => "The protected ones go on if their node fails.",
        };
        return Html.Of($"""
            <section id="protection"><h2>Protected connections</h2><table>{rows}</table>
            {(ring.ProtectionDetails?.Lacks ?? []).Select(static l => Note(ProtectionSection.Line(l) + "."))}
            {Note(note)}</section>
            """);
    }

    private Html Node(NodeView n)
    {
        var health = n switch
        {
            { Online: false } => Health.Critical,
            { Standby: true } or { Maintenance: true } or { Pending: true } => Health.Warning,
            _ => Health.Good,
        };
        var address = overview.Facts.Membership.Members.Where(m => m.Name == n.Name).SelectMany(m => m.Addresses);
        string risk = "Resources that run there move to another node.";
        if (n.ResourcesRunning > 0 && overview.Takeover.FirstOrDefault(t => t.Health > Health.Good) is { } obstacle)
        {
            risk = $"{obstacle.Title}: {obstacle.Text}";
        }

        var button = n.Standby
            ? Button("Online", "node/online", n.Name, $"Bring {n.Name} back online?")
            : Button("Standby", "node/standby", n.Name, $"Put {n.Name} in standby? {risk}");
        string subtitle = string.Join(", ", n.IsDc ? address.Append("DC") : address);
        string plural = n.ResourcesRunning == 1 ? "" : "s";
        return Row(n.Name, subtitle, health, n.State, $"{n.ResourcesRunning} resource{plural}{Version(n)}", button);
    }

    private string Version(NodeView node) =>
        overview.Facts.Membership.Evidence?.FirstOrDefault(e => e.Node == node.Name) switch
        {
            _ when !node.Online => "",
            { Version: { } version } => $", Buoy {version}",
            _ => ", version not reported",
        };

    private static Health HealthOf(ResourceView resource) => resource switch
    {
        { Failed: true } => Health.Critical,
        { On.Count: > 0, Managed: true } => Health.Good,
        _ => Health.Warning,
    };

    private Html Resource(ResourceView r)
    {
        string state = r.Failed ? "FAILED" : r.Role;
        if (!r.Managed)
        {
            state += ", unmanaged";
        }
        else if (r.Disabled)
        {
            state += ", disabled";
        }

        bool hasFailures = overview.View.Failures.Any(f => f.Resource == r.Id);
        var button = hasFailures
            ? Button("Clean up", "resource/cleanup", r.Id, $"Forget the failures of {r.Id}?") : default;
        return Row(r.Id, r.Agent, HealthOf(r), state, string.Join(", ", r.On.Select(static o => o.Node.Name)), button);
    }

    private Html Button(string label, string action, string name, string query) =>
        actions ? ActionButton(label, action, name, query) : default;

    private Html Failover(FailoverRecord record, int age)
    {
        var steps = record.Steps.OrderBy(static s => s.Milliseconds).ToList();
        double percent = 100 / Math.Max(1, steps is [.., var last] ? last.Milliseconds : 0);
        string open = age == 0 ? " open" : "";
        string outage = record.OutageMs is { } ms ? $"outage {ClusterOverview.Milliseconds(ms)}" : "";
        return Html.Of($"""
            <details id="at-{record.At.UtcTicks}"{open}><summary>
            <time>{record.At.ToLocalTime():MMM d HH:mm:ss}</time>
            <span>{record.Cause}<small>{overview.Outcome(record)}</small></span>
            <b>{outage}
            <small>idle after {ClusterOverview.Milliseconds(ClusterOverview.Duration(record))}</small></b></summary>
            <ol>{steps.Select((s, i) => Step(s, i == 0 ? 0 : steps[i - 1].Milliseconds))}</ol></details>
            """);

        Html Step(FailoverStep step, double from) => Html.Of($"""
            <li><span>{Label(step)}</span><svg viewBox="0 0 101 1" preserveAspectRatio="none" aria-hidden="true">
            <rect x="{from * percent:0.#}" width="{1 + ((step.Milliseconds - from) * percent):0.#}" height="1"/></svg>
            <span>{ClusterOverview.Milliseconds(step.Milliseconds)}</span></li>
            """);
    }

    /// <summary>Rewords a step for the page. The history itself keeps its terms, because scripts read them.</summary>
    private static string Label(FailoverStep step)
    {
        if (step.Kind == FailoverStepKind.ViewInstalled)
        {
            return "membership changed";
        }

        return PeerTexts.FirstClientOf(step.What) is { } address ? $"{address} got its next new client" : step.What;
    }
}
