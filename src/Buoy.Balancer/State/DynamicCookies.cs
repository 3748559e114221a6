using System.Globalization;
using System.IO.Hashing;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.State;

/// <summary>
/// <c>cookie … dynamic</c> of one backend (configuration manual 4.2 "dynamic-cookie-key"): the value of a server
/// without a cookie of its own comes from its address, its port and a secret, so that several balancers agree on it.
/// </summary>
internal sealed class DynamicCookies
{
    private volatile Settings _settings;

    public DynamicCookies(ProxyConfig backend) =>
        _settings = new Settings(backend.Cookie is { Dynamic: true }, backend.DynamicCookieKey, 0);

    /// <summary>An immutable snapshot of the settings.</summary>
    /// <param name="Version">Grows with every change.</param>
    public sealed record Settings(bool Enabled, string? Key, int Version);

    public Settings Now => _settings;

    /// <summary>
    /// Enables or disables dynamic cookies or changes the secret, for the runtime API. Control thread only.
    /// </summary>
    public void Change(bool? enabled = null, string? key = null) =>
        _settings = new Settings(enabled ?? _settings.Enabled, key ?? _settings.Key, _settings.Version + 1);

    /// <summary>Computes the cookie value of a server.</summary>
    public static string Value(string key, IPAddress address, int port)
    {
        byte[] secret = ByteText.Bytes(key);
        byte[] bytes = [.. secret, .. address.GetAddressBytes(), (byte)(port >> 24), (byte)(port >> 16),
            (byte)(port >> 8), (byte)port];
        return XxHash64.HashToUInt64(bytes).ToString("x16", CultureInfo.InvariantCulture);
    }
}
