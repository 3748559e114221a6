namespace Buoy.Http.Http2;

/// <summary>How a stream came to its end, as far as frames that still come on it matter (RFC 9113, 5.1).</summary>
public enum StreamCloseState : byte
{
    /// <summary>It is still to come.</summary>
    Idle,

    /// <summary>Both sides ended it: nothing may follow.</summary>
    Ended,

    /// <summary>It was never used, and never will be: a higher one was.</summary>
    Skipped,

    /// <summary>We reset it; the peer may not know that yet.</summary>
    ResetByUs,

    /// <summary>The peer reset it.</summary>
    ResetByPeer,
}

/// <summary>
/// The streams that a client opened: those that are not closed, and what is to be known of the others. Of resets the
/// last are kept, more than a client may have open, so that what it still sends on one that we reset is told apart.
/// </summary>
public sealed class StreamTable
{
    private const int ResetsKept = 128;

    /// <summary>Numbers, with the highest bit set where the peer did it.</summary>
    private uint[] _resets = [];
    private int _nextReset;

    /// <summary>The highest stream that we reset and no longer remember. Its frames may still arrive.</summary>
    private int _forgotten;
    private int _skippedFrom;
    private int _skippedTo;

    public List<Http2Stream> Open { get; } = [];

    /// <summary>The last number that was used.</summary>
    public int Highest { get; private set; }

    public Http2Stream? Find(int id) => IndexOf(id) is >= 0 and var at ? Open[at] : null;

    /// <summary>They are in the order of their numbers. Most frames are for a new stream, or for the oldest.</summary>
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

            (low, high) = found < id ? (at + 1, high) : (low, at - 1);
        }

        return -1;
    }

    /// <summary>A number above all others is used: those below can be used no more.</summary>
    public void Use(int id)
    {
        if (id > Highest + 2)
        {
            _skippedFrom = Highest + 1;
            _skippedTo = id;
        }

        Highest = id;
    }

    /// <param name="stream">It is closed.</param>
    /// <param name="resetByPeer">Who reset it; null = nobody, both sides had ended.</param>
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

    /// <summary>The peer resets a stream as well that we had reset: nothing more can be on its way.</summary>
    public void NotePeersReset(int id)
    {
        int at = Array.IndexOf(_resets, (uint)id);
        if (at >= 0)
        {
            _resets[at] |= 1u << 31;
        }
    }

    /// <summary>Of a stream that is not open.</summary>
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
