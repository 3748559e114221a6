using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Buoy.Features.Web;

/// <param name="Path">The target without its query.</param>
/// <param name="Headers">The header values by name. Names are case-insensitive.</param>
internal sealed record WebRequest(string Method, string Path, IReadOnlyDictionary<string, string> Headers)
{
    /// <summary>The address that the client has connected to.</summary>
    public IPAddress? Destination { get; init; }
}

/// <param name="Status">The status code and reason phrase, such as "200 OK".</param>
/// <param name="Headers">Additional header lines, each ending in CRLF.</param>
internal sealed record WebReply(string Status, string Body, string Type = "text/plain", string Headers = "");

/// <summary>
/// The HTTP server for the console and the metrics. Each connection carries one request without a body. Requests are
/// read concurrently, since browsers open connections that they never use, but are handled one at a time. At most 64
/// clients are connected: if another arrives, the oldest one without a complete request is closed.
/// </summary>
internal sealed class WebServer : IDisposable
{
    private const int MaxHeaderBytes = 32768, MaxClients = 64;

    /// <summary>The time a client has to send its request, and again to receive the response.</summary>
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(5);

    private readonly Socket _listener;
    private readonly SemaphoreSlim _clientSlots = new(MaxClients), _handlerLock = new(1);

    /// <summary>Clients whose request is not complete, the oldest first.</summary>
    private readonly List<Socket> _pending = [];
    private long _loggedAt = long.MinValue / 2;

    /// <summary>Starts listening. Throws <see cref="SocketException"/> if that fails.</summary>
    public WebServer(IPEndPoint at)
    {
        if (at.Address.Equals(IPAddress.IPv6Any) && !Socket.OSSupportsIPv6)
        {
            at = new IPEndPoint(IPAddress.Any, at.Port);
        }

        _listener = new Socket(at.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (at.Address.Equals(IPAddress.IPv6Any))
        {
            _listener.DualMode = true;
        }

        _listener.Bind(at);
        _listener.Listen();
    }

    /// <summary>Serves until it is disposed.</summary>
    public void Run(Func<WebRequest, WebReply> reply)
    {
        while (!_listener.SafeHandle.IsClosed)
        {
            try
            {
                var client = _listener.Accept();
                if (!_clientSlots.Wait(0))
                {
                    CloseOldestPending();
                    _clientSlots.Wait();
                }

                _ = Serve(client, reply);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // No descriptor is free, or the client went away before it was accepted.
                Thread.Sleep(Linux.EventLoop.AcceptPauseMs);
            }
        }
    }

    public void Dispose() => _listener.Dispose();

    private void CloseOldestPending()
    {
        const int logIntervalMs = 60_000;
        lock (_pending)
        {
            if (_pending.Count == 0)
            {
                return;
            }

            _pending[0].Dispose();
            _pending.RemoveAt(0);
        }

        if (Environment.TickCount64 - _loggedAt >= logIntervalMs)
        {
            _loggedAt = Environment.TickCount64;
            Console.Error.WriteLine($"buoy: {MaxClients} clients are connected: silent ones are closed");
        }
    }

    private void SetPending(Socket client, bool isSilent)
    {
        lock (_pending)
        {
            _ = _pending.Remove(client);
            if (isSilent)
            {
                _pending.Add(client);
            }
        }
    }

    private async Task Serve(Socket client, Func<WebRequest, WebReply> response)
    {
        try
        {
            using var stream = new NetworkStream(client, ownsSocket: true);
            SetPending(client, true);
            var request = await Read(stream);
            SetPending(client, false);
            var reply = request is null ? new("400 Bad Request", "expected a request of HTTP/1.1\n")
                : await HandleExclusively(request with { Destination = DestinationOf(client) }, response);
            string head = $"HTTP/1.1 {reply.Status}\r\nContent-Type: {reply.Type}\r\n"
                + $"Content-Length: {Encoding.UTF8.GetByteCount(reply.Body)}\r\n{reply.Headers}"
                + "Connection: close\r\n\r\n";
            using var limit = new CancellationTokenSource(ClientTimeout);
            await stream.WriteAsync(
                Encoding.UTF8.GetBytes(request?.Method == "HEAD" ? head : head + reply.Body), limit.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client went away, or sent nothing.
        }
        finally
        {
            SetPending(client, false);
            _clientSlots.Release();
        }
    }

    private static IPAddress DestinationOf(Socket client)
    {
        var address = ((IPEndPoint)client.LocalEndPoint!).Address;
        return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : new IPAddress(address.GetAddressBytes());
    }

    private async Task<WebReply> HandleExclusively(WebRequest request, Func<WebRequest, WebReply> reply)
    {
        await _handlerLock.WaitAsync();
        try
        {
            return reply(request);
        }
        catch (Exception e)
        {
            // Nobody awaits this task: the fault would go unseen.
            Console.Error.WriteLine($"buoy: internal error while handling a request: {e}");
            return new("500 Internal Server Error", "internal error; the log has the details\n");
        }
        finally
        {
            _handlerLock.Release();
        }
    }

    private static async Task<WebRequest?> Read(NetworkStream stream)
    {
        using var limit = new CancellationTokenSource(ClientTimeout);
        byte[] buffer = new byte[MaxHeaderBytes];
        for (int have = 0; have < buffer.Length;)
        {
            have += await stream.ReadAtLeastAsync(buffer.AsMemory(have), 1, true, limit.Token);
            int end = buffer.AsSpan(0, have).IndexOf("\r\n\r\n"u8);
            if (end >= 0)
            {
                return Parse(Encoding.Latin1.GetString(buffer, 0, end).Split("\r\n"));
            }
        }

        return null;
    }

    private static WebRequest? Parse(string[] lines)
    {
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (string line in lines.Skip(1))
        {
            if (line.Split(':', 2) is not [var name, var value])
            {
                return null;
            }

            headers[name] = value.Trim();
        }

        if (lines[0].Split(' ') is not [var method, var target, _])
        {
            return null;
        }

        return new(method, target.Split('?')[0], headers);
    }
}
