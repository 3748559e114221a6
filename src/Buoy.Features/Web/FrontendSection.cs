using Buoy.Service.Verdicts;
using static Buoy.Features.Web.PageParts;

namespace Buoy.Features.Web;

/// <summary>
/// Each frontend with its ports, backends and servers. At each level, what has a dead server comes first. A drain or a
/// maintenance moves nothing, so that no other server's button comes under the pointer.
/// </summary>
/// <param name="rows">The statistics of this node's balancer.</param>
/// <param name="isActive">
/// Whether this node is active. A passive node's balancer has the same servers in the same states, but no clients.
/// </param>
/// <param name="actions">Whether each server gets buttons that change its state.</param>
/// <param name="held">The servers that <c>buoy server</c> has taken out of service, as BACKEND/SERVER.</param>
internal sealed class FrontendSection(
    IReadOnlyList<ServerRow> rows, SiteFacts site, bool isActive, bool actions, IReadOnlySet<string> held)
{
    private const int ShownFrontends = 8, ShownBackends = 4, ShownServers = 5, NamedBackends = 3;

    private static readonly (string Word, string Label, string Effect)[] States =
    [
        ("ready", "Ready", "It gets new clients."), ("drain", "Drain", "It keeps its clients and gets no new ones."),
        ("maint", "Maintenance", "It gets no traffic and no checks."),
    ];

    private readonly ILookup<string, ServerRow> _servers = rows.Where(static r => r.IsServer).ToLookup(r => r.Proxy);

    /// <summary>The backends by their servers. Those with the same servers share one table, also across frontends.
    /// </summary>
    private ILookup<string, string> Tables => field ??= _servers.ToLookup(b => TableOf(b.Key), static b => b.Key);

    public Html Section()
    {
        if (rows.Count == 0)
        {
            return default;
        }

        // The servers of a backend that several frontends use are listed once.
        HashSet<string> listed = [];
        var frontends = rows.Where(static r => r.IsFrontend).OrderByDescending(Attention)
            .Select(frontend => Frontend(frontend, listed)).ToList();
        var others = _servers.Select(static b => b.Key).Except(listed).ToList();
        Html rest = default;
        if (others.Count > 0)
        {
            string heading = listed.Count > 0 ? "Other backends" : "Backends";
            rest = Html.Of($"""
                <div class="frontend" id="other-backends"><h3>{heading}</h3>
                {Backends(others, listed)}</div>
                """);
        }

        bool restIsWorse = others.Exists(b => Urgency(b) > Health.Good);
        var above = restIsWorse ? rest : default;
        var below = restIsWorse ? default : rest;
        return Html.Of($"""
            <section id="frontends"><h2>Frontends</h2>{above}
            {Fold(frontends, ShownFrontends, "frontends", Join)}{below}</section>
            """);
    }

    private static string NameOf(ServerRow server) => $"{server.Proxy}/{server.Name}";

    private Health HealthOf(string backend)
    {
        var servers = _servers[backend];
        if (!servers.Any())
        {
            return Health.Neutral;
        }

        if (ServerGroup.Of(servers).TrueForAll(static s => s.IsUp))
        {
            return Health.Good;
        }

        return servers.Any(static s => s.IsUp) ? Health.Warning : Health.Critical;
    }

    private Health Urgency(string backend) =>
        _servers[backend].Any(static s => s.IsDown) ? HealthOf(backend) : Health.Good;

    private string TableOf(string backend) =>
        _servers.Contains(backend) ? ServerGroup.KeyOf(ServerGroup.Of(_servers[backend])) : backend;

    private Health Attention(ServerRow frontend)
    {
        if (frontend.State != "OPEN")
        {
            return Health.Critical;
        }

        return site.Backends[frontend.Proxy].Select(Urgency).Append(Health.Good).Max();
    }

    private Html Frontend(ServerRow frontend, HashSet<string> listed)
    {
        var state = frontend.State == "OPEN" ? Html.Of($"{Load(frontend)}")
            : Html.Of($"<b class=\"mark critical\">{frontend.State}</b>");

        // A listen section without servers responds by itself, as the statistics page does.
        var backends = site.Backends[frontend.Proxy].Where(b => b != frontend.Proxy || _servers.Contains(b));
        return Html.Of($"""
            <div class="frontend" id="frontend-{frontend.Proxy}"><h3>{frontend.Proxy} <span>{state}</span></h3>
            <p class="ports">{string.Join(", ", site.Binds[frontend.Proxy])}</p>{Backends(backends, listed)}</div>
            """);
    }

    private Html Backends(IEnumerable<string> names, HashSet<string> listed)
    {
        var tables = names.GroupBy(TableOf).OrderByDescending(same => same.Max(Urgency)).ToList();
        var parts = tables.Select(same => Backend([.. same], Tables[same.Key], listed));
        return Fold(parts, ShownBackends, "backends", Join);
    }

    /// <param name="names">The backends of one frontend that have the same servers.</param>
    /// <param name="sharing">All backends that have them.</param>
    private Html Backend(List<string> names, IEnumerable<string> sharing, HashSet<string> listed)
    {
        string name = names[0];
        List<string> all = [.. names.Union(sharing)];
        var servers = ServerGroup.Of(all.SelectMany(backend => _servers[backend]));
        if (servers.Count == 0)
        {
            string why = name.Contains('%') ? "chosen for each client" : "no servers";
            return Html.Of($"<h4><b>{name}</b> <span>{why}</span></h4>");
        }

        var count = Html.Of($"<span class=\"mark {all.Max(HealthOf)}\">{ServerGroup.UpOf(servers)} up</span>");
        string id = $"backend-{sharing.First()}";
        if (listed.Contains(name))
        {
            return Html.Of($"<h4><a href=\"#{id}\">{string.Join(", ", names)}</a> {count}</h4>");
        }

        listed.UnionWith(all);
        var further = all.Count <= NamedBackends ? default : Html.Of($"""
            <details class="more"><summary>{all.Count - NamedBackends} more backends with these servers</summary>
            {string.Join(", ", all.Skip(NamedBackends))}</details>
            """);
        var lines = servers.OrderByDescending(static server => server.IsTakenOut ? Health.Good : server.Health)
            .Select(server => Server(server, id));
        return Html.Of($"""
            <div class="servers" id="{id}"><h4><b>{string.Join(", ", all.Take(NamedBackends))}</b> {count}</h4>
            {further}{Fold(lines, ShownServers, "servers", Table)}</div>
            """);
    }

    private string Load(params IReadOnlyList<ServerRow> lines)
    {
        if (isActive)
        {
            return $"{lines.Sum(static l => l.Sessions)} open, {lines.Sum(static l => l.Rate)} new/s";
        }

        return "";
    }

    private Html Server(ServerGroup server, string table)
    {
        var worst = server.Worst;
        string[] facts = [worst.Address, Load(server.Lines)];
        string check = worst.IsDown && worst.CheckText != "" ? worst.CheckText : worst.Check;
        bool isHeld = server.Lines.Select(NameOf).Any(held.Contains);
        string detail = isHeld ? "until buoy server ready" : check;
        string description = string.Join(" · ", facts.Where(static fact => fact != ""));
        var buttons = actions ? Buttons(server) : default;
        return Row(server.Name, description, server.Health, server.State, detail, buttons, $"{table}/{server.Key}");
    }

    private static Html Buttons(ServerGroup server) => Join(States.Select(state => Button(server, state)));

    /// <summary>
    /// Returns a button that sets the state of each server line that is not in that state yet. For drain and maint, a
    /// line that tracks another line of the group is left out, because it follows automatically.
    /// </summary>
    private static Html Button(ServerGroup server, (string Word, string Label, string Effect) state)
    {
        var names = server.Lines.Select(NameOf).ToList();
        bool Follows(ServerRow line) => state.Word != "ready" && names.Contains(line.Tracked);
        var lines = server.Lines.Where(line => StateOf(line) != state.Word && !Follows(line)).ToList();
        if (lines.Count == 0)
        {
            // The button stays, so that it keeps the focus and the others keep their places.
            return Html.Of($"<button aria-disabled=\"true\">{state.Label}</button>");
        }

        var words = lines.SelectMany(static line => new[] { line.Proxy, line.Name }).ToList();
        string action = $"server/{state.Word}/{string.Join('/', words[..^1].Select(Uri.EscapeDataString))}";
        return ActionButton(state.Label, action, words[^1], $"Set {server.Name} at {server.Key} to "
            + $"{state.Label.ToLowerInvariant()}, on all nodes and in each backend that has it? {state.Effect}");
    }

    private static string StateOf(ServerRow server) => server.State.Split(' ')[0] switch
    {
        "MAINT" => "maint",
        "DRAIN" => "drain",
        _ => "ready",
    };
}
