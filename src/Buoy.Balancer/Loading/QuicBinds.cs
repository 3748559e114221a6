using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>
/// <c>bind quic4@…</c> and <c>quic6@…</c>. QUIC is not supported, but HTTP/3 clients fall back to TCP. So these are
/// left out with a warning, unless nothing else would listen.
/// </summary>
internal static class QuicBinds
{
    public static bool IsQuic(string address) => address.StartsWith("quic4@", StringComparison.Ordinal)
        || address.StartsWith("quic6@", StringComparison.Ordinal);

    /// <summary>The same address for TCP, by which the line is checked for mistakes.</summary>
    public static string AsTcp(string address) => "ipv" + address["quic".Length..];

    /// <summary>The words of the option at <paramref name="i"/>, if only QUIC has it; else 0.</summary>
    public static int OptionLength(ParseContext context, int i) => context[i] switch
    {
        "quic-force-retry" => 1,
        "quic-cc-algo" or "quic-socket" => 2,
        "proto" when context[i + 1] == "quic" => 2,
        _ => 0,
    };

    public static void Finish(ParseContext context, List<ProxyBuilder> proxies)
    {
        var enabled = proxies.FindAll(static p => !p.Settings.Disabled);
        bool listens = enabled.Exists(static p => p.Binds.Count > 0);
        foreach (var (address, place) in enabled.SelectMany(static p => p.QuicAddresses))
        {
            if (listens)
            {
                context.Ignored($"bind {address}", "QUIC is not supported yet, so clients must use TCP", place);
            }
            else
            {
                context.Add(Severity.Alert, $"config : parsing [{place}] : 'bind {address}' : QUIC is not supported "
                    + "yet, and there is no 'bind' for TCP.");
            }
        }
    }
}
