namespace Buoy.Http.Http2;

/// <summary>
/// What the peer may send of bodies (RFC 9113, 5.2 and 6.9): a window for each stream, and one for all of them that is
/// large enough to hold every stream's first. So a server that takes nothing stops its own upload only. A stream whose
/// server takes all that comes gets a larger window, out of a part that they share.
/// </summary>
public sealed class ReceiveWindows
{
    /// <summary>Of a connection, and of its streams, before anybody said anything.</summary>
    public const int First = 65535;

    private readonly Http2Limits _limits;
    private readonly FrameBuffer _output;
    private readonly int _whole;
    private int _left;
    private bool _announced;

    /// <summary>Taken, and not yet told.</summary>
    private int _taken;

    /// <summary>Of <see cref="Http2Limits.SharedWindow"/>: what no stream has.</summary>
    private int _spare;

    /// <summary>What the peer may send on a new stream: until it has read our settings, the protocol's own.</summary>
    private int _firstOfStream = First;

    public ReceiveWindows(Http2Limits limits, FrameBuffer output)
    {
        _limits = limits;
        _output = output;
        _left = _whole = (int)Math.Clamp(
            ((long)limits.Streams * limits.StreamWindow) + limits.SharedWindow, First, int.MaxValue / 2);
        _spare = limits.SharedWindow;
    }

    public void Open(Http2Stream stream)
    {
        stream.ReceiveWindow = _firstOfStream;
        stream.Window = _limits.StreamWindow;
    }

    /// <summary>The peer has read our settings.</summary>
    public void Settle(List<Http2Stream> streams)
    {
        foreach (var stream in streams)
        {
            stream.ReceiveWindow += _limits.StreamWindow - _firstOfStream;
        }

        _firstOfStream = _limits.StreamWindow;
    }

    /// <summary>DATA came. False where the connection's window had no room for it.</summary>
    public bool Arrive(int bytes)
    {
        if (!_announced && _whole > First)
        {
            // Not sooner: most connections carry no upload, and some tools expect only SETTINGS at the start.
            _announced = true;
            _output.Write(FrameType.WindowUpdate, 0, _whole - First);
        }

        _left -= bytes;
        return _left >= 0;
    }

    /// <summary>Bytes of a stream's body are on their way to its server: the peer may send as many more.</summary>
    public void Take(Http2Stream stream, int bytes)
    {
        stream.Untaken -= bytes;
        Take(bytes);
        if (stream.RemoteEnded || stream.IsClosed)
        {
            return;
        }

        // Over a long way a whole window comes at once. The server catches up at its end, not when an update is due.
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

    /// <summary>Likewise bytes that are of no stream any more.</summary>
    public void Take(int bytes)
    {
        _taken += bytes;
        if (_taken >= _whole / 4)
        {
            Update();
        }
    }

    /// <summary>Updates the connection's window now. An update cannot be empty, so it may advance one byte.</summary>
    public void Update()
    {
        int bytes = Math.Max(1, _taken);
        _left += bytes;
        _taken -= bytes;
        _output.Write(FrameType.WindowUpdate, 0, bytes);
    }

    public void Close(Http2Stream stream) => _spare += stream.Window - _limits.StreamWindow;
}
