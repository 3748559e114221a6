using System.Net;
using System.Net.Sockets;

namespace Buoy.Splice.Tests;

/// <summary>Clients on one host, and an echo server on another.</summary>
internal sealed class World : IDisposable
{
    private readonly SegmentHost _clients = new(1), _server = new(21);
    private readonly Socket _listener;
    private int _served;

    /// <summary>Connections whose client has ended them properly.</summary>
    public int Served => Volatile.Read(ref _served);

    /// <summary>Reset: the server keeps its half open after a client's FIN.</summary>
    public ManualResetEventSlim MayClose { get; } = new(true);

    public World()
    {
        _listener = _server.Do(() =>
        {
            var listener = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream,
                ProtocolType.Tcp) { DualMode = true };
            listener.Bind(new IPEndPoint(IPAddress.IPv6Any, SplicedNode.ServerPort));
            listener.Listen(512);
            return listener;
        });
        new Thread(Serve) { IsBackground = true }.Start();
    }

    public Client Connect(bool six = false) => new(_clients.Do(() =>
    {
        var front = IPAddress.Parse(six ? SplicedNode.Front6 : SplicedNode.Front);
        var socket = new Socket(front.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true,
            ReceiveTimeout = 60_000 };
        socket.Connect(new IPEndPoint(front, SplicedNode.Port));
        return socket;
    }));

    /// <summary>So many clients, over both protocols, each of which has exchanged 1000 bytes.</summary>
    public List<Client> Talk(int count) => [.. Enumerable.Range(0, count).Select(i =>
    {
        var client = Connect(six: i % 2 == 1);
        client.Ask(1, 1000);
        return client;
    })];

    /// <summary>As an announcement of the new holder makes them do.</summary>
    public void ForgetNeighbours()
    {
        _clients.Do(() => NetNamespace.Ip("neigh flush dev eth0"));
        _server.Do(() => NetNamespace.Ip("neigh flush dev eth0"));
    }

    /// <summary>So many of a hundred packets do not arrive at the client or the server.</summary>
    public void Lose(int percent)
    {
        foreach (var host in percent == 0 ? [] : new[] { _clients, _server })
        {
            host.Do(() => Loss.Begin(SplicedNode.LinkOf("eth0"), percent));
        }
    }

    public void Dispose()
    {
        MayClose.Set();
        _listener.Dispose();
        _clients.Dispose();
        _server.Dispose();
    }

    private void Serve()
    {
        try
        {
            while (true)
            {
                var socket = _listener.Accept();
                socket.NoDelay = true;
                new Thread(() => Echo(socket), 128 * 1024) { IsBackground = true }.Start();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private void Echo(Socket socket)
    {
        using (socket)
        {
            byte[] buffer = new byte[32768];
            try
            {
                int n;
                while ((n = socket.Receive(buffer)) > 0)
                {
                    for (int sent = 0; sent < n;)
                    {
                        sent += socket.Send(buffer, sent, n - sent, SocketFlags.None);
                    }
                }

                _ = Interlocked.Increment(ref _served);
                MayClose.Wait();
            }
            catch (SocketException)
            {
                // The client sees it.
            }
        }
    }
}
