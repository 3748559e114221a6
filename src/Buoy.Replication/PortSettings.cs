using System.Globalization;

namespace Buoy.Replication;

/// <summary>What a client finds on a TCP port of a balancer.</summary>
public readonly record struct PortSettings(int Port, bool IsTls, bool NeedsProxyHeader, bool HasBackend)
{
    /// <summary>The start of the line in which the configuration check before a start lists the ports.</summary>
    public const string Prefix = "ports:";

    private const string Tls = "tls", ProxyHeader = "proxy", Backend = "backend";

    public static string Line(IEnumerable<PortSettings> ports) => Prefix + string.Concat(ports.Select(static p =>
    {
        string tls = p.IsTls ? Tls : "";
        string proxyHeader = p.NeedsProxyHeader ? ProxyHeader : "";
        string backend = p.HasBackend ? Backend : "";
        return $" {p.Port},{tls},{proxyHeader},{backend}";
    }));

    public static List<PortSettings> Read(string line) =>
    [
        .. from word in line.Split(' ').Skip(1)
           let parts = word.Split(',')
           where parts.Length > 1
           select new PortSettings(int.Parse(parts[0], CultureInfo.InvariantCulture), parts.Contains(Tls),
               parts.Contains(ProxyHeader), parts.Contains(Backend)),
    ];

    /// <summary>
    /// Returns why a client that expects these settings would fail with the port's next settings, or null if it would
    /// not.
    /// </summary>
    public string? LossIn(IReadOnlyList<PortSettings> next)
    {
        if (next.Contains(this) || next.Contains(this with { HasBackend = true }))
        {
            return null;
        }

        if (next.Contains(this with { HasBackend = false }))
        {
            return "no longer leads to a backend";
        }

        return next switch
        {
            [] => "no longer has a listener",
            [var other, ..] when other.IsTls != IsTls => IsTls ? "no longer uses TLS" : "now expects TLS",
            _ => NeedsProxyHeader ? "no longer takes a PROXY header" : "now expects a PROXY header",
        };
    }
}
