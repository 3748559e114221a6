using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Membership.Qnetd;

namespace Buoy.Features.Witness;

/// <summary>The witness's TCP port: real corosync-qdevice clients, served by a <see cref="QnetdServer"/>.</summary>
internal sealed class QnetdListener : IDisposable
{
    private const int MaxClients = 4096;
    private readonly EventLoop _loop;
    private readonly QnetdServer _server;
    private readonly QnetdCertificates? _certificates;
    private readonly TcpListener _listener;
    private readonly Dictionary<int, QnetdConnection> _connections = [];
    private EventLoop.LoopTimer? _timer;
    private int _next;

    /// <summary>Starts listening. Throws <see cref="SocketException"/> if the port is in use.</summary>
    public QnetdListener(EventLoop loop, ushort port, QnetdCertificates? certificates, bool requiresTls)
    {
        _loop = loop;
        _certificates = certificates;
        _server = new QnetdServer(certificates is not null, requiresTls);
        DescriptorBudget.Raise();
        _listener = TcpListener.Create(port);
        _listener.Start();
        _ = Accept();
    }

    /// <summary>Returns the text that corosync-qnetd-tool prints.</summary>
    /// <param name="query">
    /// Up to three words: "list" or "status", then "verbose" or "brief", then an optional cluster name.
    /// </param>
    public string RespondToTool(string query)
    {
        string[] words = query.Split(' ', 3);
        bool verbose = words.Length > 1 && words[1] == "verbose";
        if (words[0] == "list")
        {
            return QnetdText.List(_server.Clients, words.Length > 2 ? words[2] : "", verbose);
        }

        return QnetdText.Status(_server.Clients, $"*:{((IPEndPoint)_listener.LocalEndpoint).Port}",
            _certificates is null ? "Unsupported" : "Required (client certificate required)", verbose);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
        _listener.Dispose();
        foreach (var connection in _connections.Values)
        {
            connection.Dispose();
        }
    }

    private async Task Accept()
    {
        while (true)
        {
            Socket socket;
            try
            {
                socket = await _listener.AcceptSocketAsync();
            }
            catch (SocketException)
            {
                await Task.Delay(EventLoop.AcceptPauseMs);
                continue;
            }
            catch (InvalidOperationException)
            {
                // The listener is closed.
                return;
            }

            _loop.Post(() => Serve(socket));
        }
    }

    private void Serve(Socket socket)
    {
        if (_connections.Count == MaxClients || DescriptorBudget.IsEssential((int)socket.Handle))
        {
            socket.Dispose();
            return;
        }

        socket.NoDelay = true;
        int id = ++_next;
        var from = (IPEndPoint)socket.RemoteEndPoint!;
        var ip = from.Address.IsIPv4MappedToIPv6 ? from.Address.MapToIPv4() : from.Address;
        var connection = new QnetdConnection(_loop, socket, s => _certificates!.Accept(s))
        {
            Received = m => ApplyEffects(_server.OnMessage(id, m, EventLoop.Now)),
            Secured = name => ApplyEffects(_server.OnSecured(id, name)),
            Closed = _ =>
            {
                _connections.Remove(id);
                ApplyEffects(_server.OnClosed(id));
            },
        };
        _connections[id] = connection;
        _server.OnConnected(id, $"{(from.Address.IsIPv4MappedToIPv6 ? "::ffff:" : "")}{ip}:{from.Port}", EventLoop.Now);
        connection.Begin();
        Rearm();
    }

    private void ApplyEffects(IReadOnlyList<QnetdEffect> effects)
    {
        foreach (var effect in effects)
        {
            if (!_connections.TryGetValue(effect.Client, out var connection))
            {
                continue;
            }

            Action carry = effect switch
            {
                QnetdSend s => () => connection.Send(s.Message),
                QnetdSecure => () => connection.Secure(),
                QnetdClose c => () => Close(c),
            };
            carry();
        }

        Rearm();
    }

    private void Close(QnetdClose close)
    {
        Console.Error.WriteLine($"buoy witness: closed a node's connection: {close.Why}");
        _connections.Remove(close.Client, out var connection);
        connection?.Dispose();
    }

    private void Rearm()
    {
        _timer?.Cancel();
        if (_server.NextAt == long.MaxValue)
        {
            _timer = null;
            return;
        }

        _timer = _loop.Schedule(
            Math.Max(0, _server.NextAt - EventLoop.Now), () => ApplyEffects(_server.OnTime(EventLoop.Now)));
    }
}
