using System.Net;
using System.Net.NetworkInformation;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Buoy.Cluster.Probes;
using Buoy.Network;

namespace Buoy.Drill;

/// <summary>How far a probe got, the worst first.</summary>
internal enum ProbeProgress
{
    Nothing,
    Connection,
    ServerError,
    Service,
}

/// <summary>A port that clients use, and how to probe it.</summary>
internal sealed record Frontend(
    string Name, IPEndPoint At, bool IsHttp = false, bool IsTls = false, bool NeedsProxyLine = false)
{
    /// <summary>Enough for one repeated SYN.</summary>
    public const int TimeoutMs = 2500;

    /// <summary>A TCP proxy without a server closes at once, so a connection that stays open so long has one.</summary>
    private const int OpenMs = 50;

    private const int LoopbackMs = 300;

    /// <summary>Its rules or its TLS settings can turn a probe away although clients are served.</summary>
    public bool MayRefuse { get; init; }

    /// <summary>Its only backend; null: rules choose one.</summary>
    public string? Backend { get; init; }

    /// <summary>
    /// Whether this node has both ends of a connection. A draining node does, unless its kernel passes its own
    /// programs on to the active node (address.md, "Programs on the nodes").
    /// </summary>
    public async Task<bool> IsServedLocally()
    {
        if (!IsLocal())
        {
            return false;
        }

        using var socket = new Socket(At.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        using var limit = new CancellationTokenSource(LoopbackMs);
        try
        {
            await socket.ConnectAsync(At, limit.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // This node would have answered by now.
            return false;
        }

        var client = (IPEndPoint)socket.LocalEndPoint!;
        return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections().Any(c =>
            c.LocalEndPoint.Port == At.Port && c.RemoteEndPoint.Port == client.Port
            && c.RemoteEndPoint.Address.MapToIPv6().Equals(client.Address.MapToIPv6()));
    }

    /// <summary>This node has the address, or a local route while it drains.</summary>
    public bool IsLocal()
    {
        const byte LocalRoute = 2;
        using var stack = new NetworkStack();
        return stack.RouteTo(At.Address)?.Kind == LocalRoute;
    }

    /// <summary>One request on a new connection.</summary>
    /// <param name="source">Null: the kernel chooses.</param>
    public async Task<(ProbeProgress ProbeProgress, string Text)> Probe(IPAddress? source)
    {
        using var limit = new CancellationTokenSource(TimeoutMs);
        using var socket = new Socket(At.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        var reach = ProbeProgress.Nothing;
        try
        {
            if (source?.AddressFamily == At.AddressFamily)
            {
                socket.Bind(new IPEndPoint(source, 0));
            }

            await socket.ConnectAsync(At, limit.Token);
            reach = ProbeProgress.Connection;
            await using var plain = new NetworkStream(socket);
            if (NeedsProxyLine)
            {
                await plain.WriteAsync("PROXY UNKNOWN\r\n"u8.ToArray(), limit.Token);
            }

            await using Stream stream = IsTls ? new SslStream(plain) : plain;
            if (stream is SslStream tls)
            {
                // It sends nothing secret, and knows no name that the certificate should have.
                await tls.AuthenticateAsClientAsync(ProbeTls.Unverified(""), limit.Token);
            }

            return IsHttp ? await Request(stream, limit.Token) : await StayOpen(stream);
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException
            or OperationCanceledException)
        {
            return (reach, e is OperationCanceledException ? "timed out" : e.GetBaseException().Message);
        }
    }

    private static async Task<(ProbeProgress, string)> StayOpen(Stream stream)
    {
        using var wait = new CancellationTokenSource(OpenMs);
        try
        {
            if (await stream.ReadAsync(new byte[1], wait.Token) > 0)
            {
                return (ProbeProgress.Service, "connected");
            }

            return (ProbeProgress.Connection, "closed at once");
        }
        catch (OperationCanceledException)
        {
            return (ProbeProgress.Service, "connected");
        }
    }

    private async Task<(ProbeProgress, string)> Request(Stream stream, CancellationToken limit)
    {
        await stream.WriteAsync(Encoding.ASCII.GetBytes(
            $"HEAD / HTTP/1.1\r\nHost: {At}\r\nUser-Agent: buoy-drill\r\nConnection: close\r\n\r\n"), limit);
        using var reader = new StreamReader(stream, Encoding.ASCII);
        string? line = await reader.ReadLineAsync(limit);
        if (line?.Split(' ') is [_, var code, ..] && int.TryParse(code, out int status))
        {
            return (status < 500 ? ProbeProgress.Service : ProbeProgress.ServerError, $"HTTP {status}");
        }

        return (ProbeProgress.Connection, "no HTTP response");
    }
}
