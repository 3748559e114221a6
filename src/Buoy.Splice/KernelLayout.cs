using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>An IP address as the BPF programs store it: 16 bytes in network order, IPv4 as ::ffff:a.b.c.d.</summary>
public readonly record struct WireAddress(ulong High, ulong Low)
{
    public static WireAddress Of(IPAddress address)
    {
        Span<byte> b = stackalloc byte[16];
        b.Clear();
        b[10] = 0xFF;
        b[11] = 0xFF;
        if (!address.TryWriteBytes(b[12..], out _))
        {
            _ = address.TryWriteBytes(b, out _);
        }

        return MemoryMarshal.Read<WireAddress>(b);
    }

    /// <summary>Whether it is an IPv4 address.</summary>
    public bool IsIPv4 => High == 0 && (Low & 0xFFFFFFFF) == (BitConverter.IsLittleEndian ? 0xFFFF0000u : 0xFFFFu);

    /// <inheritdoc/>
    public override string ToString() => Address.ToString();

    /// <summary>The address as an <see cref="IPAddress"/>. An IPv4-mapped address becomes plain IPv4.</summary>
    public IPAddress Address
    {
        get
        {
            Span<byte> b = stackalloc byte[16];
            var self = this;
            MemoryMarshal.Write(b, in self);
            var a = new IPAddress(b);
            return a.IsIPv4MappedToIPv6 ? a.MapToIPv4() : a;
        }
    }
}

/// <summary>
/// struct flow of Kernel/layout.h: the addresses and ports of a connection, as they appear in an incoming packet.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public readonly record struct Flow(WireAddress From, WireAddress To, ushort FromPortWire, ushort ToPortWire)
{
    /// <summary>
    /// Returns the flow of a server's packets to a source address, with the destination port left at 0.
    /// </summary>
    public static Flow Between(IPAddress source, IPEndPoint server) =>
        new(WireAddress.Of(server.Address), WireAddress.Of(source), Wire((ushort)server.Port), 0);

    internal static ushort Wire(ushort port) => BinaryPrimitives.ReverseEndianness(port);
}

/// <summary>
/// struct side: the state of the packets from one peer, and how they are rewritten and forwarded to the other.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public struct Side
{
    public WireAddress NewFrom, NewTo;
    public ushort NewFromPortWire, NewToPortWire;
    public int Interface;
    public uint AddSequence, AddAck, AddClock, AddEcho;
    public int ShiftWindow;
    public int WindowScale;
    public uint Expected, SentTo;
    public SideFlags Flags;
    public uint Clock, Sequence, Ack, Window, Acked;
    public uint Packets;
    public ushort Mtu, Promise;
    public ulong Bytes, Last;

    /// <summary>The number of bytes from this peer, without the FIN, which also takes a sequence number.</summary>
    public readonly ulong Payload => Bytes - (Has(SideFlags.SaidEnd) && Bytes > 0 ? 1u : 0);

    /// <summary>How far this peer has sent, in the sequence numbers that the other peer sees.</summary>
    public readonly uint Sent => Sequence + AddSequence;

    /// <summary>Returns whether any of these flags is set.</summary>
    public readonly bool Has(SideFlags flags) => (Flags & flags) != 0;

    /// <summary>Returns whether this peer has acknowledged everything that the other peer has sent.</summary>
    public readonly bool HasAllOf(in Side other) => (int)(Acked - other.Sent) >= 0;
}

/// <summary>What the BPF programs have seen of a peer.</summary>
[Flags]
public enum SideFlags : uint
{
    None = 0,
    Heard = 1,
    HasClock = 2,
    SaidEnd = 4,
    SaidReset = 8,
    OddOptions = 16,
    OpenedAnew = 32,
    Placed = 64,
    Reached = 128,
    Passed = 256,
    StrayReset = 512,
    Probe = 1024,
    TooBig = 2048,
}

/// <summary>The state of a connection's slot, which decides where its packets are delivered.</summary>
public enum KernelState : uint
{
    /// <summary>The slot is unused.</summary>
    Free,

    /// <summary>Packets go to the local sockets, and the peers' TCP timestamps are recorded.</summary>
    Learning,

    /// <summary>
    /// Packets are forwarded between the peers, except for those of the data that the local sockets are still
    /// delivering.
    /// </summary>
    Overlap,

    /// <summary>Packets are forwarded between the peers.</summary>
    Spliced,

    /// <summary>The daemon is closing the connection. Packets are recorded and dropped.</summary>
    Closing,
}

/// <summary>How a spliced connection's packets are treated.</summary>
[Flags]
public enum KernelOptions : uint
{
    None = 0,

    /// <summary>Only one peer uses ECN, so it is stripped.</summary>
    StripsEcn = 1,

    /// <summary>
    /// The connection's floating IP is on all nodes and its return address is on another node, so the client's packets
    /// are forwarded to that node.
    /// </summary>
    Away = 2,

    /// <summary>
    /// The server responds to that floating IP itself, so its packets are forwarded to the other node too.
    /// </summary>
    ServerAway = 4,
}

/// <summary>struct connection.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public struct KernelConnection
{
    public KernelState State;
    public uint Tag, IdleSeconds;
    public KernelOptions Manners;
    public Side Client, Server;

    /// <summary>When either peer last made progress, in milliseconds of the monotonic clock.</summary>
    public readonly long MovedAt => (long)(Math.Max(Client.Last, Server.Last) / 1_000_000);
}

/// <summary>struct event: the daemon has to act on a peer's packet.</summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct KernelEvent(int Index, uint Tag, int Side, SideFlags What, uint Number);
