namespace Buoy.Http.Http3;

/// <summary>RFC 9114, 8.1, and RFC 9204, 6.</summary>
public enum Http3Error
{
    /// <summary>Success. Unlike the others, this is not a code of the protocol.</summary>
    None = 0,
    NoError = 0x100,
    Internal = 0x102,
    StreamCreation = 0x103,
    ClosedCriticalStream = 0x104,
    FrameUnexpected = 0x105,
    Frame = 0x106,
    ExcessiveLoad = 0x107,
    Id = 0x108,
    Settings = 0x109,
    MissingSettings = 0x10a,
    RequestRejected = 0x10b,
    RequestCancelled = 0x10c,
    RequestIncomplete = 0x10d,
    Message = 0x10e,
    Connect = 0x10f,
    VersionFallback = 0x110,
    Decompression = 0x200,
    EncoderStream = 0x201,
    DecoderStream = 0x202,
}

/// <summary>Frame types (RFC 9114, 7.2), and how a frame's header is written.</summary>
public static class Http3Frames
{
    public const int Data = 0, Headers = 1, CancelPush = 3, Settings = 4, GoAway = 7, MaxPushId = 13;

    /// <summary>The longest frame header, for a type below 64 and any length.</summary>
    public const int MaxHeader = 9;

    /// <summary>
    /// Whether a frame type must not be skipped. That includes the types that only HTTP/2 has, which are errors.
    /// </summary>
    public static bool IsKnown(long type) => type is <= 9 or MaxPushId;

    /// <summary>Returns the bytes written.</summary>
    public static int WriteHeader(Span<byte> into, int type, int length)
    {
        into[0] = (byte)type;
        return 1 + VarInt.Write(into[1..], length);
    }
}

/// <summary>A variable-length integer (RFC 9000, 16), which may arrive in pieces.</summary>
public struct VarInt
{
    private long _value;
    private int _missing;

    public readonly bool IsPartial => _missing > 0;

    /// <summary>Reads the integer. Returns false if the input ends first; the next call then continues.</summary>
    public bool Read(scoped ref ReadOnlySpan<byte> input, out long value)
    {
        while (!input.IsEmpty)
        {
            byte next = input[0];
            input = input[1..];
            if (_missing == 0)
            {
                _value = next & 63;
                _missing = 1 << (next >> 6);
            }
            else
            {
                _value = (_value << 8) | next;
            }

            _missing--;
            if (_missing == 0)
            {
                value = _value;
                return true;
            }
        }

        value = 0;
        return false;
    }

    /// <summary>Returns the bytes written.</summary>
    public static int Write(Span<byte> into, long value)
    {
        int power = value switch
        {
            < 1 << 6 => 0,
            < 1 << 14 => 1,
            < 1 << 30 => 2,
            _ => 3,
        };
        for (int i = (1 << power) - 1; i >= 0; i--, value >>= 8)
        {
            into[i] = (byte)value;
        }

        into[0] |= (byte)(power << 6);
        return 1 << power;
    }
}

/// <summary>Finds the frames in a stream's bytes, however those are cut. It keeps no payload.</summary>
public struct FrameReader
{
    private VarInt _number;
    private bool _hasType;

    public long Type { get; private set; }

    /// <summary>Bytes of the frame that are still to come.</summary>
    public long Left { get; private set; }

    /// <summary>Whether no frame is partly read, so that the stream may end here.</summary>
    public readonly bool IsBetweenFrames => Left == 0 && !_hasType && !_number.IsPartial;

    /// <summary>Reads the next piece of a payload. Returns false if the input is used up.</summary>
    /// <param name="begins">Whether it is the frame's first piece. Only that one can be empty.</param>
    public bool Next(scoped ref ReadOnlySpan<byte> input, out ReadOnlySpan<byte> piece, out bool begins)
    {
        piece = default;
        begins = Left == 0;
        if (begins ? !ReadHeader(ref input) : input.IsEmpty)
        {
            return false;
        }

        piece = input[..(int)Math.Min(Left, input.Length)];
        input = input[piece.Length..];
        Left -= piece.Length;
        return true;
    }

    private bool ReadHeader(scoped ref ReadOnlySpan<byte> input)
    {
        while (_number.Read(ref input, out long number))
        {
            _hasType = !_hasType;
            if (!_hasType)
            {
                Left = number;
                return true;
            }

            Type = number;
        }

        return false;
    }
}
