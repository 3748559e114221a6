namespace Buoy.Http.Http2;

/// <summary>Why a stream is not open. That decides how frames that arrive on it are treated (RFC 9113, 5.1).</summary>
public enum StreamCloseState : byte
{
    /// <summary>It has not been opened yet.</summary>
    Idle,

    /// <summary>Both sides ended it: nothing may follow.</summary>
    Ended,

    /// <summary>Its id was never used, and never can be, because a higher one was.</summary>
    Skipped,

    /// <summary>We reset it; the peer may not know that yet.</summary>
    ResetByUs,

    /// <summary>The peer reset it.</summary>
    ResetByPeer,
}

/// <summary>
/// The streams that a client has opened: the open ones, and what must be known about the closed ones. It remembers the
/// most recent resets, more than a client may have streams open, to recognize late frames on a stream that this side
/// reset.
/// </summary>
public sealed class StreamTable
{
    private const int ResetsKept = 128;

    /// <summary>The ids of recently reset streams. The highest bit is set if the peer reset the stream.</summary>
    private uint[] _resets = [];
    private int _nextReset;

    /// <summary>The highest stream that we reset and no longer remember. Its frames may still arrive.</summary>
    private int _forgotten;
    private int _skippedFrom;
    private int _skippedTo;

    public List<Http2Stream> Open { get; } = [];

    /// <summary>The highest stream id that has been used.</summary>
    public int Highest { get; private set; }

    public Http2Stream? Find(int id)
    {
        int at = IndexOf(id);
        return at >= 0 ? Open[at] : null;
    }

    /// <summary>
    /// Searches the open streams, which are sorted by id. It tries the oldest first, because most frames are for that
    /// one or for a new stream.
    /// </summary>
    private int IndexOf(int id)
    {
        int low = 0, high = id > Highest ? -1 : Open.Count - 1;
        for (int at = 0; low <= high; at = (low + high) / 2)
        {
            int found = Open[at].Id;
            if (found == id)
            {
                return at;
            }

            if (found < id)
            {
                low = at + 1;
            }
            else
            {
                high = at - 1;
            }
        }

        return -1;
    }

    /// <summary>Records a new highest id. Lower ids can no longer be used.</summary>
    public void Use(int id)
    {
        if (id > Highest + 2)
        {
            _skippedFrom = Highest + 1;
            _skippedTo = id;
        }

        Highest = id;
    }

    /// <param name="stream">The stream to close.</param>
    /// <param name="resetByPeer">
    /// True if the peer reset it, false if this side did, and null if both sides ended it normally.
    /// </param>
    public void Close(Http2Stream stream, bool? resetByPeer)
    {
        stream.IsClosed = true;
        Open.RemoveAt(IndexOf(stream.Id));
        if (resetByPeer is bool peer)
        {
            NoteReset(stream.Id, peer);
        }
    }

    public void NoteReset(int id, bool byPeer)
    {
        if (_nextReset == _resets.Length && _nextReset < ResetsKept)
        {
            Array.Resize(ref _resets, Math.Max(8, 2 * _nextReset));
        }

        _forgotten = Math.Max(_forgotten, (int)_resets[_nextReset % _resets.Length]);
        _resets[_nextReset % _resets.Length] = (uint)id | (byPeer ? 1u << 31 : 0);
        _nextReset = _nextReset + 1 == 2 * ResetsKept ? ResetsKept : _nextReset + 1;
    }

    /// <summary>
    /// Called when the peer also resets a stream that this side had reset. No more frames for it can then be in flight.
    /// </summary>
    public void NotePeersReset(int id)
    {
        int at = Array.IndexOf(_resets, (uint)id);
        if (at >= 0)
        {
            _resets[at] |= 1u << 31;
        }
    }

    /// <summary>Returns the state of a stream that is not open.</summary>
    public StreamCloseState PastOf(int id)
    {
        if (id > Highest || (id & 1) == 0)
        {
            return StreamCloseState.Idle;
        }

        if (id >= _skippedFrom && id < _skippedTo)
        {
            return StreamCloseState.Skipped;
        }

        foreach (uint reset in _resets)
        {
            if ((reset & int.MaxValue) == (uint)id)
            {
                if (reset == (uint)id)
                {
                    return StreamCloseState.ResetByUs;
                }

                return StreamCloseState.ResetByPeer;
            }
        }

        return id <= _forgotten ? StreamCloseState.ResetByUs : StreamCloseState.Ended;
    }
}
