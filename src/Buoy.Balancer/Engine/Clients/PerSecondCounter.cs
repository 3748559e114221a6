namespace Buoy.Balancer.Engine.Clients;

/// <summary>How often something happened in this second of the clock; counted by all shards.</summary>
internal sealed class PerSecondCounter
{
    /// <summary>The second in the upper half and its count in the lower one, so that both change together.</summary>
    private long _state;

    /// <summary>
    /// How often it may still happen before <paramref name="perSecond"/> is reached; <paramref name="now"/> in ms.
    /// </summary>
    public int Remaining(long now, int perSecond)
    {
        // A shard's clock does not advance during an iteration of its event loop. A shard that is behind must not reset
        // the counter to an earlier second.
        long second = now / 1000, seen;
        while ((seen = Volatile.Read(ref _state)) >> 32 < second)
        {
            Interlocked.CompareExchange(ref _state, second << 32, seen);
        }

        return perSecond - (int)seen;
    }

    /// <summary>Counts one event.</summary>
    public void Count() => Interlocked.Increment(ref _state);
}
