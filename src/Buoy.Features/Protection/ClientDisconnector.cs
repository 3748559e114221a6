using System.Globalization;
using System.Net;
using System.Text;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>
/// Closes some clients' TCP connections to the floating IPs, on all members. A firewall rule on the active node reaches
/// neither protected connections nor those that drain on another node.
/// </summary>
/// <param name="own">This node's ID.</param>
/// <param name="send">Multicasts a message on the ring.</param>
internal sealed class ClientDisconnector(
    EventLoop loop, uint own, Func<SpliceService?> service, Func<IReadOnlyCollection<IPAddress>> floating,
    Action<byte[]> send, Action<string> log) : IDisposable
{
    /// <summary>A message's second byte. The third is zero, which no record begins with.</summary>
    public const byte Kind = 6;

    private const int TimeoutMs = 5000;
    private const string Close = "close", Closed = "closed", Failed = "failed";
    private readonly Dictionary<string, Action<uint, (bool IsDone, string Text)>> _asked = [];
    private Task _work = Task.CompletedTask;
    private volatile bool _isDisposed;

    /// <summary>Raised on every member when a request to disconnect clients is delivered.</summary>
    public event Action<IPNetwork>? Requested;

    /// <summary>Responds when all members have closed the connections, or after five seconds.</summary>
    public void Ask(
        ControlRequest request, IEnumerable<uint> members, Func<uint, string> name, Action<ControlResponse> respond)
    {
        string? text = request.Arguments.GetValueOrDefault("clients");
        if (!IPNetwork.TryParse(text, out var clients))
        {
            respond(new ControlResponse(ControlStatus.Usage, "", $"clients is '{text}', expected ADDRESS/LENGTH"));
            return;
        }

        string id = Guid.NewGuid().ToString("N");
        HashSet<uint> missing = [own, .. members];
        var results = missing.ToDictionary(static node => node, static _ =>
            (IsDone: false, Text: $"no response in {TimeoutMs / 1000} s"));
        var timer = loop.Schedule(TimeoutMs, Finish);
        _asked[id] = (node, result) =>
        {
            results[node] = result;
            if (missing.Remove(node) && missing.Count == 0)
            {
                timer.Cancel();
                Finish();
            }
        };
        Send(Close, id, $"{clients}");

        void Finish()
        {
            _ = _asked.Remove(id);
            string lines = string.Join('\n', results.OrderBy(static r => r.Key)
                .Select(r => $"{name(r.Key)}: {r.Value.Text}"));
            if (results.Values.All(static r => r.IsDone))
            {
                respond(new ControlResponse(ControlStatus.Ok, lines));
            }
            else
            {
                respond(new ControlResponse(ControlStatus.Error, "", $"some connections may still be open\n{lines}"));
            }
        }
    }

    /// <summary>Handles a request or a result, including this node's own.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        switch (message is [_, _, 0, .. var body] ? Encoding.UTF8.GetString(body).Split(' ', 3) : [])
        {
            case [Close, var id, var text] when IPNetwork.TryParse(text, out var clients):
                Requested?.Invoke(clients);

                // A walk through all sockets must not hold up the loop.
                HashSet<IPAddress> addresses = [.. floating()];
                _work = _work.ContinueWith(_ => Work(id, clients, addresses), TaskScheduler.Default);
                break;
            case [Closed, var id, var count]:
                _asked.GetValueOrDefault(id)?.Invoke(sender, (true, $"{count} closed"));
                break;
            case [Failed, var id, var why]:
                _asked.GetValueOrDefault(id)?.Invoke(sender, (false, why));
                break;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _isDisposed = true;

    private static (int Count, string? Failure) CloseSockets(IPNetwork clients, HashSet<IPAddress> addresses)
    {
        try
        {
            // The client's host may be a server too. Connections to that server also use a floating IP, but belong to
            // other clients.
            using var table = new SocketTable();
            var ports = table.ListenersByInode().Values.Select(static l => l.EndPoint.Port).ToHashSet();
            var meant = table.With(clients).FindAll(s => addresses.Contains(s.Own.Address)
                && (s.Own.Port is < PortPartition.First or > PortPartition.Last || ports.Contains(s.Own.Port)));

            // Not every kernel has SOCK_DESTROY.
            var left = meant.Where(s => !table.Reset(s.Socket) && s.Socket.Inode != 0)
                .Select(static s => s.Socket.Inode).ToHashSet();
            if (left.Count > 0)
            {
                left.ExceptWith(ForeignSocket.ShutDown(left));
                left.IntersectWith(table.With(clients).Select(static s => s.Socket.Inode));
            }

            return (meant.Count, left.Count == 0 ? null : $"the kernel refuses to close {left.Count} sockets");
        }
        catch (LinuxException e)
        {
            return (0, $"cannot list the sockets: {e.Message}");
        }
    }

    /// <summary>
    /// Closes the kernel's sockets first and the spliced connections second, so that a connection that is handed over
    /// to splicing meanwhile is not missed.
    /// </summary>
    private void Work(string id, IPNetwork clients, HashSet<IPAddress> addresses)
    {
        var (sockets, failure) = CloseSockets(clients, addresses);
        Post(() =>
        {
            if (service() is { } splices)
            {
                splices.Disconnect(clients, spliced => Post(() => Report(sockets + spliced)));
            }
            else
            {
                Report(sockets);
            }
        });

        void Report(int count)
        {
            if (count > 0 || failure is not null)
            {
                log($"buoy disconnect {clients}: {failure ?? $"{count} closed"}");
            }

            Send(failure is null ? Closed : Failed, id, failure ?? count.ToString(CultureInfo.InvariantCulture));
        }
    }

    private void Post(Action action)
    {
        if (!_isDisposed)
        {
            loop.Post(action);
        }
    }

    private void Send(string verb, string id, string text) =>
        send([SpliceHost.KindByte, Kind, 0, .. Encoding.UTF8.GetBytes($"{verb} {id} {text}")]);
}
