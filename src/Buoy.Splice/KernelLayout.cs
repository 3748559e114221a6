using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>An address as the kernel's part has it: 16 bytes in network order, IPv4 as ::ffff:a.b.c.d.</summary>
public readonly record struct WireAddress(ulong High, ulong Low)
{
    /// <summary>The same address.</summary>
    public static WireAddress Of(IPAddress address)
    {
        Span<byte> b = stackalloc byte[16];
        b.Clear();
        b[10] = b[11] = 0xFF;
        _ = address.TryWriteBytes(b[12..], out _) || address.TryWriteBytes(b, out _);
        return MemoryMarshal.Read<WireAddress>(b);
    }

    /// <summary>Whether it is an IPv4 address.</summary>
    public bool IsIPv4 => High == 0 && (Low & 0xFFFFFFFF) == (BitConverter.IsLittleEndian ? 0xFFFF0000u : 0xFFFFu);

    /// <inheritdoc/>
    public override string ToString() => Address.ToString();

    /// <summary>For people and for the rest of the program.</summary>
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

/// <summary>struct flow of Kernel/layout.h: a connection as an arriving packet shows it.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public readonly record struct Flow(WireAddress From, WireAddress To, ushort FromPortWire, ushort ToPortWire)
{
    /// <summary>The packets of a server to a source address, at any port.</summary>
    public static Flow Between(IPAddress source, IPEndPoint server) =>
        new(WireAddress.Of(server.Address), WireAddress.Of(source), Wire((ushort)server.Port), 0);

    internal static ushort Wire(ushort port) => BinaryPrimitives.ReverseEndianness(port);
}

/// <summary>struct side: what arrives from one peer, and how it goes on to the other.</summary>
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

    /// <summary>Its bytes without the FIN, which has a number too.</summary>
    public readonly ulong Payload => Bytes - (Has(SideFlags.SaidEnd) && Bytes > 0 ? 1u : 0);

    /// <summary>How far it has sent, in the other peer's numbers.</summary>
    public readonly uint Sent => Sequence + AddSequence;

    /// <summary>Whether it has any of these.</summary>
    public readonly bool Has(SideFlags flags) => (Flags & flags) != 0;

    /// <summary>Whether it has acknowledged all that the other peer has sent.</summary>
    public readonly bool HasAllOf(in Side other) => (int)(Acked - other.Sent) >= 0;
}

/// <summary>What the kernel's part has seen of a peer.</summary>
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

/// <summary>Who a spliced connection's packets belong to.</summary>
public enum KernelState : uint
{
    /// <summary>Nobody: the place is free.</summary>
    Free,

    /// <summary>The local sockets; the peers' clocks are noted.</summary>
    Learning,

    /// <summary>The peers, but what the local sockets still deliver.</summary>
    Overlap,

    /// <summary>The peers.</summary>
    Spliced,

    /// <summary>The daemon, which ends the connection: packets are noted and dropped.</summary>
    Closing,
}

/// <summary>How a spliced connection's packets are treated.</summary>
[Flags]
public enum KernelOptions : uint
{
    None = 0,

    /// <summary>Only one end knows ECN.</summary>
    StripsEcn = 1,

    /// <summary>Its floating IP is on all nodes and its return address on another: the client's packets go there.
    /// </summary>
    Away = 2,

    /// <summary>Its server responds to that floating IP itself, so those packets go to the other node too.</summary>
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

    /// <summary>When either peer last made progress, ms of the monotonic clock.</summary>
    public readonly long MovedAt => (long)(Math.Max(Client.Last, Server.Last) / 1_000_000);
}

/// <summary>struct event: the daemon has to act on a peer's packet.</summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct KernelEvent(int Index, uint Tag, int Side, SideFlags What, uint Number);
