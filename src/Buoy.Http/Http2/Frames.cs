using System.Buffers.Binary;

namespace Buoy.Http.Http2;

/// <summary>RFC 9113, 6.</summary>
public enum FrameType : byte
{
    Data,
    Headers,
    Priority,
    RstStream,
    Settings,
    PushPromise,
    Ping,
    GoAway,
    WindowUpdate,
    Continuation,
}

[Flags]
public enum FrameFlags : byte
{
    None = 0,

    /// <summary>In DATA and HEADERS: this is the sender's last frame on the stream.</summary>
    EndStream = 1,

    /// <summary>In SETTINGS and PING: this is an acknowledgement.</summary>
    Ack = 1,

    /// <summary>The field block is complete.</summary>
    EndHeaders = 4,
    Padded = 8,
    Priority = 0x20,
}

/// <summary>RFC 9113, 7.</summary>
public enum ErrorCode
{
    NoError,
    ProtocolError,
    InternalError,
    FlowControlError,
    SettingsTimeout,
    StreamClosed,
    FrameSizeError,
    RefusedStream,
    Cancel,
    CompressionError,
    ConnectError,
    EnhanceYourCalm,
    InadequateSecurity,
    Http11Required,
}

/// <summary>RFC 9113, 6.5.2, and RFC 8441, 3.</summary>
public enum Setting : ushort
{
    HeaderTableSize = 1,
    EnablePush = 2,
    MaxConcurrentStreams = 3,
    InitialWindowSize = 4,
    MaxFrameSize = 5,
    MaxHeaderListSize = 6,
    EnableConnectProtocol = 8,
}

/// <summary>The nine bytes before each frame (RFC 9113, 4.1).</summary>
public readonly record struct FrameHeader(int Length, FrameType Type, FrameFlags Flags, int Stream)
{
    public const int Size = 9;

    public static FrameHeader Read(ReadOnlySpan<byte> data) => new(
        (data[0] << 16) | (data[1] << 8) | data[2], (FrameType)data[3], (FrameFlags)data[4],
        BinaryPrimitives.ReadInt32BigEndian(data[5..]) & int.MaxValue);

    public void Write(Span<byte> into)
    {
        into[0] = (byte)(Length >> 16);
        into[1] = (byte)(Length >> 8);
        into[2] = (byte)Length;
        into[3] = (byte)Type;
        into[4] = (byte)Flags;
        BinaryPrimitives.WriteInt32BigEndian(into[5..], Stream);
    }

    public bool Has(FrameFlags flag) => (Flags & flag) != 0;

    /// <summary>
    /// Removes the padding from the payload of DATA or HEADERS. Returns false if the payload is too short for its
    /// padding.
    /// </summary>
    public bool TakePadding(ref ReadOnlySpan<byte> payload, out ErrorCode error)
    {
        error = ErrorCode.NoError;
        if (!Has(FrameFlags.Padded))
        {
            return true;
        }

        if (payload.IsEmpty)
        {
            error = ErrorCode.FrameSizeError;
            return false;
        }

        if (payload[0] >= payload.Length)
        {
            error = ErrorCode.ProtocolError;
            return false;
        }

        payload = payload[1..^payload[0]];
        return true;
    }
}
