using System.Text.RegularExpressions;

namespace Buoy.Service.Guessing;

/// <summary>
/// Guesses from program names whether a service is stateless, so that two nodes may serve it for a moment. An unknown
/// service counts as stateful.
/// </summary>
public static partial class KnownServices
{
    /// <summary>
    /// Returns the proxy, web server or DNS server that a text names. Returns null if it names none, or also names a
    /// data store.
    /// </summary>
    public static string? WithoutData(string text)
    {
        if (Stateless().Match(text) is { Success: true } found && !Stores().IsMatch(text))
        {
            return found.Value;
        }

        return null;
    }

    /// <summary>Whether a text names a known service, stateless or not.</summary>
    public static bool IsNamedIn(string text) => Stateless().IsMatch(text) || Stores().IsMatch(text);

    [GeneratedRegex("(?<![a-z])(haproxy|nginx|openresty|apache2|httpd|lighttpd|caddy|traefik|envoy|varnishd?|squid"
        + "|named(?! +[a-z$])|bind9|unbound|dnsmasq|dnsdist|coredns|kresd|pdns|pihole|apiserver)(?![a-z])",
        RegexOptions.IgnoreCase)]
    private static partial Regex Stateless();

    [GeneratedRegex("mysql|maria|postgres|psql|pg_|redis|valkey|mongo|rabbit|memcache|drbd|nfs|smbd|slapd",
        RegexOptions.IgnoreCase)]
    private static partial Regex Stores();
}
