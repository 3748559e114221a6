using System.Numerics;
using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>
/// Tracks the source ports of connections that the kernel's TCP stack no longer sees. A port must be unique only for
/// one pair of source address and server, so each such path can use the node's whole port range. It is thread-safe.
/// </summary>
/// <param name="start">
/// The offset at which each path's round robin starts. A server may still know the last ports of a previous balancer.
/// </param>
public sealed class SourcePorts(ushort start)
{
    private const int KeptPaths = 4096;
    private readonly Lock _gate = new();
    private readonly Dictionary<Flow, Path> _paths = [];
    private int _pruneAt = KeptPaths;
    private uint _given = start;

    /// <summary>Returns the next port in round-robin order that is not reserved, or 0 if there is none.</summary>
    /// <param name="path">The flow of the server's packets. The balancer's source port in it is ignored.</param>
    public int Next(in Flow path, int first, int last)
    {
        lock (_gate)
        {
            var p = PathOf(path);
            int from = p.Next >= first && p.Next <= last + 1 ? p.Next
                : first + (int)(_given % (uint)Math.Max(1, last - first + 1));
            int port = p.FirstFree(from, last) ?? p.FirstFree(first, from - 1) ?? 0;
            p.Next = port + 1;
            _given++;
            return port;
        }
    }

    /// <summary>
    /// Reserves a port for a connection without sockets. Returns false if another connection has it already.
    /// </summary>
    public bool Reserve(in Flow path, int port)
    {
        lock (_gate)
        {
            ref ulong word = ref CollectionsMarshal.GetValueRefOrAddDefault(PathOf(path).Taken, port >> 6, out _);
            ulong bit = 1ul << port;
            bool wasFree = (word & bit) == 0;
            word |= bit;
            return wasFree;
        }
    }

    /// <summary>Releases a port whose connection has ended, or has sockets again.</summary>
    public void Free(in Flow path, int port)
    {
        lock (_gate)
        {
            var taken = PathOf(path).Taken;
            if (taken.Remove(port >> 6, out ulong word))
            {
                word &= ~(1ul << port);
                if (word != 0)
                {
                    taken[port >> 6] = word;
                }
            }
        }
    }

    /// <summary>Releases all ports. A new daemon then reports every port that is taken.</summary>
    public void FreeAll()
    {
        lock (_gate)
        {
            foreach (var path in _paths.Values)
            {
                path.Taken.Clear();
            }
        }
    }

    private Path PathOf(in Flow flow)
    {
        // Servers' addresses come and go, so paths without reserved ports are removed from time to time.
        if (_paths.Count >= _pruneAt)
        {
            foreach (var (key, path) in _paths)
            {
                if (path.Taken.Count == 0)
                {
                    _ = _paths.Remove(key);
                }
            }

            _pruneAt = KeptPaths + (2 * _paths.Count);
        }

        return CollectionsMarshal.GetValueRefOrAddDefault(_paths, flow with { ToPortWire = 0 }, out _) ??= new Path();
    }

    private sealed class Path
    {
        /// <summary>A bit for each port, in words of 64. Empty words are left out.</summary>
        public Dictionary<int, ulong> Taken { get; } = [];

        public int Next { get; set; }

        public int? FirstFree(int from, int last)
        {
            for (; from <= last; from = (from | 63) + 1)
            {
                ulong free = ~Taken.GetValueOrDefault(from >> 6) >> from;
                if (free == 0)
                {
                    continue;
                }

                int port = from + BitOperations.TrailingZeroCount(free);
                if (port <= last)
                {
                    return port;
                }
            }

            return null;
        }
    }
}
