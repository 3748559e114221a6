using System.Buffers.Binary;
using System.Net;
using Buoy.Balancer.Engine.Io;

namespace Buoy.Balancer.Logging;

/// <summary>An IP address and a port. Unlike <see cref="IPEndPoint"/> it needs no heap.</summary>
public readonly unsafe struct LogAddress
{
    internal readonly SocketAddressBytes Raw;

    public LogAddress(IPAddress address, int port)
    {
        SocketAddressBytes raw;
        _ = Sockets.Write(address, port, &raw);
        Raw = raw;
    }

    private LogAddress(in SocketAddressBytes raw) => Raw = raw;

    public int Port
    {
        get
        {
            var raw = Raw;
            return BinaryPrimitives.ReadUInt16BigEndian(new((byte*)&raw + 2, 2));
        }
    }

    /// <summary>Returns null for a Unix socket address or an empty address.</summary>
    internal static LogAddress? Of(SocketAddressBytes raw) => Sockets.Bytes(&raw).IsEmpty ? null : new LogAddress(raw);

    /// <summary>Returns the local or the remote address of a socket.</summary>
    internal static LogAddress? Of(int fd, bool remote)
    {
        SocketAddressBytes raw = default;
        uint length = (uint)sizeof(SocketAddressBytes);
        var result = remote
            ? Linux.DataSyscalls.getpeername(fd, &raw, &length)
            : Linux.DataSyscalls.getsockname(fd, &raw, &length);
        if (result != 0)
        {
            return null;
        }

        return Of(raw);
    }

    /// <summary>Where a socket has tried to connect. Unlike getpeername, SO_PEERNAME needs no connection.</summary>
    internal static LogAddress? TargetOf(int fd)
    {
        const int PeerName = 28;
        SocketAddressBytes raw = default;
        uint length = (uint)sizeof(SocketAddressBytes);
        if (Linux.DataSyscalls.getsockname(fd, &raw, &length) == 0 && Of(raw) is not null
            && Linux.DataSyscalls.getsockopt(fd, Linux.DataSyscalls.SOL_SOCKET, PeerName, &raw, &length) == 0)
        {
            return Of(raw);
        }

        return null;
    }

    /// <summary>Writes the address without the port.</summary>
    internal void Write(ref LogText into, LogFlags flags)
    {
        var raw = Raw;
        var bytes = Sockets.Bytes(&raw);
        if ((flags & LogFlags.Hex) == 0)
        {
            Span<byte> text = stackalloc byte[Language.AddressText.MaxLength];
            into.Add(text[..Language.AddressText.Write(bytes, text)]);
            return;
        }

        foreach (byte b in bytes)
        {
            into.AddHex(b, 2);
        }
    }

    public override string? ToString()
    {
        var raw = Raw;
        return Sockets.Read(&raw)?.ToString();
    }
}
