namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The sending side of a QUIC stream.</summary>
internal class QuicStream
{
    public SendBuffer Output;

    public long Id { get; set; }

    /// <summary>The stream ends after the bytes in <see cref="Output"/>.</summary>
    public bool IsFinished { get; set; }

    /// <summary>Nothing more can be sent: its end has left, or it was reset.</summary>
    public bool IsShut { get; set; }

    /// <summary>It waits for its turn to send.</summary>
    public bool IsQueued { get; set; }

    /// <summary>Bytes have left that are not acknowledged.</summary>
    public bool IsInFlight => Output.Length > Output.Unsent;

    /// <summary>Since when none of those was acknowledged, on the shard's clock.</summary>
    public long WaitsSince { get; set; }
}
