using Buoy.Balancer.Language;
using Buoy.Balancer.Outbound;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary><c>ocsp-update</c> of a certificate, and its global settings (manual of 3.2, 3.1 and 12.7.1).</summary>
internal static class OcspUpdateParser
{
    /// <summary>Returns true for the global <c>ocsp-update</c> keywords.</summary>
    public static bool Knows(string keyword) => keyword.Contains("ocsp-update.", StringComparison.Ordinal);

    /// <summary>Validates a global <c>ocsp-update</c> line. Returns an error message, or null if it is valid.</summary>
    public static string? Check(LoadingContext context)
    {
        string k = context.Keyword;
        string value = string.Join(' ', context.Words.Skip(1));
        string? expected = k[(k.LastIndexOf('.') + 1)..] switch
        {
            "mode" or "disable" => value is "on" or "off" ? null : "'on' or 'off'",
            "httpproxy" => OcspUpdateSettings.ProxyAt(value) is null ? "<address>[:port]" : null,
            _ => int.TryParse(value, out int seconds) && seconds > 0 ? null : "a positive number of seconds",
        };
        return expected is null ? null : $"'{k}' expects {expected} but got '{value}'.";
    }

    /// <summary>
    /// Records the <c>ocsp-update</c> value of a certificate. The value is null if the line does not set it.
    /// </summary>
    public static void Note(LoadingContext context, string name, string? value)
    {
        var store = context.Certificates;
        if (value is not (null or "on" or "off"))
        {
            throw new ConfigurationException($"'ocsp-update' expects 'on' or 'off' but got '{value}'");
        }

        bool on = value == "on";
        if (value is not null && !store.UpdatesStatus.TryAdd(name, on) && store.UpdatesStatus[name] != on)
        {
            throw new ConfigurationException($"'{name}' has 'ocsp-update' on in one line and off in another");
        }

        if (on && !context.Ordered.Exists(o => o.Certificate.Name == name)
            && OcspRequest.Of(store.Certificates[name], out string? problem) is null)
        {
            context.Warning($"'ocsp-update' has no effect on '{name}': {problem}.");
        }
    }

    /// <summary>Checks the settings against each other. Called after the last line.</summary>
    public static void Finish(LoadingContext context, OcspUpdateSettings settings)
    {
        if (settings.MinDelay > settings.MaxDelay)
        {
            context.Add(Severity.Alert, $"config : 'ocsp-update.mindelay' ({settings.MinDelay}) must not be above "
                + $"'ocsp-update.maxdelay' ({settings.MaxDelay}).");
        }
    }
}
