using System.Net;
using Buoy.Linux.Sockets;
using Buoy.Network.Nft;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Changes the lease's nftables sets by sending the command packets that <see cref="LeaseRules"/> act on, and reads the
/// result. Usually the kernel has acted when the send call returns. Each result is still read back, because under load
/// the kernel can queue or drop a packet.
/// </summary>
internal sealed class LeaseCommands(NftSession reader, NetworkStack stack) : IDisposable
{
    private const int TimeoutMs = 300, RepeatMs = 20;
    private readonly PacketSocket _socket = PacketSocket.OpenSender(0);
    private readonly LoopbackDetour _detour = new(stack);
    private int _tickets = Random.Shared.Next();

    /// <summary>Whether the last command had no effect for a long time, although the tables were intact.</summary>
    public bool IsDeaf { get; private set; }

    public static int StepOf(long ms) => Math.Max(0, Array.FindLastIndex(LeaseRules.StepsMs, step => step <= ms));

    public bool IsGuarded(IPAddress address) => Left(address.GetAddressBytes(), LeaseRules.Guarded) is not null;

    /// <summary>Returns whether the tables are intact, so that no other program has changed the rules.</summary>
    public bool AreWhole(bool v4) => Array.TrueForAll(AddressRules.LeaseTables(v4), t => reader.Stamp(t) is not null);

    /// <summary>
    /// Returns the time in ms until a lease or a ticket expires, or null if it is missing from a table.
    /// </summary>
    public long? Left(byte[] key, string set = LeaseRules.Lease) => AddressRules.LeaseTables(key.Length == 4)
        .Aggregate((long?)long.MaxValue,
            (min, table) => min is { } a && reader.Find(table, set, key) is { } b ? Math.Min(a, b) : null);

    /// <summary>Sets the state of an address. Returns false if the tables have not confirmed it.</summary>
    public bool SetState(IPAddress address, LeaseState state)
    {
        byte[] key = address.GetAddressBytes(), receipt = NewTicket(key);
        return Await(key, () => Send(LeaseCommand.SetState, (int)state, key, receipt), () => Left(receipt) is not null);
    }

    /// <summary>
    /// Places a ticket (see <see cref="NewTicket"/>) that expires at most <paramref name="ms"/> after this returns.
    /// Returns null if the nftables tables have not accepted it.
    /// </summary>
    public byte[]? PlaceTicket(byte[] key, int ms)
    {
        // Each repeated packet gets a new ticket, because one that arrives late must not prolong an earlier ticket.
        List<byte[]> sent = [];
        byte[]? placed = null;
        return Await(key, SendTicket, IsPlaced) ? placed : null;

        void SendTicket()
        {
            sent.Add(NewTicket(key));
            Send(LeaseCommand.Place, StepOf(ms), sent[^1], sent[^1]);
        }

        bool IsPlaced()
        {
            placed = sent.Find(ticket => Left(ticket) is not null);
            return placed is not null;
        }
    }

    /// <summary>Turns a ticket into a lease. Returns true if the address has a lease afterwards.</summary>
    public bool Grant(byte[] key, byte[] ticket, long ms) => Left(ticket) is not null
        && Await(key, () => Send(LeaseCommand.NeedsTicket, StepOf(ms), key, ticket),
            () => Left(key) is not null || Left(ticket) is null) && Left(key) is not null;

    public void Send(LeaseCommand command, int argument, byte[] to, byte[]? ticket)
    {
        byte[] from = ticket ?? NewTicket(to), mac = new byte[6];
        byte[] packet = IpPacket.Of(from, to, LeaseRules.CommandProtocol, ttl: 1, []);
        uint mark = LeaseRules.CommandMark | (uint)command | (uint)argument;
        if (to.Length != 4 && _detour.TrySend(packet, mark))
        {
            return;
        }

        _socket.Mark = mark;
        _ = _socket.Send(packet, mac, LocalRules.LoopbackIndex,
            to.Length == 4 ? PacketSocket.ProtocolIPv4 : PacketSocket.ProtocolIPv6);

        // Send the command as an ARP packet too, because the table arp has its own sets and only ARP reaches it. The
        // kernel's ARP code ignores operation 0.
        if (to.Length == 4)
        {
            _ = _socket.Send([0, 1, 8, 0, 6, 4, 0, 0, .. mac, .. from, .. mac, .. to], mac,
                LocalRules.LoopbackIndex, PacketSocket.ProtocolArp);
        }
    }

    public void Dispose()
    {
        _socket.Dispose();
        _detour.Dispose();
    }

    /// <summary>
    /// Returns a new ticket: a made-up source address for a command packet, which the nftables rules can store as a
    /// short-lived key. It is a loopback or link-local address, because such a packet cannot leave the node even if the
    /// rules are gone.
    /// </summary>
    private byte[] NewTicket(byte[] key) =>
        [.. key.Length == 4 ? [127] : (byte[])[0xFE, 0x80, .. new byte[11]], .. NftField.Bytes(++_tickets, 3)];

    private bool Await(byte[] key, Action send, Func<bool> isDone)
    {
        // Wait only briefly if the last command had no effect. A long wait at each retry would delay heartbeats, and
        // the standby would try to take over.
        int patienceMs = IsDeaf ? RepeatMs : TimeoutMs;
        IsDeaf = false;
        for (int waited = 0; waited < patienceMs; waited++)
        {
            if (waited % RepeatMs == 0)
            {
                send();
            }

            if (isDone())
            {
                return true;
            }

            if (waited % RepeatMs == 0 && !AreWhole(key.Length == 4))
            {
                return false;
            }

            Thread.Sleep(1);
        }

        IsDeaf = true;
        return false;
    }
}
