namespace Buoy.Balancer.Configuration;

/// <summary>
/// Finds the keywords that prevent splicing in TCP mode. Such a connection stays in the balancer, and is lost if its
/// node fails.
/// </summary>
public static class ProtectionBlockers
{
    /// <summary>Returns the blocking keywords that a section uses.</summary>
    public static IReadOnlyList<string> Of(ProxyConfig proxy)
    {
        var servers = proxy.Servers;
        var rules = proxy.Rules is { } r ? r.Connection.Concat(r.Session).Concat(r.Content).Concat(r.ResponseContent)
            : [];
        (string Keyword, bool IsUsed)[] all =
        [
            ("ssl", proxy.Binds.Any(static b => b.Tls is not null) || servers.Any(static s => s.Tls.IsOn)),
            ("source", servers.Any(s => (s.Source ?? proxy.Source) is not null)),
            ("socks4", servers.Any(static s => s.Socks4 is not null)),
            ("namespace", servers.Any(static s => s.Namespace is not null)),
            ("a Unix socket", servers.Any(static s => s.UnixPath is not null)),
            ("no fixed server address", servers.Any(static s => s is { IsName: false, UnixPath: null }
                && s.Address?.GetAddressBytes().Any(static b => b != 0) != true)),
            ("no fixed server port", servers.Any(static s => s is { MapPort: true, UnixPath: null })),
            ("tcp-ut", proxy.Binds.Any(static b => b.TcpUserTimeout is not null)
                || servers.Any(s => s.TcpUserTimeout is { } ms && ms != KeepAliveMs(proxy))),
            ("set-tos or set-mark", rules.Any(static rule => rule.Action.MarksPackets)),
            ("option nolinger", proxy.NoLinger),
        ];
        return [.. all.Where(static o => o.IsUsed).Select(static o => o.Keyword)];
    }

    /// <summary>
    /// Returns the time after which TCP keepalives give up on a silent server, or null if the section does not set it.
    /// </summary>
    public static long? KeepAliveMs(ProxyConfig proxy)
    {
        if (proxy is { TcpKeepAliveServer: true, ServerKeepAlive: { Idle: > 0, Count: > 0, Interval: > 0 } k })
        {
            return 1000 * (k.Idle + ((long)k.Count * k.Interval));
        }

        return null;
    }
}
