using System.Text.Json;
using Buoy.Balancer.Configuration;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Check;

/// <summary>
/// Connections that could outlive their node and do not. No file of the user's says so: the running daemon is asked.
/// </summary>
internal static class SpliceTraps
{
    public static IEnumerable<Trap> Of(CheckedFiles f)
    {
        if (f.Cib is not { } cib || !EarlyPolicy.Addresses(cib.Root).Any() || DaemonSplices() is not false)
        {
            return [];
        }

        string[] backends = [.. (f.Balancer?.Proxies ?? [])
            .Where(static p => p is { Disabled: false, Mode: ProxyMode.Tcp, Servers.Count: > 0, Source: null })
            .Select(static p => p.Name)];
        return backends.Length == 0 ? [] :
        [
            new Trap("/etc/default/buoy",
                $"open connections through {string.Join(", ", backends)} end when their node or its balancer dies",
                "BUOY_SPLICE=on on every node, then restart one node's service after the other. Servers then see the "
                + "floating address as their client: add it to their allow lists first"),
        ];
    }

    /// <summary>Null: no daemon answers.</summary>
    private static bool? DaemonSplices()
    {
        using var client = ControlClient.TryConnect();
        return client?.Call(ControlCommand.Membership).Output is { Length: > 0 } json
            ? JsonSerializer.Deserialize(json, ControlJson.Default.MembershipReport)?.Protection is not null : null;
    }
}
