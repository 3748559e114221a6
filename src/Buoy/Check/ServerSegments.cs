using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Cluster.Controller;
using Buoy.Network;

namespace Buoy.Check;

/// <summary>Servers behind an interface without a floating IP. Their packets would not follow a failover.</summary>
internal static class ServerSegments
{
    /// <summary>What the servers need once their segment has the floating IP <paramref name="gateway"/>.</summary>
    public static string Route(string floating, string gateway) =>
        $"on the servers, or their router: ip route add {floating} via {gateway}";

    /// <summary>By this machine's routes.</summary>
    public static List<Trap> Of(CheckedFiles f, List<ProtectionSetting> settings, IEnumerable<ProxyConfig> backends)
    {
        using var stack = new NetworkStack();
        var links = stack.View.Links().Where(Announcer.Applies)
            .ToDictionary(static l => l.Index, static l => l.Name);
        var protecting = settings.FindAll(static s => s.Mode != ProtectionMode.Off);
        var floating = protecting.Select(LinkOf).ToHashSet();
        return
        [
            .. from backend in backends
               from server in backend.Servers
               let address = IPAddress.TryParse(server.Host, out var parsed) ? parsed : null
               let front = protecting.Find(s => s.Address.AddressFamily == address?.AddressFamily)
               let link = front is null ? null : NameOf(stack.RouteTo(address))
               where link is not null && !floating.Contains(link)
               group backend by (link, front) into sections
               let name = $"servers-{sections.Key.link}"
               select new Trap($"{sections.First().Place}",
                   $"connections through {string.Join(", ", sections.Select(static s => s.Name).Distinct())} are not "
                   + $"protected: their servers are behind {sections.Key.link}, which has no floating IP",
                   $"with a free ADDRESS there: 'crm configure primitive {name} IPaddr2 params ip=ADDRESS' and 'crm "
                   + $"configure colocation {name}-follows inf: {name} {sections.Key.front.Resource}'. Then, "
                   + Route($"{sections.Key.front.Address}", "ADDRESS")),
        ];

        string? NameOf(RouteInfo? route) => links.GetValueOrDefault(route?.Interface ?? 0);

        string? LinkOf(ProtectionSetting s) =>
            f.Resources!.Primitives.First(p => p.Id == s.Resource).Value("nic") is { } nic and not "lo" ? nic
                : NameOf(stack.ConnectedRoute(s.Address) ?? stack.DefaultRoute(s.Address.AddressFamily));
    }
}
