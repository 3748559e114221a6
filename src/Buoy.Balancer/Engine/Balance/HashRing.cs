using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Engine.Balance;

/// <summary>
/// The sorted points of a backend's servers; immutable. Points that a server has lost stay and are skipped, so the next
/// ring shares them with this one when a server goes down, comes back or loses weight.
/// </summary>
internal sealed class HashRing
{
    /// <summary>A server has 2^12 points at most: 16 for each of 256 weights.</summary>
    private const int OrdinalBits = 12, PointsPerServer = 1 << OrdinalBits;

    /// <summary>If fewer than one in this many points are in use, the unused ones are dropped.</summary>
    private const int Sparsest = 8;

    /// <summary>
    /// Each point holds, from the highest bit down: 32 bits of position, 20 bits of member index, and 12 bits of the
    /// point's number within that member.
    /// </summary>
    private readonly ulong[] _points;
    private readonly Member[] _members;

    private HashRing(ulong[] points, Member[] members)
    {
        _points = points;
        _members = members;
    }

    public static HashRing Empty { get; } = new([], []);

    /// <summary>The number of points, including the skipped ones.</summary>
    public int Length => _points.Length;

    /// <summary>The ring of these servers.</summary>
    public HashRing With(Candidate[] servers, int pointsPerWeight)
    {
        if (servers.Sum(s => (long)s.Weight * pointsPerWeight) * Sparsest < Length)
        {
            return Empty.With(servers, pointsPerWeight);
        }

        List<Member> members = [.. _members.Select(static m => m with { Used = 0 })];
        var known = Enumerable.Range(0, members.Count).ToDictionary(i => members[i].Key);
        for (int k = 0; k < servers.Length; k++)
        {
            var key = (servers[k].Server, servers[k].Id);
            if (!known.TryGetValue(key, out int at))
            {
                at = members.Count;
                members.Add(default);
            }

            int used = Math.Min(servers[k].Weight * pointsPerWeight, PointsPerServer);
            members[at] = new Member(key, k, used, Math.Max(used, members[at].Placed));
        }

        int length = members.Sum(static m => m.Placed);
        return new HashRing(length == Length ? _points : Merge(_points, NewPoints(members, length)), [.. members]);
    }

    /// <summary><c>hash-key</c>: the server's ID, or a negative hash of its address.</summary>
    public static int KeyOf(ServerConfig server, in ServerSlot slot) =>
        server.HashKey == "id" || slot.Family == ServerTable.UnixFamily ? server.Id : KeyOfAddress(server, slot);

    private static unsafe int KeyOfAddress(ServerConfig server, ServerSlot slot)
    {
        uint address = Hashes.Crc32(new(slot.Address, slot.Family == DataSyscalls.AF_INET ? 4 : 16));
        return (int)Hashes.Avalanche(address + (server.HashKey == "addr" ? 0 : (uint)slot.Port)) | int.MinValue;
    }

    public uint PositionAt(int at) => (uint)(_points[at] >> 32);

    /// <summary>The index of a point's server among those that <see cref="With"/> was given.</summary>
    public int OwnerAt(int at) => _members[(uint)_points[at] >> OrdinalBits].Owner;

    /// <summary>The first point in use at or after a position. There must be a server.</summary>
    public int From(uint position)
    {
        int at = _points.AsSpan().BinarySearch((ulong)position << 32);
        return After((at < 0 ? ~at : at) - 1);
    }

    /// <summary>The next point in use.</summary>
    public int After(int at)
    {
        do
        {
            at = at + 1 == Length ? 0 : at + 1;
        }
        while (!IsUsed(at));
        return at;
    }

    /// <summary>Returns the point in use that is nearest to a position. In a tie it returns the later one.</summary>
    public int Nearest(uint position)
    {
        int next = From(position), previous = next;
        do
        {
            previous = (previous == 0 ? Length : previous) - 1;
        }
        while (!IsUsed(previous));
        if (unchecked(PositionAt(next) - position <= position - PositionAt(previous)))
        {
            return next;
        }

        return previous;
    }

    private static ulong[] Merge(ulong[] old, ulong[] added)
    {
        if (old.Length == 0)
        {
            return added;
        }

        ulong[] all = GC.AllocateUninitializedArray<ulong>(old.Length + added.Length);
        for (int i = 0, k = 0; i + k < all.Length;)
        {
            if (k == added.Length || (i < old.Length && old[i] < added[k]))
            {
                all[i + k] = old[i];
                i++;
            }
            else
            {
                all[i + k] = added[k];
                k++;
            }
        }

        return all;
    }

    private ulong[] NewPoints(List<Member> members, int length)
    {
        ulong[] added = new ulong[length - Length];
        for (int m = 0, at = 0; m < members.Count; m++)
        {
            for (int i = m < _members.Length ? _members[m].Placed : 0; i < members[m].Placed; i++)
            {
                int id = members[m].Key.Id;
                uint position = Hashes.Avalanche(unchecked((uint)(id < 0 ? id : id * PointsPerServer) + (uint)i));
                added[at++] = ((ulong)position << 32) | ((uint)m << OrdinalBits) | (uint)i;
            }
        }

        Array.Sort(added);
        return added;
    }

    private bool IsUsed(int at) =>
        (int)(_points[at] % PointsPerServer) < _members[(uint)_points[at] >> OrdinalBits].Used;

    /// <param name="Used">How many of its points count.</param>
    /// <param name="Placed">How many are on the ring.</param>
    private readonly record struct Member((int Server, int Id) Key, int Owner, int Used, int Placed);
}
