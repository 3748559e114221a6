using System.Runtime.CompilerServices;
using Buoy.Balancer.Engine.Io;

namespace Buoy.Balancer.State;

/// <summary>A sampled request as a shard stores it, without an allocation.</summary>
internal struct SampleEntry
{
    /// <summary>A request whose texts are longer together is left out.</summary>
    public const int MaxText = 384;

    public SocketAddressBytes Client, Listener, ProxiedClient, ProxiedListener;
    public int Bind;
    public bool HasProxyHeader, IsTls, IsMultiplexed;

    /// <summary>On the shards' clock, in seconds.</summary>
    public long Second;

    public float Weight;

    /// <summary>The SNI, the method, the host and the path follow each other in <see cref="Text"/>.</summary>
    public short SniEnd, MethodEnd, HostEnd, PathEnd;

    public TextBytes Text;

    [InlineArray(MaxText)]
    public struct TextBytes
    {
        private byte _first;
    }
}

/// <summary>
/// One shard's recent requests. It keeps ten of each second, drawn evenly by reservoir sampling, so that the first
/// request of a page does not stand for all that follow it. Only <see cref="Copy"/> may run on another thread.
/// </summary>
internal sealed class SampleRing(int capacity, ulong seed)
{
    public const int PerSecond = 10;

    private readonly SampleEntry[] _entries = new SampleEntry[capacity];
    private readonly Lock _gate = new();
    private ulong _random = seed | 1;
    private long _second, _secondEnds;

    /// <summary>The number of entries of all earlier seconds, and of requests in this one.</summary>
    private long _first, _seen;

    /// <summary>Counts a request. Returns the place in which it is to be stored, or -1 for most of a busy second.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Draw(long nowMs)
    {
        if (nowMs >= _secondEnds)
        {
            BeginSecond(nowMs / 1000);
        }

        if (++_seen <= PerSecond)
        {
            return (int)_seen - 1;
        }

        // This is Knuth's linear congruential generator, whose upper half is scaled to the number of requests.
        _random = (_random * 6364136223846793005) + 1442695040888963407;
        ulong place = ((_random >> 32) * (ulong)_seen) >> 32;
        return place < PerSecond ? (int)place : -1;
    }

    /// <param name="entry">The default value stands for a request that cannot be replayed.</param>
    public void Store(int place, in SampleEntry entry)
    {
        lock (_gate)
        {
            ref var stored = ref _entries[(_first + place) % capacity];
            stored = entry;
            stored.Second = _second;
        }
    }

    public List<SampleEntry> Copy()
    {
        SampleEntry[] copy = new SampleEntry[capacity];
        lock (_gate)
        {
            Weigh();
            _entries.CopyTo(copy, 0);
        }

        return [.. copy.Where(static entry => entry.Weight > 0 && Sockets.IsSet(entry.Client))];
    }

    private void BeginSecond(long second)
    {
        lock (_gate)
        {
            _first += Weigh();
            _seen = 0;
            _second = second;
            _secondEnds = (second + 1) * 1000;
        }
    }

    /// <summary>Shares this second's requests among its entries, and returns the number of those.</summary>
    private int Weigh()
    {
        long seen = _seen;
        int count = (int)Math.Min(seen, PerSecond);
        for (int i = 0; i < count; i++)
        {
            ref var entry = ref _entries[(_first + i) % capacity];
            if (entry.Second == _second)
            {
                entry.Weight = (float)seen / count;
            }
        }

        return count;
    }
}
