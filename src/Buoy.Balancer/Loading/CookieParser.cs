using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary><c>cookie NAME …</c> (configuration manual 4.2).</summary>
internal static class CookieParser
{
    private const string Known = "'cookie' expects the options insert, rewrite, prefix, indirect, nocache, postonly, "
        + "preserve, httponly, secure, dynamic, domain, attr, maxidle or maxlife.";

    public static void Parse(LoadingContext context, ProxySettings settings)
    {
        if (context[1].Length == 0)
        {
            context.Alert("'cookie' expects <cookie_name> as argument.");
            return;
        }

        var cookie = new CookieConfig(context.HeaderText(context[1]));
        string domains = "", attributes = "";
        bool httpOnly = false, secure = false;
        int modes = 0;
        for (int i = 2; i < context.Words.Count; i++)
        {
            switch (context[i])
            {
                case "rewrite":
                    cookie = cookie with { Mode = CookieMode.Rewrite };
                    modes = modes + 1;
                    break;
                case "insert":
                    cookie = cookie with { Mode = CookieMode.Insert };
                    modes = modes + 1;
                    break;
                case "prefix":
                    cookie = cookie with { Mode = CookieMode.Prefix };
                    modes = modes + 1;
                    break;
                case "indirect":
                    cookie = cookie with { Indirect = true };
                    break;
                case "nocache":
                    cookie = cookie with { NoCache = true };
                    break;
                case "postonly":
                    cookie = cookie with { PostOnly = true };
                    break;
                case "preserve":
                    cookie = cookie with { Preserve = true };
                    break;
                case "httponly":
                    httpOnly = true;
                    break;
                case "secure":
                    secure = true;
                    break;
                case "domain" when Domain(context, context[i + 1]):
                    domains += $"; domain={context[++i]}";
                    break;
                case "maxidle" or "maxlife" when Seconds(context, context[i], context[i + 1]) is { } seconds:
                    cookie = context[i] == "maxidle"
                        ? cookie with { MaxIdle = seconds } : cookie with { MaxLife = seconds };
                    i++;
                    break;
                case "attr" when Attribute(context, context[i + 1]):
                    attributes += $"; {context[++i]}";
                    break;
                case "dynamic":
                    cookie = cookie with { Dynamic = true };
                    break;
                case "domain" or "maxidle" or "maxlife" or "attr":
                    return;
                default:
                    context.Alert(Known);
                    return;
            }
        }

        if (modes > 1)
        {
            context.Alert("'cookie' expects only one of insert, rewrite and prefix.");
        }
        else if (cookie is { Mode: CookieMode.Rewrite, Indirect: true })
        {
            context.Alert("'cookie' expects indirect only with insert or prefix, and not with rewrite.");
        }
        else if (cookie.Preserve && cookie.Mode != CookieMode.Insert && !cookie.Indirect)
        {
            context.Alert("'cookie' expects preserve only together with insert or indirect.");
        }
        else
        {
            string httpOnlyFlag = httpOnly ? "; HttpOnly" : "";
            string secureFlag = secure ? "; Secure" : "";
            settings.Cookie = cookie with
            {
                Attributes = context.HeaderText("; path=/" + domains + httpOnlyFlag + secureFlag + attributes),
            };
        }
    }

    private static bool Domain(LoadingContext context, string domain)
    {
        if (domain.Length == 0)
        {
            context.AlertTight("'domain' expects <domain> as argument.");
            return false;
        }

        if (!domain[1..].Contains('.'))
        {
            context.Add(Severity.Warning,
                $"config : parsing [{context.Place}]: browsers may drop a cookie for the domain '{domain}', because it "
                + "has no dot inside.");
        }

        foreach (char c in domain)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('-' or '.' or '_' or ':'))
            {
                context.AlertTight($"a cookie's domain cannot have '{c}', but '{domain}' does.");
                return false;
            }
        }

        return true;
    }

    private static int? Seconds(LoadingContext context, string what, string text)
    {
        if (text.Length == 0)
        {
            context.AlertTight(
                $"'{what}' expects <{(what == "maxidle" ? "idletime" : "lifetime")}> in seconds as argument.");
            return null;
        }

        // A number without a unit means seconds here.
        bool plain = char.IsAsciiDigit(text[^1]);
        if (context.Time(plain ? text + "s" : text, out int ms, out string bad) != Units.TimeError.None)
        {
            context.AlertTight($"unexpected character '{bad}' in argument to <{what}>.");
            return null;
        }

        return (ms + 999) / 1000;
    }

    private static bool Attribute(LoadingContext context, string value)
    {
        if (value.Length == 0)
        {
            context.AlertTight("'attr' expects <value> as argument.");
            return false;
        }

        foreach (char c in value)
        {
            if (char.IsControl(c) || c == ';')
            {
                context.AlertTight($"a cookie's attribute cannot have the byte 0x{(int)c:X2}.");
                return false;
            }
        }

        return true;
    }
}
