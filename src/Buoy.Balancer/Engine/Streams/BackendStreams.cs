using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>
/// Counts the streams of each backend for one shard's log lines (%bc). Every request changes that number, so a busy
/// shard reads the other shards' counts only for the first lines of a period. Its own count is always exact.
/// </summary>
internal sealed unsafe class BackendStreams(Counters counters, int shard, int proxies, int periodMs)
{
    public const int ReadsInPeriod = 4;
    private readonly (long PeriodEnd, int Reads, int Others)[] _seen = new (long, int, int)[proxies];

    public int Of(int backend, long now)
    {
        ref var seen = ref _seen[backend];
        if (now >= seen.PeriodEnd)
        {
            seen = (now + periodMs, 0, 0);
        }

        int entity = counters.Backend(backend);
        int own = (int)counters.Block(shard, entity)[(int)Counter.SessionsCurrent];
        if (seen.Reads < ReadsInPeriod)
        {
            seen.Reads++;
            seen.Others = (int)counters.Sum(entity, Counter.SessionsCurrent) - own;
        }

        return own + seen.Others;
    }
}
