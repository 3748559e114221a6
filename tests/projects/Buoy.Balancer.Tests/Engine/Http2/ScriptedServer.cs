using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>
/// A balancer with an HTTP/2 server that the test itself plays, frame by frame, so that the order of events is fixed.
/// </summary>
internal sealed class ScriptedServer : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<IDisposable> _open = [];

    public ScriptedServer(
        Func<ProxyConfig, ProxyConfig>? backend = null, Func<ServerConfig, ServerConfig>? server = null)
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen(16);
        Balancer = new Harness(
            [((IPEndPoint)_listener.LocalEndPoint!).Port], ProxyMode.Http, backend: backend,
            server: s => (server?.Invoke(s) ?? s) with { Protocol = "h2", PoolPurgeDelay = 120_000 });
    }

    public Harness Balancer { get; }

    public Http2Client Client(params string[] lines) => Keep(new Http2Client(Balancer.Connect())).Send(lines);

    public Socket Http1Client(string request)
    {
        var socket = Keep(Balancer.Connect());
        socket.Send(System.Text.Encoding.Latin1.GetBytes(request));
        return socket;
    }

    /// <summary>The balancer's next connection, once the headers of its first request have arrived.</summary>
    /// <param name="settings">The server's first frame; null = it sends none yet.</param>
    /// <param name="takes">It opens its windows for what it reads.</param>
    public Http2Client Accept(string? settings = "SETTINGS", bool takes = false)
    {
        Assert.True(_listener.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead), "no connection arrived");
        var socket = _listener.Accept();
        (socket.NoDelay, socket.ReceiveTimeout) = (true, 30_000);
        var peer = Keep(new Http2Client(socket, null) { Takes = takes });
        _ = Harness.ReadExactly(socket, 24);
        peer.Send(settings is null ? [] : [settings, "SETTINGS ACK"]);
        peer.ReadUntil(() => peer[1].Heads.Count > 0);
        return peer;
    }

    private T Keep<T>(T connection)
        where T : IDisposable
    {
        _open.Add(connection);
        return connection;
    }

    public void Dispose()
    {
        _open.ForEach(static connection => connection.Dispose());
        Balancer.Dispose();
        _listener.Dispose();
    }
}
