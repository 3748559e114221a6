using System.Net;

namespace Buoy.Balancer.Configuration;

/// <summary>The settings that only <c>bind quic4@…</c> and <c>quic6@…</c> have.</summary>
/// <param name="EndPoint">
/// The UDP address. The bind's own <see cref="Links.ListenerConfig.EndPoint"/> means TCP, so it is null.
/// </param>
public sealed record QuicBind(IPEndPoint EndPoint)
{
    /// <summary>quic-force-retry.</summary>
    public bool ForcesRetry { get; init; }

    /// <summary>quic-cc-algo.</summary>
    public QuicCongestion Congestion { get; init; } = QuicCongestion.Cubic;

    /// <summary>The argument of <c>quic-cc-algo</c>, or null to use the global setting.</summary>
    public long? SendWindow { get; init; }
}

/// <summary>The congestion control algorithms. The values are those of ngtcp2.</summary>
public enum QuicCongestion
{
    NewReno,
    Cubic,
    Bbr,
}
