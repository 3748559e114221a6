using System.Runtime.InteropServices;
using Buoy.Network.Guard;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>
/// Tracks the clients whose connections may be dead without their knowledge, and when to send each an ACK. The client's
/// reply goes to the active node, which resets the connection unless it is alive. So any node may send the ACK, and one
/// too many does no harm. The class does no I/O.
/// </summary>
public sealed class LostClients
{
    /// <summary>The maximum number of connections, over all nodes, with and without sockets.</summary>
    private const int MaxCount = 4 * ClientLedger.MaxCount;

    /// <summary>
    /// The times of the rounds of ACKs, in ms: after the first announcement, then for clients that missed it, and then
    /// at growing intervals, because a node cannot know whether its packets arrive.
    /// </summary>
    private static readonly int[] Rounds = [HeartbeatMs, LearnMs / 2, 2000, 5000, 12_000, 25_000, 60_000];

    /// <summary>The connections, each with whether it is certain to be dead.</summary>
    private Dictionary<FlowKey, bool> _all = [];
    private (uint Node, ulong Epoch)? _server;
    private long _since;
    private int _round;

    public IReadOnlyCollection<FlowKey> All => _all.Keys;

    /// <summary>The time at which <see cref="Due"/> next returns clients.</summary>
    public long NextAt
    {
        get
        {
            if (_server is null || _all.Count == 0)
            {
                return long.MaxValue;
            }

            return _since + Rounds[_round];
        }
    }

    /// <param name="areCertain">
    /// Whether it is certain that none of the connections is protected. If not, they skip the first round, because the
    /// active node may not have their records yet.
    /// </param>
    public void Add(IReadOnlyCollection<FlowKey> flows, bool areCertain)
    {
        _ = _all.EnsureCapacity(Math.Min(MaxCount, _all.Count + flows.Count));
        foreach (var flow in flows.Take(MaxCount - _all.Count))
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_all, flow, out _) |= areCertain;
            _server = null;
        }
    }

    /// <summary>Whether all clients of the latest round had already got an ACK in an earlier round.</summary>
    public bool IsRepeating => _round is 0 or > 2;

    public void Restart() => _server = null;

    /// <summary>
    /// Returns the clients that get an ACK now. They are forgotten when one node has served through all rounds.
    /// </summary>
    /// <param name="server">
    /// The node that answers ARP for the address, or null if none does or this node is cut off.
    /// </param>
    public FlowKey[] Due((uint Node, ulong Epoch)? server, long now)
    {
        if (server != _server)
        {
            _server = server;
            _since = now;
            _round = 0;
        }

        if (now < NextAt)
        {
            return [];
        }

        // Keep the interval to the next round even if this node has stalled.
        _since = now - Rounds[_round];
        FlowKey[] due = [.. _round == 0 ? _all.Where(static f => f.Value).Select(static f => f.Key) : _all.Keys];
        if (++_round == Rounds.Length)
        {
            _all = [];
            _server = null;
        }

        return due;
    }
}
