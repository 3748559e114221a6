using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A ring of log messages (configuration manual 3.9). It keeps the newest messages that fit into its size, for <c>show
/// events</c> and for the servers it forwards to. Thread-safe. A writer never waits, so a server that does not keep up
/// loses the oldest messages.
/// </summary>
public sealed class LogRing(RingConfig config) : IDisposable
{
    /// <summary>Once a batch for a server has this many bytes, no more messages are added to it.</summary>
    private const int BatchSize = 16384;

    /// <summary>A larger <c>size</c> would not fit into one array.</summary>
    private const int MaxSize = 1 << 30;
    private readonly LineQueue _messages = new();

    /// <summary>The number of connected servers.</summary>
    private int _connected;
    private readonly object _gate = new();

    /// <summary>The sequence number of the oldest message in the ring.</summary>
    private long _first;
    private volatile bool _closing;
    private long _dropped;
    private RingFile? _file;

    public RingConfig Config => config;

    /// <summary>The number of messages that were lost before a server received them.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Raised after a message was added, on the thread that wrote it.</summary>
    public event Action? Written;

    /// <summary>The sequence number of the next message.</summary>
    public long End
    {
        get
        {
            lock (_gate)
            {
                return _first + _messages.Count;
            }
        }
    }

    /// <summary>Opens the backing file. Called before chroot. Returns an error message, or null.</summary>
    public string? Open()
    {
        try
        {
            _file = config.BackingFile is { } path ? new(path, config.Size) : null;
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"[{config.Place}] : cannot open the backing-file of ring '{config.Name}': {e.Message}";
        }
    }

    /// <summary>Adds a message, without its newline.</summary>
    public void Write(ReadOnlySpan<byte> message)
    {
        lock (_gate)
        {
            Add(message);
            Publish(1);
        }

        Written?.Invoke();
    }

    internal void Write(LineQueue messages)
    {
        lock (_gate)
        {
            for (int i = 0; i < messages.Count; i++)
            {
                Add(messages[i]);
            }

            Publish(messages.Count);
        }

        Written?.Invoke();
    }

    private void Publish(int added)
    {
        if (_file?.Flush() == false)
        {
            Interlocked.Add(ref _dropped, added);
        }

        Monitor.PulseAll(_gate);
    }

    private void Add(ReadOnlySpan<byte> message)
    {
        _messages.Add(message[..Math.Min(message.Length, config.MaxLength)]);
        _file?.Add(_messages[_messages.Count - 1]);
        while (_messages.Size > Math.Min(config.Size, MaxSize) && _messages.Count > 1)
        {
            _messages.RemoveFirst(1);
            _first++;
        }
    }

    private ReadOnlySpan<byte> this[long number] => _messages[(int)(number - _first)];

    /// <summary>
    /// Returns the stored messages from <paramref name="number"/> on, one per line, and sets it to the number of the
    /// next message.
    /// </summary>
    public string Dump(ref long number)
    {
        var text = new StringBuilder();
        lock (_gate)
        {
            for (long n = Math.Max(number, _first); n < _first + _messages.Count; n++)
            {
                text.Append(ByteText.Of(this[n])).Append('\n');
            }

            number = _first + _messages.Count;
        }

        return text.ToString();
    }

    /// <summary>Starts a thread for each server.</summary>
    public void Start()
    {
        foreach (var server in config.Servers)
        {
            _ = Threads.Start("buoy-ring", () => Forward(server));
        }
    }

    /// <summary>Closes the ring. Connected servers still receive the pending messages.</summary>
    public void Dispose()
    {
        _closing = true;
        lock (_gate)
        {
            _file?.Dispose();
            _file = null;
            Monitor.PulseAll(_gate);
        }

        _ = SpinWait.SpinUntil(() => Volatile.Read(ref _connected) == 0, LogTarget.StopMs);
    }

    /// <summary>
    /// Waits for messages, and frames them into the batch, from <paramref name="number"/> or from the oldest one still
    /// stored. Returns their count, or 0 if the ring is closing and none are left.
    /// </summary>
    private int Next(ref long number, RingServer server, RetainedText batch)
    {
        batch.Set([]);
        lock (_gate)
        {
            while (!_closing && number >= _first + _messages.Count)
            {
                Monitor.Wait(_gate);
            }

            if (number < _first)
            {
                Interlocked.Add(ref _dropped, _first - number);
                number = _first;
            }

            int count = 0;
            for (; number + count < _first + _messages.Count && batch.Bytes.Length < BatchSize; count++)
            {
                Frame(server, this[number + count], batch);
            }

            return count;
        }
    }

    private readonly ConcurrentDictionary<RingServer, IPEndPoint?> _sources = new(ReferenceEqualityComparer.Instance);

    public bool SendsFrom(IPEndPoint? source) => source is not null && _sources.Values.Any(own =>
        own?.Port == source.Port && own.Address.MapToIPv6().Equals(source.Address.MapToIPv6()));

    private void Forward(RingServer server)
    {
        const int Again = 1000;
        long number = 0;
        var batch = new RetainedText();
        while (!_closing)
        {
            var address = server.Locate is null ? server.Link.Address : server.Locate();
            using var stream = (server.Link with { Address = address }).Connect();
            if (stream is null || !Send(stream, [], config.ConnectTimeout ?? config.ServerTimeout))
            {
                lock (_gate)
                {
                    // Each new message wakes this thread, so it waits again for the remaining time.
                    long left = Again;
                    long end = Environment.TickCount64 + left;
                    while (!_closing && left > 0)
                    {
                        Monitor.Wait(_gate, (int)left);
                        left = end - Environment.TickCount64;
                    }
                }

                continue;
            }

            _sources[server] = ControlSocket.LocalEndPoint(stream.Fd);
            Interlocked.Increment(ref _connected);
            while (true)
            {
                int count = Next(ref number, server, batch);
                if (count <= 0)
                {
                    break;
                }

                bool hasMoved = server.Locate?.Invoke() is { } present && !present.Equals(address);
                if (hasMoved || !Send(stream, batch.Bytes, config.ServerTimeout))
                {
                    // The next connection starts with this batch again.
                    break;
                }

                number += count;
            }

            Interlocked.Decrement(ref _connected);
        }
    }

    /// <summary>
    /// Waits until the connection is established and the data is sent. Returns false on an error or a timeout.
    /// </summary>
    private static bool Send(LinkStream stream, ReadOnlySpan<byte> data, int? timeout)
    {
        for (List<byte> ignored = []; ; ignored.Clear())
        {
            // After the server has closed, a write would still succeed, and its messages would be lost.
            if (stream.Receive(ignored) && !stream.HasEnded)
            {
                continue;
            }

            int sent = stream.HasEnded ? -1 : stream.Send(data);
            if (sent == LinkStream.Again)
            {
                if (!ControlSocket.Wait(stream.Fd, stream.Interest(hasData: true), timeout))
                {
                    return false;
                }

                continue;
            }

            if (sent < 0)
            {
                return false;
            }

            data = data[sent..];
            if (data.IsEmpty)
            {
                return true;
            }
        }
    }

    /// <summary>
    /// Frames a message as in RFC 6587, with its length before it (3.4.1) or a newline after it (3.4.2).
    /// </summary>
    private static void Frame(RingServer server, ReadOnlySpan<byte> message, RetainedText into)
    {
        Span<byte> digits = stackalloc byte[10];
        message.Length.TryFormat(digits, out int n);
        if (server.OctetCount)
        {
            into.Append(digits[..n]).Append(" "u8).Append(message);
        }
        else
        {
            into.Append(message).Append("\n"u8);
        }
    }
}
