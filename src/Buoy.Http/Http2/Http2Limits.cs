namespace Buoy.Http.Http2;

/// <summary>What a peer may ask of us; the numbers are the original's where it has such a limit.</summary>
public sealed record Http2Limits
{
    /// <summary>Streams that it may have open at once.</summary>
    public int Streams { get; init; } = 100;

    /// <summary>Bytes of a body that may come before our server took some (tune.h2.initial-window-size).</summary>
    public int StreamWindow { get; init; } = 16384;

    /// <summary>
    /// Bytes that all uploads of a connection may get beyond that, together, when their servers are fast.
    /// </summary>
    public int SharedWindow { get; init; } = 2 << 20;

    /// <summary>Largest window of one stream: about 25 MB/s over a round trip of 50 ms.</summary>
    public int MaxWindow { get; init; } = 1536 * 1024;

    /// <summary>Is the peer told that it may ask for WebSockets (RFC 8441)?</summary>
    public bool WebSockets { get; init; } = true;

    /// <summary>Bytes of a request's head as HTTP/1.1, with which it is refused as too long.</summary>
    public int Head { get; init; } = 16384;

    /// <summary>Packed bytes of a field block with all its continuations: a head, packed badly.</summary>
    public int Block { get; init; } = 65536;

    /// <summary>Bytes of a block's fields. A head that is merely too long stays below, and is answered.</summary>
    public int Unpacked => 2 * Block;

    /// <summary>Frames of a field block: no peer needs more than one for each kilobyte.</summary>
    public int Continuations { get; init; } = 64;

    /// <summary>
    /// Frames that ask for work and bring none (resets, pings, settings, empty ones) that a peer may send at once,
    /// and how many more per second. Each answer that it takes allows for one more.
    /// </summary>
    public int Idle { get; init; } = 2000;

    public int IdlePerSecond { get; init; } = 100;

    /// <summary>The usual limits for headers of up to so many bytes.</summary>
    public static Http2Limits For(int head)
    {
        int block = Math.Max(new Http2Limits().Block, 2 * head);
        return new() { Head = head, Block = block, Continuations = block / 1024 };
    }
}
