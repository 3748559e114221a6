using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;

namespace Buoy.Balancer.Loading;

/// <summary><c>option NAME …</c> and <c>no option NAME</c>.</summary>
internal sealed class OptionParser(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
{
    private const string BackendOnly =
        " forwarded abortonclose allbackups persist http-pretend-keepalive srvtcpka log-health-checks "
        + "prefer-last-server "
        + "tcp-smart-connect accept-invalid-http-response checkcache transparent h1-case-adjust-bogus-server ";

    private const string FrontendOnly =
        " clitcpka http-ignore-probes log-separate-errors dontlog-normal dontlognull logasap contstats "
        + "socket-stats tcp-smart-accept idle-close-on-response accept-invalid-http-request "
        + "h1-case-adjust-bogus-client disable-h2-upgrade ";

    private static readonly string[] Names = [.. Keywords.Options.Keys];

    public void Parse()
    {
        string o = context[1];
        if (o.Length == 0)
        {
            context.AlertTight("'option' expects an option name.");
            return;
        }

        if (!Keywords.Options.TryGetValue(o, out var status))
        {
            if (context.Negated)
            {
                context.AlertTight(
                    $"'option {o}' cannot be turned off with no or default. Remove it from the defaults instead.");
            }
            else
            {
                string end = Suggestions.Best(o, Names) is null ? "." : "";
                context.Alert($"unknown option '{o}'{Suggestions.For(o, Names)}{end}");
            }
        }
        else if (status == KeywordStatus.Refused)
        {
            if (!context.Negated)
            {
                context.NotSupported($"option {o}");
            }
        }
        else if (context.Negated
            && (o is "httplog" or "httpslog" or "tcplog" or "tcpka" or "forwardfor" or "originalto"
                || o == "http-restrict-req-hdr-names" || CheckOptionParser.Knows(o)))
        {
            context.AlertTight(
                $"'option {o}' cannot be turned off with no or default. Remove it from the defaults instead.");
        }
        else
        {
            IgnoredKeywords.Warn(context, IgnoredKeywords.Options, o);

            // HAProxy 3.1 renamed two options. Map them to their old names.
            Set(o.Replace("unsafe-violations-in", "invalid", StringComparison.Ordinal));
        }
    }

    private void Set(string o)
    {
        bool on = !context.Negated;
        switch (o)
        {
            case "httplog" or "httpslog" or "tcplog":
                if (o != "tcplog" || AtMost(o, context[2] == "clf" ? 1 : 0))
                {
                    LogFormatParser.Option(context, proxy, settings);
                }

                break;
            case var check when CheckOptionParser.Knows(check):
                if (o == "external-check" || !Misplaced(o, false))
                {
                    new CheckOptionParser(context, settings, proxy?.Name ?? "").Option(o);
                }

                break;
            case "http-restrict-req-hdr-names":
                HeaderNames(o, context[2]);
                break;
            case "tcpka" when AtMost(o, 0):
                settings.Switches["srvtcpka"] = true;
                settings.Switches["clitcpka"] = true;
                break;
            case "redispatch" when !Misplaced(o, false):
                if (on)
                {
                    settings.Redispatch = context[2].Length == 0 ? -1 : context.Number(context[2]);
                }
                else
                {
                    settings.Redispatch = 0;
                }

                break;
            case "forwarded" when on && !Misplaced(o, false):
                settings.Forwarded =
                    RuleParsers.ForwardedParser.Parse(new(context, proxy, settings, namedDefaults: false));
                break;
            case "forwarded":
                settings.Forwarded = null;
                break;
            case "forwardfor":
                settings.ForwardFor = Address(o, "X-Forwarded-For") ?? settings.ForwardFor;
                break;
            case "originalto":
                settings.OriginalTo = Address(o, "X-Original-To") ?? settings.OriginalTo;
                break;
            case "http-keep-alive" or "http-server-close" or "httpclose" when AtMost(o, 0):
                var kind = o switch
                {
                    "http-server-close" => HttpConnectionMode.ServerClose, "httpclose" => HttpConnectionMode.Close,
                    _ => HttpConnectionMode.KeepAlive,
                };
                if (on || settings.HttpConnection == kind)
                {
                    settings.HttpConnection = on ? kind : HttpConnectionMode.KeepAlive;
                }

                break;
            case "tcpka" or "redispatch" or "http-keep-alive" or "http-server-close" or "httpclose":
                break;
            default:
                if (AtMost(o, 0) && !Misplaced(o, true) && !Misplaced(o, false))
                {
                    settings.Switches[o] = on;
                }

                break;
        }
    }

    private void HeaderNames(string o, string policy)
    {
        const string Usage = "'option http-restrict-req-hdr-names' expects preserve, delete or reject.";
        if (policy is not ("preserve" or "reject" or "delete"))
        {
            context.Alert(
                policy.Length == 0 ? $"missing parameter. {Usage}" : $"invalid parameter '{policy}'. {Usage}");
        }
        else if (AtMost(o, 1))
        {
            settings.HeaderNames = policy switch
            {
                "reject" => HeaderNamePolicy.Reject, "delete" => HeaderNamePolicy.Delete, _ =>
                    HeaderNamePolicy.Preserve,
            };
        }
    }

    private bool AtMost(string o, int more) => context.AtMost(1 + more, $"option {o}");

    private bool Misplaced(string o, bool frontend)
    {
        bool concerned = (frontend ? FrontendOnly : BackendOnly).Contains($" {o} ", StringComparison.Ordinal)
            || (!frontend && (o == "redispatch" || CheckOptionParser.Knows(o)));
        if (!concerned || proxy is null || (frontend ? proxy.HasFrontend : proxy.HasBackend))
        {
            return false;
        }

        context.Warning($"'{o}' ignored because {proxy.TypeName} '{proxy.Name}' has no "
            + $"{(frontend ? "frontend" : "backend")} capability.");
        return true;
    }

    /// <summary>
    /// Parses the arguments of <c>option forwardfor</c> or <c>option originalto</c>. Returns null after an alert.
    /// </summary>
    private ForwardForConfig? Address(string option, string header)
    {
        bool ifNone = false;
        AddressNetwork? except = null;
        for (int i = 2; i < context.Words.Count; i++)
        {
            switch (context[i])
            {
                case "except":
                    except = AddressNetwork.Parse(context[i + 1]);
                    if (except is null)
                    {
                        context.Alert($"'option {option} except' expects <address>[/mask] as argument.");
                        return null;
                    }

                    i++;
                    break;
                case "header" when context[i + 1].Length == 0:
                    context.Alert($"'option {option} header' expects <header_name> as argument.");
                    return null;
                case "header":
                    header = context.HeaderText(context[++i]);
                    break;
                case "if-none" when option == "forwardfor":
                    ifNone = true;
                    break;
                default:
                    context.Alert(option == "forwardfor"
                        ? "'option forwardfor' expects except NETWORK, header NAME, if-none or nothing."
                        : "'option originalto' expects except NETWORK, header NAME or nothing.");
                    return null;
            }
        }

        return new(header, ifNone, except);
    }
}
