using Buoy.Service.Verdicts;
using static Buoy.Web.PageParts;

namespace Buoy.Web;

/// <summary>Each frontend with its ports, backends and servers. At each level the worst comes first.</summary>
/// <param name="rows">The statistics of this node's balancer.</param>
/// <param name="isActive">A passive node's balancer has the same servers in the same states, but no clients.</param>
/// <param name="actions">Servers get buttons.</param>
/// <param name="held">The servers that <c>buoy server</c> keeps out, as BACKEND/SERVER.</param>
internal sealed class FrontendSection(
    IReadOnlyList<ServerRow> rows, SiteFacts site, bool isActive, bool actions, IReadOnlySet<string> held)
{
    private const int ShownFrontends = 8, ShownBackends = 4, ShownServers = 5, NamedServers = 3;

    private static readonly (string Word, string Label, string Effect)[] States =
    [
        ("ready", "Ready", "It gets new clients."), ("drain", "Drain", "It keeps its clients and gets no new ones."),
        ("maint", "Maintenance", "It gets no traffic and no checks."),
    ];

    private readonly ILookup<string, ServerRow> _servers = rows.Where(static r => r.IsServer).ToLookup(r => r.Proxy);

    /// <summary>Backends that have lost servers. The status stays OK while another server serves.</summary>
    /// <param name="reported">The backends that the status names already, without saying what is taken out.</param>
    public IEnumerable<ServiceProblem> Problems(IReadOnlySet<string> reported) =>
        from backend in _servers
        let down = backend.Where(static s => s.IsDown).ToList()
        let hasNone = !backend.Any(static s => s.IsUp)
        let missed = backend.Select(NameOf).Where(name => hasNone && held.Contains(name)).ToList()
        where missed.Count > 0 || ((down.Count > 0 || hasNone) && !reported.Contains(backend.Key))
        select new ServiceProblem(ServiceState.Warning,
            $"Backend {backend.Key} has {backend.Count(static s => s.IsUp)} of {backend.Count()} servers up.",
            missed.Count > 0 ? $"To bring back what was taken out: buoy server ready {string.Join(' ', missed)}"
                : Advice(down), "");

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
        var rest = others.Count == 0 ? default : Html.Of($"""
            <div class="frontend" id="other-backends"><h3>{(listed.Count > 0 ? "Other backends" : "Backends")}</h3>
            {Backends(others, listed)}</div>
            """);
        bool restIsWorse = others.Exists(b => HealthOf(b) > Health.Good);
        return Html.Of($"""
            <section id="frontends"><h2>Frontends</h2>{(restIsWorse ? rest : default)}
            {Fold(frontends, ShownFrontends, "frontends", Join)}{(restIsWorse ? default : rest)}</section>
            """);
    }

    private static string NameOf(ServerRow server) => $"{server.Proxy}/{server.Name}";

    private static string Advice(List<ServerRow> down) => down switch
    {
        [] => "Its servers were taken out, or have no address. Look at their states under Frontends.",
        [{ Address: not "", CheckText: not "" } one] => $"Check {one.Name} at {one.Address} ({one.CheckText}).",
        _ => $"Check {string.Join(", ", down.Take(NamedServers).Select(static s => s.Name))}"
            + $"{(down.Count > NamedServers ? " and more" : "")}. The result of each check is under Frontends.",
    };

    private static Health HealthOf(ServerRow server) => server switch
    {
        { IsUp: true } => Health.Good,
        { IsDown: true } => Health.Critical,
        _ => Health.Warning,
    };

    private Health HealthOf(string backend)
    {
        var servers = _servers[backend];
        if (!servers.Any())
        {
            return Health.Neutral;
        }

        if (servers.All(static s => s.IsUp))
        {
            return Health.Good;
        }

        return servers.Any(static s => s.IsUp) ? Health.Warning : Health.Critical;
    }

    private Health Attention(ServerRow frontend) => frontend.State != "OPEN" ? Health.Critical
        : site.Backends[frontend.Proxy].Select(HealthOf).Append(Health.Good).Max();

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

    private Html Backends(IEnumerable<string> names, HashSet<string> listed) =>
        Fold(names.OrderByDescending(HealthOf).Select(name => Backend(name, listed)), ShownBackends, "backends", Join);

    private Html Backend(string name, HashSet<string> listed)
    {
        var servers = _servers[name];
        if (!servers.Any())
        {
            string why = name.Contains('%') ? "chosen for each client" : "no servers";
            return Html.Of($"<h4>{name} <span>{why}</span></h4>");
        }

        int up = servers.Count(static s => s.IsUp);
        var count = Html.Of($"<span class=\"mark {HealthOf(name)}\">{up} of {servers.Count()} up</span>");
        if (!listed.Add(name))
        {
            return Html.Of($"<h4><a href=\"#backend-{name}\">{name}</a> {count}</h4>");
        }

        return Html.Of($"""
            <div class="servers" id="backend-{name}"><h4>{name} {count}</h4>
            {Fold(servers.OrderByDescending(HealthOf).Select(Server), ShownServers, "servers", Table)}</div>
            """);
    }

    private string Load(ServerRow row) => isActive ? $"{row.Sessions} open, {row.Rate} new/s" : "";

    private Html Server(ServerRow server)
    {
        string[] facts = [server.Address, Load(server)];
        string check = server.IsDown && server.CheckText != "" ? server.CheckText : server.Check;
        return Row(server.Name, string.Join(" · ", facts.Where(static fact => fact != "")), HealthOf(server),
            server.State, held.Contains(NameOf(server)) ? "until buoy server ready" : check,
            actions ? Buttons(server) : default);
    }

    private static Html Buttons(ServerRow s) => Join(States.Where(state => state.Word != StateOf(s)).Select(state =>
        ActionButton(state.Label, $"server/{state.Word}/{Uri.EscapeDataString(s.Proxy)}", s.Name,
            $"Set {s.Proxy}/{s.Name} to {state.Label.ToLowerInvariant()} on all nodes? {state.Effect}")));

    private static string StateOf(ServerRow server) => server.State.Split(' ')[0] switch
    {
        "MAINT" => "maint",
        "DRAIN" => "drain",
        _ => "ready",
    };
}
