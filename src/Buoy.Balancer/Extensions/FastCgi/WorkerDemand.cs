namespace Buoy.Balancer.Extensions.FastCgi;

/// <summary>
/// A server's new connections, of all shards, that have had no byte yet. A PHP worker serves one connection until it
/// closes, so these may be waiting for a worker that a kept connection holds.
/// </summary>
internal sealed class WorkerDemand
{
    /// <summary>
    /// Longer than a free worker needs for a trivial script. Without it, each close would cause the next.
    /// </summary>
    private const int GraceMs = 5;
    private readonly LinkedList<long> _openedAt = [];
    private long _oldest = long.MaxValue;

    public bool IsStarving(long now) => Volatile.Read(ref _oldest) <= now - GraceMs;

    public LinkedListNode<long> Add(long now)
    {
        lock (_openedAt)
        {
            _oldest = Math.Min(_oldest, now);
            return _openedAt.AddLast(now);
        }
    }

    public void Remove(ref LinkedListNode<long>? entry)
    {
        if (entry is null)
        {
            return;
        }

        lock (_openedAt)
        {
            _openedAt.Remove(entry);
            (entry, _oldest) = (null, _openedAt.First?.Value ?? long.MaxValue);
        }
    }
}
