using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>Parses the <c>stats …</c> lines of a proxy. Any such line enables the statistics page.</summary>
internal static class StatsParser
{
    private const string Expects = "expects enable, uri, auth, realm, admin, scope, refresh, hide-version, show-node, "
        + "show-desc or show-legends.";

    /// <param name="admin">Parses a condition of <c>stats admin</c> that depends on the request.</param>
    public static void Parse(
        LoadingContext context, ProxyBuilder? proxy, ProxySettings settings, string? description, Func<bool> admin)
    {
        string k = context[1];
        string a = context[2];
        var s = settings.OwnStats ? settings.Stats! : new StatsConfig();
        if (k.Length == 0)
        {
            context.AlertTight($"missing keyword in 'stats', {Expects}");
            return;
        }

        if (!Keywords.Stats.TryGetValue(k, out var status))
        {
            context.AlertTight($"unknown stats parameter '{k}', {Expects}");
            return;
        }

        if (status == KeywordStatus.Refused)
        {
            context.NotSupported($"stats {k}");
            return;
        }

        IgnoredKeywords.Warn(context, IgnoredKeywords.Stats, k);
        if (k is "uri" or "auth" or "realm" or "scope" && a.Length == 0)
        {
            string needs = k switch
            {
                "uri" => "an URI prefix",
                "auth" => "a user:password account",
                "realm" => "an realm name",
                _ => "a proxy name",
            };
            context.Alert($"'{k}' needs {needs}.");
            return;
        }

        switch (k)
        {
            case "uri":
                s = s with { Uri = a };
                break;
            case "realm":
                s = s with { Realm = context.HeaderText(a) };
                break;
            case "auth":
                int colon = a.IndexOf(':');
                s = s with { Auth = [.. s.Auth, colon < 0 ? (a, "") : (a[..colon], a[(colon + 1)..])] };
                break;
            case "refresh":
                if (context.Time(a, out int ms, out string bad, unit: 1000) != Units.TimeError.None)
                {
                    context.AlertTight($"'stats refresh' expects a time such as 10s, but it has '{bad}'.");
                    return;
                }

                s = s with { Refresh = ms / 1000 };
                break;
            case "scope":
                s = s with { Scopes = [.. s.Scopes, a == "." ? proxy?.Name ?? a : a] };
                break;
            case "admin":
                if (a is not ("if" or "unless"))
                {
                    context.Alert("'stats admin' expects a condition that begins with if or unless.");
                    return;
                }

                if (Predefined(context) is { } rule)
                {
                    s = s with { Admin = [.. s.Admin, rule] };
                }
                else if (!admin())
                {
                    return;
                }

                break;
            case "hide-version" or "show-version":
                s = s with { HideVersion = context[1] == "hide-version" };
                break;
            case "show-node":
                if (a.Any(c => !char.IsAsciiLetterOrDigit(c) && c is not ('-' or '_' or '.')))
                {
                    context.AlertTight(
                        "'stats show-node' expects a name of letters, digits, dots, hyphens and underscores.");
                    return;
                }

                s = s with { ShowNode = true };
                break;
            case "show-legends":
                s = s with { ShowLegends = true };
                break;
            case "show-desc":
                string text = a.Length > 0 ? string.Join(' ', context.Words.Skip(2)) : description ?? "";
                if (text.Length == 0)
                {
                    context.WarningTight(
                        "'stats show-desc' expects a text, since the global section has no description.");
                    return;
                }

                s = s with { ShowDescription = text };
                break;
        }

        settings.Stats = s;
        settings.OwnStats = true;
    }

    /// <summary>
    /// Returns the condition of <c>stats admin</c> if it is a predefined ACL that needs at most the request's source
    /// address. Returns null for any other condition.
    /// </summary>
    private static (bool Unless, string Condition)? Predefined(LoadingContext context)
    {
        string condition = context[3];
        if (condition.Length == 0)
        {
            // HAProxy accepts an empty condition and treats it as true.
            return (context[2] == "unless", "TRUE");
        }

        if (context.Words.Count == 4 && condition is "TRUE" or "FALSE" or "LOCALHOST")
        {
            return (context[2] == "unless", condition);
        }

        return null;
    }
}
