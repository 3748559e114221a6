namespace Buoy.Splice;

/// <summary>What a message reports about its records.</summary>
public enum RecordKind : byte
{
    None = 0,
    Begin = 1,
    End = 2,
    Kept = 5,
}

/// <summary>
/// Collects records into batches, because each message wakes every node several times. An urgent record (one that
/// protects a connection) is sent at once, unless another has just been sent. Other records wait for an urgent one. It
/// does no I/O.
/// </summary>
public sealed class RecordBatcher
{
    /// <summary>
    /// The minimum time between two urgent batches, and the maximum time that any record waits, in milliseconds.
    /// </summary>
    public const int GapMs = 15, MaxMs = 100;

    /// <summary>
    /// Only the latest record of each connection is kept, so the kinds of records in a batch may arrive in any order.
    /// </summary>
    private readonly Dictionary<(Flow, PerDirection), (RecordKind Kind, SpliceRecord Record)> _pending = [];
    private long _urgentFrom;
    private bool _isUrgent;

    public int Count => _pending.Count;

    /// <summary>When <see cref="Take"/> is to be called.</summary>
    public long Due { get; private set; } = long.MaxValue;

    public void Add(RecordKind kind, in SpliceRecord record, bool isUrgent, long now)
    {
        _pending[(record.FromServer, record.Numbers)] = (kind, record);
        _isUrgent |= isUrgent;
        Due = Math.Min(Due, isUrgent ? Math.Max(now, _urgentFrom) : now + MaxMs);
    }

    public (RecordKind Kind, SpliceRecord Record)[] Take(long now)
    {
        (RecordKind, SpliceRecord)[] all = [.. _pending.Values];
        _pending.Clear();
        if (_isUrgent)
        {
            _urgentFrom = now + GapMs;
        }

        _isUrgent = false;
        Due = long.MaxValue;
        return all;
    }
}
