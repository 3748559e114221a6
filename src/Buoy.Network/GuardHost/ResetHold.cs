using System.Net;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Keeps this node from resetting the connections of a node that may only be paused. The table exists for seconds
/// after an early takeover, and its elements expire also without a daemon.
/// <code>
/// table ip buoy-takeover/hold {
///   chain out { from @held, a reset without ACK: drop }      that is TCP's response to an unknown connection
///   chain in  { to @held, QUIC of another node: drop }
/// }
/// </code>
/// </summary>
internal sealed class ResetHold(EventLoop loop, NftSession session, bool v4) : IDisposable
{
    private const string Table = LeaseRules.Prefix + "takeover/hold", Set = "held";
    private const uint LocalIn = 1, LocalOut = 3, FlagsAt = 13;
    private const byte Tcp = 6, Rst = 4, Ack = 16;

    /// <summary>Before connection tracking, which would take the reset for the connection's end.</summary>
    private const int Priority = -310;

    /// <summary>The table goes when the resets are over, so that its removal does not delay them.</summary>
    private const int LingerMs = 1000;

    private EventLoop.LoopTimer? _end;
    private long _until;

    private byte Family => v4 ? NftBatch.FamilyIPv4 : NftBatch.FamilyIPv6;

    /// <inheritdoc cref="Floating.IAddressKernel.HoldResets"/>
    public void Hold(IPAddress address, uint node, long ms)
    {
        byte[] key = address.GetAddressBytes();
        if (_end is null || session.Run(s => Enter(new NftBatch(s))) != 0)
        {
            session.Must(s => Enter(Rules(s, (uint)key.Length, node)), "rules that delay resets");
        }

        _until = Math.Max(_until, EventLoop.Now + ms + LingerMs);
        _end?.Cancel();
        _end = loop.Schedule(_until - EventLoop.Now, Dispose);

        // An element that is only added again keeps its time-out, and one that is missing cannot be deleted.
        NftBatch Enter(NftBatch b)
        {
            b.AddElement(Family, Table, Set, key, LingerMs);
            b.DeleteElement(Family, Table, Set, key);
            b.AddElements(Family, Table, Set, ms > 0 ? [key] : [], ms);
            return b;
        }
    }

    public void Dispose()
    {
        if (_end is not null)
        {
            _end.Cancel();
            _end = null;
            _ = session.Run(Removal);
        }
    }

    private NftBatch Removal(uint sequence)
    {
        var b = new NftBatch(sequence);
        b.AddTable(Family, Table);
        b.DeleteTable(Family, Table);
        return b;
    }

    private NftBatch Rules(uint sequence, uint bytes, uint node)
    {
        uint source = v4 ? 12u : 8u;
        var b = Removal(sequence);
        b.AddTable(Family, Table);
        b.AddTimeoutSet(Family, Table, Set, v4 ? 7u : 8u, bytes);
        b.AddChain(Family, Table, LeaseRules.Out, LocalOut, Priority);
        b.AddChain(Family, Table, LeaseRules.In, LocalIn, Priority);
        b.AddRule(Family, Table, LeaseRules.Out, () =>
        {
            b.Match(NftMatch.Protocol(Tcp));
            b.Load(NftBase.Transport, FlagsAt, 1, 0);
            b.Mask(0, [Rst | Ack]);
            b.Compare(0, [Rst]);
            DropIfHeld(source);
        });
        QuicRules.Find(b, body => b.AddRule(Family, Table, LeaseRules.In, body), node,
            () => DropIfHeld(source + bytes));
        return b;

        void DropIfHeld(uint at)
        {
            b.Load(NftBase.Network, at, bytes, 0);
            b.Lookup(Set, 0);
            b.End(NftBatch.Verdict.Drop);
        }
    }
}
