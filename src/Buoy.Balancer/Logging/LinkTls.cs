using Buoy.Tls;

namespace Buoy.Balancer.Logging;

/// <summary>TLS of a <c>bind</c> or <c>server</c> line outside proxies: in peers, ring and log-forward.</summary>
public sealed class LinkTls
{
    /// <summary>Set once the whole configuration is read, since global defaults may come later.</summary>
    internal Func<TlsShard, TlsConnection>? Opener { get; set; }

    /// <summary>Begins a connection.</summary>
    public TlsPipe Open() => new(Opener!);
}

/// <summary>Reads the TLS options of such lines. Null = no <c>ssl</c>; mistakes are thrown.</summary>
internal interface ILinkTlsReader
{
    LinkTls? Bind(string section, string address, IReadOnlyList<string> options);

    LinkTls? Server(string section, string name, IReadOnlyList<string> options);
}
