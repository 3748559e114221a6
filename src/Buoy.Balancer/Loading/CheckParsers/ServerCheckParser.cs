using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>Options of a server line about its checks and its agent (configuration manual 5.2).</summary>
internal static class ServerCheckParser
{
    /// <summary>
    /// Returns the server with the option at <paramref name="i"/> applied, or null if this class does not parse that
    /// option.
    /// </summary>
    /// <param name="delay">Reads a delay in ms.</param>
    /// <param name="mode">The mode of the proxy, or null in a defaults section.</param>
    /// <param name="proxy">The name of the proxy.</param>
    public static ServerConfig? Option(
        LoadingContext context, ServerConfig server, string o, Func<string, int> delay, ProxyMode? mode,
        string proxy, ref int i)
    {
        switch (o)
        {
            case "check-send-proxy" or "no-check-send-proxy":
                return server with { CheckSendProxy = o == "check-send-proxy" };
            case "healthcheck":
                if (context[++i].Length <= 0)
                {
                    throw new ConfigurationException("'healthcheck' expects the name of a healthcheck section.");
                }

                return server with { HealthCheckName = context[i] };
            case "check-via-socks4":
                return server with { CheckViaSocks4 = true };
            case "check-proto":
                if (context[++i] is "h1" or "h2" or "fcgi" or "none")
                {
                    return server with { CheckProtocol = context[i] };
                }

                throw new ConfigurationException(context[i].Length == 0
                    ? "'check-proto' : missing value."
                    : $"'check-proto' :  unknown MUX protocol '{context[i]}'.");
            case "agent-check":
                return server with { Agent = server.AgentSettings };
            case "agent-file":
                var withFile = server.AgentSettings with { File = FileOf(context, context[++i], context[++i]) };
                return server with { AgentSettings = withFile, Agent = withFile };
            case "no-agent-check":
                return server with { Agent = null };
            case "agent-addr" or "agent-port" or "agent-inter" or "agent-send":
                string a = context[++i];
                return With(server, Setting(context, server.AgentSettings, o, a, delay));
            case "observe":
                return server with { Observe = Observe(context, server, context[++i], mode, proxy) };
            case "error-limit":
                if (context[++i].Length == 0)
                {
                    throw new ConfigurationException("'error-limit' expects an integer argument.");
                }

                int limit = context.Number(context[i]);
                if (limit <= 0)
                {
                    throw new ConfigurationException("error-limit has to be > 0.");
                }

                return server with { ErrorLimit = limit };
            case "on-error":
                return server with
                {
                    OnError = context[++i] switch
                    {
                        "fastinter" => ErrorAction.FastInter, "fail-check" => ErrorAction.FailCheck,
                        "sudden-death" => ErrorAction.SuddenDeath, "mark-down" => ErrorAction.MarkDown,
                        _ => throw new ConfigurationException("'on-error' expects fastinter, fail-check, sudden-death "
                            + $"or mark-down, but got '{context[i]}'."),
                    },
                };
            case "resolve-opts":
                return ResolveOptions(server, context[++i]);
            case "resolve-net":
                return server with { ResolveNets = Networks(context, context[++i]) };
            case "track":
                if (context[++i].Length <= 0)
                {
                    throw new ConfigurationException("'track' expects SERVER or BACKEND/SERVER.");
                }

                return server with { Track = context[i] };
            default:
                if (CheckTlsParser.Option(context, server.Tls, o, proxy, ref i) is not { } tls)
                {
                    return null;
                }

                return server with { Tls = tls };
        }
    }

    /// <summary>
    /// Completes a server at the end of its line. An agent without its own address or port gets those of the health
    /// check (<c>addr</c>, <c>port</c>).
    /// </summary>
    public static ServerConfig Complete(ServerConfig server)
    {
        if (server is { CheckPort: null, CheckAddress: null })
        {
            return server;
        }

        var agent = server.AgentSettings;
        return With(server, agent with
        {
            Port = agent.Port > 0 ? agent.Port : server.CheckPort ?? 0, Address = agent.Address ?? server.CheckAddress,
        });
    }

    /// <summary>Returns an error message if the options of a server line conflict or are incomplete, or null.</summary>
    public static string? Problem(ServerConfig server)
    {
        if (server is { Check: true, Track: not null })
        {
            return "a server follows either its own check or another server. Remove check or track.";
        }

        if (server is { Track: not null, InitialState: not (null or Health.InitialState.Up) })
        {
            return "a server with track gets its state from the other server. Remove init-state.";
        }

        if (server.Agent is { Port: 0, File: null })
        {
            return $"server {server.Name} has agent-check, but no port for it. Add agent-port.";
        }

        return null;
    }

    private static ObserveMode Observe(
        LoadingContext context, ServerConfig server, string a, ProxyMode? mode, string proxy)
    {
        switch (a)
        {
            case "none":
                return ObserveMode.None;
            case "layer4":
                return ObserveMode.Layer4;
            case "layer7" when mode == ProxyMode.Tcp:
                // HAProxy prints an alert here, but still starts.
                string name = server.Name.Length > 0 ? $"'server {proxy}/{server.Name}' : " : "";
                context.Diagnostics.Add(new Diagnostic(Severity.Alert,
                    $"config : [{context.Place}] : {name}observe layer7 needs 'mode http'. Use observe layer4 here."));
                return ObserveMode.None;
            case "layer7":
                return ObserveMode.Layer7;
            default:
                throw new ConfigurationException(a.Length == 0
                    ? "'observe' expects <mode> as argument."
                    : $"'observe' expects none, layer4 or layer7, but got '{a}'.");
        }
    }

    private static ServerConfig ResolveOptions(ServerConfig server, string a)
    {
        foreach (string option in a.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            server = option switch
            {
                "allow-dup-ip" => server with { ResolveDuplicates = true },
                "prevent-dup-ip" => server with { ResolveDuplicates = false },
                "ignore-weight" => server with { ResolveIgnoreWeight = true },
                _ => throw new ConfigurationException(
                    $"'resolve-opts' expects allow-dup-ip, prevent-dup-ip or ignore-weight, but got '{option}'."),
            };
        }

        return server;
    }

    private static List<IPNetwork> Networks(LoadingContext context, string a)
    {
        const int MaxCount = 5;
        if (a.Length == 0)
        {
            throw new ConfigurationException("'resolve-net' expects a list of networks.");
        }

        var networks = new List<IPNetwork>();
        foreach (string text in a.Split(','))
        {
            string[] parts = text.Split('/');
            if (networks.Count == MaxCount || parts.Length > 2 || !IPAddress.TryParse(parts[0], out var address)
                || (!parts[0].Contains(':') && parts[0].Count(c => c == '.') != 3))
            {
                throw new ConfigurationException($"'resolve-net' invalid network '{text}'.");
            }

            int longest = address.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32;
            int length = parts.Length > 1 ? context.StrictNumber(parts[1]) : longest;
            if (length < 0 || length > longest)
            {
                throw new ConfigurationException($"'resolve-net' invalid network '{text}'.");
            }

            byte[] bytes = address.GetAddressBytes();
            for (int bit = length; bit < longest; bit++)
            {
                bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
            }

            networks.Add(new IPNetwork(new IPAddress(bytes), length));
        }

        return networks;
    }

    private static Health.AgentFile FileOf(LoadingContext context, string path, string factor)
    {
        if (!int.TryParse(factor, System.Globalization.CultureInfo.InvariantCulture, out int number))
        {
            throw new ConfigurationException("'agent-file' expects a file and a factor, as in /run/drain -1.");
        }

        return new(Path.GetFullPath(context.FilePath(path)), number);
    }

    private static ServerConfig With(ServerConfig server, AgentConfig agent) =>
        server with { AgentSettings = agent, Agent = server.Agent is null ? null : agent };

    private static AgentConfig Setting(
        LoadingContext context, AgentConfig agent, string o, string a, Func<string, int> delay)
    {
        switch (o)
        {
            case "agent-port":
                if (a.Length == 0)
                {
                    throw new ConfigurationException("'agent-port' expects a port number as argument.");
                }

                int port = context.Number(a);
                return agent with { Port = port is > 0 and < 65536 ? port : 0 };
            case "agent-inter":
                return agent with { Inter = delay(a) };
            case "agent-send":
                if (a.Length == 0)
                {
                    throw new ConfigurationException("'agent-send' expects a string as argument.");
                }

                return agent with { Send = ByteText.Bytes(a) };
            default:
                return agent with { Address = Address(a) };
        }
    }

    private static IPAddress Address(string a)
    {
        if (a.Length == 0)
        {
            throw new ConfigurationException("'agent-addr' expects an address as argument.");
        }

        if (IPAddress.TryParse(a, out var address))
        {
            return address;
        }

        try
        {
            if (NameLookup.Resolve(a) is [var first, ..])
            {
                return first;
            }
        }
        catch (SocketException)
        {
            // A failed lookup gets the same message below as a name without an address.
        }

        throw new ConfigurationException($"'agent-addr' expects an IP address or a name that resolves, but got '{a}'.");
    }
}
