using Buoy.Shell.Overview;
using Buoy.Shell.Status;
using Buoy.Shell.Top;

namespace Buoy.Web;

/// <summary>The live figures of this node's balancer. Its curves grow only while somebody looks.</summary>
internal sealed class TrafficSection
{
    private const int WindowMs = 120_000, GapMs = 5000;

    private readonly List<Reading> _readings = [];
    private IReadOnlyList<ServerRow> _rows = [];

    private sealed record Reading(long At, long Open, long Rate);

    /// <summary>Backends that lack servers.</summary>
    public IEnumerable<Finding> Problems => Servers.GroupBy(static s => s.Proxy)
        .Where(static b => b.Any(s => HealthOf(s) == Health.Critical) || !b.Any(IsUp))
        .Select(static b => new Finding(b.Any(IsUp) ? Health.Warning : Health.Critical, $"Backend {b.Key}",
            $"has {b.Count(IsUp)} of {b.Count()} servers up."));

    private IEnumerable<ServerRow> Servers => _rows.Where(static r => r.IsServer);

    public void Sample(ClusterOverview overview)
    {
        _rows = Places(overview).Contains(overview.Facts.Membership.NodeName)
            ? BalancerState.AskAll(overview.Facts.Cib) : [];
        long now = Environment.TickCount64;
        _readings.RemoveAll(r => r.At < now - WindowMs);
        if (_rows.Count > 0)
        {
            var frontends = _rows.Where(static r => r.Name == "FRONTEND").ToList();
            _readings.Add(new(now, frontends.Sum(static f => f.Sessions), frontends.Sum(static f => f.Rate)));
        }
    }

    public Html Section(ClusterOverview overview)
    {
        var ring = overview.Facts.Membership;
        var protection = (ring.Protection ?? []).SelectMany(p => ProtectionSection.Reasons(ring, p)
            .Select(ProtectionSection.Line)
            .Prepend($"{p.Protected} of {p.Open} connections to {p.Address} would outlive {p.Node}"))
            .Select(static line => Html.Of($"<p class=\"note\">{line}.</p>"));
        var content = _rows.Count == 0 ? Html.Of($"<p class=\"note\">{Absence(overview)}</p>") : Html.Of($"""
            <div class="figures">{Figure("Open sessions", static r => r.Open)}
            {Figure("New per second", static r => r.Rate)}</div><table>{Servers.Select(Server)}</table>
            """);
        return Html.Of($"<section id=\"traffic\"><h2>Traffic</h2>{content}{protection}</section>");
    }

    private static List<string> Places(ClusterOverview overview) =>
        [.. overview.Resources.Where(static r => r.Agent.EndsWith(":haproxy", StringComparison.Ordinal))
            .SelectMany(static r => r.On).Select(static o => o.Node.Name)];

    private static string Absence(ClusterOverview overview) => Places(overview) switch
    {
        [] => "The cluster runs no balancer.",
        var nodes when nodes.Contains(overview.Facts.Membership.NodeName) =>
            "The balancer's figures cannot be read: haproxy.cfg needs a stats socket that this console's user may use.",
        var nodes => $"The balancer runs on {nodes[0]}. That node's console has its figures and its servers' state.",
    };

    private static bool IsUp(ServerRow s) => HealthOf(s) == Health.Good;

    private static Health HealthOf(ServerRow s) =>
        s.State.StartsWith("UP", StringComparison.Ordinal) || s.State == "no check" ? Health.Good
        : s.State.StartsWith("DOWN", StringComparison.Ordinal) ? Health.Critical : Health.Warning;

    private static Html Server(ServerRow s) => ConsolePage.Row(
        s.Name, s.Proxy, HealthOf(s), s.State, s.Check, Html.Of($"{s.Sessions} open<small>{s.Rate} new/s</small>"));

    private Html Figure(string title, Func<Reading, long> value)
    {
        long peak = _readings.Max(value), start = _readings[0].At, span = Math.Max(1, _readings[^1].At - start);
        string path = string.Concat(_readings.Select((r, i) => (i > 0 && r.At - _readings[i - 1].At < GapMs ? "L" : "M")
            + $"{100.0 * (r.At - start) / span:0.#} {100 - (95.0 * value(r) / Math.Max(1, peak)):0.#}"));
        return Html.Of($"""
            <figure><figcaption>{title}</figcaption><b>{value(_readings[^1])}</b>
            <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="{path}"/></svg>
            <small>peak {peak} in the last {span / 1000} s</small></figure>
            """);
    }
}
