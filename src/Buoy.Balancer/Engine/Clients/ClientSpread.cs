using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>A client that one shard has accepted and counted, on its way to the shard that will serve it.</summary>
internal sealed record AcceptedClient(int Fd, int Bind, SocketAddressBytes Address);

/// <summary>
/// Chooses the shard for a new client. The kernel's hash spreads many connections evenly, but not a few. To move one
/// costs a wake-up, so a shard considers only its first clients of each second.
/// </summary>
internal sealed class ClientSpread(Plane plane, int shard)
{
    private const int ChoicesPerSecond = 16;

    /// <summary>A shard may have more clients than another, by up to one in this many.</summary>
    private const int Tolerance = 16;
    private long _second;
    private int _choices;

    public int Choose(long now)
    {
        if (now / 1000 != _second)
        {
            _second = now / 1000;
            _choices = 0;
        }

        int own = Volatile.Read(ref plane.Active(shard));
        if (own == 0 || _choices == ChoicesPerSecond)
        {
            return shard;
        }

        _choices++;
        int best = shard, fewest = own - (own / Tolerance);
        for (int i = 1; i < plane.State.Shards && fewest > 0; i++)
        {
            SharedAccessCounter.Count(SharedAccess.ThreadRead);
            int other = (shard + i) % plane.State.Shards, clients = Volatile.Read(ref plane.Active(other));
            if (clients < fewest)
            {
                best = other;
                fewest = clients;
            }
        }

        return best;
    }
}
