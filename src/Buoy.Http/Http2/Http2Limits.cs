namespace Buoy.Http.Http2;

/// <summary>The limits that are imposed on a peer. The values are HAProxy's where it has such a limit.</summary>
public sealed record Http2Limits
{
    /// <summary>The number of streams that the peer may have open at once.</summary>
    public int Streams { get; init; } = 100;

    /// <summary>
    /// The bytes of a body that the peer may send before any have been forwarded (tune.h2.initial-window-size).
    /// </summary>
    public int StreamWindow { get; init; } = 16384;

    /// <summary>
    /// The extra window, in bytes, that all uploads of a connection share when their servers are fast.
    /// </summary>
    public int SharedWindow { get; init; } = 2 << 20;

    /// <summary>Largest window of one stream: about 25 MB/s over a round trip of 50 ms.</summary>
    public int MaxWindow { get; init; } = 1536 * 1024;

    /// <summary>Whether the peer is told that it may ask for WebSockets (RFC 8441).</summary>
    public bool WebSockets { get; init; } = true;

    /// <summary>Whether SHA-1 can be computed, which a WebSocket between HTTP/1.1 and HTTP/2 needs.</summary>
    public bool HasSha1 { get; init; } = true;

    /// <summary>The size in bytes above which a request's headers are refused as too long.</summary>
    public int Head { get; init; } = 16384;

    /// <summary>
    /// The maximum encoded size of a field block with all its continuations. It allows for headers that are encoded
    /// inefficiently.
    /// </summary>
    public int Block { get; init; } = 65536;

    /// <summary>
    /// The maximum decoded size of a block's fields. Headers that are merely too long stay below it, and get an error
    /// response.
    /// </summary>
    public int Unpacked => 2 * Block;

    /// <summary>The maximum number of frames in a field block. No peer needs more than one for each kilobyte.</summary>
    public int Continuations { get; init; } = 64;

    /// <summary>
    /// The number of overhead frames (resets, pings, settings, empty frames) that a peer may send in a burst. The
    /// budget refills by <see cref="IdlePerSecond"/>, and with each response that the peer receives.
    /// </summary>
    public int Idle { get; init; } = 2000;

    public int IdlePerSecond { get; init; } = 100;

    /// <summary>Returns the default limits, scaled for headers of up to this many bytes.</summary>
    public static Http2Limits For(int head)
    {
        int block = Math.Max(new Http2Limits().Block, 2 * head);
        return new() { Head = head, Block = block, Continuations = block / 1024 };
    }
}
