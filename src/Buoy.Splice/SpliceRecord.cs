using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>
/// Everything that another node needs to continue a connection: its endpoints, and the offsets that are added to each
/// peer's numbers. It holds no payload, but whoever can forge a record can redirect a connection. So records are sent
/// only over channels to which nobody else can write.
/// </summary>
/// <param name="Client">The client, as the balancer sees it.</param>
/// <param name="Front">The address that the client connected to.</param>
/// <param name="Source">The address that the server sees as its client.</param>
/// <param name="Server">The server.</param>
/// <param name="Numbers">What is added to the client's sequence numbers for the server, and to the server's for the
/// client.</param>
/// <param name="Clocks">The same offsets for the TCP timestamps.</param>
/// <param name="Scales">How the windows are scaled at the four sockets.</param>
/// <param name="Delivered">
/// How far each peer's bytes have arrived at the other peer, in the sender's sequence numbers.
/// </param>
/// <param name="Settings">The connection's settings from the balancer's configuration.</param>
public readonly record struct SpliceRecord(
    Endpoint Client, Endpoint Front, Endpoint Source, Endpoint Server, PerDirection Numbers, PerDirection Clocks,
        WindowScales Scales, PerDirection Delivered,
    SpliceSettings Settings)
{
    private const byte Version = 1, Wide = 0x80;
    private const int FixedBytes = 1 + 8 + 28 + 2;

    /// <summary>The maximum size of an encoded record.</summary>
    public const int MaxBytes = FixedBytes + 64;

    /// <summary>Bytes of the client and of the server up to <see cref="Delivered"/>. A FIN counts as one.</summary>
    public (ulong Client, ulong Server) Bytes { get; init; }

    /// <summary>For each peer, whether its FIN has been delivered.</summary>
    public (bool Client, bool Server) Ended { get; init; }

    /// <summary>
    /// The floating IP whose node owns the connection. It differs from the address that the client connected to only if
    /// that address is on all nodes.
    /// </summary>
    public WireAddress Home => Source.Address;

    /// <summary>The flow of the client's packets.</summary>
    public Flow FromClient => new(Client.Address, Front.Address, Client.PortWire, Front.PortWire);

    /// <summary>The flow of the server's packets.</summary>
    public Flow FromServer => new(Server.Address, Source.Address, Server.PortWire, Source.PortWire);

    /// <summary>
    /// Writes the fields that every release reads (<see cref="RecordBatch"/> adds the rest), and returns the number of
    /// bytes written.
    /// </summary>
    public int Write(Span<byte> to)
    {
        bool wide = !(Client.Address.IsIPv4 && Front.Address.IsIPv4 && Source.Address.IsIPv4 && Server.Address.IsIPv4);
        to[0] = (byte)(Version | (wide ? Wide : 0));
        int at = 1;
        foreach (var e in (ReadOnlySpan<Endpoint>)[Client, Front, Source, Server])
        {
            BinaryPrimitives.WriteUInt16LittleEndian(to[at..], e.PortWire);
            at += 2;
            var address = e.Address;
            var bytes = MemoryMarshal.AsBytes(new ReadOnlySpan<WireAddress>(in address))[(wide ? 0 : 12)..];
            bytes.CopyTo(to[at..]);
            at += bytes.Length;
        }

        foreach (uint n in (ReadOnlySpan<uint>)[Numbers.ToServer, Numbers.ToClient, Clocks.ToServer, Clocks.ToClient,
            Delivered.ToServer, Delivered.ToClient, Settings.IdleSeconds])
        {
            BinaryPrimitives.WriteUInt32LittleEndian(to[at..], n);
            at += 4;
        }

        to[at] = (byte)(Scales.Client | (Scales.ForClient << 4));
        to[at + 1] = (byte)(Scales.Server | (Scales.ForServer << 4));
        return at + 2;
    }

    /// <summary>
    /// Reads one record and advances <paramref name="from"/> past it. Returns false if the data is incomplete or is not
    /// a record of this version.
    /// </summary>
    public static bool Read(ref ReadOnlySpan<byte> from, out SpliceRecord record)
    {
        record = default;
        if (from.IsEmpty || (from[0] & ~Wide) != Version)
        {
            return false;
        }

        int size = (from[0] & Wide) != 0 ? 16 : 4, length = FixedBytes + (4 * size);
        if (from.Length < length)
        {
            return false;
        }

        var ends = new EndpointBlock();
        Span<byte> address = stackalloc byte[16];
        int at = 1;
        for (int i = 0; i < 4; i++)
        {
            ushort port = BinaryPrimitives.ReadUInt16LittleEndian(from[at..]);
            address.Clear();
            address[10] = 0xFF;
            address[11] = 0xFF;
            from.Slice(at + 2, size).CopyTo(address[(16 - size)..]);
            ends[i] = new Endpoint(MemoryMarshal.Read<WireAddress>(address), port);
            at += 2 + size;
        }

        var rest = from[at..length];
        record = new SpliceRecord(ends[0], ends[1], ends[2], ends[3], Pair(rest), Pair(rest[8..]),
            new WindowScales(rest[28] & 15, rest[28] >> 4, rest[29] & 15, rest[29] >> 4), Pair(rest[16..]),
            default);
        from = from[length..];
        return true;
    }

    private static PerDirection Pair(ReadOnlySpan<byte> at) =>
        new(BinaryPrimitives.ReadUInt32LittleEndian(at), BinaryPrimitives.ReadUInt32LittleEndian(at[4..]));

    [System.Runtime.CompilerServices.InlineArray(4)]
    private struct EndpointBlock
    {
        private Endpoint _first;
    }
}

/// <summary>An address and a port, in network byte order.</summary>
public readonly record struct Endpoint(WireAddress Address, ushort PortWire)
{
    public static Endpoint Of(System.Net.IPEndPoint e) => new(WireAddress.Of(e.Address), Flow.Wire((ushort)e.Port));

    /// <summary>The port in host byte order.</summary>
    public int Port => Flow.Wire(PortWire);

    /// <inheritdoc/>
    public override string ToString() => $"{Address}:{Port}";
}

/// <summary>One number for each direction.</summary>
public readonly record struct PerDirection(uint ToServer, uint ToClient);

/// <summary>
/// The four window scales: the client's, the one that we announced to the client, the server's, and the one that we
/// announced to the server.
/// </summary>
public readonly record struct WindowScales(int Client, int ForClient, int Server, int ForServer);
