using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Buoy.Balancer.State;

/// <summary>
/// What a shard must know of a server: one cache line, written by the control thread only, read by all shards.
/// </summary>
[StructLayout(LayoutKind.Explicit, Size = 64)]
public unsafe struct ServerSlot
{
    /// <summary>1 if the server accepts new connections.</summary>
    [FieldOffset(0)]
    public int Eligible;

    /// <summary>The effective weight. With 0 the server gets only the traffic that persistence sends to it.</summary>
    [FieldOffset(4)]
    public int Weight;

    /// <summary>Grows with every change of this slot; shards compare it to see that they must rebuild.</summary>
    [FieldOffset(8)]
    public int Generation;

    /// <summary>AF_UNIX (1), AF_INET (2), AF_INET6 (10), or 0 if the server has no address.</summary>
    [FieldOffset(12)]
    public int Family;

    /// <summary>The port, in host byte order.</summary>
    [FieldOffset(16)]
    public int Port;

    /// <summary>4 or 16 bytes in network order.</summary>
    [FieldOffset(20)]
    public fixed byte Address[16];

    /// <summary>The limit of concurrent connections, or 0 for no limit.</summary>
    [FieldOffset(36)]
    public int MaxConn;

    /// <summary>1 if the server is used only when no other server of its backend is eligible.</summary>
    [FieldOffset(40)]
    public int Backup;

    /// <summary>1 if <see cref="Port"/> is an offset that is added to the port that the client connected to.</summary>
    [FieldOffset(44)]
    public int MapPort;

    /// <summary>1 if the server's address is the one that the client connected to.</summary>
    [FieldOffset(48)]
    public int AnyAddress;

    /// <summary>
    /// Grows when open connections must serve no new request: the address or the TLS settings have changed.
    /// </summary>
    [FieldOffset(52)]
    public int Epoch;

    /// <summary>Thousandths of the limit of connections that <c>slowstart</c> still holds back.</summary>
    [FieldOffset(56)]
    public int Withheld;

    [FieldOffset(60)]
    public bool InMaintenance;

    /// <summary>
    /// The server went down with <c>shutdown-sessions</c>, and is still down. An initial state does not count.
    /// </summary>
    [FieldOffset(61)]
    public bool HasEndedSessions;

    /// <summary>
    /// The server came up with <c>shutdown-backup-sessions</c>, and is still up. An initial state does not count.
    /// </summary>
    [FieldOffset(62)]
    public bool HasEndedBackups;

    [FieldOffset(63)]
    public bool IsDraining;
}

/// <summary>The slots of all servers, by <c>ServerConfig.Index</c>.</summary>
public sealed unsafe class ServerTable : IDisposable
{
    private readonly ServerSlot* _slots;
    private int _moves;

    /// <summary>
    /// The number of extra slots for servers that are added at run time. They cost next to nothing: 64 bytes here and
    /// 384 bytes of counters per shard, which are not touched before they are used. A farm that grows by more than a
    /// thousand servers should have its configuration rewritten.
    /// </summary>
    public const int Spare = 1024;

    public ServerTable(int servers)
    {
        Count = servers;
        nuint bytes = (nuint)(Math.Max(1, servers) * sizeof(ServerSlot));
        _slots = (ServerSlot*)NativeMemory.AlignedAlloc(bytes, 64);
        NativeMemory.Clear(_slots, bytes);
    }

    /// <summary>The number of slots.</summary>
    public int Count { get; }

    /// <summary>Grows when a server has got another address, before it gets clients there.</summary>
    public int Moves => Volatile.Read(ref _moves);

    /// <summary>The slot, to read on a shard or to write on the control thread.</summary>
    public ref ServerSlot this[int server] => ref _slots[server];

    /// <summary>
    /// Sets a slot's address (null for none) and increments its generation. Only the control thread may call it.
    /// </summary>
    public void SetAddress(int server, IPAddress? address, int port)
    {
        ref var s = ref _slots[server];
        bool moves = port != s.Port || !(address?.GetAddressBytes() ?? []).AsSpan()
            .SequenceEqual(AddressOf(server)?.GetAddressBytes());
        if (moves)
        {
            // No shard must choose half of the old and half of the new address. The caller makes it eligible again.
            Volatile.Write(ref s.Eligible, 0);
        }

        s.Family = address switch
        {
            null => 0,
            { AddressFamily: AddressFamily.InterNetworkV6 } => 10,
            _ => 2,
        };
        s.Port = port;
        s.AnyAddress = IPAddress.Any.Equals(address) || IPAddress.IPv6Any.Equals(address) ? 1 : 0;
        fixed (byte* a = s.Address)
        {
            address?.TryWriteBytes(new Span<byte>(a, 16), out _);
        }

        Interlocked.Increment(ref s.Generation);
        if (moves)
        {
            RetireConnections(server);
            Interlocked.Increment(ref _moves);
        }
    }

    /// <summary>
    /// Keeps new requests off the connections that are open at this point. Only the control thread may call it, after
    /// it has changed the server.
    /// </summary>
    public void RetireConnections(int server) => Interlocked.Increment(ref _slots[server].Epoch);

    /// <summary>
    /// Marks the server as a Unix socket, whose path is in its configuration. Only the control thread may call it.
    /// </summary>
    public void SetUnix(int server)
    {
        _slots[server].Family = UnixFamily;
        Interlocked.Increment(ref _slots[server].Generation);
    }

    /// <summary>AF_UNIX as <see cref="ServerSlot.Family"/>.</summary>
    public const int UnixFamily = 1;

    /// <summary>Returns the address in a slot, or null if there is none.</summary>
    public IPAddress? AddressOf(int server)
    {
        byte* a = _slots[server].Address;
        return _slots[server].Family switch
        {
            2 => new IPAddress(new ReadOnlySpan<byte>(a, 4)),
            10 => new IPAddress(new ReadOnlySpan<byte>(a, 16)),
            _ => null,
        };
    }

    /// <inheritdoc/>
    public void Dispose() => NativeMemory.AlignedFree(_slots);
}
