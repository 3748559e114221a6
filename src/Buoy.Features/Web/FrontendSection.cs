using Buoy.Service.Verdicts;
using static Buoy.Features.Web.PageParts;

namespace Buoy.Features.Web;

/// <summary>Each frontend with its ports, backends and servers. At each level the worst comes first.</summary>
/// <param name="rows">The statistics of this node's balancer.</param>
/// <param name="isActive">
/// Whether this node is active. A passive node's balancer has the same servers in the same states, but no clients.
/// </param>
/// <param name="actions">Whether each server gets buttons that change its state.</param>
/// <param name="held">The servers that <c>buoy server</c> has taken out of service, as BACKEND/SERVER.</param>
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

    /// <summary>
    /// Returns warnings for backends that have lost servers. The status itself stays OK while another server is up.
    /// </summary>
    /// <param name="reported">
    /// The backends that the status already reports, though it does not say which servers were taken out of service.
    /// </param>
    public IEnumerable<ServiceProblem> Problems(IReadOnlySet<string> reported)
    {
        var losses = from backend in _servers
                     let hasNone = !backend.Any(static s => s.IsUp)
                     let missed = backend.Select(NameOf).Where(name => hasNone && held.Contains(name)).ToList()
                     let loss = new DegradedBackend(backend.Key, ServerGroup.Of(backend), hasNone, missed)
                     where missed.Count > 0 || ((loss.Down.Count > 0 || hasNone) && !reported.Contains(backend.Key))
                     select loss;
        return losses.GroupBy(static loss => loss.Cause).Select(static same => Problem([.. same]));
    }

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

        bool restIsWorse = others.Exists(b => HealthOf(b) > Health.Good);
        var above = restIsWorse ? rest : default;
        var below = restIsWorse ? default : rest;
        return Html.Of($"""
            <section id="frontends"><h2>Frontends</h2>{above}
            {Fold(frontends, ShownFrontends, "frontends", Join)}{below}</section>
            """);
    }

    private static string NameOf(ServerRow server) => $"{server.Proxy}/{server.Name}";

    /// <param name="losses">Backends that have lost the same servers.</param>
    private static ServiceProblem Problem(List<DegradedBackend> losses)
    {
        var first = losses[0];
        string advice = first.Missed.Count > 0
            ? $"To bring back what was taken out: buoy server ready {string.Join(' ', first.Missed)}"
            : Advice(first.Down);
        if (losses.Count == 1)
        {
            string text = $"Backend {first.Backend} has {UpOf(first.Servers)} servers up.";
            return new(ServiceState.Warning, text, advice, "");
        }

        string servers = first.Down is [var one] ? $"Server {one.Name} is" : $"{first.Down.Count} servers are";
        string backends = string.Join(", ", losses.Select(static loss => loss.Backend));
        string rest = first.HasNone ? " No other is up there." : "";
        return new(ServiceState.Warning, $"{servers} down in the backends {backends}.{rest}", advice, "");
    }

    private static string UpOf(List<ServerGroup> servers) => $"{servers.Count(static s => s.IsUp)} of {servers.Count}";

    private static string Advice(List<ServerGroup> down) => down switch
    {
        [] => "Its servers were taken out, or have no address. Look at their states under Frontends.",
        [{ Worst: { Address: not "", CheckText: not "" } line } one] =>
            $"Check {one.Name} at {line.Address} ({line.CheckText}).",
        _ => $"Check {string.Join(", ", down.Take(NamedServers).Select(static s => s.Name))}"
            + $"{(down.Count > NamedServers ? " and more" : "")}. The result of each check is under Frontends.",
    };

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

    private Health Attention(ServerRow frontend)
    {
        if (frontend.State != "OPEN")
        {
            return Health.Critical;
        }

        return site.Backends[frontend.Proxy].Select(HealthOf).Append(Health.Good).Max();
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

    /// <summary>Backends with the same servers share one table.</summary>
    private Html Backends(IEnumerable<string> names, HashSet<string> listed)
    {
        string TableOf(string name)
        {
            if (listed.Contains(name) || !_servers.Contains(name))
            {
                return name;
            }

            return ServerGroup.KeyOf(ServerGroup.Of(_servers[name]));
        }

        var tables = names.GroupBy(TableOf).OrderByDescending(same => same.Max(HealthOf)).ToList();
        return Fold(tables.Select(same => Backend([.. same], listed)), ShownBackends, "backends", Join);
    }

    private Html Backend(List<string> names, HashSet<string> listed)
    {
        string name = names[0];
        var servers = ServerGroup.Of(names.SelectMany(backend => _servers[backend]));
        if (servers.Count == 0)
        {
            string why = name.Contains('%') ? "chosen for each client" : "no servers";
            return Html.Of($"<h4>{name} <span>{why}</span></h4>");
        }

        var count = Html.Of($"<span class=\"mark {names.Max(HealthOf)}\">{UpOf(servers)} up</span>");
        if (listed.Contains(name))
        {
            return Html.Of($"<h4><a href=\"#backend-{name}\">{name}</a> {count}</h4>");
        }

        listed.UnionWith(names);
        var others = names.Skip(1).Select(static other => Html.Of($", <a id=\"backend-{other}\">{other}</a>"));
        var lines = servers.OrderByDescending(static server => server.Health).Select(Server);
        return Html.Of($"""
            <div class="servers" id="backend-{name}"><h4>{name}{others} {count}</h4>
            {Fold(lines, ShownServers, "servers", Table)}</div>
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

    private Html Server(ServerGroup server)
    {
        var worst = server.Worst;
        string[] facts = [worst.Address, Load(server.Lines)];
        string check = worst.IsDown && worst.CheckText != "" ? worst.CheckText : worst.Check;
        bool isHeld = server.Lines.Select(NameOf).Any(held.Contains);
        string detail = isHeld ? "until buoy server ready" : check;
        string description = string.Join(" · ", facts.Where(static fact => fact != ""));
        return Row(server.Name, description, server.Health, server.State, detail, actions ? Buttons(server) : default);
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
            return default;
        }

        var words = lines.SelectMany(static line => new[] { line.Proxy, line.Name }).ToList();
        string action = $"server/{state.Word}/{string.Join('/', words[..^1].Select(Uri.EscapeDataString))}";
        return ActionButton(state.Label, action, words[^1], $"Set {string.Join(", ", lines.Select(NameOf))} to "
            + $"{state.Label.ToLowerInvariant()} on all nodes? {state.Effect}");
    }

    private static string StateOf(ServerRow server) => server.State.Split(' ')[0] switch
    {
        "MAINT" => "maint",
        "DRAIN" => "drain",
        _ => "ready",
    };

    /// <summary>A backend in which some servers are not up.</summary>
    /// <param name="Missed">
    /// Its server lines that <c>buoy server</c> has taken out of service. Empty unless no server of the backend is up.
    /// </param>
    private sealed record DegradedBackend(string Backend, List<ServerGroup> Servers, bool HasNone, List<string> Missed)
    {
        public List<ServerGroup> Down { get; } = Servers.FindAll(static server => server.IsDown);

        /// <summary>A grouping key: backends with the same key share one warning.</summary>
        public string Cause
        {
            get
            {
                if (Missed.Count > 0 || Down.Count == 0)
                {
                    return Backend;
                }

                return $"{HasNone} {ServerGroup.KeyOf(Down)}";
            }
        }
    }
}
