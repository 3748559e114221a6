using System.Net;

namespace Buoy.Balancer.Configuration;

/// <summary>What only <c>bind quic4@…</c> and <c>quic6@…</c> have.</summary>
/// <param name="EndPoint">
/// The UDP address. The bind's own <see cref="Links.ListenerConfig.EndPoint"/> means TCP, so it is null.
/// </param>
public sealed record QuicBind(IPEndPoint EndPoint)
{
    /// <summary>quic-force-retry.</summary>
    public bool ForcesRetry { get; init; }

    /// <summary>quic-cc-algo.</summary>
    public QuicCongestion Congestion { get; init; } = QuicCongestion.Cubic;

    /// <summary>The argument of quic-cc-algo; null = the global setting.</summary>
    public long? SendWindow { get; init; }
}

/// <summary>With ngtcp2's numbers.</summary>
public enum QuicCongestion
{
    NewReno,
    Cubic,
    Bbr,
}
