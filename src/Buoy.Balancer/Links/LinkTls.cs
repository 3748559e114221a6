using Buoy.Tls;

namespace Buoy.Balancer.Links;

/// <summary>
/// The TLS settings of a <c>bind</c> or <c>server</c> line outside of proxies, such as for peers and logs.
/// </summary>
public sealed class LinkTls
{
    /// <summary>Set once the whole configuration is read, since global defaults may come later.</summary>
    internal Func<TlsShard, TlsConnection>? Opener { get; set; }

    /// <summary>Begins a connection.</summary>
    public TlsPipe Open() => new(Opener!);
}
