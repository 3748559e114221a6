using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Draining;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Web;

/// <summary>The cards at the top of the console and of the balancer's statistics page.</summary>
/// <param name="quotes">Whether agents' own messages are shown.</param>
internal sealed class OverviewPanel(bool quotes)
{
    /// <summary>A daemon that does not respond within this time counts as down.</summary>
    private static readonly TimeSpan DaemonTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Queries this node's daemon. Throws <see cref="CibException"/> on failure.</summary>
    public static ClusterFacts AskFacts()
    {
        using var daemon = new ControlConnection(null, DaemonTimeout);
        var facts = LocalFacts.Ask(daemon);
        return facts with { Drains = InheritedDrains.AddTo(facts.Drains, facts.Membership.NodeName) };
    }

    /// <inheritdoc cref="AskFacts"/>
    public static ClusterOverview Ask() => OverviewOf(AskFacts())
        ?? throw new CibException(1, "The scheduler fails, so nothing fails over: see buoy status");

    /// <summary>Returns null if the scheduler fails.</summary>
    public static ClusterOverview? OverviewOf(ClusterFacts facts)
    {
        ClusterOverview? view = null;
        _ = FaultFindings.SchedulerFailure(facts.Membership, () => view = new(facts, DateTimeOffset.Now));
        return view;
    }

    /// <summary>Returns what is shown in place of the cards if the daemon could not be queried.</summary>
    public Html Unknown(CibException e) => Html.Of($"""
        <div class="overview">{Problem(new(Health.Critical, "The cluster's state is unknown",
            ControlClient.Absence() ?? e.Message))}</div>
        """);

    public Html Cards(ClusterOverview o, IEnumerable<Finding> problems)
    {
        // A probe's last result can be older than an outage.
        bool probesPass = o.Probes.Pass && new Verdict(o, []).Served == true;
        var clients = Card("clients", "Clients", [ClientCard(o.Clients.Card, o.Probes.Problems, probesPass)]);
        var addresses = CardBesideTable(o, "address", "Floating IP", o.Addresses);
        var takeover = CardBesideTable(o, "takeover", "Failover", o.Takeover);
        var configuration = o.Files is { } files ? Card("files", "Configuration", [files]) : default;
        return Html.Of($"""
            <div class="overview">
            {clients}
            {addresses}
            {takeover}
            {configuration}
            {Card("last", "Last event", [o.LastEvent])}{Card("draining", "Draining", [.. o.Drains])}
            {(o.Active.Count > 0 ? NodeTable(o) : default)}
            {Merged([.. problems.Except(o.Takeover).Where(static p => !IsOnAddressCard(p))]).Select(Problem)}</div>
            """);
    }

    /// <summary>
    /// Combines the traffic counters with the probes. The counters reveal nothing about a port without clients, but a
    /// probe does.
    /// </summary>
    internal static Finding ClientCard(Finding counted, IEnumerable<Finding> ofProbes, bool probesPass)
    {
        var outage = ofProbes.FirstOrDefault(static problem => problem.Health == Health.Critical);
        if (outage is not null && counted.Health != Health.Critical)
        {
            return new(Health.Critical, "Failing", outage.Title + ".");
        }

        if (probesPass && counted.Health == Health.Neutral)
        {
            return new(Health.Good, "Probes pass", counted.Text);
        }

        return counted;
    }

    /// <summary>The tables below name each backend without a server, so many of them need only one line.</summary>
    private static IEnumerable<Finding> Merged(List<Finding> problems)
    {
        var backends = problems.FindAll(static p => p.Reason == Reason.BackendDown);
        if (backends.Count < 2)
        {
            return problems;
        }

        var worst = backends.MaxBy(static p => p.Health)!;
        return problems.Except(backends).Prepend(worst with { Title = $"{backends.Count} backends have no server up" });
    }

    private static bool IsOnAddressCard(Finding f) =>
        f.Reason is Reason.NoAddress or Reason.AddressDown or Reason.SplitBrain;

    private static Html NodeTable(ClusterOverview o) => Html.Of($"""
        <section class="nodes neutral" data-card="active"><h2>Active nodes</h2><table>
        <tr><th>Node</th><th>Floating IPs</th><th>Clients</th><th>If it fails</th></tr>
        {o.Active.Select(node => Row(o, node))}</table></section>
        """);

    private static Html Row(ClusterOverview o, ActiveNode node)
    {
        string addresses = string.Join(", ", o.Model.FloatingIps.Values
            .Where(ip => o.Owners[ip.Id].Contains(node.Name)).Select(static ip => ip.Address));
        return Html.Of($"""
            <tr><td><b class="mark {(node.Serves ? Health.Good : Health.Neutral)}">{node.Name}</b></td>
            <td>{addresses}</td><td>{node.Text}. {node.Advice ?? ""}</td>
            <td>{o.Forecasts.GetValueOrDefault(node.Name)?.Title ?? ""}</td></tr>
            """);
    }

    /// <summary>
    /// With several active nodes, the node table shows the good findings, so the card shows only the problems.
    /// </summary>
    private Html CardBesideTable(ClusterOverview o, string name, string title, IEnumerable<Finding> findings)
    {
        if (findings.Where(f => o.Active.Count == 0 || f.Health > Health.Good).ToList() is not [_, ..] shown)
        {
            return default;
        }

        return Card(name, title, shown);
    }

    private Html Card(string name, string title, IReadOnlyList<Finding> findings) => Html.Of($"""
        <section class="card {findings.Max(static f => f.Health)}" data-card="{name}"><h2>{title}</h2>
        {findings.Select(f => Html.Of($"<p>{FindingHtml(f)}</p>"))}</section>
        """);

    private Html Problem(Finding f) => Html.Of($"<p class=\"problem {f.Health}\">{FindingHtml(f)}</p>");

    private Html FindingHtml(Finding f) => Html.Of($"<b class=\"mark {f.Health}\">{f.Title}</b> {f.Text} {Quote(f)}");

    private Html Quote(Finding f)
    {
        if (string.IsNullOrEmpty(f.Quote))
        {
            return default;
        }

        if (quotes)
        {
            return Html.Of($"<samp>{f.Quote}</samp>");
        }

        return new("For the reason: crm status");
    }
}
