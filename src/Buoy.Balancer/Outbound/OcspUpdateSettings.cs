using Buoy.Balancer.Language;

namespace Buoy.Balancer.Outbound;

/// <summary>The global <c>ocsp-update.…</c> settings, read from the global lines that were stored by keyword.</summary>
internal sealed class OcspUpdateSettings(IReadOnlyDictionary<string, string> kept)
{
    public bool IsDisabled { get; } = kept.GetValueOrDefault("ocsp-update.disable") == "on";

    /// <summary>True if updates are on for certificates that have no <c>ocsp-update</c> setting of their own.</summary>
    public bool IsOnByDefault { get; } = kept.GetValueOrDefault("ocsp-update.mode") == "on";

    /// <summary>A bound on the interval between two OCSP requests for a certificate, in seconds.</summary>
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

    /// <summary>Returns the URL of an HTTP proxy, or null if the address is not <c>host[:port]</c>.</summary>
    public static Uri? ProxyAt(string address)
    {
        if (!address.Contains('/') && Uri.TryCreate($"http://{address}", UriKind.Absolute, out var url))
        {
            return url;
        }

        return null;
    }

    /// <summary>
    /// Returns the delay until the next update. An OCSP response is renewed after half of its remaining validity, which
    /// leaves time for retries.
    /// </summary>
    public TimeSpan Delay(TimeSpan left) => TimeSpan.FromSeconds(Math.Clamp(left.TotalSeconds / 2, MinDelay, MaxDelay));

    /// <summary>
    /// Returns the delay after that many consecutive failures: a minute at first, doubled with each failure.
    /// </summary>
    public TimeSpan Retry(int failures) =>
        TimeSpan.FromSeconds(Math.Min(MaxDelay, Math.Min(60, MinDelay) * Math.Pow(2, failures - 1)));

    private int Seconds(string name, int usual)
    {
        string? text = kept.GetValueOrDefault($"ocsp-update.{name}")
            ?? kept.GetValueOrDefault($"tune.ssl.ocsp-update.{name}");
        if (text is not null)
        {
            return Units.Atoi(text);
        }

        return usual;
    }
}
