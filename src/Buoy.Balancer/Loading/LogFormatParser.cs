using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary>A format as written, kept until all of its section is known.</summary>
internal sealed record FormatText(string Text, SourcePlace Place);

/// <summary>
/// <c>log-format</c>, <c>log-format-sd</c>, <c>error-log-format</c>, <c>unique-id-format</c>, <c>unique-id-header</c>,
/// <c>log-tag</c> and the options that name a format of the manual (configuration manual 4.2 and 8.2).
/// </summary>
internal static class LogFormatParser
{
    public static void Parse(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
    {
        string k = context.Keyword;
        string a = context[1];
        if (k == "log-tag")
        {
            if (a.Length == 0)
            {
                context.Alert("'log-tag' expects the name under which syslog lists the lines.");
                return;
            }

            settings.LogTag = a;
            return;
        }

        if (a.Length == 0)
        {
            context.Alert($"{k} expects an argument.");
            return;
        }

        if (context[2].Length > 0 && k != "unique-id-header")
        {
            context.Alert($"'{k}' expects one word. Put a format with blanks in quotes.");
            return;
        }

        var format = new FormatText(a, context.Place);
        switch (k)
        {
            case "log-format":
                Overrides(context, proxy, settings, "'log-format'");
                Ignored(context, proxy, k);
                settings.LogFormat = LogFormatKind.Custom;
                settings.LogFormatPlace = context.Place;
                settings.Format = format;
                break;
            case "log-steps":
                Ignored(context, proxy, k);
                string all = string.Join(',', LogSteps.Names[(int)LogStep.Accept..((int)LogStep.Close + 1)]);
                settings.LogSteps = [.. (a == "all" ? all : a).Split(',').Select(n => LogSteps.Find(n) ?? LogStep.Any)];
                if (settings.LogSteps.Any(static step => step is < LogStep.Accept or > LogStep.Close))
                {
                    context.Alert($"'log-steps' expects 'all' or some of {all} but got '{a}'.");
                }

                break;
            case "log-format-sd":
                Ignored(context, proxy, k);
                settings.StructuredFormat = format;
                break;
            case "error-log-format":
                if (proxy is null && settings.ErrorFormat is not null)
                {
                    context.WarningTight(
                        "this error-log-format replaces an earlier one of the same defaults section.");
                }

                Ignored(context, proxy, k);
                settings.ErrorFormat = format;
                break;
            case "unique-id-format":
                settings.UniqueIdFormat = format;
                break;
            default:
                settings.UniqueIdHeader = context.HeaderText(a);
                break;
        }
    }

    /// <summary><c>option httplog [clf]</c>, <c>option httpslog</c>, <c>option tcplog</c>.</summary>
    public static void Option(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
    {
        string o = context[1];
        var kind =
            o switch { "httplog" => LogFormatKind.Http, "httpslog" => LogFormatKind.Https, _ => LogFormatKind.Tcp };
        if (o == "httplog" && context[2].Length > 0)
        {
            if (context[2] != "clf")
            {
                context.Alert("keyword 'httplog' only supports option 'clf'.");
                return;
            }

            kind = LogFormatKind.HttpClf;
        }

        // HAProxy calls "option httpslog" "option httplog" in this warning.
        string name = kind switch
        {
            LogFormatKind.Tcp => "option tcplog", LogFormatKind.HttpClf => "option httplog clf", _ => "option httplog",
        };
        Overrides(context, proxy, settings, $"'{name}'");
        Ignored(context, proxy, $"option {o}");
        settings.LogFormat = kind;
        settings.LogFormatPlace = context.Place;
        settings.Format = null;
        if (o == "tcplog" && context[2] == "clf")
        {
            settings.LogFormat = LogFormatKind.Custom;
            settings.Format = new FormatText(SessionLine.Variable("HAPROXY_TCP_CLF_LOG_FMT")!, context.Place);
        }
    }

    /// <summary>Parses the log formats of a section. An error is reported at the line that has the format.</summary>
    public static ProxyFormats? Compile(LoadingContext context, ProxyBuilder proxy)
    {
        var s = proxy.Settings;
        s.IsFollowed = s.Logs.Exists(static l => l.Profile is not null);
        if ((s.Format ?? s.StructuredFormat ?? s.UniqueIdFormat ?? s.ErrorFormat) is null)
        {
            return null;
        }

        if (!proxy.HasFrontend)
        {
            return new ProxyFormats(null, null, One(s.UniqueIdFormat, "unique-id"), null);
        }

        return new ProxyFormats(
            One(s.Format, "log-format"),
            One(s.StructuredFormat, "log-format-sd"),
            One(s.UniqueIdFormat, "unique-id"),
            One(s.ErrorFormat, "error-log-format"));

        LogFormat? One(FormatText? text, string what)
        {
            if (text is null)
            {
                return null;
            }

            var places = SamplePlaces.Log;
            if (what == "unique-id")
            {
                places = SamplePlaces.FrontendHttpRequest | (proxy.HasBackend ? SamplePlaces.BackendHttpRequest : 0);
            }

            var sampleContext = new SampleContext
            {
                Places = places,
                What = what switch
                {
                    "log-format-sd" => "structured-data log-format string",
                    "unique-id" => "unique-id-format string",
                    _ => $"{what} string",
                },
                Proxy = proxy.Name,
                Place = text.Place,
                Patterns = context.Patterns,
                Added = context.Samples,
                Pending = context.Rules.Pending,
                FindAcl = new RuleParsers.RuleSection(context, proxy, s, namedDefaults: false).FindAcl,
            };
            var format = LogFormat.Parse(text.Text, sampleContext, out string error);
            if (format is null)
            {
                context.AlertAt(text.Place, $"invalid {what}: {error}.");
            }

            s.IsFollowed |= format is { NeedsStream: true };
            return format;
        }
    }

    private static void Overrides(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings, string by)
    {
        string before = settings.LogFormat switch
        {
            LogFormatKind.Http => "option httplog", LogFormatKind.Tcp => "option tcplog",
            LogFormatKind.HttpClf => "option httplog clf", LogFormatKind.Https => "option httpslog",
            LogFormatKind.Custom => "log-format", _ => "",
        };
        bool changesFormat = by != $"'{before}'" || settings.LogFormat == LogFormatKind.Custom;
        if (proxy is null && before.Length > 0 && changesFormat)
        {
            context.WarningTight($"{by} overrides previous '{before}' in 'defaults' section.");
        }
    }

    private static void Ignored(LoadingContext context, ProxyBuilder? proxy, string what)
    {
        if (proxy is { HasFrontend: false })
        {
            context.Warning($"backend '{proxy.Name}' : '{what}' directive is ignored in backends.");
        }
    }
}
