using System.Numerics;
using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>
/// Source ports of connections that the kernel's own TCP does not see any more. A port must be unique only for one
/// source address and server, so each such path has the node's whole share. For any thread.
/// </summary>
/// <param name="start">Where each path's turn begins: a server may still know a former balancer's last ports.</param>
public sealed class SourcePorts(ushort start)
{
    private const int KeptPaths = 4096;
    private readonly Lock _gate = new();
    private readonly Dictionary<Flow, Path> _paths = [];
    private int _pruneAt = KeptPaths;
    private uint _given = start;

    /// <summary>The next port in turn that is not marked; 0: there is none.</summary>
    /// <param name="path">As the server's packets show it; its source port does not count.</param>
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

    /// <summary>A connection without sockets has this port. False: another one has it already.</summary>
    public bool Reserve(in Flow path, int port)
    {
        lock (_gate)
        {
            ref ulong word = ref CollectionsMarshal.GetValueRefOrAddDefault(PathOf(path).Taken, port >> 6, out _);
            return word != (word |= 1ul << port);
        }
    }

    /// <summary>Its connection is over, or has sockets again.</summary>
    public void Free(in Flow path, int port)
    {
        lock (_gate)
        {
            var taken = PathOf(path).Taken;
            if (taken.Remove(port >> 6, out ulong word) && (word &= ~(1ul << port)) != 0)
            {
                taken[port >> 6] = word;
            }
        }
    }

    /// <summary>A new daemon names all ports that are taken.</summary>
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
        // Servers' addresses come and go.
        if (_paths.Count >= _pruneAt)
        {
            foreach (var (key, path) in _paths)
            {
                _ = path.Taken.Count == 0 && _paths.Remove(key);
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
                if (free != 0 && from + BitOperations.TrailingZeroCount(free) is var port && port <= last)
                {
                    return port;
                }
            }

            return null;
        }
    }
}
