using System.Globalization;
using System.IO.Hashing;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary><c>server</c> and <c>default-server</c> lines (configuration manual 4.2 "server" and 5.2).</summary>
internal static class ServerParser
{
    private const int MaxWeight = 256;
    private static readonly string[] Names =
        [.. Keywords.Server.Where(static k => k.Value is KeywordStatus.Supported or KeywordStatus.Accepted)
            .Select(static k => k.Key)];

    public static void Parse(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
    {
        bool isDefault = context.Keyword == "default-server";
        string place = $"config : [{context.Place}] : ";
        if (!isDefault && (context[1].Length == 0 || context[2].Length == 0))
        {
            context.Add(Severity.Alert, $"{place}'server' expects a name, and then an address.");
            return;
        }

        if (!isDefault && Units.BadNameCharacter(context[1]) is { } bad)
        {
            context.Add(Severity.Alert, $"{place}the name of a server cannot have '{bad}', but '{context[1]}' does.");
            return;
        }

        string head = isDefault ? "" : $"'server {proxy!.Name}/{context[1]}' : ";
        try
        {
            if (isDefault)
            {
                settings.DefaultServer = Options(context, proxy, settings.DefaultServer, 1, isDefault: true);
            }
            else
            {
                ulong digest = XxHash3.HashToUInt64(ByteText.Bytes(string.Join('\n', context.Words.Skip(2))));
                proxy!.Servers.Add(Line(context, proxy, settings.DefaultServer with { LineDigest = digest }));
            }
        }
        catch (ConfigurationException e)
        {
            context.Add(Severity.Alert, $"{place}{head}{e.Message}");
            if (e.Also is { } also)
            {
                context.Add(Severity.Alert, also);
            }
        }
    }

    /// <summary>
    /// Parses <c>add server</c> of the runtime API (management manual 9.3) as a line <c>server NAME ADDRESS …</c>. Only
    /// the keywords of dynamic servers are allowed, and default-server does not apply. Throws
    /// <see cref="ConfigurationException"/> if the line is invalid.
    /// </summary>
    /// <param name="proxy">Represents the running backend, with its name, index, mode and servers.</param>
    public static ServerConfig Dynamic(LoadingContext context, ProxyBuilder proxy)
    {
        if (context[1].Length == 0 || context[2].Length == 0)
        {
            throw new ConfigurationException("'server' expects a name, and then an address.");
        }

        if (Units.BadNameCharacter(context[1]) is { } bad)
        {
            throw new ConfigurationException($"the name of a server cannot have '{bad}', but '{context[1]}' does.");
        }

        return Line(context, proxy, proxy.Settings.DefaultServer with { Dynamic = true });
    }

    private static ServerConfig Line(LoadingContext context, ProxyBuilder proxy, ServerConfig defaults)
    {
        var server = ServerCheckParser.Complete(
            Options(context, proxy, Address(context, proxy, defaults), 3, isDefault: false));
        string? problem = ServerCheckParser.Problem(server)
            ?? (proxy.Udp is null ? null : UdpSectionParser.Problem(server));
        if (problem is not null)
        {
            throw new ConfigurationException(problem);
        }

        return server;
    }

    private static ServerConfig Options(
        LoadingContext context, ProxyBuilder? proxy, ServerConfig server, int first, bool isDefault)
    {
        for (int i = first; i < context.Words.Count; i++)
        {
            server = Option(context, proxy, server, isDefault, ref i);
        }

        return server;
    }

    private static ServerConfig Address(LoadingContext context, ProxyBuilder proxy, ServerConfig defaults)
    {
        string text = context[2];
        if ((proxy.Settings.IsForLogs || proxy.Udp is not null)
            && text.Split('@', 2) is [var kind, var to]
            && kind is "udp" or "udp4" or "udp6" or "uxdg")
        {
            text = kind == "uxdg" ? $"unix@{to}" : $"tcp{kind[3..]}@{to}";
            defaults = defaults with { TakesDatagrams = true };
        }

        var a = AddressParser.Parse(
            context, text, range: false, names: true, portNeeded: false, descriptors: false, offsets: true);
        string? path = a.IsSocketPair ? text : a.UnixPath;
        if (path is not null)
        {
            return defaults with
            {
                Proxy = proxy.Index, Name = context[1], Host = text, Port = 0, UnixPath = path, Place = context.Place,
                SocketPair = a.Fd,
            };
        }

        if (a.IsName && a.Host.Split('.').Any(label => label.Length is 0 or > 63))
        {
            throw new ConfigurationException($"the address of server '{context[1]}' is no valid name for DNS");
        }

        // A name behind ipv4@ or ipv6@ is resolved at once. If that has failed, it is treated like any other name.
        if (VanishedNames.IsStandIn(a.Address))
        {
            NameLookup.Vanished!.Missing.Remove((a.Host, context.Place));
            defaults = defaults with { Family = a.Address!.AddressFamily, InitAddr = ["libc"], Resolvers = null };
            a = a with { Address = null };
        }

        return defaults with
        {
            Proxy = proxy.Index, Name = context[1], Host = a.Host, Port = a.Port, Address = a.Address,
            IsName = a.IsName,
            MapPort = (a.Port == 0 || a.PortText[0] is '+' or '-') && !(a.IsName && a.Host.StartsWith('_')),
            Place = context.Place,
        };
    }

    public static ServerConfig Option(
        LoadingContext context, ProxyBuilder? proxy, ServerConfig server, bool isDefault, ref int i)
    {
        string o = context[i];
        bool isTlv = o.StartsWith("set-proxy-v2-tlv-fmt(", StringComparison.Ordinal);
        if (!Keywords.Server.TryGetValue(isTlv ? o[..o.IndexOf('(')] : o, out var status))
        {
            string hint = Suggestions.For(o, Names);
            string end = isDefault ? " This server takes no address." : "";
            throw new ConfigurationException($"unknown keyword '{o}'{(hint.Length > 0 ? hint : ".")}{end}");
        }

        if (proxy?.Udp is not null && !UdpSectionParser.IsServerOption(o))
        {
            throw new ConfigurationException($"'{o}' does not apply in a 'udp-lb' section.");
        }

        if (server.Dynamic && !Keywords.DynamicServer.Contains(o))
        {
            throw new ConfigurationException($"a server that is added at run time cannot have '{o}'");
        }

        if (status == KeywordStatus.Refused)
        {
            throw new ConfigurationException($"'{o}' is not supported yet");
        }

        if (isDefault && o == "id")
        {
            throw new ConfigurationException("an id belongs to one server, so default-server cannot have it");
        }

        if (ServerCheckParser.Option(context, server, o, a => Delay(context, server, o, a),
            proxy?.Settings.Mode, proxy?.Name ?? "", ref i) is { } changed)
        {
            return changed;
        }

        if (status is KeywordStatus.Accepted or KeywordStatus.Warned)
        {
            IgnoredKeywords.Warn(context, IgnoredKeywords.Server, o);
            if (Keywords.ServerWithValue.Contains(o))
            {
                i++;
            }

            return server;
        }

        switch (o)
        {
            case "socks4":
                return server with { Socks4 = SocksProxy(context, context[++i]) };
            case "source":
                return server with { Source = SourceParser.OfServer(context, ref i) };
            case "usesrc":
                throw new ConfigurationException("'usesrc' only allowed after a 'source' statement.");
            case "stick" or "non-stick":
                return server with { NonStick = o == "non-stick" };
            case "backup" or "no-backup":
                return server with { Backup = o == "backup" };
            case "check" or "no-check":
                return server with { Check = o == "check" };
            case "disabled" or "enabled":
                return server with { Disabled = o == "disabled", Enabled = o == "enabled" };
            case "send-proxy":
                return server with { SendProxy = Math.Max(1, server.SendProxy) };
            case "send-proxy-v2":
                return server with { SendProxy = 2 };
            case "send-proxy-v2-ssl" or "send-proxy-v2-ssl-cn":
                return server with { SendProxy = 2,
                    ProxyOptions = server.ProxyOptions | ProxyHeaderOptions.Ssl
                        | (o == "send-proxy-v2-ssl" ? 0 : ProxyHeaderOptions.ClientName) };
            case "no-send-proxy-v2-ssl" or "no-send-proxy-v2-ssl-cn":
                return server with
                {
                    ProxyOptions = server.ProxyOptions & ~(o == "no-send-proxy-v2-ssl"
                        ? ProxyHeaderOptions.Ssl : ProxyHeaderOptions.ClientName),
                };
            case "no-send-proxy":
                return server with { SendProxy = server.SendProxy == 1 ? 0 : server.SendProxy };
            case "no-send-proxy-v2":
                return server with { SendProxy = server.SendProxy == 2 ? 0 : server.SendProxy };
            default:
                return WithValue(context, proxy, server, o, context[++i]);
        }
    }

    private static ServerConfig WithValue(
        LoadingContext context, ProxyBuilder? proxy, ServerConfig server, string o, string a)
    {
        switch (o)
        {
            case "weight":
                long weight = context.LongNumber(a);
                if (weight is >= 0 and <= MaxWeight)
                {
                    return server with { Weight = (int)weight };
                }

                throw new ConfigurationException($"'weight' expects 0 to 256, but got {weight}.");
            case "shard" when proxy is { Index: < 0 }:
                if (int.TryParse(a, out int shard) && shard >= 0)
                {
                    return server with { Shard = shard };
                }

                throw new ConfigurationException($"'shard' expects a number but got '{a}'.");
            case "shard":
                context.Ignored(o, "it applies to peers only");
                return server;
            case "guid":
                return server with { Guid = a };
            case "hash-key":
                if (a is "id" or "addr" or "addr-port")
                {
                    return server with { HashKey = a };
                }

                throw new ConfigurationException($"'hash-key' expects 'id', 'addr' or 'addr-port' but got '{a}'.");
            case "log-bufsize":
                var size = Units.Size(a);
                if (size is > 0 and <= int.MaxValue)
                {
                    return server with { LogBuffer = (int)size };
                }

                throw new ConfigurationException($"'log-bufsize' expects a size but got '{a}'.");
            case "pool-conn-name":
                if (SampleParser.Parse(a, Samples(context, proxy, o), out string error) is not { } name)
                {
                    throw new ConfigurationException($"'{o}' : {error}.");
                }

                return server with { PoolName = name };
            case var _ when o.StartsWith("set-proxy-v2-tlv-fmt", StringComparison.Ordinal):
                return WithProxyValue(Samples(context, proxy, o), server, o, a);
            case "proxy-v2-options":
                return server with
                {
                    ProxyOptions = ProxyOptions(a, server.ProxyOptions), SendProxy = Math.Max(1, server.SendProxy),
                };
            case "rise" or "fall":
                if (a.Length == 0)
                {
                    throw new ConfigurationException($"'{o}' expects an integer argument.");
                }

                int count = context.Number(a);
                if (count <= 0)
                {
                    throw new ConfigurationException($"'{o}' has to be > 0.");
                }

                if (o == "rise")
                {
                    return server with { Rise = count };
                }

                return server with { Fall = count };
            case "inter":
                return server with { Inter = Delay(context, server, o, a) };
            case "fastinter":
                return server with { FastInter = Delay(context, server, o, a) };
            case "downinter":
                return server with { DownInter = Delay(context, server, o, a) };
            case "slowstart":
                int slow = Time(context, server, o, "slowstart", a, "overflow");
                return server with { SlowStart = slow == 0 ? null : ((slow + 999) / 1000) * 1000 };
            case "maxconn":
                int max = context.Number(a);
                return server with { MaxConn = max == 0 ? null : max };
            case "minconn":
                int min = context.Number(a);
                return server with { MinConn = min == 0 ? null : min };
            case "maxqueue":
                return server with { MaxQueue = context.Number(a) };
            case "pool-max-conn" or "max-reuse":
                if (a.Length == 0)
                {
                    throw new ConfigurationException($"'{o}' expects <value> as argument.");
                }

                int pool = context.Number(a);
                if (o == "max-reuse")
                {
                    return server with { MaxReuse = Math.Max(-1, pool) };
                }

                if (pool >= -1)
                {
                    return server with { PoolMaxConn = pool };
                }

                throw new ConfigurationException("'pool-max-conn' must be >= -1.");
            case "pool-low-conn":
                if (a.Length <= 0)
                {
                    throw new ConfigurationException("'pool-low-conn' expects <value> as argument.");
                }

                return server with { PoolLowConn = context.Number(a) };
            case "pool-purge-delay":
                if (a.Length == 0)
                {
                    throw new ConfigurationException("'pool-purge-delay' expects <value> as argument.");
                }

                if (context.Time(a, out int purge, out string wrong) == Units.TimeError.None)
                {
                    return server with { PoolPurgeDelay = purge };
                }

                throw new ConfigurationException($"unexpected character '{wrong}' in argument to <pool-purge-delay>.");
            case "port":
                if (a.Length == 0)
                {
                    throw new ConfigurationException("'port' expects a port number as argument.");
                }

                int port = context.Number(a);
                return server with { CheckPort = port is > 0 and < 65536 ? port : null };
            case "addr":
                var to = CheckRuleParser.CheckAddress(context, a, "", ".");
                return server with { CheckAddress = to.Address, CheckAddressPort = to.Port > 0 ? to.Port : null };
            case "resolvers":
                return server with { Resolvers = a };
            case "resolve-prefer":
                if (a is "ipv4" or "ipv6")
                {
                    return server with { ResolvePrefer = a };
                }

                throw new ConfigurationException("'resolve-prefer' expects ipv4 or ipv6.");
            case "init-addr":
                return server with { InitAddr = InitAddr(a) };
            case "cookie":
                if (a.Length <= 0)
                {
                    throw new ConfigurationException("'cookie' expects <value> as argument.");
                }

                return server with { Cookie = context.HeaderText(a) };
            case "redir":
                if (a.Length <= 0)
                {
                    throw new ConfigurationException("'redir' expects <prefix> as argument.");
                }

                return server with { Redirect = context.HeaderText(a) };
            case "tcp-ut":
                if (a.Length == 0)
                {
                    throw new ConfigurationException("'tcp-ut' : missing TCP User Timeout value.");
                }

                if (context.Time(a, out int patience, out _) == Units.TimeError.None)
                {
                    return server with { TcpUserTimeout = patience };
                }

                throw new ConfigurationException("'tcp-ut' : expects a positive delay in milliseconds.");
            case "namespace":
                return a switch
                {
                    "" => throw new ConfigurationException("'namespace' : expects <name> as argument."),
                    "*" => throw new ConfigurationException("'namespace *' is not supported yet"),
                    _ => server with
                    {
                        Namespace = Linux.NetworkNamespace.Open(a)
                            ?? throw new ConfigurationException($"Cannot open namespace '{a}'."),
                    },
                };
            case "proto":
                return a switch
                {
                    _ when MuxProtocols.All.Contains(a) => server with { Protocol = a },
                    "spop" => server with { Protocol = "none" },
                    "" => throw new ConfigurationException("'proto' : missing value."),
                    "qmux" => throw new ConfigurationException($"'proto {a}' is not supported yet"),
                    _ => throw new ConfigurationException($"'proto' :  unknown MUX protocol '{a}'."),
                };
            case "init-state":
                return server with { InitialState = InitialStateOf(a) };
            case "ws":
                if (a is "auto" or "h1" or "h2")
                {
                    return server with { WebSockets = a };
                }

                throw new ConfigurationException("'ws' has to be 'auto', 'h1' or 'h2'.");
            case "log-proto":
                if (a is "legacy" or "octet-count")
                {
                    return server with { CountsOctets = a != "legacy" };
                }

                throw new ConfigurationException(
                    $"'log-proto' expects legacy or octet-count, but got '{a}'.");
            case "on-marked-down":
                if (a != "shutdown-sessions")
                {
                    throw new ConfigurationException($"'on-marked-down' expects 'shutdown-sessions' but got '{a}'.");
                }

                return server with { OnMarkedDown = a };
            case "on-marked-up":
                if (a != "shutdown-backup-sessions")
                {
                    throw new ConfigurationException(
                        $"'on-marked-up' expects 'shutdown-backup-sessions' but got '{a}'.");
                }

                return server with { OnMarkedUp = a };
            default:
                return server with { Id = Id(context, proxy!, a), ForcedId = true };
        }
    }

    private static SampleContext Samples(LoadingContext context, ProxyBuilder? proxy, string what) =>
        new RuleSection(context, proxy, proxy?.Settings ?? new(), false).Samples(SamplePlaces.ServerSource, what);

    private static ServerConfig WithProxyValue(SampleContext samples, ServerConfig server, string option, string text)
    {
        string id = option.Split('(', ')') is [_, var inside, ""] ? inside : "";
        bool hex = id.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        var digits = id.AsSpan(hex ? 2 : 0);
        var style = hex ? NumberStyles.HexNumber : NumberStyles.None;
        if (!byte.TryParse(digits, style, null, out byte type))
        {
            throw new ConfigurationException($"'{option}' expects a type from 0 to 255 in parentheses.");
        }

        var format = LogFormat.Parse(text, samples, out string error)
            ?? throw new ConfigurationException($"'{option}' : {error}.");
        return server with { ProxyValues = [.. server.ProxyValues, (type, format)] };
    }

    private static InitialState? InitialStateOf(string a) => a switch
    {
        "none" => null,
        "up" => InitialState.Up,
        "fully-up" => InitialState.FullyUp,
        "down" => InitialState.Down,
        "fully-down" => InitialState.FullyDown,
        _ => throw new ConfigurationException(
            $"'init-state' expects fully-up, up, down, fully-down or none, but got '{a}'."),
    };

    private static ProxyHeaderOptions ProxyOptions(string list, ProxyHeaderOptions options)
    {
        foreach (string o in list.Split(','))
        {
            options |= o switch
            {
                "crc32c" => ProxyHeaderOptions.Crc32C,
                "unique-id" => ProxyHeaderOptions.UniqueId,
                "authority" => ProxyHeaderOptions.Authority,
                "ssl" => ProxyHeaderOptions.Ssl,
                "cert-cn" => ProxyHeaderOptions.ClientName,
                "ssl-cipher" => ProxyHeaderOptions.Cipher,
                "cert-sig" => ProxyHeaderOptions.Signature,
                "cert-key" => ProxyHeaderOptions.Key,
                _ => throw new ConfigurationException($"'{o}' : proxy v2 option not implemented."),
            };
        }

        return options;
    }

    private static int Id(LoadingContext context, ProxyBuilder proxy, string a)
    {
        if (a.Length == 0)
        {
            throw new ConfigurationException("'id' : expects an integer argument.");
        }

        int id = context.Number(a);
        if (id <= 0)
        {
            throw new ConfigurationException("'id' : custom id has to be > 0.");
        }

        if (proxy.Servers.Find(s => s.Id == id) is { } other)
        {
            throw new ConfigurationException(
                $"the id {id} is taken by 'server {other.Name}' at {other.Place}.");
        }

        return id;
    }

    private static int Delay(LoadingContext context, ServerConfig server, string o, string a)
    {
        if (a.Length == 0)
        {
            throw new ConfigurationException($"'{o}' expects a delay as argument.");
        }

        int ms = Time(context, server, o, "agent-inter", a, "timer overflow");
        if (ms <= 0)
        {
            throw new ConfigurationException($"'{o}' expects a time above 0.");
        }

        return ms;
    }

    private static int Time(
        LoadingContext context, ServerConfig server, string o, string blamed, string a, string overflow) =>
        context.Time(a, out int ms, out string bad) switch
        {
            Units.TimeError.Unexpected => throw new ConfigurationException(
                $"'{blamed}' expects a time such as 2s, but it has '{bad}'."),
            Units.TimeError.Overflow => throw new ConfigurationException(
                $"'{o}' expects a time of at most 24 days, but got '{a}'."),
            Units.TimeError.Underflow => throw new ConfigurationException(
                $"'{o}' expects at least 1 ms, but got '{a}'."),
            _ => ms,
        };

    private static IPEndPoint SocksProxy(LoadingContext context, string a)
    {
        if (a.Length == 0)
        {
            throw new ConfigurationException("'socks4' expects <addr>:<port> as argument.");
        }

        try
        {
            var found = AddressParser.Parse(
                context, a, range: false, names: false, portNeeded: true, descriptors: false);
            return new IPEndPoint(found.Address
                ?? throw new ConfigurationException($"the address '{a}' is not supported yet"), found.Port);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException(
                e.IsInvalidAddress ? $"\n  'socks4 {a}' : {e.Message}\n  \n." : $"'socks4 {a}' : {e.Message}.");
        }
    }

    private static string[] InitAddr(string a)
    {
        string[] methods = a.Split(',', StringSplitOptions.RemoveEmptyEntries);
        foreach (string m in methods)
        {
            if (m is not ("last" or "libc" or "none") && !IPAddress.TryParse(m, out _))
            {
                throw new ConfigurationException(
                    $"'init-addr' expects last, libc, none or an IP address, but got '{m}'.");
            }
        }

        return methods;
    }
}
