using Buoy.Balancer.Language;

namespace Buoy.Balancer.Outbound;

/// <summary>The global settings <c>ocsp-update.…</c>, out of the lines that were kept by keyword.</summary>
internal sealed class OcspUpdateSettings(IReadOnlyDictionary<string, string> kept)
{
    public bool IsDisabled { get; } = kept.GetValueOrDefault("ocsp-update.disable") == "on";

    /// <summary>It holds for certificates whose lines say nothing.</summary>
    public bool IsUsual { get; } = kept.GetValueOrDefault("ocsp-update.mode") == "on";

    /// <summary>Seconds between two questions about a certificate.</summary>
    public int MinDelay => Seconds("mindelay", 300);

    /// <inheritdoc cref="MinDelay"/>
    public int MaxDelay => Seconds("maxdelay", 3600);

    public Uri? Proxy
    {
        get
        {
            if (!kept.TryGetValue("ocsp-update.httpproxy", out string? address))
            {
                return null;
            }

            return ProxyAt(address);
        }
    }

    /// <summary>Null where it is not <c>host[:port]</c>.</summary>
    public static Uri? ProxyAt(string address)
    {
        if (!address.Contains('/') && Uri.TryCreate($"http://{address}", UriKind.Absolute, out var url))
        {
            return url;
        }

        return null;
    }

    /// <summary>A status is renewed with half of its time left, so that there is room for failures.</summary>
    public TimeSpan Delay(TimeSpan left) => TimeSpan.FromSeconds(Math.Clamp(left.TotalSeconds / 2, MinDelay, MaxDelay));

    /// <summary>After so many failures in a row: a minute at first, and twice as long each time.</summary>
    public TimeSpan Retry(int failures) =>
        TimeSpan.FromSeconds(Math.Min(MaxDelay, Math.Min(60, MinDelay) * Math.Pow(2, failures - 1)));

    private int Seconds(string name, int usual)
    {
        if ((kept.GetValueOrDefault($"ocsp-update.{name}")
            ?? kept.GetValueOrDefault($"tune.ssl.ocsp-update.{name}")) is { } text)
        {
            return Units.Atoi(text);
        }

        return usual;
    }
}
