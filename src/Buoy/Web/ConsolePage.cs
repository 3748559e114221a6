using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Status;

namespace Buoy.Web;

/// <summary>The console's content. The browser fetches it each second and applies what has changed.</summary>
internal sealed class ConsolePage(ClusterOverview overview, TrafficSection traffic, bool actions)
{
    private static readonly OverviewPanel Panel = new(quotes: true);

    public static Html Unknown(CibException e) =>
        Html.Of($"{Header("Buoy", Linux.HostName.Full, Health.Critical, "Unknown")}{Panel.Unknown(e)}");

    public Html Main()
    {
        var ring = overview.Facts.Membership;
        var judged = new Verdict(overview, Shell.Top.BalancerState.ForVerdict(overview.Facts));
        List<Finding> problems = [.. judged.Problems, .. traffic.Problems];
        var (health, verdict) = judged.State switch
        {
            _ when judged.Problems is [{ Reason: Reason.NoAddress }] => (Health.Neutral, "No address"),
            ServiceState.Ok => (Health.Good, "Healthy"),
            ServiceState.Warning => (Health.Warning, "Degraded"),
            _ => (Health.Critical, "Critical"),
        };
        return Html.Of($"""
            {Header(ring.ClusterName is "" ? "Buoy" : ring.ClusterName, ring.NodeName, health, verdict)}
            {Panel.Cards(overview, problems)}
            <div class="columns"><div>
            <section id="nodes"><h2>Nodes</h2><table>{overview.View.Nodes.Select(Node)}</table>
            <p class="note">Votes: {ring.TotalVotes} of {ring.ExpectedVotes}; quorum needs {ring.Quorum}.
            {(ring.Witness is { } w ? $"Witness {w.Host}: {WitnessText.Line(w, ring)}." : "")}</p></section>
            <section id="resources"><h2>Resources</h2><table>{overview.Resources.Select(Resource)}</table>
            {Note(overview.Resources.Count == 0, "No resource is configured: crm configure adds them.")}</section>
            {traffic.Section(overview, actions)}
            </div><div>{Protection(ring)}<section id="timeline"><h2>Failovers and moves</h2>
            {overview.Facts.Failovers.Reverse().Select(Failover)}
            <p class="note">The outage is the time in which no node answered clients.
            The steps go on until the cluster is idle.</p></section></div></div>
            """);
    }

    private static Html Header(string cluster, string node, Health health, string verdict) => Html.Of($"""
        <header><h1>{cluster}</h1><b id="verdict" class="mark {health}">{verdict}</b>
        <span>as seen by {node} at {DateTimeOffset.Now:HH:mm:ss 'UTC'zzz}</span></header>
        """);

    private static Html Protection(MembershipReport ring)
    {
        var rows = (ring.Protection ?? []).Select(p => Row(p.Address, $"on {p.Node}",
            p.Protected == p.Open ? Health.Good : Health.Neutral, $"{p.Protected} of {p.Open} protected",
            string.Join("; ", ProtectionSection.Reasons(ring, p).Select(ProtectionSection.Line)), default));
        return Html.Of($"""
            <section id="protection"><h2>Protected connections</h2><table>{rows}</table>
            {(ring.ProtectionDetails?.Lacks ?? []).Select(static l => Note(true, ProtectionSection.Line(l) + "."))}
            {Note(true, ring.Protection is null ? "Protection is off: connections end with their node."
                : ring.Protection.Count == 0 ? "No connection is open."
                : "The protected ones go on if their node fails.")}</section>
            """);
    }

    private static Html Note(bool shown, string text) => shown ? Html.Of($"<p class=\"note\">{text}</p>") : default;

    private Html Node(NodeView n)
    {
        var health = !n.Online ? Health.Critical
            : n.Standby || n.Maintenance || n.Pending ? Health.Warning : Health.Good;
        var address = overview.Facts.Membership.Members.Where(m => m.Name == n.Name).SelectMany(m => m.Addresses);
        string risk = n.ResourcesRunning > 0 && overview.Takeover.FirstOrDefault(t => t.Health > Health.Good) is { } no
            ? $"{no.Title}: {no.Text}" : "Resources that run there move to another node.";
        var button = n.Standby ? Button("Online", "node/online", n.Name, $"Bring {n.Name} back online?")
            : Button("Standby", "node/standby", n.Name, $"Put {n.Name} in standby? {risk}");
        return Row(n.Name, string.Join(", ", n.IsDc ? address.Append("DC") : address), health, n.State,
            $"{n.ResourcesRunning} resource{(n.ResourcesRunning == 1 ? "" : "s")}", button);
    }

    private Html Resource(ResourceView r)
    {
        var health = r.Failed ? Health.Critical : r.On.Count > 0 && r.Managed ? Health.Good : Health.Warning;
        string state = (r.Failed ? "FAILED" : r.Role) + (!r.Managed ? ", unmanaged" : r.Disabled ? ", disabled" : "");
        return Row(r.Id, r.Agent, health, state, string.Join(", ", r.On.Select(static o => o.Node.Name)),
            overview.View.Failures.Any(f => f.Resource == r.Id)
                ? Button("Clean up", "resource/cleanup", r.Id, $"Forget the failures of {r.Id}?") : default);
    }

    /// <summary>A row of any of the page's tables.</summary>
    public static Html Row(string name, string kind, Health health, string state, string detail, Html last) =>
        Html.Of($"""
            <tr><th scope="row">{name}<small>{kind}</small></th>
            <td><b class="mark {health}">{state}</b><small>{detail}</small></td><td>{last}</td></tr>
            """);

    private Html Button(string label, string action, string name, string question) =>
        actions ? ActionButton(label, action, name, question) : default;

    public static Html ActionButton(string label, string action, string name, string question) => Html.Of(
        $"<button data-action=\"{action}/{Uri.EscapeDataString(name)}\" data-ask=\"{question}\">{label}</button>");

    private Html Failover(FailoverRecord record, int age)
    {
        var steps = record.Steps.OrderBy(static s => s.Milliseconds).ToList();
        double percent = 100 / Math.Max(1, steps is [.., var last] ? last.Milliseconds : 0);
        return Html.Of($"""
            <details id="at-{record.At.UtcTicks}"{(age == 0 ? " open" : "")}><summary>
            <time>{record.At.ToLocalTime():MMM d HH:mm:ss}</time>
            <span>{record.Cause}<small>{overview.Outcome(record)}</small></span>
            <b>{(record.OutageMs is { } outage ? $"outage {ClusterOverview.Milliseconds(outage)}" : "")}
            <small>idle after {ClusterOverview.Milliseconds(ClusterOverview.Duration(record))}</small></b></summary>
            <ol>{steps.Select((s, i) => Step(s, i == 0 ? 0 : steps[i - 1].Milliseconds))}</ol></details>
            """);

        Html Step(FailoverStep step, double from) => Html.Of($"""
            <li><span>{Label(step)}</span><svg viewBox="0 0 101 1" preserveAspectRatio="none" aria-hidden="true">
            <rect x="{from * percent:0.#}" width="{1 + ((step.Milliseconds - from) * percent):0.#}" height="1"/></svg>
            <span>{ClusterOverview.Milliseconds(step.Milliseconds)}</span></li>
            """);
    }

    /// <summary>The history keeps its own terms, because scripts read them.</summary>
    private static string Label(FailoverStep step) => step.What == "view installed" ? "membership changed"
        : step.What.Replace(" first answer", " got its next new client", StringComparison.Ordinal);
}
