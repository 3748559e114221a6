namespace Buoy.Http.Http2;

/// <summary>What connections need only while they read a frame: one for all of a shard.</summary>
public sealed class Http2Scratch(Http2Limits limits)
{
    public Http2Limits Limits { get; } = limits;

    public SpareBuffers Spare { get; } = new();

    public HeaderValidator Head { get; } = new(limits.Head);

    /// <summary>Room for the strings of a field: packed ones grow by five eighths at most.</summary>
    public byte[] Scratch { get; } = new byte[(limits.Block * 13 / 8) + HpackTable.SizeLimit];
}
