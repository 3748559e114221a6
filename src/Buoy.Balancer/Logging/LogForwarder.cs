using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Logging;

/// <summary>
/// The log-forward sections (configuration manual 3.10): takes messages by UDP and by TCP (both framings of RFC 6587)
/// and hands them to <paramref name="sink"/>. A thread for each listener and each connection; messages are lost, never
/// waited for.
/// </summary>
internal sealed class LogForwarder(IReadOnlyList<LogForwardConfig> sections, Action<int, SyslogMessage> sink)
    : IDisposable
{
    private const int LongestMessage = 65536;
    private const int SocketLevel = 1, ReusePort = 15, IpLevel = 0, FreeBind = 15;
    private readonly List<(Socket Socket, int Section, bool Stream, LinkTls? Tls)> _listeners = [];
    private readonly HashSet<Socket> _connections = [];
    private readonly HashSet<Socket> _inherited = [];
    private readonly SemaphoreSlim[] _places =
        [.. sections.Select(static s => new SemaphoreSlim(s.MaxConn > 0 ? s.MaxConn : int.MaxValue))];

    /// <summary>The addresses of those that are connected.</summary>
    public IPEndPoint?[] Senders()
    {
        lock (_connections)
        {
            return [.. _connections.Select(static c => c.RemoteEndPoint as IPEndPoint)];
        }
    }

    /// <summary>Binds everything; the addresses that could not be bound, with their reasons.</summary>
    public IEnumerable<string> Open()
    {
        for (int i = 0; i < sections.Count; i++)
        {
            var section = sections[i];
            foreach (var (listen, stream) in section.Datagrams.Select(d => (d, false))
                .Concat(section.Streams.Select(s => (s, true))))
            {
                string? error = null;
                try
                {
                    _listeners.Add((Listen(listen, stream), i, stream, listen.Tls));
                }
                catch (SocketException e)
                {
                    error = $"log-forward '{section.Name}': cannot bind [{listen.Text}]: {e.Message}";
                }

                if (error is not null)
                {
                    yield return error;
                }
            }
        }
    }

    public void Start()
    {
        foreach (var (socket, section, stream, tls) in _listeners)
        {
            Run(stream ? () => Accept(socket, section, tls) : () => Receive(socket, section));
        }
    }

    /// <summary>Leaves new senders to the process that follows in a reload.</summary>
    public void StopListening()
    {
        foreach (var (socket, _, _, _) in _listeners)
        {
            // An inherited listener is others' too: it cannot be shut down, so the thread that accepts on it ends with
            // the process.
            if (!_inherited.Contains(socket))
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
            foreach (var c in _connections)
            {
                c.Dispose();
            }
        }
    }

    private Socket Listen(LogListenConfig listen, bool stream)
    {
        if (listen.Fd is { } fd)
        {
            var inherited = new Socket(new SafeSocketHandle(fd, ownsHandle: true));
            _inherited.Add(inherited);
            return inherited;
        }

        var socket = stream ? new Socket(listen.Address!.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
            : new Socket(listen.Address!.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            // A reload binds while the process before it still listens.
            socket.SetRawSocketOption(SocketLevel, ReusePort, BitConverter.GetBytes(1));
            socket.SetRawSocketOption(IpLevel, FreeBind, BitConverter.GetBytes(listen.IsTransparent ? 1 : 0));
            if (socket.AddressFamily == AddressFamily.InterNetworkV6)
            {
                socket.DualMode = true;
            }

            socket.Bind(listen.Address);
            if (stream)
            {
                socket.Listen();
            }

            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    private static void Run(Action work) => new Thread(() =>
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Closed by us or by the peer.
        }
    }) { IsBackground = true, Name = "buoy-forward" }.Start();

    private void Receive(Socket socket, int section)
    {
        byte[] buffer = new byte[LongestMessage];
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
                // An answer to something sent before; it says nothing of what is received.
            }
        }
    }

    private void Pass(int section, ReadOnlySpan<byte> bytes, System.Net.EndPoint? sender)
    {
        var message = !sections[section].KeepsText ? SyslogMessage.Parse(bytes)
            : new(-1, false, null, null, null, null, null, null, ByteText.Of(bytes).TrimEnd('\n'));
        sink(section, (sections[section].Host, message.Host, (sender as IPEndPoint)?.Address) switch
        {
            ("keep", _, _) or (_, _, null) or ("fill", not null, _) => message,
            ("append", { } host, var address) => message with { Host = $"{host},{address}" },
            (_, _, var address) => message with { Host = address.ToString() },
        });
    }

    private void Accept(Socket listener, int section, LinkTls? tls)
    {
        while (true)
        {
            Socket socket;
            try
            {
                socket = listener.Accept();
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.TooManyOpenSockets
                or SocketError.NoBufferSpaceAvailable or SocketError.ConnectionAborted)
            {
                Thread.Sleep(Linux.EventLoop.AcceptPauseMs);
                continue;
            }

            // Beyond maxconn, a sender's messages wait in the kernel.
            _places[section].Wait();
            lock (_connections)
            {
                _connections.Add(socket);
            }

            Run(() =>
            {
                try
                {
                    using var pipe = tls?.Open();
                    Read(socket, section, pipe);
                }
                finally
                {
                    lock (_connections)
                    {
                        _connections.Remove(socket);
                    }

                    socket.Dispose();
                    _places[section].Release();
                }
            });
        }
    }

    /// <summary>Waits for clear bytes; 0 = the end. Those that do not fit stay in <paramref name="clear"/>.</summary>
    private static int Decrypt(Socket socket, TlsPipe tls, List<byte> clear, Span<byte> into)
    {
        Span<byte> records = stackalloc byte[4096];
        for (bool good = !tls.HasEnded; good && clear.Count == 0;)
        {
            int received = socket.Receive(records);
            good = received > 0 && tls.Receive(records[..received], clear);

            // A sender may be gone before our tickets reach it. Its messages still count.
            _ = socket.Send(tls.Records.ToArray().AsSpan(), SocketFlags.None, out _);
            tls.Records.Clear();
        }

        int count = Math.Min(clear.Count, into.Length);
        clear[..count].CopyTo(into);
        clear.RemoveRange(0, count);
        return count;
    }

    private void Read(Socket socket, int section, TlsPipe? tls)
    {
        List<byte> clear = [];
        socket.ReceiveTimeout = sections[section].ClientTimeout ?? 0;
        byte[] buffer = new byte[LongestMessage];
        int have = 0;
        while (have < buffer.Length)
        {
            int n = tls is null ? socket.Receive(buffer.AsSpan(have))
                : Decrypt(socket, tls, clear, buffer.AsSpan(have));
            if (n == 0)
            {
                return;
            }

            have += n;
            int used = 0;
            while (Next(buffer.AsSpan(used, have - used), out int start, out int length, out int next,
                sections[section].ReadsLines))
            {
                if (next < 0)
                {
                    return; // neither framing: nothing behind it can be trusted
                }

                Pass(section, buffer.AsSpan(used + start, length), socket.RemoteEndPoint);
                used += next;
            }

            buffer.AsSpan(used, have - used).CopyTo(buffer);
            have -= used;
        }
    }

    /// <summary>
    /// Finds the next complete message; <paramref name="next"/> is -1 where the stream is not understood.
    /// </summary>
    internal static bool Next(ReadOnlySpan<byte> data, out int start, out int length, out int next, bool lines = false)
    {
        (start, length, next) = (0, 0, 0);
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

        (start, length, next) = (space + 1, count, space + 1 + count);
        return data.Length >= next;
    }
}
