namespace Buoy.Balancer.Engine.Balance;

/// <summary>
/// Consistent hashing. Each server has 16 points per unit of weight on a 32-bit ring, placed by its id, and a hash
/// belongs to the nearest point. Without a key, servers take turns along the ring. With a balance factor (in percent),
/// a server whose load exceeds that percentage of its share is skipped for the next one on the ring.
/// </summary>
internal class RingPicker(int factor) : ServerPicker
{
    /// <summary>Points of a server of weight 1.</summary>
    private const int PointsPerWeight = 16;
    private HashRing _ring = HashRing.Empty;

    /// <summary>
    /// For each candidate, the total weight of all candidates before it. The last element is the total of all.
    /// </summary>
    private long[] _weightBefore = [];

    protected override void OnRebuilt(bool sixteenths)
    {
        _ring = _ring.With(Candidates, sixteenths ? 1 : PointsPerWeight);
        _weightBefore = new long[Candidates.Length + 1];
        for (int i = 0; i < Candidates.Length; i++)
        {
            _weightBefore[i + 1] = _weightBefore[i] + Candidates[i].Weight;
        }
    }

    protected override int Choose(IServerLoad load, in PickKey key)
    {
        if (!key.Has)
        {
            return GoAlong(load, key.Avoid);
        }

        int server = ByHash(key.Hash, load, key.Avoid).Server;
        return HasCapacity(server, load) ? server : WaitFor(server);
    }

    /// <param name="hash">The hash of the key.</param>
    /// <param name="load">The load of the servers.</param>
    /// <param name="avoid">
    /// A server that has just failed, or -1 for none. The next server on the ring is taken in its place.
    /// </param>
    protected Candidate ByHash(uint hash, IServerLoad load, int avoid = None)
    {
        int at = _ring.Nearest(hash);
        while (Candidates.Length > 1 && At(at).Server == avoid)
        {
            at = _ring.After(at);
        }

        if (factor == 0)
        {
            return At(at);
        }

        // Each server's share of the allowed load is a whole number of connections. The remainder goes to the later
        // servers.
        long total = 0;
        foreach (var c in Candidates)
        {
            total += load.Connections(c.Server);
        }

        long allowed = (((total + 1) * factor) + 99) / 100;
        for (int i = 0, next = at; i < _ring.Length; i++, next = _ring.After(next))
        {
            int owner = _ring.OwnerAt(next);
            if (load.Connections(Candidates[owner].Server) < Math.Max(1, Share(owner, allowed)))
            {
                return Candidates[owner];
            }
        }

        return At(at);
    }

    /// <summary>The next point on the ring after the one that was last taken.</summary>
    private int GoAlong(IServerLoad load, int avoid)
    {
        ref uint turn = ref load.Turn(Backend);
        for (int i = 0; i < _ring.Length; i++)
        {
            uint from = Volatile.Read(ref turn);
            int at = _ring.From(from);
            if (Interlocked.CompareExchange(ref turn, unchecked(_ring.PositionAt(at) + 1), from) != from)
            {
                continue;
            }

            if (At(at).Server != avoid && HasCapacity(At(at).Server, load))
            {
                return At(at).Server;
            }

            if (i == 0 && !AnyCapacity(load, avoid))
            {
                break;
            }
        }

        return None;
    }

    private Candidate At(int point) => Candidates[_ring.OwnerAt(point)];

    private long Share(int owner, long allowed) =>
        (_weightBefore[owner + 1] * allowed / _weightBefore[^1]) - (_weightBefore[owner] * allowed / _weightBefore[^1]);
}

/// <summary>
/// random(draws): of that many points of the ring (default 2), the server with the least load per weight.
/// </summary>
internal sealed class RandomPicker(string? draws, int factor) : RingPicker(factor)
{
    private readonly int _draws = int.TryParse(draws, out int n) && n > 0 ? n : 2;

    protected override int Choose(IServerLoad load, in PickKey key)
    {
        int best = None;
        long bestLoad = 0, bestWeight = 1;
        uint state = Hashes.Avalanche(key.Seed);
        for (int i = 0; i < _draws; i++)
        {
            // This is xorshift32. The numbers only need to be evenly spread.
            state ^= state << 13;
            state ^= state >> 17;
            state ^= state << 5;
            var (server, weight, _) = ByHash(state, load);
            long mine = load.Connections(server);
            if (server != key.Avoid && HasCapacity(server, load)
                && (best < 0 || mine * bestWeight < bestLoad * weight))
            {
                best = server;
                bestLoad = mine;
                bestWeight = weight;
            }
        }

        return best >= 0 ? best : LeastLoaded(load, key.Avoid);
    }

    private int LeastLoaded(IServerLoad load, int avoid)
    {
        int best = None;
        foreach (var (server, _, _) in Candidates)
        {
            if (server != avoid && HasCapacity(server, load)
                && (best < 0 || load.Connections(server) < load.Connections(best)))
            {
                best = server;
            }
        }

        return best;
    }
}
