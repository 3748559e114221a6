namespace Buoy.Http.Http3;

/// <summary>
/// Checks a client's unidirectional streams (RFC 9114, 6.2), and writes ours. A server without push and without a
/// dynamic table needs none of their values.
/// </summary>
public sealed class ControlStreams
{
    /// <summary>Three are needed. The others are for types that clients send to see that they are ignored.</summary>
    public const int MaxStreams = 16;

    /// <summary>The stream id for a GOAWAY that forbids new requests, but lets all those in flight be served.</summary>
    public const long AnyRequest = (1L << 62) - 4;

    private const int Control = 0, Push = 1, Encoder = 2, Decoder = 3, MaxSettings = 64;

    private readonly Dictionary<long, (VarInt Prefix, long? Type)> _streams = [];
    private readonly List<long> _numbers = [];
    private FrameReader _frames;
    private VarInt _number;
    private int _seenTypes;
    private bool _hasSettings, _inCancellation;
    private long _pushLimit, _goAway = long.MaxValue;

    /// <summary>Writes the start of the control stream: its type, and SETTINGS. Returns the bytes written.</summary>
    public static int WriteOpening(Span<byte> into, int longestSection)
    {
        const byte MaxFieldSectionSize = 6;
        int length = 1 + VarInt.Write(into[4..], longestSection);
        into[0] = Control;
        into[1] = Http3Frames.Settings;
        into[2] = (byte)length;
        into[3] = MaxFieldSectionSize;
        return 3 + length;
    }

    /// <summary>Returns the bytes written.</summary>
    public static int WriteGoAway(Span<byte> into, long firstRefused)
    {
        int length = VarInt.Write(into[2..], firstRefused);
        return Http3Frames.WriteHeader(into, Http3Frames.GoAway, length) + length;
    }

    /// <summary>Takes a stream's next bytes. Any error ends the connection.</summary>
    /// <param name="last">Whether the stream ends with these bytes, or was reset.</param>
    /// <param name="idle">Is incremented for input that costs work but carries no request.</param>
    public Http3Error Read(long stream, ReadOnlySpan<byte> input, bool last, ref int idle)
    {
        var state = _streams.GetValueOrDefault(stream);
        if (state.Type is null && state.Prefix.Read(ref input, out long type))
        {
            int bit = type <= Decoder ? 1 << (int)type : 0;
            if (type == Push || (_seenTypes & bit) != 0)
            {
                return Http3Error.StreamCreation;
            }

            _seenTypes |= bit;
            state.Type = type;
        }

        _streams[stream] = state;
        if (state.Type != Control)
        {
            idle++;
        }

        var error = state.Type switch
        {
            Control => ReadControl(input, ref idle),

            // The encoder stream may only set the table's capacity to 0.
            Encoder when input.ContainsAnyExcept((byte)0x20) => Http3Error.EncoderStream,
            Decoder => ReadDecoder(input),
            _ => Http3Error.None,
        };
        if (last)
        {
            _streams.Remove(stream);
        }

        if (error == Http3Error.None && last && state.Type <= Decoder)
        {
            return Http3Error.ClosedCriticalStream;
        }

        return error;
    }

    /// <summary>
    /// Checks the QPACK decoder stream. This side inserts no table entries, so the only valid instruction is a stream
    /// cancellation (RFC 9204, 4.4).
    /// </summary>
    private Http3Error ReadDecoder(ReadOnlySpan<byte> input)
    {
        foreach (byte next in input)
        {
            if (!_inCancellation && (next & 0xc0) != 0x40)
            {
                return Http3Error.DecoderStream;
            }

            _inCancellation = _inCancellation ? next >= 0x80 : next == 0x7f;
        }

        return Http3Error.None;
    }

    private Http3Error ReadControl(ReadOnlySpan<byte> input, ref int idle)
    {
        var error = Http3Error.None;
        while (error == Http3Error.None && _frames.Next(ref input, out var piece, out _))
        {
            idle++;
            error = _frames.Type switch
            {
                Http3Frames.Settings when !_hasSettings => ReadNumbers(piece),
                _ when !_hasSettings => Http3Error.MissingSettings,
                Http3Frames.GoAway or Http3Frames.MaxPushId or Http3Frames.CancelPush => ReadNumbers(piece),
                var type => Http3Frames.IsKnown(type) ? Http3Error.FrameUnexpected : Http3Error.None,
            };
        }

        return error;
    }

    private Http3Error ReadNumbers(ReadOnlySpan<byte> piece)
    {
        while (_number.Read(ref piece, out long number))
        {
            _numbers.Add(number);
            if (_numbers.Count > 2 * MaxSettings)
            {
                return Http3Error.ExcessiveLoad;
            }
        }

        if (_frames.Left > 0)
        {
            return Http3Error.None;
        }

        bool hasWrongCount = _hasSettings ? _numbers.Count != 1 : _numbers.Count % 2 != 0;
        Http3Error error;
        if (_number.IsPartial || hasWrongCount)
        {
            error = Http3Error.Frame;
        }
        else
        {
            error = _hasSettings ? CheckPushId(_numbers[0]) : CheckSettings();
        }

        _numbers.Clear();
        return error;
    }

    private Http3Error CheckSettings()
    {
        _hasSettings = true;
        var names = new HashSet<long>();
        for (int i = 0; i < _numbers.Count; i += 2)
        {
            // The settings that only HTTP/2 has are forbidden (RFC 9114, 7.2.4.1), and so are duplicates.
            if (_numbers[i] is 0 or (>= 2 and <= 5) || !names.Add(_numbers[i]))
            {
                return Http3Error.Settings;
            }
        }

        return Http3Error.None;
    }

    private Http3Error CheckPushId(long id)
    {
        switch (_frames.Type)
        {
            case Http3Frames.GoAway when id <= _goAway:
                _goAway = id;
                return Http3Error.None;
            case Http3Frames.MaxPushId when id >= _pushLimit:
                _pushLimit = id;
                return Http3Error.None;
            default:
                return Http3Error.Id;
        }
    }
}
