using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux.Netlink;

namespace Buoy.Linux.Sockets;

/// <summary>TCP entries of the kernel's connection tracking. Throws <see cref="LinuxException"/>.</summary>
public sealed class ConntrackTable : IDisposable
{
    private const string CountFile = "/proc/sys/net/netfilter/nf_conntrack_count";
    private const ushort Entry = 0x100, Get = 0x101, Remove = 0x102, Acknowledge = 4, Nested = 0x8000, NoEntry = 2;
    private const ushort Original = 1, Reply = 2, Addresses = 1, Protocol = 2, Number = 1, FromPort = 2, ToPort = 3;

    private readonly NetlinkSocket _socket = NetlinkSocket.OpenNetfilter();
    private readonly byte[] _buffer = new byte[4096];
    private bool _isRefused;

    /// <summary>
    /// Whether connection tracking is loaded. If not, a request would load the kernel modules on a node that does not
    /// need them.
    /// </summary>
    public static bool IsLoaded => File.Exists(CountFile);

    public static bool HasEntries => IsLoaded && File.ReadAllText(CountFile).Trim() != "0";

    /// <summary>Deletes a connection's entry, if it has one.</summary>
    public void Delete(IPEndPoint from, IPEndPoint to) =>
        _ = Request(Remove, Acknowledge, Original, from, to).Ask(_socket);

    /// <summary>Sets the time after which a connection's entry expires. Returns false if it has no entry.</summary>
    public bool Renew(IPEndPoint from, IPEndPoint to, ushort seconds)
    {
        const ushort timeout = 7;
        return Request(Entry, Acknowledge, Original, from, to)
            .Attribute(timeout, [0, 0, (byte)(seconds >> 8), (byte)seconds]).Ask(_socket) == 0;
    }

    /// <summary>
    /// Returns the port that a socket's client connected to before NAT, or null if there is no such entry.
    /// </summary>
    public ushort? OriginalPort(IPEndPoint local, IPEndPoint client)
    {
        if (_isRefused)
        {
            return null;
        }

        _socket.Send(Request(Get, 0, Reply, local, client).Finish());
        ReadOnlySpan<byte> response = _buffer.AsSpan(0, Math.Max(0, _socket.Receive(_buffer)));
        var ports = NetlinkFrame.Next(ref response, out var frame) && frame.Type == Entry
            ? NetlinkFrame.Attribute(NetlinkFrame.Attribute(frame.Body[4..], Original), Protocol) : [];

        // Without nf_conntrack_netlink each request would run modprobe.
        _isRefused = frame.Errno is not (null or NoEntry);
        if (!NetlinkFrame.Attribute(ports, FromPort).SequenceEqual(PortOf(client)))
        {
            return null;
        }

        return BinaryPrimitives.ReadUInt16BigEndian(NetlinkFrame.Attribute(ports, ToPort));
    }

    public void Dispose() => _socket.Dispose();

    private static byte[] PortOf(IPEndPoint end) => [(byte)(end.Port >> 8), (byte)end.Port];

    private static NetlinkWriter Request(ushort command, ushort flags, ushort direction, IPEndPoint from, IPEndPoint to)
    {
        bool v4 = from.AddressFamily == AddressFamily.InterNetwork;
        var r = new NetlinkWriter(
            command, flags, 0, [(byte)(v4 ? DataSyscalls.AF_INET : DataSyscalls.AF_INET6), 0, 0, 0]);
        int tuple = r.Open((ushort)(direction | Nested)), part = r.Open(Addresses | Nested);
        ushort sourceAttribute = (ushort)(v4 ? 1 : 3);
        ushort destinationAttribute = (ushort)(v4 ? 2 : 4);
        r.Attribute(sourceAttribute, from.Address.GetAddressBytes())
            .Attribute(destinationAttribute, to.Address.GetAddressBytes()).Close(part);
        part = r.Open(Protocol | Nested);
        r.Attribute(Number, [DataSyscalls.IPPROTO_TCP]).Attribute(FromPort, PortOf(from))
            .Attribute(ToPort, PortOf(to)).Close(part);
        r.Close(tuple);
        return r;
    }
}
