using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A ring of log messages (configuration manual 3.9): the newest that fit into its size, for <c>show events</c> and for
/// the servers it forwards to. Thread-safe. A writer never waits: a server that does not keep up loses the oldest.
/// </summary>
public sealed class LogRing(RingConfig config) : IDisposable
{
    /// <summary>The message with number n is at n modulo its length, a power of two.</summary>
    private byte[][] _messages = new byte[64][];
    private int _count;
    private readonly List<Thread> _threads = [];
    private readonly object _gate = new();
    private long _bytes;

    /// <summary>Number of the oldest message kept.</summary>
    private long _first;
    private volatile bool _closing;
    private long _dropped;

    public RingConfig Config => config;

    /// <summary>Messages lost before a server took them.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>A message was added; on the thread that wrote it.</summary>
    public event Action? Written;

    /// <summary>Number that the next message will have.</summary>
    public long End
    {
        get
        {
            lock (_gate)
            {
                return _first + _count;
            }
        }
    }

    /// <summary>Adds a message, without its newline.</summary>
    public void Write(ReadOnlySpan<byte> message)
    {
        byte[] copy = message[..Math.Min(message.Length, config.MaxLength)].ToArray();
        lock (_gate)
        {
            if (_count == _messages.Length)
            {
                Grow();
            }

            this[_first + _count++] = copy;
            _bytes += copy.Length;
            while (_bytes > config.Size && _count > 1)
            {
                _bytes -= this[_first].Length;
                this[_first++] = [];
                _count--;
            }

            Monitor.PulseAll(_gate);
        }

        Written?.Invoke();
    }

    private ref byte[] this[long number] => ref _messages[number & (_messages.Length - 1)];

    private void Grow()
    {
        byte[][] larger = new byte[_messages.Length * 2][];
        for (long n = _first; n < _first + _count; n++)
        {
            larger[n & (larger.Length - 1)] = this[n];
        }

        _messages = larger;
    }

    /// <summary>
    /// The messages kept from <paramref name="number"/> on, one per line; it becomes that of the next.
    /// </summary>
    public string Dump(ref long number)
    {
        var text = new StringBuilder();
        lock (_gate)
        {
            for (long n = Math.Max(number, _first); n < _first + _count; n++)
            {
                text.Append(ByteText.Of(this[n])).Append('\n');
            }

            number = _first + _count;
        }

        return text.ToString();
    }

    /// <summary>Starts a thread for each server.</summary>
    public void Start()
    {
        foreach (var server in config.Servers)
        {
            var thread = new Thread(() => Forward(server)) { IsBackground = true, Name = "buoy-ring" };
            _threads.Add(thread);
            thread.Start();
        }
    }

    public void Dispose()
    {
        _closing = true;
        lock (_gate)
        {
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>
    /// The message with that number, or the oldest still kept; waits until there is one. Null at the end.
    /// </summary>
    private byte[]? Next(ref long number)
    {
        lock (_gate)
        {
            while (!_closing && number >= _first + _count)
            {
                Monitor.Wait(_gate);
            }

            if (_closing)
            {
                return null;
            }

            if (number < _first)
            {
                Interlocked.Add(ref _dropped, _first - number);
                number = _first;
            }

            return this[number++];
        }
    }

    private void Forward(RingServer server)
    {
        const int Again = 1000;
        long number = 0;
        while (!_closing)
        {
            using var socket = Connect(server);
            using var tls = socket is null ? null : server.Tls?.Open();
            if (socket is null || (tls is not null && !Handshake(socket, tls)))
            {
                lock (_gate)
                {
                    if (!_closing)
                    {
                        Monitor.Wait(_gate, Again);
                    }
                }

                continue;
            }

            try
            {
                while (Next(ref number) is { } message)
                {
                    try
                    {
                        ExpectOpen(socket, tls);
                        Send(socket, tls, Framed(server, message));
                    }
                    catch (SocketException)
                    {
                        number--; // this one was not sent: the next connection begins with it
                        throw;
                    }
                }
            }
            catch (SocketException)
            {
                // The server is gone; it is connected to anew.
            }
        }
    }

    /// <summary>
    /// Throws where the server has ended the connection: a write would still succeed, and its message be lost. What a
    /// server says is not of interest.
    /// </summary>
    private static void ExpectOpen(Socket socket, TlsPipe? tls)
    {
        while (socket.Poll(0, SelectMode.SelectRead))
        {
            Receive(socket, tls);
        }
    }

    private static void Receive(Socket socket, TlsPipe? tls)
    {
        Span<byte> said = stackalloc byte[1024];
        int count = socket.Receive(said);
        if (count == 0 || tls?.Receive(said[..count], []) == false)
        {
            throw new SocketException((int)SocketError.ConnectionReset);
        }
    }

    private static void Send(Socket socket, TlsPipe? tls, byte[] clear)
    {
        if (tls is { IsOpen: true } && !tls.Send(clear))
        {
            throw new SocketException((int)SocketError.ConnectionReset);
        }

        socket.Send(tls is null ? clear : [.. tls.Records]);
        tls?.Records.Clear();
    }

    private bool Handshake(Socket socket, TlsPipe tls)
    {
        try
        {
            socket.ReceiveTimeout = config.ConnectTimeout ?? config.ServerTimeout ?? 0;
            for (Send(socket, tls, []); !tls.IsOpen; Send(socket, tls, []))
            {
                Receive(socket, tls);
            }

            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private Socket? Connect(RingServer server)
    {
        EndPoint to = server.Address is { } address
            ? address : new UnixDomainSocketEndPoint(ByteText.ToSystem(server.UnixPath!));
        var socket = new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Unspecified)
        {
            SendTimeout = config.ServerTimeout ?? 0,
        };
        try
        {
            socket.Connect(to);
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>RFC 6587: the length before it (3.4.1), or a newline behind it (3.4.2).</summary>
    private static byte[] Framed(RingServer server, byte[] message) => server.OctetCount
        ? [.. Encoding.ASCII.GetBytes($"{message.Length} "), .. message] : [.. message, (byte)'\n'];
}
