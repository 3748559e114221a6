using System.Runtime.InteropServices;
using Buoy.Network.Guard;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>
/// Clients whose connections may be over without their knowledge, and when to send each an ACK. The reply goes to the
/// active node, which resets it unless the connection lives. So any node may send it, and one too many does no harm.
/// Pure.
/// </summary>
public sealed class LostClients
{
    /// <summary>Of all nodes, with and without sockets.</summary>
    private const int MaxCount = 4 * ClientLedger.MaxCount;

    /// <summary>
    /// After the first announcement, for those who have missed it, and then ever more seldom: a node cannot tell
    /// whether its packets arrive.
    /// </summary>
    private static readonly int[] Rounds = [HeartbeatMs, LearnMs / 2, 2000, 5000, 12_000, 25_000, 60_000];

    /// <summary>Each with whether it is certain.</summary>
    private Dictionary<FlowKey, bool> _all = [];
    private (uint Node, ulong Epoch)? _server;
    private long _since;
    private int _round;

    public IReadOnlyCollection<FlowKey> All => _all.Keys;

    /// <summary>When <see cref="Due"/> has something.</summary>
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
    /// None is protected. Others skip the first round, because the active node may not have their records yet.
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

    /// <summary>All clients of the last round have had an ACK before it.</summary>
    public bool IsRepeating => _round is 0 or > 2;

    public void Restart() => _server = null;

    /// <summary>Those that get an ACK now. They are forgotten when one node has served through all rounds.</summary>
    /// <param name="server">The node that answers for the address; null: none, or this node is cut off.</param>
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

        // After a stall the next round still keeps its distance.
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
