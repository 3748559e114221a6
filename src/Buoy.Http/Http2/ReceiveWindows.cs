namespace Buoy.Http.Http2;

/// <summary>
/// Flow control for received bodies (RFC 9113, 5.2 and 6.9). Each stream has a window, and the connection's window is
/// large enough for every stream's initial one. So a server that reads nothing stalls only its own upload. A stream
/// whose server keeps up gets a larger window, out of a reserve that all streams share.
/// </summary>
public sealed class ReceiveWindows
{
    /// <summary>
    /// The protocol's initial window for a connection and for its streams, before any SETTINGS or WINDOW_UPDATE.
    /// </summary>
    public const int First = 65535;

    private readonly Http2Limits _limits;
    private readonly FrameBuffer _output;
    private readonly int _whole;
    private int _left;
    private bool _announced;

    /// <summary>The bytes that have been consumed, but not yet returned to the peer in a WINDOW_UPDATE.</summary>
    private int _taken;

    /// <summary>The part of <see cref="Http2Limits.SharedWindow"/> that no stream is using.</summary>
    private int _spare;

    /// <summary>
    /// The window of a new stream. It is the protocol's default until the peer has acknowledged the settings.
    /// </summary>
    private int _firstOfStream = First;

    public ReceiveWindows(Http2Limits limits, FrameBuffer output)
    {
        _limits = limits;
        _output = output;
        _whole = (int)Math.Clamp(
            ((long)limits.Streams * limits.StreamWindow) + limits.SharedWindow, First, int.MaxValue / 2);
        _left = _whole;
        _spare = limits.SharedWindow;
    }

    public void Open(Http2Stream stream)
    {
        stream.ReceiveWindow = _firstOfStream;
        stream.Window = _limits.StreamWindow;
    }

    /// <summary>Called when the peer has acknowledged this side's settings.</summary>
    public void Settle(List<Http2Stream> streams)
    {
        foreach (var stream in streams)
        {
            stream.ReceiveWindow += _limits.StreamWindow - _firstOfStream;
        }

        _firstOfStream = _limits.StreamWindow;
    }

    /// <summary>Counts a received DATA frame. Returns false if it exceeds the connection's window.</summary>
    public bool Arrive(int bytes)
    {
        if (!_announced && _whole > First)
        {
            // The window is enlarged only at the first DATA: most connections carry no upload, and some tools expect
            // only SETTINGS at the start.
            _announced = true;
            _output.Write(FrameType.WindowUpdate, 0, _whole - First);
        }

        _left -= bytes;
        return _left >= 0;
    }

    /// <summary>Marks bytes of a stream's body as forwarded, so that the peer may send as many more.</summary>
    public void Take(Http2Stream stream, int bytes)
    {
        stream.Untaken -= bytes;
        Take(bytes);
        if (stream.RemoteEnded || stream.IsClosed)
        {
            return;
        }

        // On a path with a long round trip, a whole window arrives in one burst. The server catches up at the end of
        // the burst and not when an update is due, so that is remembered.
        stream.HasCaughtUp |= stream.Untaken == 0;
        stream.Taken += bytes;
        if (stream.Taken < stream.Window / 2)
        {
            return;
        }

        int more = !stream.HasCaughtUp ? 0
            : Math.Clamp(_limits.MaxWindow - stream.Window, 0, Math.Min(stream.Window, _spare));
        stream.HasCaughtUp = false;
        _spare -= more;
        stream.Window += more;
        stream.Taken += more;
        stream.ReceiveWindow += stream.Taken;
        _output.Write(FrameType.WindowUpdate, stream.Id, stream.Taken);
        stream.Taken = 0;
    }

    /// <summary>Returns consumed bytes to the connection's window only, such as those of a closed stream.</summary>
    public void Take(int bytes)
    {
        _taken += bytes;
        if (_taken >= _whole / 4)
        {
            Update();
        }
    }

    /// <summary>
    /// Updates the connection's window at once. An update cannot be empty, so it may grant one byte in advance.
    /// </summary>
    public void Update()
    {
        int bytes = Math.Max(1, _taken);
        _left += bytes;
        _taken -= bytes;
        _output.Write(FrameType.WindowUpdate, 0, bytes);
    }

    public void Close(Http2Stream stream) => _spare += stream.Window - _limits.StreamWindow;
}
