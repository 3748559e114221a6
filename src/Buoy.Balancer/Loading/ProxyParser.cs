using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Logging;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading;

/// <summary>The lines of defaults, frontend, backend and listen sections (configuration manual 4.2).</summary>
/// <param name="proxy">The section, null inside defaults.</param>
internal sealed class ProxyParser(
    LoadingContext context, ProxyBuilder? proxy, ProxySettings settings, string section,
    Func<IReadOnlyList<LogTargetConfig>> globalLogs, Func<string?> globalDescription)
{
    private RuleParser? _rules;
    private static readonly string[] DirectiveNames = [.. Keywords.Proxy.Keys];

    /// <summary>All sections so far, to find ids used twice.</summary>
    public IReadOnlyList<ProxyBuilder> Others { get; init; } = [];

    /// <summary>Whether this is a named defaults section. Only those may have rules.</summary>
    public bool NamedDefaults { get; init; }

    public void Parse()
    {
        string k = context.Keyword;
        if (context.Negated && k is not ("option" or "log"))
        {
            context.AlertTight(
                "this keyword cannot be turned off with no or default. Remove the line instead.");
            if (Keywords.Proxy.ContainsKey(k))
            {
                return;
            }
        }

        if (k == "redispatch")
        {
            context.Alert(
                "HAProxy 2.1 has removed this keyword. Write 'option redispatch'.");
            return;
        }

        if (RuleParser.Removed(k) is { } removed)
        {
            context.Alert(removed);
            return;
        }

        if (!Keywords.Proxy.TryGetValue(k, out var status))
        {
            context.Alert($"unknown keyword '{k}' in '{section}' section{Suggestions.For(k, DirectiveNames)}");
            return;
        }

        foreach (var extension in context.Extensions)
        {
            extension.SeeLine(proxy);
        }

        if (RuleParser.Knows(k))
        {
            Rules.Parse();
        }
        else if (k == "stats" && context[1] == "http-request")
        {
            context.Words = [.. context.Words.Skip(1)];
            Rules.ParseStats();
        }
        else if (status == KeywordStatus.Supported)
        {
            Directive(k, context[1]);
        }
        else if (status == KeywordStatus.Warned)
        {
            IgnoredKeywords.Warn(context, IgnoredKeywords.Proxy, k);
        }
        else if (status == KeywordStatus.Refused)
        {
            Refuse(k);
        }
    }

    private RuleParser Rules => _rules ??= new RuleParser(new RuleSection(context, proxy, settings, NamedDefaults));

    private void Refuse(string k)
    {
        string? replacement = k switch
        {
            "clitimeout" => "timeout client", "srvtimeout" => "timeout server", "contimeout" =>
                "timeout connect", _ => null,
        };
        if (replacement is not null)
        {
            context.Alert($"HAProxy 2.1 has removed '{k}'. Write {replacement} instead.");
        }
        else if (k == "monitor-net")
        {
            context.Alert(
                "HAProxy has removed monitor-net. Write a rule http-request return with a condition on src instead.");
        }
        else if (k == "grace")
        {
            context.AlertTight("HAProxy 2.5 has removed grace from proxies. Put it into the global section.");
        }
        else if (k == "appsession")
        {
            context.Alert("HAProxy 1.6 has removed appsession. Use a stick table with the cookie as its key.");
        }
        else
        {
            context.NotSupported(k);
        }
    }

    private void Directive(string k, string a)
    {
        var own = new RuleSection(context, proxy, settings, namedDefaults: false);
        if (Array.Exists(context.Extensions, e => e.ParseProxy(own)))
        {
            return;
        }

        switch (k)
        {
            case "bind":
                if (InDefaults(k) || Misplaced(k, frontend: true))
                {
                    return;
                }

                BindParser.Parse(context, proxy!, section);
                break;
            case "ssl-f-use" when IsInProxyWithSide(k, frontend: true):
                TlsParsers.FrontendCertificates.Parse(context, proxy!);
                break;
            case "server" or "default-server":
                Server(k);
                break;
            case "mode" when context.AtMost(1):
                Mode(a);
                break;
            case "id":
                Id(a);
                break;
            case "description" when proxy is null:
                context.AlertTight("'description' not allowed in 'defaults' section.");
                break;
            case "description" when a.Length == 0:
                context.AlertTight("'description' expects a string argument.");
                break;
            case "disabled" or "enabled" when context.AtMost(0):
                settings.Disabled = k == "disabled";
                break;
            case "default_backend":
                DefaultBackend(a);
                break;
            case "balance":
                // HAProxy reports errors in the line even where it is ignored.
                _ = Misplaced(k, frontend: false);
                BalanceParser.Parse(context, settings);
                break;
            case "hash-type" when !Misplaced(k, frontend: false):
                BalanceParser.HashType(context, settings);
                break;
            case "cookie" when !Misplaced(k, frontend: false):
                CookieParser.Parse(context, settings);
                break;
            case "stick-table":
                StickTable(proxy);
                break;
            case "retry-on":
                RetryParser.Parse(context, proxy, settings);
                break;
            case "fullconn":
                RetryParser.FullConn(context, proxy, settings);
                break;
            case "hash-preserve-affinity" when a is not ("always" or "maxconn" or "maxqueue"):
                context.Alert($"'{k}' expects 'always', 'maxconn' or 'maxqueue' but got '{a}'.");
                break;
            case "hash-preserve-affinity" when !Misplaced(k, frontend: false):
                settings.LeavesFullServer = a == "maxconn";
                break;
            case "hash-balance-factor":
                BalanceParser.BalanceFactor(context, settings);
                break;
            case "log":
                Log(a);
                break;
            case "log-format" or "log-format-sd" or "error-log-format" or "unique-id-format" or "unique-id-header"
                or "log-tag" or "log-steps":
                LogFormatParser.Parse(context, proxy, settings);
                break;
            case "option":
                new OptionParser(context, proxy, settings).Parse();
                break;
            case "timeout":
                Timeout(a);
                break;
            case "maxconn":
                if (!Integer(a))
                {
                    break;
                }

                if (proxy is { HasFrontend: false })
                {
                    context.Warning($"'maxconn' ignored because backend '{proxy.Name}' has no frontend capability. "
                        + "Maybe you want 'fullconn' instead ?");
                    break;
                }

                settings.MaxConn = context.Number(a);
                break;
            case "backlog" when Integer(a) && !Misplaced(k, frontend: true):
                settings.Backlog = context.Number(a);
                break;
            case "retries" when context.AtMost(1) && !Misplaced(k, frontend: false):
                if (a.Length == 0)
                {
                    context.Alert("'retries' expects the number of further attempts.");
                }
                else
                {
                    settings.Retries = context.Number(a);
                }

                break;
            case "errorfile":
                ErrorFile(a, context[2]);
                break;
            case "stats":
                StatsParser.Parse(context, proxy, settings, globalDescription(), () => Rules.ParseStatsAdmin());
                break;
            case "server-template":
                Server(k);
                break;
            case "load-server-state-from-file":
                _ = Misplaced(k, frontend: false);
                StateSource(a);
                break;
            case "server-state-file-name" when context.AtMost(1) && !InDefaults(k):
                settings.StateFileName = a is "" or "use-backend-name" ? null : ByteText.ToSystem(a);
                break;
            case "dynamic-cookie-key" when !Misplaced(k, frontend: false):
                if (a.Length == 0)
                {
                    context.Alert("'dynamic-cookie-key' expects <secret_key> as argument.");
                    break;
                }

                settings.DynamicCookieKey = a;
                break;
            case "persist":
                PersistRdp(a);
                break;
            case "dispatch" when IsInProxyWithSide(k, frontend: false):
                Dispatch(a);
                break;
            case "clitcpka-cnt" or "clitcpka-idle" or "clitcpka-intvl" when !Misplaced(k, frontend: true):
            case "srvtcpka-cnt" or "srvtcpka-idle" or "srvtcpka-intvl" when !Misplaced(k, frontend: false):
                KeepAliveParser.Parse(context, settings);
                break;
            case "transparent":
                settings.Switches[k] = true;
                break;
            case "email-alert":
                settings.EmailAlert = Mailers.MailersParser.Alert(context, settings.EmailAlert);
                break;
            case "guid":
                settings.Guid = a;
                break;
            case "compression":
                Loading.FilterParser.Compression(context, settings);
                break;
            case "filter":
                Loading.FilterParser.Filter(context, proxy, settings);
                break;
            case "rate-limit":
                SessionRate(a, context[2]);
                break;
            case "http-send-name-header" when a.Length == 0:
                context.Alert("'http-send-name-header' requires a header string.");
                break;
            case "http-send-name-header":
                settings.SendNameHeader = Misplaced(k, frontend: false) ? null : a;
                break;
            case "source":
                settings.Source = Misplaced(k, frontend: false)
                    ? null : SourceParser.OfBackend(context) ?? settings.Source;
                break;
            case "tcp-check" or "http-check":
                _ = Misplaced(k, frontend: false);
                CheckRuleParser.Parse(context, settings, proxy?.Name ?? "");
                break;
            case "external-check":
                new CheckOptionParser(context, settings).External();
                break;
            case "http-reuse" when !Misplaced(k, frontend: false):
                Reuse(a);
                break;
        }
    }

    /// <summary>persist rdp-cookie[(NAME)].</summary>
    private void PersistRdp(string method)
    {
        const string Rdp = "rdp-cookie";
        const string Usual = "msts";
        if (method.Length == 0)
        {
            context.Alert("missing persist method.");
        }
        else if (!method.StartsWith(Rdp, StringComparison.Ordinal))
        {
            context.Alert("unknown persist method.");
        }
        else
        {
            string name = method[Rdp.Length..].Trim('(', ')');
            settings.PersistRdpCookie = name.Length == 0 ? Usual : name;
        }
    }

    private void Dispatch(string text)
    {
        if (text.Length == 0)
        {
            context.Alert("'dispatch' expects an address with a port. If it comes from a variable, set that");
            return;
        }

        try
        {
            var a = AddressParser.Parse(
                context, text, range: false, names: false, portNeeded: true, descriptors: false, offsets: true);
            if (a.PortText is ['+' or '-', ..])
            {
                throw new ConfigurationException($"expected a fixed port, but '{text}' has one with + or -");
            }

            settings.Dispatch = new ServerConfig
            {
                Index = -1, Proxy = -1, Id = 0, Name = "", Host = a.Host, Port = a.Port, Address = a.Address,
                UnixPath = a.UnixPath, Place = context.Place, Unseen = true,
            };
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'dispatch' : {e.Message}");
        }
    }

    private void SessionRate(string what, string value)
    {
        if (what != "sessions")
        {
            context.Alert($"'rate-limit' expects sessions, but got '{what}'.");
            return;
        }

        if (value.Length == 0)
        {
            context.Alert("'rate-limit sessions' expects a number of sessions in a second");
            return;
        }

        long rate = Units.Atol(value, out string rest);
        if (rest.Length > 0)
        {
            context.Alert($"'rate-limit sessions' : unexpected character '{rest[0]}' in integer value '{value}'");
            return;
        }

        if (proxy is { HasFrontend: false })
        {
            context.Warning($"'rate-limit sessions' is ignored in {proxy.TypeName} '{proxy.Name}', because it applies "
                + "only to frontends");
        }

        settings.SessionRate = (int)Math.Clamp(rate, 0, int.MaxValue);
    }

    private bool InDefaults(string k)
    {
        if (proxy is null)
        {
            context.Alert($"'{k}' not allowed in 'defaults' section.");
        }

        return proxy is null;
    }

    /// <summary>Reports it and returns false if the keyword is in a defaults section or on the wrong side.</summary>
    private bool IsInProxyWithSide(string k, bool frontend) => !InDefaults(k) && !Misplaced(k, frontend);

    /// <summary>
    /// Warns and returns true if the section lacks the frontend or backend capability that the keyword needs.
    /// </summary>
    private bool Misplaced(string k, bool frontend)
    {
        if (proxy is null || (frontend ? proxy.HasFrontend : proxy.HasBackend))
        {
            return false;
        }

        string side = frontend ? "frontend" : "backend";
        context.Warning($"'{k}' ignored because {proxy.TypeName} '{proxy.Name}' has no {side} capability.");
        return true;
    }

    private bool Integer(string a)
    {
        if (a.Length == 0)
        {
            context.Alert($"'{context.Keyword}' expects an integer argument.");
            return false;
        }

        return context.AtMost(1);
    }

    private void Server(string k)
    {
        if (proxy is null && k is "server" or "server-template" && proxy is null)
        {
            context.Add(Severity.Alert, $"config : [{context.Place}] : '{k}' not allowed in 'defaults' section.");
        }
        else if (proxy is { HasBackend: false })
        {
            context.Add(Severity.Alert,
                $"config : [{context.Place}] : parsing [{context.Place}] : '{k}' not allowed because "
                + $"{proxy.TypeName} '{proxy.Name}' has no backend capability.");
        }
        else if (k == "server-template")
        {
            ServerTemplateParser.Parse(context, proxy!, settings);
        }
        else
        {
            ServerParser.Parse(context, proxy, settings);
        }
    }

    private void StateSource(string a)
    {
        if (a is not ("global" or "local" or "none"))
        {
            context.Alert($"'load-server-state-from-file' expects global, local or none, but got '{a}'");
            return;
        }

        settings.StateSource = a switch
        {
            "global" => Loading.StateSource.Global, "local" => Loading.StateSource.Local,
            _ => Loading.StateSource.None,
        };
    }

    private void Mode(string a)
    {
        settings.IsForLogs = a == "log";
        switch (a)
        {
            case "tcp" or "http":
                settings.Mode = a == "tcp" ? ProxyMode.Tcp : ProxyMode.Http;
                break;
            case "spop" or "log" when proxy is { HasFrontend: true }:
                context.Alert($"'mode {a}' is only allowed in a backend.");
                break;
            case "spop" or "log":
                settings.Mode = ProxyMode.Tcp;
                break;
            case "haterm":
                context.NotSupported($"mode {a}");
                break;
            case "health":
                context.Alert(
                    "HAProxy has removed 'mode health'. Use 'mode http' with the rule http-request return status 200.");
                break;
            default:
                context.Alert($"unknown proxy mode '{a}'.");
                break;
        }
    }

    private void Id(string a)
    {
        if (proxy is null)
        {
            context.AlertTight("'id' not allowed in 'defaults' section.");
        }
        else if (a.Length == 0)
        {
            context.AlertTight("'id' expects an integer argument.");
        }
        else if (context.Number(a) <= 0)
        {
            context.AlertTight("custom id has to be > 0.");
        }
        else
        {
            int id = context.Number(a);
            if (Others.FirstOrDefault(p => p != proxy && p.Id == id) is { } other)
            {
                context.AlertTight(
                    $"the id of {proxy.TypeName} '{proxy.Name}' is taken by {other.TypeName} '{other.Name}' at "
                    + $"{other.Place}.");
            }

            proxy.Id = id;
        }
    }

    private void DefaultBackend(string a)
    {
        // In a backend the line is ignored, but the backend that it names must still exist.
        bool stray = Misplaced("default_backend", frontend: true);
        if (a.Length == 0)
        {
            context.Alert("'default_backend' expects a backend name.");
        }
        else if (context.AtMost(1))
        {
            if (stray)
            {
                proxy!.StrayBackend = a;
            }
            else
            {
                settings.DefaultBackend = a;
            }
        }
    }

    private void Log(string a)
    {
        if (context.Negated)
        {
            if (a.Length > 0)
            {
                context.Alert("'no log' expects nothing after it");
                return;
            }

            settings.Logs.Clear();
        }
        else if (LogParser.Parse(context, settings.Logs, globalLogs) is { } logs)
        {
            settings.Logs.AddRange(logs);
        }
    }

    private void Timeout(string a)
    {
        const string Names = "client, client-fin, client-hs, connect, queue, server, server-fin, tunnel, http-request, "
            + "http-keep-alive, check and tarpit";
        if (a is not ("client" or "server" or "connect" or "check" or "queue" or "http-keep-alive"
            or "http-request" or "tunnel"
            or "tarpit" or "client-hs" or "client-fin" or "server-fin"))
        {
            context.Alert($"'timeout' expects one of {Names}, but got '{a}'.");
            return;
        }

        string value = context[2];
        string name = $"timeout {a}";
        var error = context.Time(value, out int ms, out string bad);
        if (error != Units.TimeError.None)
        {
            context.Alert(error switch
            {
                _ when value.Length == 0 => $"'{name}' expects a time, such as 500ms or 30s",
                Units.TimeError.Unexpected => $"unexpected character '{bad}' in '{name}'",
                Units.TimeError.Overflow =>
                    $"'{name}' expects a time of at most 24 days, but got '{value}'",
                _ => $"'{name}' expects 0 or at least 1 ms, but got '{value}'",
            });
            return;
        }

        if (context.Words.Count > 3)
        {
            context.Alert($"'{name}' : unexpected extra argument '{context[3]}' after value '{value}'.");
            return;
        }

        bool server = a is "server" or "connect" or "check" or "queue" or "server-fin" or "tunnel";
        if (proxy is { HasFrontend: false } && (a is "client" or "client-hs" or "client-fin"))
        {
            context.Warning(
                $"'{name}' is ignored in {proxy.TypeName} '{proxy.Name}', because it applies only to frontends");
        }
        else if (proxy is { HasBackend: false } && server)
        {
            context.Warning(
                $"'{name}' is ignored in {proxy.TypeName} '{proxy.Name}', because it applies only to backends");
        }

        int? set = ms == 0 ? null : ms;
        bool isBare = value.All(char.IsAsciiDigit);
        var t = settings.Timeouts;
        settings.Timeouts = a switch
        {
            "client" => t with { Client = set, IsClientBare = isBare },
            "server" => t with { Server = set, IsServerBare = isBare },
            "tunnel" => t with { Tunnel = set, IsTunnelBare = isBare },
            "connect" => t with { Connect = set },
            "check" => t with { Check = set }, "queue" => t with { Queue = set },
            "http-keep-alive" => t with { HttpKeepAlive = set }, "http-request" => t with { HttpRequest = set },
            "tarpit" => t with { Tarpit = set }, "client-fin" => t with { ClientFin = set },
            "client-hs" => t with { ClientHandshake = set },
            _ => t with { ServerFin = set },
        };
    }

    private void ErrorFile(string status, string path)
    {
        if (path.Length == 0)
        {
            context.Alert("'errorfile' expects a status code, and then the path of a file.");
            return;
        }

        int code = context.Number(status);
        if (code is not (200 or 400 or 401 or 403 or 404 or 405 or 407 or 408 or 410 or 413 or 421 or 422 or 425
            or 414 or 429 or 431 or 500
            or 501 or 502 or 503 or 504))
        {
            context.Alert($"errorfile : status code '{code}' not handled.");
            return;
        }

        byte[] content;
        try
        {
            content = ReferencedFiles.ReadUtf8(context.FilePath(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            context.Alert($"errorfile : error opening file '{path}'.");
            return;
        }

        if (Buoy.Http.ErrorFile.Problem(content, context.MaxPageSize) is { } problem)
        {
            context.Alert($"errorfile : '{path}': {problem}");
            return;
        }

        settings.Rules.ReplaceError(code);
        settings.ErrorFiles[code] = content;
        settings.HasOwnPage |= code == 503;
    }

    private void Reuse(string a)
    {
        HttpReuse? reuse = a switch
        {
            "never" => HttpReuse.Never, "safe" => HttpReuse.Safe, "aggressive" => HttpReuse.Aggressive,
            "always" => HttpReuse.Always, _ => null,
        };
        if (reuse is null)
        {
            context.Alert("'http-reuse' expects never, safe, aggressive or always.");
        }
        else if (context.AtMostAfter(1, $"http-reuse {a}"))
        {
            settings.HttpReuse = reuse.Value;
        }
    }

    private void StickTable(ProxyBuilder? proxy)
    {
        if (proxy is null)
        {
            context.Alert("a stick table is not inherited from defaults. Put it into a proxy or a peers section.");
            return;
        }

        if (proxy.StickTable is not null)
        {
            context.Alert($"{proxy.TypeName} '{proxy.Name}' already has a stick table at {proxy.StickPlace}, and can "
                + "have only one.");
            return;
        }

        if (StickTables.StickParser.Parse(context, 1, "stick-table") is { } table)
        {
            proxy.StickTable = table;
            proxy.StickPlace = context.Place;
        }
    }
}
