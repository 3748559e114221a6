using Buoy.Balancer.Filters;
using Buoy.Balancer.Rules;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Extensions.Bandwidth;

/// <summary>
/// A token bucket for one stream, which starts empty and holds a tenth of a second's bytes. With a shared limit, it
/// also keeps the rate in the stick table entry below the limit.
/// </summary>
internal sealed class BandwidthPacer : StreamAttachment, IBodyPacer
{
    private const int StepMs = 20, BurstMs = 100;
    private BandwidthLimit _limit = null!;
    private (StickTable Table, StickEntry Entry)? _shared;
    private double _perMs, _tokens;
    private long _bytes, _filledAt;

    public void Start(BandwidthLimit limit, long bytes, long period, long now)
    {
        Reset();
        _limit = limit;
        _bytes = bytes;
        _perMs = (double)bytes / period;
        _tokens = 0;
        _filledAt = now;
    }

    /// <summary>
    /// Shares the limit through a stick table entry. If the table is full, the stream has the limit for itself.
    /// </summary>
    public void Share(StickTable table, ReadOnlySpan<byte> key, long now) =>
        _shared = table.Track(key, StickEvents.None, now) is { } entry ? (table, entry) : null;

    public int Allow(int bytes, long now, out long retryAt)
    {
        double step = Math.Clamp(Math.Max(_limit.Smallest, _perMs * StepMs), 1, _bytes);
        _tokens = Math.Min(_tokens + ((now - _filledAt) * _perMs), Math.Max(2 * step, _perMs * BurstMs));
        _filledAt = now;
        double room = _shared is null ? _tokens : Math.Min(_tokens, _bytes - Count(0, now));
        double missing = Math.Min(bytes, step) - room;
        retryAt = now + 1 + (long)(Math.Max(0, missing) / _perMs);
        return missing > 0 ? 0 : (int)Math.Min(bytes, room);
    }

    public void Spend(int bytes, long now)
    {
        _tokens -= bytes;
        _ = Count(bytes, now);
    }

    public override void Reset()
    {
        _shared?.Table.Release(_shared.Value.Entry, _filledAt);
        _shared = null;
    }

    private long Count(int bytes, long now)
    {
        var rate = new AddToRate(_limit.Rate, bytes);
        _shared?.Table.Apply(_shared.Value.Entry, now, ref rate);
        return rate.Value;
    }

    private struct AddToRate(StickData type, int bytes) : IStickVisitor
    {
        public long Value;

        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            layout.Add(e, type, 0, bytes, now);
            _ = layout.Read(e, type, 0, now, out Value);
        }
    }
}
