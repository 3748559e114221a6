using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Balancer.Loading.TlsParsers;
using Buoy.Tls;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Parses the <c>bind</c> and <c>server</c> lines of each <see cref="LineKind"/> with the parsers that proxies use.
/// Errors are thrown as <see cref="ConfigurationException"/>.
/// </summary>
internal sealed class ServiceLines(LoadingContext context)
{
    private readonly List<(LinkTls Link, ProxyBuilder Line)> _encrypted = [];

    private BindConfig Blank => new() { Text = "", Place = context.Place };

    private delegate T OptionParser<T>(T line, ref int i);

    /// <param name="subject">The prefix of error messages.</param>
    /// <param name="sectionKind">The section's keyword, if errors in the options name it too.</param>
    public List<BindConfig> Bind(
        LineKind kind, string section, string text, IEnumerable<string> options, string subject,
        string? sectionKind = null)
    {
        string head = sectionKind is null ? subject : $"{subject} in section '{sectionKind}'";
        string[] words = ["bind", text, .. options];
        bool isUdp = kind == LineKind.Datagrams;
        var owner = NewOwner(section);
        var addresses = Named(() => text.Split(',', StringSplitOptions.RemoveEmptyEntries).DefaultIfEmpty("")
            .SelectMany(one => BindParser.Addresses(context, Blank, isUdp ? AsTcp(one) : one)
                .Select(address => CheckAddress(address, one)))
            .ToList());
        var binds = addresses.ConvertAll(address => BindOptions(kind, words[2..], head, address));
        if (binds[0].Tls is not { IsOn: true })
        {
            return binds;
        }

        var line = binds[0] with { Text = text };
        owner.Binds.Add(Named(() => With(words, () => BindParser.WithCertificates(context, line))));
        _encrypted.Add((new LinkTls(), owner));
        return binds.ConvertAll(b => b with { LinkTls = _encrypted[^1].Link });

        BindConfig CheckAddress(BindConfig address, string addressText)
        {
            if (address.IsSocketPair || (isUdp && address.UnixPath is not null))
            {
                throw new ConfigurationException($"the address '{text}' is not supported yet here");
            }

            return isUdp ? address with { Text = addressText } : address;
        }

        T Named<T>(Func<T> read)
        {
            try
            {
                return read();
            }
            catch (ConfigurationException e)
            {
                throw new ConfigurationException($"{subject} : {e.Message}");
            }
        }
    }

    public BindConfig BindOptions(LineKind kind, IEnumerable<string> options, string head, BindConfig? address = null)
    {
        var line = Read(kind, Keywords.Bind, options, address ?? Blank,
            (bind, ref i) => BindParser.Option(context, bind, ref i, head));
        if (line.Level is "user" or "operator" or "admin")
        {
            return line;
        }

        throw new ConfigurationException(
            $"{head} : 'level' expects user, operator or admin, but got '{line.Level}'");
    }

    public ServerConfig ServerOptions(LineKind kind, string section, string name, IEnumerable<string> options)
    {
        var owner = NewOwner(section);
        return Read(kind, Keywords.Server, options,
            owner.Settings.DefaultServer with { Name = name, Place = context.Place },
            (server, ref i) => ServerParser.Option(context, owner, server, isDefault: false, ref i));
    }

    /// <summary>Returns the connection settings of a server that <see cref="ServerOptions"/> has parsed.</summary>
    public ServerLink Link(string section, ServerConfig server, IPEndPoint? address)
    {
        Check(server, server.Source);
        if (server.Tls.IsOn)
        {
            _encrypted.Add((new LinkTls(), NewOwner(section)));
            _encrypted[^1].Line.Servers.Add(server);
        }

        return LinkOf(server) with { Address = address, Tls = server.Tls.IsOn ? _encrypted[^1].Link : null };
    }

    /// <summary>Reports the server options that cannot work here because they depend on a client's request.</summary>
    public void Check(ServerConfig server, SourceConfig? source)
    {
        if (source is { Use: not UseSource.None })
        {
            context.Ignored("usesrc", "the connection is the balancer's own", server.Place);
        }

        if (server.Tls is { IsOn: true, TrafficName: not (null or { Fetch.Name: "str", Converters: [] }) })
        {
            context.AlertAt(server.Place, "'sni' is not supported yet here, except as str(NAME).");
        }
    }

    public static ServerLink LinkOf(ServerConfig server) => new(Address: null)
    {
        UnixPath = server.UnixPath, Namespace = server.Namespace, Source = server.Source?.Own,
        TcpUserTimeout = server.TcpUserTimeout, SendProxy = server.SendProxy,
        Tls = server.Tls.IsOn ? new LinkTls { Opener = shard => Connect(server.Tls, shard) } : null,
    };

    /// <summary>
    /// Creates the TLS contexts. Called once the global defaults are known. Errors are reported as alerts.
    /// </summary>
    public void Finish(GlobalConfig global)
    {
        foreach (var (link, line) in _encrypted)
        {
            new BindTlsFinisher(context, global).Finish(line);
            new CheckTlsFinisher(context, global).Finish(line);
            context.Certificates.Register(() => line.Servers.Select(static s => s.Tls.AsClient()));
            link.Opener = shard =>
                line.Servers is [var server] ? Connect(server.Tls, shard) : line.Binds[0].Tls!.Entrance!.Open(shard);
        }
    }

    private static TlsConnection Connect(CheckTls tls, TlsShard shard)
    {
        string? name = tls.TrafficName?.Arguments[0]?.Text;
        return TlsConnection.Connect(tls.Context!, shard, name, name ?? tls.VerifyName, tls.TrafficWire, earlier: null);
    }

    private static string AsTcp(string text) => text.Split('@') switch
    {
        [var kind, var rest] when kind is "udp" or "udp4" or "udp6" => $"tcp{kind[3..]}@{rest}",
        ["tcp" or "tcp4" or "tcp6", _] =>
            throw new ConfigurationException($"stream-type address not acceptable in '{text}'"),
        _ => text,
    };

    private T Read<T>(LineKind kind, IReadOnlyDictionary<string, KeywordStatus> known, IEnumerable<string> options,
        T line, OptionParser<T> parse) => With(["", .. options], () =>
    {
        for (int i = 1; i < context.Words.Count; i++)
        {
            string option = context[i];
            var changed = line;
            var status = known.GetValueOrDefault(option.Split('(')[0], KeywordStatus.Refused);
            bool applies = kind.Applies(option);
            bool isStrict = status == KeywordStatus.Refused || (applies && !IsSafeToSkip(option));
            if (isStrict)
            {
                line = parse(line, ref i);
                continue;
            }

            string? problem = context.Attempt(() => changed = parse(line, ref i));
            if (problem is not null && context[i] == option && !known.ContainsKey(context[i + 1]))
            {
                i++;
            }

            if (applies)
            {
                line = changed;
            }

            bool isMisplaced = !applies && status == KeywordStatus.Supported;
            if (isMisplaced && kind.Refuses)
            {
                throw new ConfigurationException($"'{option}' is not supported yet for {kind.Name}");
            }

            // The parser of a misplaced option may miss a proxy around it, so its error says nothing about the value.
            if (isMisplaced)
            {
                context.Ignored(option, $"it does not apply to {kind.Name}");
            }
            else if (problem is not null)
            {
                context.Mistake($"{problem}.");
            }
        }

        return line;
    });

    /// <summary>Whether the socket is as well protected without the option.</summary>
    private bool IsSafeToSkip(string option)
    {
        if (LineKind.IsTls(option))
        {
            return !context.Words.Contains("ssl");
        }

        return option is "id" or "name" or "backlog" or "mss" or "tcp-ut" or "shard" or "source";
    }

    /// <summary>
    /// Runs <paramref name="read"/> with <paramref name="words"/>, defaults included, in place of the context's current
    /// line, which is what the parsers read.
    /// </summary>
    private T With<T>(string[] words, Func<T> read)
    {
        var own = context.Words;
        context.Words = [.. words];
        try
        {
            return read();
        }
        finally
        {
            context.Words = own;
        }
    }

    private ProxyBuilder NewOwner(string section) => new(section, ProxyKind.Listen, context.Place, -1, new());
}
