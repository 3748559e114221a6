using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Logging;

/// <summary>
/// Runs the log-forward sections (configuration manual 3.10). It receives messages over UDP and TCP (both framings of
/// RFC 6587) and passes them to <paramref name="sink"/>. Each listener and each connection has a thread. Messages are
/// dropped rather than waited for.
/// </summary>
internal sealed class LogForwarder(
    IReadOnlyList<LogForwardConfig> sections, Action<int, SyslogMessage> sink, Action<Exception> fault)
    : IDisposable
{
    private const int MaxMessage = 65536;
    private const int Backlog = 4096;
    private readonly List<(Socket Socket, int Section, ListenerConfig Bind)> _listeners = [];
    private readonly HashSet<int> _connections = [];
    private readonly SemaphoreSlim[] _places =
        [.. sections.Select(static s => new SemaphoreSlim(s.MaxConn > 0 ? s.MaxConn : int.MaxValue))];

    /// <summary>Returns the addresses of the connected TCP senders.</summary>
    public IPEndPoint?[] Senders()
    {
        lock (_connections)
        {
            return [.. _connections.Select(ControlSocket.RemoteEndPoint)];
        }
    }

    /// <summary>Binds all listeners. Yields an error message for each address that cannot be bound.</summary>
    public IEnumerable<string> Open()
    {
        for (int i = 0; i < sections.Count; i++)
        {
            var section = sections[i];
            foreach (var (listen, stream) in section.Datagrams.Select(d => (d, false))
                .Concat(section.Streams.Select(s => (s, true))))
            {
                int fd = ListenerSocket.Open(listen, stream ? Backlog : null, out string error);
                if (fd < 0)
                {
                    yield return $"log-forward '{section.Name}': {error}";
                    continue;
                }

                // Each listener has its own thread, so the socket is made blocking.
                _ = DataSyscalls.fcntl(fd, DataSyscalls.F_SETFL, 0);
                _listeners.Add((new Socket(new SafeSocketHandle(fd, ownsHandle: true)), i, listen));
            }
        }
    }

    public void Start()
    {
        foreach (var (socket, section, bind) in _listeners)
        {
            Run(socket.SocketType == SocketType.Stream ? () => Accept(socket, section, bind)
                : () => Receive(socket, section));
        }
    }

    /// <summary>Closes the listeners, so that new senders reach the new process during a reload.</summary>
    public void StopListening()
    {
        foreach (var (socket, _, bind) in _listeners)
        {
            // An inherited listener is shared with other processes and cannot be shut down. The thread that accepts on
            // it runs until the process exits.
            if (bind.Fd is null)
            {
                socket.Dispose();
            }
        }
    }

    public void Dispose()
    {
        StopListening();
        lock (_connections)
        {
            foreach (int fd in _connections)
            {
                _ = DataSyscalls.shutdown(fd, DataSyscalls.SHUT_RDWR);
            }
        }
    }

    private static void Run(Action work) => _ = Threads.StartWhenPossible("buoy-forward", () =>
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Closed by us or by the peer.
        }
    });

    private void Receive(Socket socket, int section)
    {
        byte[] buffer = new byte[MaxMessage];
        while (true)
        {
            try
            {
                var sender = sections[section].Host == "keep" ? null : socket.LocalEndPoint;
                int length = sender is null ? socket.Receive(buffer) : socket.ReceiveFrom(buffer, ref sender);
                Pass(section, buffer.AsSpan(0, length), sender);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
            {
                // This ICMP error concerns a datagram that was sent earlier, and does not affect receiving.
            }
        }
    }

    private void Pass(int section, ReadOnlySpan<byte> bytes, System.Net.EndPoint? sender)
    {
        try
        {
            Forward(section, bytes, sender);
        }
        catch (Exception e)
        {
            // An exception that leaves a thread ends the process.
            fault(e);
        }
    }

    private void Forward(int section, ReadOnlySpan<byte> bytes, System.Net.EndPoint? sender)
    {
        var message = sections[section].KeepsText
            ? new SyslogMessage(-1, false, null, null, null, null, null, null, ByteText.Of(bytes).TrimEnd('\n'))
            : SyslogMessage.Parse(bytes);
        sink(section, (sections[section].Host, message.Host, (sender as IPEndPoint)?.Address) switch
        {
            ("keep", _, _) or (_, _, null) or ("fill", not null, _) => message,
            ("append", { } host, var address) => message with { Host = $"{host},{address}" },
            (_, _, var address) => message with { Host = address.ToString() },
        });
    }

    private void Accept(Socket listener, int section, ListenerConfig bind)
    {
        while (true)
        {
            int fd;
            try
            {
                using var accepted = listener.Accept();
                fd = DataSyscalls.fcntl((int)accepted.Handle, DataSyscalls.F_DUPFD_CLOEXEC, 0);
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.TooManyOpenSockets
                or SocketError.NoBufferSpaceAvailable or SocketError.ConnectionAborted)
            {
                Thread.Sleep(EventLoop.AcceptPauseMs);
                continue;
            }

            // Beyond maxconn, a sender's messages wait in the kernel.
            _places[section].Wait();
            lock (_connections)
            {
                _connections.Add(fd);
            }

            Run(() =>
            {
                using var stream = new LinkStream(fd, bind);
                Read(stream, section);
                lock (_connections)
                {
                    _connections.Remove(fd);
                }

                _places[section].Release();
            });
        }
    }

    private void Read(LinkStream stream, int section)
    {
        List<byte> input = [];
        var sender = ControlSocket.RemoteEndPoint(stream.Fd);
        while (input.Count < MaxMessage && !stream.HasEnded && (stream.Receive(input)
            || ControlSocket.Wait(stream.Fd, PollEvents.Readable, sections[section].ClientTimeout)))
        {
            var rest = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(input);
            while (Next(rest, out int start, out int length, out int next, sections[section].ReadsLines))
            {
                if (next < 0)
                {
                    return; // The data fits neither framing, so nothing after it can be trusted.
                }

                Pass(section, rest.Slice(start, length), stream.Client ?? sender);
                rest = rest[next..];
            }

            input.RemoveRange(0, input.Count - rest.Length);
        }
    }

    /// <summary>
    /// Finds the next complete message. <paramref name="next"/> is -1 if the data fits neither framing.
    /// </summary>
    internal static bool Next(ReadOnlySpan<byte> data, out int start, out int length, out int next, bool lines = false)
    {
        start = 0;
        length = 0;
        next = 0;
        if (data.IsEmpty)
        {
            return false;
        }

        if (lines || data[0] == '<')
        {
            length = data.IndexOf((byte)'\n');
            next = length + 1;
            return length >= 0;
        }

        int space = data.IndexOf((byte)' ');
        if (space < 0 && data.Length < 6)
        {
            return false;
        }

        if (space is < 1 or > 5 || !System.Buffers.Text.Utf8Parser.TryParse(
            data[..space], out int count, out int digits)
            || digits != space || count < 1)
        {
            next = -1;
            return true;
        }

        start = space + 1;
        length = count;
        next = space + 1 + count;
        return data.Length >= next;
    }
}
