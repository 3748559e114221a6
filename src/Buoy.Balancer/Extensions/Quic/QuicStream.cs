namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The sending side of a QUIC stream.</summary>
internal class QuicStream
{
    public SendBuffer Output;

    public long Id { get; set; }

    /// <summary>The stream ends after the bytes in <see cref="Output"/>.</summary>
    public bool IsFinished { get; set; }

    /// <summary>
    /// Whether nothing more can be sent, because the stream's FIN has been sent or the stream was reset.
    /// </summary>
    public bool IsShut { get; set; }

    /// <summary>Whether the stream is in its connection's queue for sending.</summary>
    public bool IsQueued { get; set; }

    /// <summary>Whether some bytes have been sent but not acknowledged.</summary>
    public bool IsInFlight => Output.Length > Output.Unsent;

    /// <summary>Since when the bytes in flight have waited without any acknowledgement, on the shard's clock.</summary>
    public long WaitsSince { get; set; }
}
