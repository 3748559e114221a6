using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Balancer.Logging;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>Reads TLS options of peers and logs with the parsers and the global defaults of proxies.</summary>
internal sealed class LinkTlsReader(LoadingContext context) : ILinkTlsReader
{
    private readonly List<(LinkTls Link, ProxyBuilder Line, string? ServerName)> _lines = [];

    /// <summary>The words that a TLS option of a bind line takes up; 0 = it is none.</summary>
    public static int BindWords(string option) =>
        option is "crt" or "default-crt" or "crt-list" || BindTlsParser.TakesValue(option) ? 2
        : option is "ssl" or "strict-sni" or "no-alpn" or "no-ca-names" or "no-tls-tickets" or "prefer-client-ciphers"
            || CheckTlsParser.Version(default, option, "") is not null ? 1 : 0;

    /// <summary>Likewise of a server line.</summary>
    public static int ServerWords(string option) => option switch
    {
        "verify" or "verifyhost" or "ca-file" or "crl-file" or "crt" or "sni" or "alpn" or "ciphers" or "ciphersuites"
            or "curves" or "sigalgs" or "client-sigalgs" or "ssl-min-ver" or "ssl-max-ver" => 2,
        "ssl" or "no-ssl" or "no-ssl-reuse" or "no-tls-tickets" => 1,
        _ => CheckTlsParser.Version(default, option, "") is null ? 0 : 1,
    };

    public LinkTls? Bind(string section, string address, IReadOnlyList<string> options) => Read(options, () =>
    {
        var tls = new BindTls();
        for (int i = 2; i < context.Words.Count; i++)
        {
            int end = i;
            if (BindTlsParser.Option(context, tls, context[i], ref end) is { } changed)
            {
                (tls, i) = (changed, end);
            }
        }

        if (!tls.IsOn)
        {
            return null;
        }

        context.Tickets ??= new TicketKeys();
        var line = Proxy(section);
        line.Binds.Add(new BindConfig
        {
            Index = -1, Proxy = -1, Text = address, Place = context.Place,
            Tls = tls with { Certificates = CertificateLines.Read(context) },
        });
        return Add(line, null);
    });

    public LinkTls? Server(string section, string name, IReadOnlyList<string> options) => Read(options, () =>
    {
        var tls = new CheckTls();
        string? serverName = null;
        for (int i = 2; i < context.Words.Count; i++)
        {
            if (context[i] != "sni")
            {
                tls = CheckTlsParser.Option(context, tls, context[i], section, ref i) ?? tls;
            }
            else
            {
                serverName = context[++i] is ['s', 't', 'r', '(', .. var text, ')'] && !text.Contains(')') ? text
                    : throw new ConfigurationException($"'sni {context[i]}' is not supported yet here; use str(NAME)");
            }
        }

        var line = Proxy(section);
        line.Servers.Add(new ServerConfig
        {
            Index = -1, Proxy = -1, Id = 0, Name = name, Host = "", Port = 0, Place = context.Place, Tls = tls,
        });
        return tls.IsOn ? Add(line, serverName) : null;
    });

    /// <summary>Makes the contexts. What is wrong causes alerts.</summary>
    public void Finish(GlobalConfig global)
    {
        foreach (var (link, line, name) in _lines)
        {
            new BindTlsFinisher(context, global).Finish(line);
            new CheckTlsFinisher(context, global).Finish(line);
            context.Certificates.Links.AddRange(line.Servers.Select(static s => s.Tls)
                .Where(static t => t.Exit is not null)
                .Select(static t => (t.Certificate, t.Authorities, t.Revocations, t.Exit!)));
            link.Opener = line.Servers is [{ Tls: var tls }]
                ? trays => TlsConnection.Connect(
                    tls.Context!, trays, name, name ?? tls.VerifyName, tls.TrafficWire, earlier: null)
                : trays => line.Binds[0].Tls!.Entrance!.Open(trays);
        }
    }

    /// <summary>The parsers read the context's line, so the options take its place, defaults included.</summary>
    private LinkTls? Read(IReadOnlyList<string> options, Func<LinkTls?> read)
    {
        if (!options.Contains("ssl"))
        {
            return null;
        }

        var words = context.Words;
        context.Words = [context.Keyword, "", .. options];
        try
        {
            return TlsLibrary.Problem is { } missing ? throw new ConfigurationException(missing) : read();
        }
        finally
        {
            context.Words = words;
        }
    }

    private ProxyBuilder Proxy(string section) => new(section, ProxyKind.Listen, context.Place, -1, new());

    private LinkTls Add(ProxyBuilder line, string? serverName)
    {
        _lines.Add((new LinkTls(), line, serverName));
        return _lines[^1].Link;
    }
}
