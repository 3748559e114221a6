namespace Buoy.Http.Http2;

/// <summary>
/// The buffers that a connection needs only while it reads a frame. All connections of a shard share them.
/// </summary>
public sealed class Http2Scratch(Http2Limits limits)
{
    public Http2Limits Limits { get; } = limits;

    public SpareBuffers Spare { get; } = new();

    public HeaderValidator Head { get; } = new(limits.Head);

    /// <summary>Space for a field's decoded strings. A Huffman-coded string grows by at most five eighths.</summary>
    public byte[] Scratch { get; } = new byte[(limits.Block * 13 / 8) + HpackTable.SizeLimit];
}
