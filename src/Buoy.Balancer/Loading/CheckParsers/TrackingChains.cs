using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>Checks that every <c>track</c> chain leads to a server with a health check or an agent check.</summary>
internal sealed class TrackingChains(LoadingContext context, List<ProxyBuilder> proxies)
{
    /// <summary>A change of state passes along a chain recursively.</summary>
    private const int MaxLength = 100;

    private readonly ProxyIndex _backends = new(proxies);
    private readonly Dictionary<ProxyBuilder, ILookup<string, int>> _positions = [];
    private readonly HashSet<string> _linked = [];

    /// <exception cref="LimitException"/>
    public void Check()
    {
        int before = context.Alerts;
        Link();

        // Only now can a chain that leads to later servers be followed to its end.
        if (context.Alerts == before)
        {
            Link();
        }
    }

    private static string Head(ProxyBuilder proxy, ServerConfig server) =>
        $"[{server.Place}] : 'server {proxy.Name}/{server.Name}' : ";

    private void Link()
    {
        foreach (var proxy in proxies)
        {
            foreach (var server in proxy.Servers.Where(s => s.Track is not null).ToList())
            {
                if (Problem(proxy, server) is { } problem)
                {
                    context.Add(Severity.Alert, $"config : {Head(proxy, server)}{problem}");
                }
            }
        }
    }

    /// <summary>
    /// Returns the error in a server's tracking chain, or null. As in HAProxy, servers are linked one after the other,
    /// so a loop is reported for the server that closes it.
    /// </summary>
    private string? Problem(ProxyBuilder proxy, ServerConfig server)
    {
        string own = $"{proxy.Name}/{server.Name}", head = Head(proxy, server);
        string? first = null;
        _linked.Add(own);
        for (int length = 1; server.Track is { } track && _linked.Contains($"{proxy.Name}/{server.Name}"); length++)
        {
            if (length > MaxLength)
            {
                throw new LimitException($"{head}its tracking chain is too long, expected at most {MaxLength} servers");
            }

            int slash = track.IndexOf('/');
            if (slash >= 0)
            {
                string name = track[..slash];
                if (_backends.Backend(name) is not { } other)
                {
                    return $"'track' names the backend '{name}', which does not exist.";
                }

                proxy = other;
            }

            string wanted = track[(slash + 1)..];
            int at = PositionOf(proxy, wanted);
            if (at < 0)
            {
                return $"'track' names the server '{wanted}', which does not exist.";
            }

            first ??= $"{proxy.Name}/{wanted}";
            if ($"{proxy.Name}/{wanted}" == own)
            {
                return $"tracking {first} leads in a circle back to {own}. One server of the chain needs its own "
                    + "check.";
            }

            if (!proxy.Servers[at].Pinned)
            {
                proxy.Servers[at] = proxy.Servers[at] with { Pinned = true };
            }

            server = proxy.Servers[at];
        }

        if (server.Check || server.Agent is not null || server.Track is not null)
        {
            return null;
        }

        return $"{proxy.Name}/{server.Name} has neither a check nor an agent, so there is nothing to track.";
    }

    private int PositionOf(ProxyBuilder proxy, string server)
    {
        if (!_positions.TryGetValue(proxy, out var byName))
        {
            byName = proxy.Servers.Index().ToLookup(static s => s.Item.Name, static s => s.Index);
            _positions.Add(proxy, byName);
        }

        return byName[server].FirstOrDefault(-1);
    }
}
