namespace Buoy.Http.Http2;

/// <summary>One stream's frames, of HTTP/2 or HTTP/3. Implementations are structs, so that calls are direct.</summary>
public interface IFrameWriter
{
    /// <summary>The request was HEAD.</summary>
    bool IsHead { get; }

    bool IsConnect { get; }

    bool IsUpgrade { get; }

    /// <summary>Bytes of a body that may be sent now.</summary>
    int Space { get; }

    /// <summary>
    /// Writes what must precede the fields of a block. Like the next two methods, it returns the number of bytes
    /// written.
    /// </summary>
    int BeginBlock(Span<byte> into);

    static abstract int WriteStatus(Span<byte> into, ReadOnlySpan<byte> digits);

    static abstract int WriteField(Span<byte> into, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value);

    void SendBlock(ReadOnlySpan<byte> block, bool ended);

    void SendData(ReadOnlySpan<byte> data, bool ended);
}

/// <summary>The frames of an HTTP/2 stream.</summary>
public readonly record struct Http2Frames(Http2Connection Connection, Http2Stream Stream) : IFrameWriter
{
    public bool IsHead => Stream.IsHead;

    public bool IsConnect => Stream.IsConnect;

    public bool IsUpgrade => Stream.IsUpgrade;

    public int Space => Connection.SpaceFor(Stream);

    public int BeginBlock(Span<byte> into) => Connection.BeginBlock(into);

    public static int WriteStatus(Span<byte> into, ReadOnlySpan<byte> digits) => HpackEncoder.WriteStatus(into, digits);

    public static int WriteField(Span<byte> into, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
        HpackEncoder.Write(into, name, value);

    public void SendBlock(ReadOnlySpan<byte> block, bool ended) => Connection.SendBlock(Stream, block, ended);

    public void SendData(ReadOnlySpan<byte> data, bool ended) => Connection.SendData(Stream, data, ended);
}
