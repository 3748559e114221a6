using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Balance;

/// <summary>The state that all shards share for balancing: the servers' load, and whose turn it is.</summary>
internal interface IServerLoad
{
    /// <summary>Connections of a server (by <c>ServerConfig.Index</c>), all shards.</summary>
    int Connections(int server);

    /// <summary>Grows with every connection taken or given back; orders servers of equal load (leastconn).</summary>
    long LastChange(int server);

    /// <summary>
    /// Returns the next position in a backend's round-robin order, which has <paramref name="length"/> entries and
    /// continues at <paramref name="loop"/> after its end. All shards share one sequence.
    /// </summary>
    int NextTurn(int backend, int length, int loop);

    /// <summary>The backend's current position in its round-robin order or on its ring. All shards share it.</summary>
    ref uint Turn(int backend);

    /// <summary>Connections a server may carry now, 0 = any number.</summary>
    int Limit(int server);
}

/// <summary>The inputs that a request contributes to the choice of a server.</summary>
/// <param name="Has">Is there a key? Without one servers take turns.</param>
/// <param name="Hash">Hash of the key.</param>
/// <param name="Avoid">A server that is chosen only if no other can be (redispatch), or -1 for none.</param>
/// <param name="Seed">A number that differs for each pick. It seeds <c>balance random</c>.</param>
internal readonly record struct PickKey(bool Has, uint Hash, int Avoid, uint Seed = 0);

/// <summary>One server that may be chosen.</summary>
/// <param name="Server">Index in the configuration.</param>
/// <param name="Weight">Effective weight, in sixteenths where the backend has a slowstart.</param>
/// <param name="Id">HAProxy's id.</param>
internal readonly record struct Candidate(int Server, int Weight, int Id);

/// <summary>
/// Chooses a server of one backend. It is immutable, and shared by all shards. <see cref="Next"/> reads the servers and
/// weights from the slots: the active servers or, if none is left, the backups (the first one, or all with option
/// allbackups). The order of picks is HAProxy's. What its manual leaves open was found by testing HAProxy
/// (BalanceTwinTests).
/// </summary>
internal abstract class ServerPicker
{
    /// <summary>No server has a free slot, so the stream must wait in the backend's queue.</summary>
    public const int None = -1;

    private bool _sixteenths;

    /// <summary>Servers to choose from, in the configuration's order.</summary>
    protected Candidate[] Candidates { get; private set; } = [];

    /// <summary>Index of the backend.</summary>
    protected int Backend { get; private set; }

    /// <summary>Is there any server?</summary>
    public bool Any => Candidates.Length > 0;

    /// <summary>
    /// The policy of a backend. Throws <see cref="NotSupportedException"/> for an algorithm that the engine does not
    /// have.
    /// </summary>
    public static ServerPicker Create(ProxyConfig backend)
    {
        var b = backend.Balance;
        return b.Algorithm switch
        {
            // Log lines are balanced by LogBackend.
            "roundrobin" or "log-hash" => new RoundRobinPicker(),
            "sticky" => new StickyPicker(),
            "static-rr" => new MapPicker(),
            "leastconn" => new LeastConnPicker(),
            "first" => new FirstPicker(),
            "random" => new RandomPicker(b.Argument, backend.BalanceFactor),
            "source" or "hash" or "uri" or "url_param" or "hdr" or "rdp-cookie" => backend.HashType.Consistent
                ? new RingPicker(backend.BalanceFactor) : new MapPicker(),
            var other => throw new NotSupportedException(
                $"backend '{backend.Name}': balance algorithm '{other}' is not supported"),
        };
    }

    /// <summary>
    /// Encodes the result of <see cref="Pick"/> for a key whose server is full. The stream must wait for that server.
    /// </summary>
    public static int WaitFor(int server) => -2 - server;

    /// <summary>Returns a new picker for the current server slots, or null if this one is still up to date.</summary>
    public ServerPicker? Next(ProxyConfig backend, ServerTable table, List<Candidate> scratch)
    {
        Collect(backend, table, backups: false, scratch);
        if (scratch.Count == 0)
        {
            Collect(backend, table, backups: true, scratch);
        }

        bool sixteenths = backend.Servers.Any(static s => s.SlowStart > 0);
        if (sixteenths == _sixteenths && CollectionsMarshal.AsSpan(scratch).SequenceEqual(Candidates))
        {
            return null;
        }

        var next = (ServerPicker)MemberwiseClone();
        next.Backend = backend.Index;
        next.Candidates = [.. scratch];
        next._sixteenths = sixteenths;
        next.OnRebuilt(sixteenths);
        return next;
    }

    private static void Collect(ProxyConfig backend, ServerTable table, bool backups, List<Candidate> into)
    {
        into.Clear();
        if (backend.Disabled || backend.OnlyDispatches)
        {
            return;
        }

        foreach (var s in backend.Servers)
        {
            ref var slot = ref table[s.Index];
            if (Volatile.Read(ref slot.Eligible) != 1 || slot.Family == 0)
            {
                continue;
            }

            int weight = slot.Weight;
            bool isBackup = slot.Backup != 0;
            bool takesMore = !backups || backend.AllBackups || into.Count == 0;
            if (weight > 0 && isBackup == backups && takesMore)
            {
                into.Add(new Candidate(s.Index, weight, HashRing.KeyOf(s, slot)));
            }
        }
    }

    /// <summary>
    /// Returns the next server with a free slot, <see cref="None"/>, or <see cref="WaitFor"/> of a full server.
    /// </summary>
    public int Pick(IServerLoad load, in PickKey key)
    {
        if (Candidates.Length == 0)
        {
            return None;
        }

        int chosen = Choose(load, key);
        if (chosen != None || key.Avoid < 0)
        {
            return chosen;
        }

        return Choose(load, key with { Avoid = -1 });
    }

    protected abstract int Choose(IServerLoad load, in PickKey key);

    /// <summary>
    /// Called on a new clone. It must replace its arrays, not change them, because the previous picker still uses them.
    /// </summary>
    /// <param name="sixteenths">Weights are given in sixteenths (slowstart).</param>
    protected virtual void OnRebuilt(bool sixteenths)
    {
    }

    /// <summary>Moves the backend's round-robin position from the previous picker's order into this one's.</summary>
    public virtual void ContinueTurn(ServerPicker previous, ref uint turn)
    {
    }

    /// <summary>Returns true if there is a candidate other than the given server.</summary>
    public bool HasOther(int server)
    {
        foreach (var c in Candidates)
        {
            if (c.Server != server)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns true if the server may take another connection.</summary>
    protected static bool HasCapacity(int server, IServerLoad load)
    {
        int max = load.Limit(server);
        return max <= 0 || load.Connections(server) < max;
    }

    /// <summary>
    /// Returns the next server in a round-robin order that has a free slot, starting at the backend's current position.
    /// </summary>
    protected int TakeTurn(int[] order, IServerLoad load, int avoid, int loop = 0)
    {
        for (int i = 0; i < order.Length; i++)
        {
            int server = order[load.NextTurn(Backend, order.Length, loop)];
            if (server != avoid && HasCapacity(server, load))
            {
                return server;
            }

            if (i == 0 && !AnyCapacity(load, avoid))
            {
                break;
            }
        }

        return None;
    }

    protected bool AnyCapacity(IServerLoad load, int avoid)
    {
        foreach (var c in Candidates)
        {
            if (c.Server != avoid && HasCapacity(c.Server, load))
            {
                return true;
            }
        }

        return false;
    }
}

/// <summary>
/// roundrobin: each server takes its weight's share, in the order of <see cref="WeightedRoundRobin.Dynamic"/>.
/// </summary>
internal sealed class RoundRobinPicker : ServerPicker
{
    private int[] _turn = [];
    private int _loop;

    protected override void OnRebuilt(bool sixteenths) => _turn = WeightedRoundRobin.Dynamic(Candidates, out _loop);

    /// <summary>
    /// Keeps the server whose turn it was as the next one. If that server is gone, the first remaining one after it is
    /// next.
    /// </summary>
    public override void ContinueTurn(ServerPicker previous, ref uint turn)
    {
        var old = (RoundRobinPicker)previous;
        if (old._turn.AsSpan().SequenceEqual(_turn))
        {
            return;
        }

        uint at = Volatile.Read(ref turn);
        int next = at < old._turn.Length ? (int)at : old._loop, place = -1;
        for (int i = 0; i < old._turn.Length && place < 0; i++)
        {
            place = Array.IndexOf(_turn, old._turn[(next + i) % old._turn.Length]);
        }

        Volatile.Write(ref turn, (uint)Math.Max(0, place));
    }

    protected override int Choose(IServerLoad load, in PickKey key) => TakeTurn(_turn, load, key.Avoid, _loop);
}

/// <summary>
/// static-rr, and all hashes with a map: the key's place in the map is its server, and without a key servers take turns
/// along the map. A full server is waited for, not replaced.
/// </summary>
internal sealed class MapPicker : ServerPicker
{
    private int[] _map = [];

    protected override void OnRebuilt(bool sixteenths) => _map = WeightedRoundRobin.Map(Candidates);

    protected override int Choose(IServerLoad load, in PickKey key)
    {
        if (!key.Has)
        {
            return TakeTurn(_map, load, key.Avoid);
        }

        int server = _map[(int)(key.Hash % (uint)_map.Length)];
        return HasCapacity(server, load) ? server : WaitFor(server);
    }
}

/// <summary>
/// leastconn: chooses the lowest (connections + 1) per weight, with idle servers first. In a tie it chooses the server
/// whose load changed longest ago. In a large backend the idle servers take turns instead, so that the search can stop
/// at the first one.
/// </summary>
internal sealed class LeastConnPicker : ServerPicker
{
    private const int Large = 64;

    protected override int Choose(IServerLoad load, in PickKey key)
    {
        int best = None;
        long bestLoad = 0;
        long bestWeight = 1;
        long bestChange = 0;
        bool isLarge = Candidates.Length > Large;
        int at = isLarge ? load.NextTurn(Backend, Candidates.Length, 0) : 0;
        for (int i = 0; i < Candidates.Length; i++, at = at + 1 == Candidates.Length ? 0 : at + 1)
        {
            var (server, weight, _) = Candidates[at];
            if (server == key.Avoid || !HasCapacity(server, load))
            {
                continue;
            }

            long connections = load.Connections(server);
            if (isLarge && connections == 0)
            {
                if (i > 0)
                {
                    Volatile.Write(ref load.Turn(Backend), (uint)at + 1);
                }

                return server;
            }

            long mine = connections > 0 ? connections + 1 : 0;
            long change = load.LastChange(server);
            long order = (mine * bestWeight) - (bestLoad * weight);
            if (best < 0 || order < 0 || (order == 0 && change < bestChange))
            {
                best = server;
                bestLoad = mine;
                bestWeight = weight;
                bestChange = change;
            }
        }

        return best;
    }
}

/// <summary>
/// sticky: one server takes all clients until it is down, and then the first server that is up does. Neither load nor a
/// failed attempt moves a client, since users rely on having one writer.
/// </summary>
internal sealed class StickyPicker : ServerPicker
{
    private int _server = None;

    protected override void OnRebuilt(bool sixteenths)
    {
        if (!Array.Exists(Candidates, c => c.Server == _server))
        {
            _server = Any ? Candidates[0].Server : None;
        }
    }

    protected override int Choose(IServerLoad load, in PickKey key) => HasCapacity(_server, load) ? _server : None;
}

/// <summary>first: chooses the server with the lowest id that has a free slot.</summary>
internal sealed class FirstPicker : ServerPicker
{
    private int[] _order = [];

    protected override void OnRebuilt(bool sixteenths) =>
        _order = [.. Candidates.OrderBy(c => c.Id).Select(c => c.Server)];

    protected override int Choose(IServerLoad load, in PickKey key)
    {
        foreach (int server in _order)
        {
            if (server != key.Avoid && HasCapacity(server, load))
            {
                return server;
            }
        }

        return None;
    }
}
