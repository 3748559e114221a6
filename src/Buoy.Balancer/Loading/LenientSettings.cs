using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Global settings that an earlier release accepted with any value. Such a file must still start, so an unusable value
/// causes a warning and leaves the default.
/// </summary>
internal static class LenientSettings
{
    /// <summary>The capabilities that <c>setcap</c> accepts, with their numbers from capabilities(7).</summary>
    private static readonly Dictionary<string, int> Capabilities = new(StringComparer.Ordinal)
    {
        ["cap_net_bind_service"] = 10, ["cap_net_admin"] = 12, ["cap_net_raw"] = 13, ["cap_sys_admin"] = 21,
    };

    /// <summary>
    /// Returns the settings with the current line applied, or null if its keyword is not one of these.
    /// </summary>
    public static GlobalConfig? Parse(LoadingContext context, GlobalConfig global)
    {
        string a = context[1];
        return context.Keyword switch
        {
            "dns-accept-family" => Family(context, global),
            "tune.stick-counters" => StickCounters(context, global),
            "setcap" => SetCap(context, global),
            "ssl-dh-param-file" => DhFile(context, global),
            "close-spread-time" when a == "infinite" => global with { KeepsIdleClients = true },
            "close-spread-time" =>
                Ignore(context, global, "a soft stop closes idle connections at once; only 'infinite' is supported"),
            "tune.ssl.lifetime" => context.Duration(a, out _, unit: 1000) is { } ms
                ? global with { TlsSessionLifetime = ms / 1000 }
                : Ignore(context, global, $"expected a time of up to 24 days, but got '{a}'"),
            _ => null,
        };
    }

    private static GlobalConfig Family(LoadingContext context, GlobalConfig global)
    {
        string[] words = context[1].Split(',');
        if (Array.Find(words, static w => w is not ("ipv4" or "ipv6")) is { } other)
        {
            return Ignore(context, global,
                $"both families are accepted; expected 'ipv4' or 'ipv6', but got '{other}'");
        }

        if (words.Distinct().Count() > 1)
        {
            return global with { DnsFamily = null };
        }

        var family = words[0] == "ipv4" ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        return global with { DnsFamily = family };
    }

    private static GlobalConfig StickCounters(LoadingContext context, GlobalConfig global)
    {
        if (!uint.TryParse(context[1], out uint count) || count > TrackedCounters.MaxCounters)
        {
            return Ignore(
                context, global, $"expected a number up to {TrackedCounters.MaxCounters}, but got '{context[1]}'");
        }

        context.StickCounters = Math.Max((int)count, TrackedCounters.Size);
        return global;
    }

    private static GlobalConfig SetCap(LoadingContext context, GlobalConfig global)
    {
        foreach (string name in context[1].Split(','))
        {
            if (Capabilities.TryGetValue(name, out int number))
            {
                global = global with { Capabilities = global.Capabilities | (1U << number) };
            }
            else
            {
                context.Ignored($"setcap {name}", $"expected one of {string.Join(", ", Capabilities.Keys)}");
            }
        }

        return global;
    }

    private static GlobalConfig DhFile(LoadingContext context, GlobalConfig global)
    {
        try
        {
            string path = context.FilePath(context[1]);
            byte[] pem = ReferencedFiles.ReadAllBytes(path);
            context.Certificates.Inspect(path, path, pem);
            if (TlsLibrary.Problem is null && DhParameters.AreIn(pem))
            {
                return global with { DhParameters = Encoding.Latin1.GetString(pem) };
            }

            return Ignore(context, global, TlsLibrary.Problem ?? $"'{context[1]}' has no DH parameters in PEM");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return Ignore(context, global, $"cannot read '{context[1]}'");
        }
    }

    private static GlobalConfig Ignore(LoadingContext context, GlobalConfig global, string why)
    {
        context.Ignored(context.Keyword, why);
        return global;
    }
}
