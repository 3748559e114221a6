using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice;

/// <summary>The messages that a balancer and the node's daemon exchange about spliced connections.</summary>
public enum SpliceMessageKind : byte
{
    /// <summary>From the balancer: passes the two sockets of a connection that only forwards bytes.</summary>
    Offer = 1,

    /// <summary>From the balancer: asks the daemon to close a connection.</summary>
    Close,

    /// <summary>From the daemon: returns the sockets of a connection that cannot continue without them.</summary>
    Returned,

    /// <summary>From the daemon: asks the balancer to count a connection that another balancer has accepted.</summary>
    Adopt,

    /// <summary>
    /// From the daemon: the connection is over for this balancer. Its port stays taken until a <see cref="Port"/>
    /// message frees it.
    /// </summary>
    Ended,

    /// <summary>From the daemon: describes which connections may be offered.</summary>
    Fronts,

    /// <summary>From the daemon: reports that a source port is taken or free again.</summary>
    Port,

    /// <summary>
    /// From the balancer: lists the addresses and ports on which it listens, and whose connections it adopts.
    /// </summary>
    Serving,

    /// <summary>From the balancer: reports that it was stopped.</summary>
    Leaving,

    /// <summary>
    /// From the daemon: asks why connections are unprotected. From the balancer: the number of connections for each
    /// address and reason.
    /// </summary>
    Census,

    /// <summary>From the balancer: lists each <see cref="BackendFinding"/>.</summary>
    Findings,
}

/// <summary>One message. Its kind decides which fields are used.</summary>
public sealed record SpliceMessage(SpliceMessageKind Kind, ulong Tag = 0)
{
    /// <summary>
    /// The bit that is set in the tags of adopted connections, which the daemon generates. A balancer's own tags never
    /// have it.
    /// </summary>
    public const ulong Adopted = 1ul << 63;

    public SpliceSettings Settings { get; init; }

    /// <summary>The byte counts so far, and the cause if the connection has ended.</summary>
    public SpliceEnd End { get; init; }

    public UnprotectedReason Reason { get; init; }

    /// <summary>
    /// A source port in <c>First</c>. In a <see cref="SpliceMessageKind.Fronts"/> message, the node's first and last
    /// source port.
    /// </summary>
    public (int First, int Last) Ports { get; init; }

    /// <summary>
    /// In a Port message, whether the port is taken. In a Fronts message, whether handovers are paused.
    /// </summary>
    public bool Flag { get; init; }

    public SpliceEntry[] Entries { get; init; } = [];

    /// <summary>In an Offer or Port message, the server and the source address.</summary>
    public Flow Path
    {
        get
        {
            if (Entries is not [var server, var source])
            {
                return default;
            }

            return new Flow(server.Address, source.Address, (ushort)server.Number, 0);
        }

        init => Entries = [new(value.From, value.FromPortWire), new(value.To, 0)];
    }

    public byte[] ForServer { get; init; } = [];

    public byte[] ForClient { get; init; } = [];

    public int ClientFd { get; init; } = -1;

    public int ServerFd { get; init; } = -1;

    private enum SpliceUse
    {
        On,
        Auto,
        Node,
        Shared,
        Elsewhere,

        /// <summary>The entry's number is a prefix length.</summary>
        Encrypted,
        Kubernetes,
    }

    /// <summary>Decodes the scope from a <see cref="SpliceMessageKind.Fronts"/> message.</summary>
    public ProtectionScope ReadFronts()
    {
        return new ProtectionScope([.. With(SpliceUse.On), .. With(SpliceUse.Auto), .. With(SpliceUse.Kubernetes)],
            Ports.First, Ports.Last)
        {
            Auto = [.. With(SpliceUse.Auto)], Nodes = [.. With(SpliceUse.Node)], Shared = [.. With(SpliceUse.Shared)],
            Paused = Flag,
            Elsewhere = [.. With(SpliceUse.Elsewhere)], Kubernetes = [.. With(SpliceUse.Kubernetes)],
            Encrypted = [.. Entries.Where(static e => e.Kind == (int)SpliceUse.Encrypted)
                .Select(static e => new System.Net.IPNetwork(e.Address.Address, e.Number))],
        };

        IEnumerable<System.Net.IPAddress> With(SpliceUse use) =>
            Entries.Where(e => e.Kind == (int)use).Select(static e => e.Address.Address);
    }

    /// <summary>Encodes a scope as a <see cref="SpliceMessageKind.Fronts"/> message, whose tag is always 1.</summary>
    public static SpliceMessage Of(ProtectionScope f) => new(SpliceMessageKind.Fronts, Tag: 1)
    {
        Ports = (f.FirstPort, f.LastPort), Flag = f.Paused,
        Entries =
        [
            .. f.Addresses.Select(a => new SpliceEntry(WireAddress.Of(a), 0, (int)UseOf(f, a))),
            .. f.Nodes.Select(static a => new SpliceEntry(WireAddress.Of(a), 0, (int)SpliceUse.Node)),
            .. f.Shared.Select(static a => new SpliceEntry(WireAddress.Of(a), 0, (int)SpliceUse.Shared)),
            .. f.Elsewhere.Select(static a => new SpliceEntry(WireAddress.Of(a), 0, (int)SpliceUse.Elsewhere)),
            .. f.Encrypted.Select(static n =>
                new SpliceEntry(WireAddress.Of(n.BaseAddress), n.PrefixLength, (int)SpliceUse.Encrypted)),
        ],
    };

    private static SpliceUse UseOf(ProtectionScope scope, System.Net.IPAddress address)
    {
        if (scope.Kubernetes.Contains(address))
        {
            return SpliceUse.Kubernetes;
        }

        return scope.Auto.Contains(address) ? SpliceUse.Auto : SpliceUse.On;
    }
}

/// <summary>An address in a message.</summary>
/// <param name="Address">The address.</param>
/// <param name="Number">Its port, or a count of connections.</param>
/// <param name="Kind">
/// How the address is used or, with a count of connections, their <see cref="UnprotectedReason"/>.
/// </param>
public readonly record struct SpliceEntry(WireAddress Address, int Number, int Kind = 0)
{
    private static readonly WireAddress AnyIPv4 = WireAddress.Of(System.Net.IPAddress.Any);

    /// <summary>
    /// Returns whether a listener on this address and port receives the connections to <paramref name="front"/>.
    /// </summary>
    public bool Accepts(Endpoint front) => Number == front.Port
        && (Address == front.Address || Address == default || (Address == AnyIPv4 && front.Address.IsIPv4));
}

/// <summary>
/// The socket between a balancer and its node's daemon (SOCK_SEQPACKET). Each message is sent whole or not at all, from
/// any thread. The balancer listens, so that a new daemon can connect; it gets the listening socket when it is started.
/// </summary>
public static class SpliceChannel
{
    /// <summary>A buffer size that is large enough for any message.</summary>
    public const int BufferBytes = 1 << 18;

    /// <summary>A balancer may be older or newer than its daemon. Messages of another version are not read.</summary>
    private const int Version = 2;

    /// <summary>
    /// Sends one message. Returns 0 or an errno(3). Use <see cref="SpliceOutbox"/> to wait for buffer space.
    /// </summary>
    public static int Send(int channel, SpliceMessage m)
    {
        var head = new SpliceHeader(
            Version, m.Kind, m.Reason, m.Flag, m.Tag, m.Settings, m.End, m.Ports.First, m.Ports.Last,
            m.ForServer.Length, m.ForClient.Length);
        byte[] bytes =
        [
            .. MemoryMarshal.AsBytes(new ReadOnlySpan<SpliceHeader>(in head)), .. m.ForServer, .. m.ForClient,
            .. MemoryMarshal.AsBytes(m.Entries.AsSpan()),
        ];
        return Math.Max(0, -DescriptorPassing.Send(channel, bytes, m.ClientFd >= 0 ? [m.ClientFd, m.ServerFd] : []));
    }

    /// <summary>
    /// Returns the next message, or null if there is none now. Sets <paramref name="closed"/> if the other end has
    /// closed the socket.
    /// </summary>
    public static SpliceMessage? Receive(int channel, byte[] buffer, out bool closed)
    {
        closed = false;
        var descriptors = new List<int>(2);
        while (true)
        {
            // If the peer closed with unread messages, ECONNRESET is reported once, before the peer's own last
            // messages.
            int n = DescriptorPassing.Receive(channel, buffer, descriptors);
            if (n <= 0 && -n != DataSyscalls.ECONNRESET)
            {
                closed = -n != DataSyscalls.EAGAIN;
                return null;
            }

            if (n > 0 && Read(buffer.AsSpan(0, n), descriptors) is { } message)
            {
                return message;
            }

            descriptors.ForEach(static fd => DataSyscalls.close(fd));
            descriptors.Clear();
        }
    }

    private static SpliceMessage? Read(ReadOnlySpan<byte> bytes, List<int> descriptors)
    {
        if (!MemoryMarshal.TryRead(bytes, out SpliceHeader h) || h.Version != Version)
        {
            return null;
        }

        var rest = bytes[Unsafe.SizeOf<SpliceHeader>()..];
        if ((ulong)(uint)h.ForServer + (uint)h.ForClient > (ulong)rest.Length)
        {
            return null;
        }

        // The kernel leaves descriptors out when the receiver has too many. Then the connection is lost.
        bool sockets = h.Kind is SpliceMessageKind.Offer or SpliceMessageKind.Returned && descriptors.Count == 2;
        if (!sockets)
        {
            descriptors.ForEach(static fd => DataSyscalls.close(fd));
        }

        return new SpliceMessage(h.Kind, h.Tag)
        {
            Reason = h.Reason, Flag = h.Flag, Settings = h.Settings, End = h.End, Ports = (h.FirstPort, h.LastPort),
            ForServer = rest[..h.ForServer].ToArray(), ForClient = rest.Slice(h.ForServer, h.ForClient).ToArray(),
            Entries = MemoryMarshal.Cast<byte, SpliceEntry>(rest[(h.ForServer + h.ForClient)..]).ToArray(),
            ClientFd = sockets ? descriptors[0] : -1, ServerFd = sockets ? descriptors[1] : -1,
        };
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct SpliceHeader(
        int Version, SpliceMessageKind Kind, UnprotectedReason Reason, bool Flag, ulong Tag, SpliceSettings Settings,
        SpliceEnd End,
        int FirstPort, int LastPort, int ForServer, int ForClient);
}
