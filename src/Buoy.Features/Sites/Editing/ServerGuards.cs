using System.Net;
using Buoy.Balancer.Configuration;

namespace Buoy.Features.Sites.Editing;

/// <summary>
/// Finds the lines that keep strangers from a backend's servers. A server that does not choose by the host name serves
/// the same pages on any further way to it. It does no I/O.
/// </summary>
internal sealed class ServerGuards(ConfigDraft draft)
{
    private readonly List<HostRoute> _routes = HostRoute.Of(draft);
    private readonly List<Entrance> _entrances = Entrance.Of(draft);

    /// <summary>Refuses a new site that would reach servers past a guard of theirs.</summary>
    /// <param name="frontend">Where its clients arrive. They meet the rules there that are for all names.</param>
    public void RequireNoWayAround(IEnumerable<IPEndPoint> servers, ConfigSection frontend)
    {
        var met = draft.DefaultsOf(frontend).Append(frontend)
            .SelectMany(static section => section.Lines.Where(line => !HostCondition.Of(line, section).ReadsHost))
            .Where(IsGuard).ToList();
        foreach (var server in servers)
        {
            Require(server, BackendsWith(server), met);
        }
    }

    /// <summary>Refuses a server for a backend that lacks its guard, unless the two share one already.</summary>
    public void RequireNoWayAround(IPEndPoint server, ProxyConfig backend)
    {
        var own = backend.Servers.Select(static known => (known.Host, known.Port)).ToHashSet();
        var others = BackendsWith(server).Where(other => !other.Servers.Any(s => own.Contains((s.Host, s.Port))));
        Require(server, others, [.. GuardsOf(backend)]);
    }

    private static bool IsGuard(ConfigLine line) => line.Words.ToArray() switch
    {
        ["bind", ..] words => words.SkipWhile(static word => word != "verify").ElementAtOrDefault(1) == "required",
        ["http-request", var action, ..] when action.StartsWith("lua.", StringComparison.Ordinal) => true,
        ["redirect", ..] or ["http-request", "redirect" or "return", ..] => false,
        _ => RouteOrder.TurnsAway(line) && !RouteOrder.ChecksName(line) && !line.Words.Contains("429"),
    };

    private static bool AsksWhoItIs(HostRoute route) => route.Condition.Tests.Exists(static test =>
        test.Words is [var fetch, ..]
        && Array.Exists(["src", "ssl_c_", "http_auth"], start => fetch.StartsWith(start, StringComparison.Ordinal)));

    private void Require(IPEndPoint server, IEnumerable<ProxyConfig> backends, List<ConfigLine> met)
    {
        foreach (var backend in backends)
        {
            var missed = GuardsOf(backend).Where(guard => !met.Exists(line => line.Words.SequenceEqual(guard.Words)));
            if (missed.FirstOrDefault() is { } guard)
            {
                throw new FormatException($"{server} is a server of backend {backend.Name}, which {guard.Place} "
                    + "guards. Clients would reach it past that line. If that server keeps its sites apart by the "
                    + "host name, give --force");
            }
        }
    }

    private IEnumerable<ProxyConfig> BackendsWith(IPEndPoint server) => draft.Config.Proxies.Where(proxy =>
        !proxy.Disabled && proxy.Servers.Any(
            known => server.Address.Equals(known.Address) && (known.MapPort || known.Port == server.Port)));

    private IEnumerable<ConfigLine> GuardsOf(ProxyConfig backend)
    {
        var routes = _routes.FindAll(route => route.IsComputed || route.Backend == backend.Name);
        var frontends = _entrances.Where(entrance => entrance.Proxy.DefaultBackend == backend.Index
            || routes.Exists(route => route.Entrance.Section == entrance.Section));
        var inFrontends = from entrance in frontends
                          from line in GuardsIn(entrance.Section)
                          where !IsForOtherSites(line, entrance.Section, backend)
                          select line;
        var own = draft.SectionOf(backend) is { } section ? GuardsIn(section) : [];
        return own.Concat(inFrontends).Concat(routes.Where(AsksWhoItIs).Select(static route => route.Line));
    }

    private IEnumerable<ConfigLine> GuardsIn(ConfigSection section) =>
        draft.DefaultsOf(section).Append(section).SelectMany(static each => each.Lines).Where(IsGuard);

    /// <summary>Whether each name in the rule's condition has a route, and none leads to the backend.</summary>
    private bool IsForOtherSites(ConfigLine guard, ConfigSection frontend, ProxyConfig backend)
    {
        var names = HostCondition.Of(guard, frontend).Names;
        bool IsRoutedElsewhere(string name) =>
            _routes.FindAll(route => route.Entrance.Section == frontend && route.Condition.Names.Contains(name))
                is [_, ..] routes
            && routes.Exists(static route => route.Condition.IsOnlyNames)
            && routes.TrueForAll(route => !route.IsComputed && route.Backend != backend.Name);
        return names.Count > 0 && names.TrueForAll(IsRoutedElsewhere);
    }
}
