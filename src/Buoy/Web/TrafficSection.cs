using Buoy.Service.Verdicts;
using Buoy.Shell.Top;

namespace Buoy.Web;

/// <summary>The live figures of this node's balancer. Its curves grow only while somebody looks.</summary>
internal sealed class TrafficSection
{
    private const int WindowMs = 120_000, GapMs = 5000;

    private static readonly (string Word, string Label, string Effect)[] States =
    [
        ("ready", "Ready", "It gets new clients."), ("drain", "Drain", "It keeps its clients and gets no new ones."),
        ("maint", "Maintenance", "It gets no traffic and no checks."),
    ];

    private readonly List<Reading> _readings = [];
    private IReadOnlyList<ServerRow> _rows = [];
    private bool _isActive;

    private sealed record Reading(long At, long Open, long Rate);

    /// <summary>Backends that lack servers. The overview says whether clients miss one.</summary>
    public IEnumerable<Finding> Problems => Servers.GroupBy(static s => s.Proxy)
        .Where(static b => b.Any(s => HealthOf(s) == Health.Critical) || !b.Any(IsUp))
        .Select(static b => new Finding(Health.Warning, $"Backend {b.Key}",
            $"has {b.Count(IsUp)} of {b.Count()} servers up."));

    private IEnumerable<ServerRow> Servers => _rows.Where(static r => r.IsServer);

    public void Sample(ClusterOverview overview)
    {
        // A passive node's balancer has the same servers in the same states, but no clients.
        _isActive = Places(overview).Contains(overview.Facts.Membership.NodeName);
        _rows = Places(overview).Count > 0 ? BalancerState.AskAll(overview.Facts.Cib) : [];
        long now = Environment.TickCount64;
        _readings.RemoveAll(r => r.At < now - WindowMs);
        if (_rows.Count > 0 && _isActive)
        {
            var frontends = _rows.Where(static r => r.Name == "FRONTEND").ToList();
            _readings.Add(new(now, frontends.Sum(static f => f.Sessions), frontends.Sum(static f => f.Rate)));
        }
    }

    /// <param name="actions">Servers get buttons.</param>
    public Html Section(ClusterOverview overview, bool actions)
    {
        var figures = _rows.Count == 0 || !_isActive ? Html.Of($"<p class=\"note\">{Absence(overview)}</p>")
            : Html.Of($"""
            <div class="figures">{Figure("Open sessions", static r => r.Open)}
            {Figure("New per second", static r => r.Rate)}</div>
            """);
        return Html.Of($"""
            <section id="traffic"><h2>Traffic</h2>{figures}
            {Servers.GroupBy(static s => s.Proxy).Select(backend => Html.Of($"""
                <h3>{backend.Key} <span>{backend.Count(IsUp)} of {backend.Count()} up</span></h3>
                <table class="servers">{backend.Select(s => Server(s, actions))}</table>
                """))}</section>
            """);
    }

    private static List<string> Places(ClusterOverview overview) =>
        [.. overview.Resources.Where(static r => r.Agent.EndsWith(":haproxy", StringComparison.Ordinal))
            .SelectMany(static r => r.On).Select(static o => o.Node.Name)];

    private static string Absence(ClusterOverview overview) => Places(overview) switch
    {
        [] => "The cluster runs no balancer.",
        var nodes when nodes.Contains(overview.Facts.Membership.NodeName) =>
            "The balancer's figures cannot be read: haproxy.cfg needs a stats socket that this console's user may use.",
        var nodes => $"The balancer runs on {nodes[0]}. That node's console has its figures.",
    };

    private static bool IsUp(ServerRow s) => HealthOf(s) == Health.Good;

    private static Health HealthOf(ServerRow s) =>
        s.State.StartsWith("UP", StringComparison.Ordinal) || s.State == "no check" ? Health.Good
        : s.State.StartsWith("DOWN", StringComparison.Ordinal) ? Health.Critical : Health.Warning;

    private Html Server(ServerRow s, bool actions) => ConsolePage.Row(
        s.Name, _isActive ? $"{s.Sessions} open, {s.Rate} new/s" : "", HealthOf(s), s.State, s.Check,
        !actions ? default : Html.Of($"{States.Where(state => state.Word != StateOf(s)).Select(state =>
            ConsolePage.ActionButton(state.Label, $"server/{state.Word}/{Uri.EscapeDataString(s.Proxy)}", s.Name,
                $"Set {s.Proxy}/{s.Name} to {state.Label.ToLowerInvariant()} on all nodes? {state.Effect}"))}"));

    private static string StateOf(ServerRow s) => s.State.StartsWith("MAINT", StringComparison.Ordinal) ? "maint"
        : s.State.StartsWith("DRAIN", StringComparison.Ordinal) ? "drain" : "ready";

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
