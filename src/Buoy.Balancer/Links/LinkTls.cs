using Buoy.Tls;

namespace Buoy.Balancer.Links;

/// <summary>TLS of a <c>bind</c> or <c>server</c> line that the engine does not serve.</summary>
public sealed class LinkTls
{
    /// <summary>Set once the whole configuration is read, since global defaults may come later.</summary>
    internal Func<TlsShard, TlsConnection>? Opener { get; set; }

    /// <summary>Begins a connection.</summary>
    public TlsPipe Open() => new(Opener!);
}
