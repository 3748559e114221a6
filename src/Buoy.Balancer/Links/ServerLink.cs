using System.Net;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Links;

/// <summary>The <c>server</c> line of a peer, a log server or a nameserver.</summary>
/// <param name="Address">Null for a Unix socket, or while a name has no address.</param>
public sealed record ServerLink(IPEndPoint? Address)
{
    public string? UnixPath { get; init; }
    public NetworkNamespace? Namespace { get; init; }
    public SourceBinding? Source { get; init; }
    public int? TcpUserTimeout { get; init; }
    public LinkTls? Tls { get; init; }

    /// <summary>The version of the PROXY header to send to the server, or 0 for none.</summary>
    public int SendProxy { get; init; }

    /// <summary>Begins to connect. Returns null if that fails at once.</summary>
    internal unsafe LinkStream? Connect()
    {
        int fd = -1;
        if (Address is not null)
        {
            fd = ControlSocket.ConnectTcp(Address, Namespace, Source, out _);
        }
        else if (UnixPath is not null)
        {
            fd = ControlSocket.ConnectUnix(ByteText.ToSystem(UnixPath));
        }

        if (fd >= 0 && TcpUserTimeout is { } ms)
        {
            _ = DataSyscalls.setsockopt(fd, DataSyscalls.IPPROTO_TCP, DataSyscalls.TCP_USER_TIMEOUT, &ms, sizeof(int));
        }

        // The connection is the balancer's own, so the header names no client.
        ReadOnlySpan<byte> header = SendProxy switch
        {
            0 => [],
            1 => "PROXY UNKNOWN\r\n"u8,
            _ => "\r\n\r\n\0\r\nQUIT\n \0\0\0"u8,
        };
        return fd < 0 ? null : new LinkStream(fd, Tls, header);
    }
}
