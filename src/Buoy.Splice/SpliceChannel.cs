using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>What a balancer and the node's daemon say about spliced connections.</summary>
public enum SpliceMessageKind : byte
{
    /// <summary>Balancer: here are the two sockets of a connection that only passes bytes.</summary>
    Offer = 1,

    /// <summary>Balancer: close it.</summary>
    Close,

    /// <summary>Daemon: here are the sockets again, it cannot go on without them.</summary>
    Returned,

    /// <summary>Daemon: count this connection, which another balancer has accepted.</summary>
    Adopt,

    /// <summary>Daemon: it is over for you. Its port stays taken until <see cref="Port"/> says otherwise.</summary>
    Ended,

    /// <summary>Daemon: these connections may be offered.</summary>
    Fronts,

    /// <summary>Daemon: a connection has this port, or has it no more.</summary>
    Port,

    /// <summary>Balancer: it listens at these addresses and ports, and adopts their connections.</summary>
    Serving,

    /// <summary>Balancer: it was stopped.</summary>
    Leaving,

    /// <summary>Daemon: why are your connections unprotected? Balancer: so many for each address and reason.</summary>
    Census,

    /// <summary>Balancer: each <see cref="BackendFinding"/>. Releases up to 0.5.0 neither send nor read it.</summary>
    Findings,
}

/// <summary>One message. Its word says which fields count.</summary>
public sealed record SpliceMessage(SpliceMessageKind Kind, ulong Tag = 0)
{
    /// <summary>Set in the tags of adopted connections, which the daemon makes; never in a balancer's.</summary>
    public const ulong Adopted = 1ul << 63;

    public SpliceSettings Settings { get; init; }

    /// <summary>The bytes so far; and how it ended, if it has.</summary>
    public SpliceEnd End { get; init; }

    public UnprotectedReason Reason { get; init; }

    /// <summary>A source port; of <see cref="SpliceMessageKind.Fronts"/> the first and the last.</summary>
    public (int First, int Last) Ports { get; init; }

    /// <summary>The port is taken; hand-overs are paused.</summary>
    public bool Flag { get; init; }

    public SpliceEntry[] Entries { get; init; } = [];

    /// <summary>Of an offer or a port: server and source address. Release 0.2.0 neither sends nor reads them.</summary>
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

    /// <summary>
    /// Of <see cref="SpliceMessageKind.Fronts"/>: this daemon names the <see cref="Path"/> of each port.
    /// </summary>
    public bool NamesPaths => Tag == 1;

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

        /// <summary>Release 0.2.0 neither sends nor reads it.</summary>
        Elsewhere,

        /// <summary>The number is a prefix length. Releases up to 0.4.0 neither send nor read it.</summary>
        Encrypted,

        /// <summary>For a balancer up to 0.4.0 such an address has no protection.</summary>
        Kubernetes,
    }

    /// <summary>What a <see cref="SpliceMessageKind.Fronts"/> says.</summary>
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

    /// <summary>The message that tells of them.</summary>
    public static SpliceMessage Of(ProtectionScope f) => new(SpliceMessageKind.Fronts, Tag: 1)
    {
        Ports = (f.FirstPort, f.LastPort), Flag = f.Paused,
        Entries =
        [
            .. f.Addresses.Select(a => new SpliceEntry(WireAddress.Of(a), 0,
                (int)(f.Kubernetes.Contains(a)
                    ? SpliceUse.Kubernetes : f.Auto.Contains(a) ? SpliceUse.Auto : SpliceUse.On))),
            .. f.Nodes.Select(static a => new SpliceEntry(WireAddress.Of(a), 0, (int)SpliceUse.Node)),
            .. f.Shared.Select(static a => new SpliceEntry(WireAddress.Of(a), 0, (int)SpliceUse.Shared)),
            .. f.Elsewhere.Select(static a => new SpliceEntry(WireAddress.Of(a), 0, (int)SpliceUse.Elsewhere)),
            .. f.Encrypted.Select(static n =>
                new SpliceEntry(WireAddress.Of(n.BaseAddress), n.PrefixLength, (int)SpliceUse.Encrypted)),
        ],
    };
}

/// <summary>An address in a message.</summary>
/// <param name="Address">The address.</param>
/// <param name="Number">Its port, or a count of connections.</param>
/// <param name="Kind">Its use, or their reason.</param>
public readonly record struct SpliceEntry(WireAddress Address, int Number, int Kind = 0)
{
    private static readonly WireAddress AnyIPv4 = WireAddress.Of(System.Net.IPAddress.Any);

    /// <summary>Whether a listener at this address and port gets the connections to that one.</summary>
    public bool Accepts(Endpoint front) => Number == front.Port
        && (Address == front.Address || Address == default || (Address == AnyIPv4 && front.Address.IsIPv4));
}

/// <summary>
/// The socket between a balancer and its node's daemon (SOCK_SEQPACKET): each message whole or not at all, from any
/// thread. The balancer listens, so that a new daemon can connect; it gets the listener when it is started.
/// </summary>
public static class SpliceChannel
{
    /// <summary>Room for any message.</summary>
    public const int BufferBytes = 1 << 18;

    /// <summary>A balancer may be older or newer than its daemon. Messages of another version are not read.</summary>
    private const int Version = 2;

    /// <summary>Sends one. Returns 0 or an errno(3); <see cref="SpliceOutbox"/> waits for room.</summary>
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
    /// The next message; null: none now. <paramref name="closed"/>: there will be none, the other end is gone.
    /// </summary>
    public static SpliceMessage? Receive(int channel, byte[] buffer, out bool closed)
    {
        closed = false;
        var descriptors = new List<int>(2);
        while (true)
        {
            // A peer that left messages unread is reported once, before its own last messages.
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
