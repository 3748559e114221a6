using System.Net;
using Buoy.Network.Floating;
using Buoy.Replication;

namespace Buoy.Features.Quic;

/// <summary>
/// Tracks the QUIC clients of other nodes and of dead balancers, and when each gets a stateless reset. Unlike the ACK
/// that <see cref="LostClients"/> sends, a reset also kills a healthy connection. So only a node that has taken over
/// from another sends it, and only while that is so. It does no I/O.
/// </summary>
/// <param name="waitMs">
/// Returns how long to wait before the first reset once a node has lost an address, or null if this node has not taken
/// the address over from it.
/// </param>
internal sealed class QuicLedger(Func<uint, IPAddress, int?> waitMs)
{
    /// <summary>The maximum number of resets per call. Sending that many takes a few milliseconds.</summary>
    public const int AtOnce = 500;

    /// <summary>
    /// The pauses in ms between rounds of resets. They are repeated because nothing confirms a reset, and the network
    /// may still be learning the new path.
    /// </summary>
    private static readonly int[] Pauses = [100, 400, 1500, 5000];

    /// <summary>The clients by node and address. A null node stands for this node's dead balancers.</summary>
    private readonly Dictionary<(uint? Node, IPAddress Address), Group> _groups = [];

    public bool IsEmpty => _groups.Count == 0;

    /// <param name="node">
    /// The clients' node, or null for clients that are certainly lost because their balancer here died.
    /// </param>
    /// <param name="replaces">Whether these changes start the node's full list, which replaces what is known.</param>
    public void Receive(uint? node, IEnumerable<QuicChange> changes, bool replaces = false)
    {
        foreach (var key in _groups.Keys.Where(k => replaces && k.Node == node))
        {
            _groups.Remove(key);
        }

        foreach (var change in changes)
        {
            var key = (node, change.Client.Local.Address);
            if (!_groups.TryGetValue(key, out var group))
            {
                group = new Group();
                _groups[key] = group;
            }

            if (!change.IsOpen || group.Clients.Count < ClientLedger.MaxCount)
            {
                change.ApplyTo(group.Clients);
                if (change.IsOpen)
                {
                    group.DueAt = null;
                }
            }
        }
    }

    public List<QuicClient> Due(long now)
    {
        List<QuicClient> due = [];
        foreach (var (key, group) in _groups)
        {
            int? wait = key.Node is { } node ? waitMs(node, key.Address) : 0;
            if (wait is null || group.DueAt is null)
            {
                group.DueAt = now + wait;
                group.Round = 0;
                group.Left = null;
            }

            if (now >= group.DueAt)
            {
                group.Take(due, now);
            }

            if (group.Clients.Count == 0)
            {
                _groups.Remove(key);
            }
        }

        return due;
    }

    private sealed class Group
    {
        public HashSet<QuicClient> Clients { get; } = [];

        /// <summary>The clients that have not been reset yet in the current round.</summary>
        public Queue<QuicClient>? Left { get; set; }

        public long? DueAt { get; set; }

        public int Round { get; set; }

        public void Take(List<QuicClient> due, long now)
        {
            Left ??= new(Clients);
            while (due.Count < AtOnce && Left.TryDequeue(out var client))
            {
                due.Add(client);
            }

            if (Left.Count == 0 && Round == Pauses.Length)
            {
                Clients.Clear();
            }
            else if (Left.Count == 0)
            {
                Left = null;
                DueAt = now + Pauses[Round];
                Round++;
            }
        }
    }
}
