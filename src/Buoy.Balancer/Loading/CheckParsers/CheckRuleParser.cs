using System.Net;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary><c>tcp-check …</c> and <c>http-check …</c> (configuration manual 4.2).</summary>
internal static class CheckRuleParser
{
    /// <summary>Each <c>expect</c> rule that passes calls the next one, so the stack limits their number.</summary>
    private const int MaxRules = 1000;

    /// <summary>Reads the line in <paramref name="context"/> into the rules of <paramref name="settings"/>.</summary>
    /// <param name="proxy">Name of the section, empty in defaults.</param>
    public static void Parse(LoadingContext context, ProxySettings settings, string proxy)
    {
        var formats = new CheckFormats(context, proxy);
        bool http = context.Keyword == "http-check";
        string action = context[1];
        string verb = Verb(action);
        string head = $"'{context.Keyword} {action}' : ";
        if (http && verb is "disable-on-404" or "send-state")
        {
            if (context.AtMost(1))
            {
                settings.CheckRules = verb == "send-state"
                    ? settings.CheckRules with { SendState = true }
                    : settings.CheckRules with { DisableOn404 = true };
            }

            return;
        }

        try
        {
            switch (verb)
            {
                case "comment":
                    string comment = context[2].Length > 0 ? context[2]
                        : throw new ConfigurationException("expects a string as argument.");
                    Add(settings, http, new CheckComment { Comment = comment });
                    break;
                case "connect":
                    Add(settings, http, Connect(context, formats, Rules(settings, http)));
                    break;
                case "send" when http:
                    HttpSend(context, formats, settings);
                    break;
                case "send" or "send-binary" or "send-lf" or "send-binary-lf" when !http:
                    Add(settings, http, Send(context, formats, verb));
                    break;
                case "expect":
                    Add(settings, http, new CheckExpectParser(context, formats, http).Parse());
                    break;
                case "set-var" or "set-var-fmt" or "unset-var":
                    Add(settings, http, formats.Variable(verb));
                    break;
                default:
                    string send = http ? "'disable-on-404', 'send-state', " : "";
                    string binary = http ? "" : "'send-binary', ";
                    context.Alert(
                        $"'{context.Keyword}' only supports {send}'comment', 'connect', 'send', {binary}'expect', "
                        + $"'set-var-fmt(*)', 'set-var(*)', 'unset-var(*)'. but got '{action}'");
                    break;
            }
        }
        catch (ConfigurationException e)
        {
            context.Alert(head + e.Message);
        }
    }

    /// <summary>
    /// Drops all rules inherited from the defaults section, because a proxy's own rules replace them.
    /// </summary>
    public static void DropInheritedRules(ProxySettings settings, bool http)
    {
        if (http && settings.InheritedHttpRules)
        {
            settings.InheritedHttpRules = false;
            settings.HttpCheck = null;
            settings.CheckRules = settings.CheckRules with { Http = [] };
        }
        else if (!http && settings.InheritedTcpRules)
        {
            settings.InheritedTcpRules = false;
            settings.CheckRules = settings.CheckRules with { Tcp = [] };
        }
    }

    private static string Verb(string action)
    {
        int open = action.IndexOf('(');
        if (open > 0 && action[..open] is "set-var" or "set-var-fmt" or "unset-var")
        {
            return action[..open];
        }

        return action;
    }

    private static IReadOnlyList<CheckStep> Rules(ProxySettings settings, bool http)
    {
        if (http)
        {
            if (settings.InheritedHttpRules)
            {
                return [];
            }

            return settings.CheckRules.Http;
        }

        if (settings.InheritedTcpRules)
        {
            return [];
        }

        return settings.CheckRules.Tcp;
    }

    private static void Add(ProxySettings settings, bool http, CheckStep step)
    {
        DropInheritedRules(settings, http);
        if (Rules(settings, http).Count >= MaxRules)
        {
            throw new LimitException($"this check has too many rules, expected at most {MaxRules}");
        }

        settings.CheckRules = http
            ? settings.CheckRules with { Http = [.. settings.CheckRules.Http, step] }
            : settings.CheckRules with { Tcp = [.. settings.CheckRules.Tcp, step] };
    }

    private static CheckConnect Connect(LoadingContext context, CheckFormats formats, IReadOnlyList<CheckStep> before)
    {
        if (before.FirstOrDefault(s => s is not (CheckComment or CheckSetVariable or CheckUnsetVariable)) is { } first
            && first is not CheckConnect)
        {
            throw new ConfigurationException(
                "this connect comes after a step that already needs a connection. Put a connect before that step.");
        }

        var connect = new CheckConnect();
        for (int i = 2; i < context.Words.Count; i++)
        {
            string a = context[i + 1];
            switch (context[i])
            {
                case "default":
                    connect = connect with { Default = true };
                    break;
                case "send-proxy":
                    connect = connect with { SendProxy = true };
                    break;
                case "linger":
                    connect = connect with { Linger = true };
                    break;
                case "port":
                    connect = Port(a) is { } fixedPort
                        ? connect with { Port = fixedPort, PortExpression = null }
                        : connect with { Port = null, PortExpression = formats.Expression(a, "port") };
                    i++;
                    break;
                case "addr":
                    var to = CheckAddress(context, a, "\n", ".");
                    connect = connect with { Address = to.Address, AddressPort = to.Port > 0 ? to.Port : null };
                    i++;
                    break;
                case "comment":
                    connect = connect with { Comment = Text(context[i], a) };
                    i++;
                    break;
                case "proto" when a.Length == 0:
                    throw new ConfigurationException("'proto' expects a MUX protocol as argument.");
                case "sni":
                    connect = connect with { ServerName = Text(context[i], a) };
                    i++;
                    break;
                case "alpn":
                    if (a.Length == 0)
                    {
                        throw new ConfigurationException($"'alpn' : {CheckTlsParser.NoProtocols}");
                    }

                    connect = connect with { Protocols = CheckTls.ProtocolList(a) };
                    i++;
                    break;
                case "ssl":
                    connect = connect with { Tls = true };
                    break;
                case "via-socks4":
                    connect = connect with { ViaSocks4 = true };
                    break;
                case "proto" when a is "h1" or "none" || (a is "h2" or "fcgi" && context.Keyword == "http-check"):
                    connect = connect with { Protocol = a };
                    i++;
                    break;
                case "proto":
                    throw new ConfigurationException($"'proto' : unknown or incompatible MUX protocol '{a}'.");
                default:
                    throw new ConfigurationException(
                        "expects the options port, addr, ssl, sni, alpn, send-proxy, via-socks4, linger, default or "
                        + $"comment, but got '{context[i]}'.");
            }
        }

        return connect;
    }

    /// <summary>Parses a port number. Returns null if the argument is an expression instead.</summary>
    private static int? Port(string a)
    {
        if (a.Length == 0)
        {
            throw new ConfigurationException("'port' expects a number, or an expression that gives one.");
        }

        long port = Units.Atol(a, out string rest);
        if (rest.Length > 0)
        {
            return null;
        }

        if (port is > 0 and < 65536)
        {
            return (int)port;
        }

        throw new ConfigurationException(
            $"'port' expects a number from 1 to 65535, or an expression that gives one, but got '{a}'.");
    }

    /// <summary>
    /// Parses the <c>addr</c> argument of a server line or a connect rule. The port is 0 if none was given.
    /// </summary>
    public static (IPAddress Address, int Port) CheckAddress(
        LoadingContext context, string a, string afterAddress, string end)
    {
        if (a.Length == 0)
        {
            throw new ConfigurationException("'addr' expects <ipv4|ipv6> as argument.");
        }

        try
        {
            var found = AddressParser.Parse(
                context, a, range: false, names: false, portNeeded: false, descriptors: false);
            return (found.Address ?? throw new ConfigurationException($"the address '{a}' is not supported yet"),
                found.Port);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException($"'addr' : {e.Message}{(e.IsInvalidAddress ? afterAddress : "")}{end}");
        }
    }

    private static string Text(string word, string a)
    {
        if (a.Length <= 0)
        {
            throw new ConfigurationException($"'{word}' expects a string as argument.");
        }

        return a;
    }

    private static CheckSend Send(LoadingContext context, CheckFormats formats, string verb)
    {
        string data = context[2];
        if (data.Length == 0)
        {
            throw new ConfigurationException(
                $"'{(verb == "send-binary" ? "binary string" : "string")}' expects a {verb} as argument.");
        }

        bool format = verb.EndsWith("-lf", StringComparison.Ordinal);
        byte[] bytes;
        if (format)
        {
            bytes = [];
        }
        else if (verb == "send")
        {
            bytes = ByteText.Bytes(data);
        }
        else
        {
            bytes = ByteText.Hex(data, out string wrong)
                ?? throw new ConfigurationException($"'{data}' invalid binary string ({wrong}).\n.");
        }

        string? comment = null;
        if (context[3].Length > 0)
        {
            if (context[3] != "comment")
            {
                throw new ConfigurationException(
                    $"expects nothing but a comment after the data, but got '{context[3]}'.");
            }

            comment = Text("comment", context[4]);
        }

        return new CheckSend(bytes)
        {
            Comment = comment, Text = format ? formats.Text(data, data) : null, Hexadecimal = verb == "send-binary-lf",
        };
    }

    private static void HttpSend(LoadingContext context, CheckFormats formats, ProxySettings settings)
    {
        var send = new CheckHttpSend();
        var headers = new List<(string, CheckText)>();
        for (int i = 2; i < context.Words.Count; i++)
        {
            string o = context[i];
            string a = context[i + 1];
            switch (o)
            {
                case "hdr":
                    string value = context[i + 2];
                    if (a.Length == 0 || value.Length == 0)
                    {
                        throw new ConfigurationException("'hdr' expects the name of a header, and then its value.");
                    }

                    var text = Header(formats, value);
                    if (!a.Equals("content-length", StringComparison.OrdinalIgnoreCase)
                        && !a.Equals("transfer-encoding", StringComparison.OrdinalIgnoreCase))
                    {
                        headers.Add((a, text));
                    }

                    i += 2;
                    break;
                case "meth" or "uri" or "ver" or "body" or "comment":
                    a = Text(o, a);
                    send = o switch
                    {
                        "meth" => send with { Method = a },
                        "uri" => send with { Uri = new CheckText(a) },
                        "ver" => send with { Version = a },
                        "body" => send with { Body = new CheckText(a) },
                        _ => send with { Comment = a },
                    };
                    i++;
                    break;
                case "uri-lf" or "body-lf":
                    var made = formats.Text(Text(o, a), a);
                    send = o == "uri-lf" ? send with { Uri = made } : send with { Body = made };
                    i++;
                    break;
                default:
                    throw new ConfigurationException(
                        $"expects the options meth, uri, uri-lf, ver, hdr, body, body-lf or comment, but got '{o}'.");
            }
        }

        DropInheritedRules(settings, http: true);
        var rules = settings.CheckRules.Http;
        if (settings.Check == CheckKind.Http && settings.HttpCheck is null
            && rules.Any(r => r is CheckHttpSend) && !rules.Any(r => r is CheckConnect))
        {
            throw new ConfigurationException(
                $"step {rules.Count + 1} sends a second request on one connection. Put http-check connect before it.");
        }

        send = WithOptionDefaults(send with { Headers = headers }, settings.HttpCheck);
        settings.HttpCheck = null;
        Add(settings, true, send);
    }

    private static CheckText Header(CheckFormats formats, string value)
    {
        try
        {
            return formats.Text(value);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException(e.Message + ".");
        }
    }

    /// <summary>
    /// Fills in what a send rule leaves out from the preceding <c>option httpchk</c>, if there is one.
    /// </summary>
    private static CheckHttpSend WithOptionDefaults(CheckHttpSend send, HttpCheckConfig? option)
    {
        if (option is null)
        {
            return send;
        }

        return send with
        {
            Method = send.Method ?? option.Method, Uri = send.Uri ?? new CheckText(option.Uri),
            Version = send.Version ?? option.Version,
            Headers = send.Headers.Count > 0 ? send.Headers : option.Headers, Body = send.Body ?? option.Body,
        };
    }

    /// <summary>
    /// Stores the request of <c>option httpchk</c>. If a send rule exists already, the request is merged into the first
    /// one.
    /// </summary>
    public static void SetOption(ProxySettings settings, HttpCheckConfig? option)
    {
        var rules = settings.InheritedHttpRules ? [] : settings.CheckRules.Http.ToList();
        DropInheritedRules(settings, http: true);
        int first = rules.FindIndex(r => r is CheckHttpSend);
        if (first < 0)
        {
            settings.HttpCheck = option ?? new HttpCheckConfig("OPTIONS", "/", "HTTP/1.0");
            return;
        }

        settings.HttpCheck = null;
        if (option is not null)
        {
            var send = (CheckHttpSend)rules[first];
            rules[first] = send with
            {
                Method = option.Method, Uri = new CheckText(option.Uri), Version = option.Version,
                Headers = option.Headers.Count > 0 ? option.Headers : send.Headers, Body = option.Body ?? send.Body,
            };
            settings.CheckRules = settings.CheckRules with { Http = rules };
        }
    }
}
