using System.Text.RegularExpressions;

namespace Buoy.Service.Guessing;

/// <summary>
/// Tells from the names of programs whether a service has no data, so that two nodes may serve it for a moment. What is
/// not known counts as having data.
/// </summary>
public static partial class KnownServices
{
    /// <summary>The proxy, web server or DNS server that a text names; null: none, or also a data store.</summary>
    public static string? WithoutData(string text)
    {
        if (Stateless().Match(text) is { Success: true } found && !Stores().IsMatch(text))
        {
            return found.Value;
        }

        return null;
    }

    /// <summary>Whether a text names a service, with data or without.</summary>
    public static bool IsNamedIn(string text) => Stateless().IsMatch(text) || Stores().IsMatch(text);

    [GeneratedRegex("(?<![a-z])(haproxy|nginx|openresty|apache2|httpd|lighttpd|caddy|traefik|envoy|varnishd?|squid"
        + "|named(?! +[a-z$])|bind9|unbound|dnsmasq|dnsdist|coredns|kresd|pdns|pihole|apiserver)(?![a-z])",
        RegexOptions.IgnoreCase)]
    private static partial Regex Stateless();

    [GeneratedRegex("mysql|maria|postgres|psql|pg_|redis|valkey|mongo|rabbit|memcache|drbd|nfs|smbd|slapd",
        RegexOptions.IgnoreCase)]
    private static partial Regex Stores();
}
