using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;
using Buoy.Linux.Files;
using Buoy.Tls;

namespace Buoy.Balancer.Loading;

/// <summary>Global settings that tune the process, and that keep no client out.</summary>
internal static class TuningSettings
{
    /// <summary>The capabilities that <c>setcap</c> accepts, with their numbers from capabilities(7).</summary>
    private static readonly Dictionary<string, int> Capabilities = new(StringComparer.Ordinal)
    {
        ["cap_net_bind_service"] = 10, ["cap_net_admin"] = 12, ["cap_net_raw"] = 13, ["cap_sys_admin"] = 21,
    };

    /// <summary>Whether the balancer is as safe without this line of the global section as with it.</summary>
    public static bool IsTuning(string keyword) => keyword.StartsWith("tune.", StringComparison.Ordinal)
        || keyword is "setcap" or "ssl-dh-param-file" or "lua-prepend-path" or "dns-accept-family"
            or "close-spread-time" or "cluster-secret";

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
            "close-spread-time" when a.Length == 0 || context.Duration(a, out _) is null =>
                Refuse(context, global, $"expects a time or 'infinite', but got '{a}'"),
            "close-spread-time" => Ignore(
                context, global, "a soft stop does not spread its closes over time; only 'infinite' is supported"),
            "tune.ssl.lifetime" when Units.Time(a, out _, out _, unit: 1000) == Units.TimeError.Overflow =>
                Ignore(context, global, "a session lasts 24 days at most"),
            "tune.ssl.lifetime" => a.Length > 0 && context.Duration(a, out _, unit: 1000) is { } ms
                ? global with { TlsSessionLifetime = ms / 1000 }
                : Refuse(context, global, $"expects a time of up to 24 days, but got '{a}'"),
            _ => null,
        };
    }

    private static GlobalConfig Family(LoadingContext context, GlobalConfig global)
    {
        string[] words = context[1].Split(',');
        if (Array.Find(words, static w => w is not ("ipv4" or "ipv6" or "auto")) is { } other)
        {
            return Refuse(context, global, $"expects ipv4, ipv6 or auto, but got '{other}'");
        }

        if (words.Contains("auto"))
        {
            return Ignore(context, global, "auto is not supported, so both families are accepted");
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
        if (!uint.TryParse(context[1], out uint count))
        {
            return Refuse(context, global, $"expects a whole number, but got '{context[1]}'");
        }

        if (count > TrackedCounters.MaxCounters)
        {
            return Ignore(context, global, $"a stream has at most {TrackedCounters.MaxCounters} counters");
        }

        context.StickCounters = Math.Max((int)count, TrackedCounters.Size);
        return global;
    }

    private static GlobalConfig SetCap(LoadingContext context, GlobalConfig global)
    {
        foreach (string name in context[1].TrimEnd(',').Split(','))
        {
            if (Capabilities.TryGetValue(name, out int number))
            {
                global = global with { Capabilities = global.Capabilities | (1U << number) };
            }
            else
            {
                context.Alert($"'setcap' expects some of {string.Join(", ", Capabilities.Keys)}, but got '{name}'.");
            }
        }

        return global;
    }

    private static GlobalConfig DhFile(LoadingContext context, GlobalConfig global)
    {
        try
        {
            string path = context.FilePath(context[1]);
            byte[] pem = ReferencedFiles.ReadUtf8(path);
            context.Certificates.Inspect(path, path, pem);
            if (TlsLibrary.Problem is { } problem)
            {
                return Ignore(context, global, problem);
            }

            if (DhParameters.AreIn(pem))
            {
                return global with { DhParameters = Encoding.Latin1.GetString(pem) };
            }

            // A damaged file has its own message, and its own rule for when it is an error.
            if (context.Certificates.Damage.ContainsKey(path))
            {
                return global;
            }

            return Refuse(context, global, $"expects DH parameters in PEM, but the file '{context[1]}' has none");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return Refuse(context, global, $"expects DH parameters, but the file '{context[1]}' cannot be read");
        }
    }

    private static GlobalConfig Refuse(LoadingContext context, GlobalConfig global, string why)
    {
        context.Alert($"'{context.Keyword}' {why}.");
        return global;
    }

    private static GlobalConfig Ignore(LoadingContext context, GlobalConfig global, string why)
    {
        context.Ignored(context.Keyword, why);
        return global;
    }
}
