using System.Net;
using Buoy.Cluster.Controller;
using Buoy.Control;
using Buoy.Network;

namespace Buoy.Features.Check;

/// <summary>
/// Advises on servers behind an interface without a floating IP, whose responses may not be routed to the floating IP.
/// </summary>
internal static class ServerSegments
{
    /// <summary>What the servers need once their segment has the floating IP <paramref name="gateway"/>.</summary>
    public static string Route(string floating, string gateway) =>
        $"on the servers, or their router: ip route add {floating} via {gateway}";

    /// <summary>
    /// Uses this machine's routes to explain why a server may not respond to the floating IP, and how to fix that.
    /// Returns null if the server's interface has a floating IP.
    /// </summary>
    public static (string Text, string Advice)? Remedy(
        CheckedFiles f, List<ProtectionSetting> settings, BackendReport silent)
    {
        using var stack = new NetworkStack();
        var links = stack.View.Links().Where(Announcer.Applies)
            .ToDictionary(static l => l.Index, static l => l.Name);
        var protecting = settings.FindAll(static s => s.Mode != ProtectionMode.Off);
        if (protecting.Find(s => $"{s.Address}" == silent.Address) is not { } front
            || !IPAddress.TryParse(silent.Subject, out var server) || NameOf(stack.RouteTo(server)) is not { } link
            || protecting.Select(LinkOf).Contains(link))
        {
            return null;
        }

        string name = $"servers-{link}";
        return ($"the server {server} does not respond to {front.Address}, and is behind {link}, which has no "
                + "floating IP",
            $"with a free ADDRESS there: 'crm configure primitive {name} IPaddr2 params ip=ADDRESS' and 'crm "
                + $"configure colocation {name}-follows inf: {name} {front.Resource}'. Then, "
                + Route($"{front.Address}", "ADDRESS"));

        string? NameOf(RouteInfo? route) => links.GetValueOrDefault(route?.Interface ?? 0);

        string? LinkOf(ProtectionSetting s)
        {
            if (f.Resources!.Primitives.First(p => p.Id == s.Resource).Value("nic") is { } nic and not "lo")
            {
                return nic;
            }

            return NameOf(stack.ConnectedRoute(s.Address) ?? stack.DefaultRoute(s.Address.AddressFamily));
        }
    }
}
