using System.Net;
using System.Net.NetworkInformation;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Buoy.Features.Probes;
using Buoy.Network;

namespace Buoy.Features.Drill;

/// <summary>How far a probe got, ordered from worst to best.</summary>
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
    /// <summary>The time limit of a probe. It allows for one retransmitted SYN.</summary>
    public const int TimeoutMs = 2500;

    /// <summary>
    /// A TCP proxy without a server closes at once, so a connection that stays open for this long has a server.
    /// </summary>
    private const int OpenMs = 50;

    private const int LoopbackMs = 300;

    /// <summary>Whether its rules or TLS settings can reject a probe although clients are served.</summary>
    public bool MayRefuse { get; init; }

    /// <summary>Its only backend, or null if rules choose the backend.</summary>
    public string? Backend { get; init; }

    /// <summary>
    /// Returns whether a connection from this node to the frontend is accepted by this node itself. That is so on a
    /// draining node, unless its kernel forwards the connections of local programs to the active node (address.md,
    /// "Programs on the nodes").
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

    /// <summary>Returns whether this node has the address, or has a local route for it while it drains.</summary>
    public bool IsLocal()
    {
        const byte LocalRoute = 2;
        using var stack = new NetworkStack();
        return stack.RouteTo(At.Address)?.Kind == LocalRoute;
    }

    /// <summary>One request on a new connection.</summary>
    /// <param name="source">The source address, or null to let the kernel choose.</param>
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
                // The certificate is not verified: the probe sends nothing secret, and does not know which name to
                // expect.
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
