using System.Buffers.Binary;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Cluster.Services;

/// <summary>Handles the requests of the service socket's clients. It is called on the loop.</summary>
internal interface IServiceRequests
{
    /// <summary>Handles a client's frame. Returns why it is refused, or null if it is accepted.</summary>
    string? OnRequest(long client, byte kind, ReadOnlySpan<byte> body);

    /// <summary>Called when a client has disconnected.</summary>
    void OnGone(long client);
}

/// <summary>
/// The server side of <see cref="ServiceProtocol"/>, which reads and writes frames on the loop. Output is gathered and
/// sent once per iteration. While <see cref="Pause"/> is in effect no client is read from, so senders block in their
/// own send calls.
/// </summary>
internal sealed class ServiceServer : IDisposable
{
    private const int ReadSize = 256 << 10;
    private const int MaxClients = 1024;

    /// <summary>A client that does not read is disconnected when this many bytes are waiting for it.</summary>
    private const int MaxUnsent = 64 << 20;

    /// <summary>A client's input buffer is reused for its next frame if it is no larger than this.</summary>
    private const int KeptFrame = 80 << 10;

    private readonly EventLoop _loop;
    private readonly IServiceRequests _requests;
    private readonly string _path;
    private int _listener = -1;
    private readonly Action<string> _onProblem;
    private readonly Dictionary<long, Client> _clients = [];
    private readonly List<Client> _dirty = [];
    private readonly byte[] _scratch = new byte[ReadSize];
    private readonly ChunkQueue.Store _chunks = new();
    private long _last;
    private bool _paused;

    private sealed class Client(long id, int fd, ChunkQueue output)
    {
        public long Id { get; } = id;
        public int Fd { get; } = fd;
        public uint Process { get; } = ControlSocket.PeerProcess(fd);

        /// <summary>The start of a frame whose rest has not arrived yet.</summary>
        public byte[] In { get; set; } = new byte[4];
        public int BufferedBytes { get; set; }
        public ChunkQueue Out { get; } = output;
        public bool Dirty { get; set; }
        public bool Full { get; set; }
        public bool Closed { get; set; }
    }

    /// <summary>Listens at <paramref name="path"/>, mode 0660. Throws <see cref="LinuxException"/>.</summary>
    public ServiceServer(EventLoop loop, string path, IServiceRequests requests, Action<string> onProblem)
    {
        _loop = loop;
        _path = path;
        _requests = requests;
        _onProblem = onProblem;
        Listen();
    }

    /// <summary>Whether the socket's file still exists.</summary>
    public bool IsReachable => File.Exists(_path);

    /// <summary>
    /// Creates the listening socket, or recreates it after its file was removed. Connected clients stay. Throws
    /// <see cref="LinuxException"/>.
    /// </summary>
    public void Listen()
    {
        StopListening();
        // The socket is bound under another name first, so that nobody can connect before its mode is set.
        string fresh = _path + ".new";
        File.Delete(fresh);
        int listener = ControlSocket.ListenUnix(fresh, 64);
        if (listener < 0)
        {
            throw new LinuxException("listen " + _path, -listener);
        }

        ControlSocket.ChangeMode(fresh, 0x1B0);
        File.Move(fresh, _path, overwrite: true);
        _listener = listener;
        _loop.Add(_listener, PollEvents.Readable, _ => OnAccept());
    }

    private void StopListening()
    {
        if (_listener >= 0)
        {
            _loop.Remove(_listener);
            ControlSocket.Close(_listener);
            _listener = -1;
        }
    }

    /// <summary>The number of connected clients.</summary>
    public int Clients => _clients.Count;

    /// <summary>Process id of a client.</summary>
    public uint ProcessOf(long client) => _clients.TryGetValue(client, out var c) ? c.Process : 0;

    /// <summary>Stops or resumes reading from all clients.</summary>
    public void Pause(bool pause)
    {
        if (pause == _paused)
        {
            return;
        }

        _paused = pause;
        foreach (var c in _clients.Values)
        {
            Watch(c);
        }
    }

    /// <summary>
    /// Sends a client a frame whose body is given in two parts. Does nothing if the client has disconnected.
    /// </summary>
    public void Send(long client, byte kind, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        if (!_clients.TryGetValue(client, out var c) || c.Closed)
        {
            return;
        }

        int size = ServiceProtocol.HeadSize + first.Length + second.Length;
        if (c.Out.Length + size > MaxUnsent)
        {
            _onProblem($"client {c.Process} does not read its messages: disconnected");
            Close(c);
            return;
        }

        Span<byte> head = stackalloc byte[ServiceProtocol.HeadSize];
        BinaryPrimitives.WriteInt32LittleEndian(head, size - 4);
        head[4] = kind;
        c.Out.Write(head);
        c.Out.Write(first);
        c.Out.Write(second);
        if (!c.Dirty && !c.Full)
        {
            c.Dirty = true;
            _dirty.Add(c);
            if (_dirty.Count == 1)
            {
                _loop.Schedule(0, FlushAll);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        StopListening();
        File.Delete(_path);
        foreach (var c in _clients.Values.ToList())
        {
            c.Closed = true;
            _loop.Remove(c.Fd);
            ControlSocket.Close(c.Fd);
        }
    }

    private void OnAccept()
    {
        int fd;
        while ((fd = _loop.Accept(_listener)) >= 0)
        {
            if (_clients.Count >= MaxClients || DescriptorBudget.IsEssential(fd))
            {
                _onProblem($"{_clients.Count} clients of the services are connected already: one more is refused");
                ControlSocket.Close(fd);
                continue;
            }

            var c = new Client(++_last, fd, new ChunkQueue(_chunks));
            _clients.Add(c.Id, c);
            _loop.Add(fd, _paused ? PollEvents.None : PollEvents.Readable, e => OnReady(c, e));
        }
    }

    private void OnReady(Client c, PollEvents events)
    {
        if ((events & PollEvents.Writable) != 0)
        {
            Flush(c);
        }

        if (!c.Closed && (events & ~PollEvents.Writable) != 0)
        {
            OnReadable(c);
        }
    }

    private void OnReadable(Client c)
    {
        int n = ControlSocket.Receive(c.Fd, _scratch);
        if (n is -ControlSocket.EAgain or -ControlSocket.EIntr)
        {
            return;
        }

        if (n <= 0)
        {
            Close(c);
            return;
        }

        var data = _scratch.AsSpan(0, n);
        if (c.BufferedBytes > 0)
        {
            data = data[Complete(c, data)..];
        }

        while (data.Length >= 4 && !c.Closed)
        {
            int length = Length(c, data);
            if (length < 0 || data.Length < 4 + length)
            {
                break;
            }

            OnFrame(c, data.Slice(4, length));
            data = data[(4 + length)..];
        }

        if (!c.Closed && data.Length > 0)
        {
            Keep(c, data);
        }
    }

    /// <summary>
    /// Appends data to the client's partial frame, and handles the frame if it is complete. Returns the number of bytes
    /// used.
    /// </summary>
    private int Complete(Client c, ReadOnlySpan<byte> data)
    {
        int taken = 0;
        while (!c.Closed)
        {
            int want = c.BufferedBytes < 4 ? 4 : 4 + Length(c, c.In);
            if (c.Closed || (c.BufferedBytes == want && want > 4))
            {
                break;
            }

            Grow(c, want);
            int n = Math.Min(want - c.BufferedBytes, data.Length - taken);
            data.Slice(taken, n).CopyTo(c.In.AsSpan(c.BufferedBytes));
            c.BufferedBytes += n;
            taken += n;
            if (c.BufferedBytes < want)
            {
                return taken;
            }
        }

        if (!c.Closed)
        {
            int end = c.BufferedBytes;
            c.BufferedBytes = 0;
            OnFrame(c, c.In.AsSpan(4, end - 4));
            if (c.In.Length > KeptFrame)
            {
                c.In = new byte[4];
            }
        }

        return taken;
    }

    /// <summary>Buffers the start of an incomplete frame.</summary>
    private void Keep(Client c, ReadOnlySpan<byte> data)
    {
        Grow(c, data.Length < 4 ? 4 : 4 + BinaryPrimitives.ReadInt32LittleEndian(data));
        data.CopyTo(c.In);
        c.BufferedBytes = data.Length;
    }

    private static void Grow(Client c, int size)
    {
        if (c.In.Length < size)
        {
            var larger = new byte[size];
            c.In.AsSpan(0, c.BufferedBytes).CopyTo(larger);
            c.In = larger;
        }
    }

    /// <summary>
    /// Returns the length of the frame that begins here. If it is invalid, closes the client and returns -1.
    /// </summary>
    private int Length(Client c, ReadOnlySpan<byte> data)
    {
        int length = BinaryPrimitives.ReadInt32LittleEndian(data);
        if (length is >= 1 and <= ServiceProtocol.MaxPayload + 1)
        {
            return length;
        }

        _onProblem($"process {c.Process} sent a frame of {length} bytes: it is let go");
        Close(c);
        return -1;
    }

    private void OnFrame(Client c, ReadOnlySpan<byte> frame)
    {
        if (_requests.OnRequest(c.Id, frame[0], frame[1..]) is { } refusal)
        {
            Send(c.Id, ServiceProtocol.Refused, System.Text.Encoding.UTF8.GetBytes(refusal), default);
        }
    }

    private void FlushAll()
    {
        for (int i = 0; i < _dirty.Count; i++)
        {
            _dirty[i].Dirty = false;
            Flush(_dirty[i]);
        }

        _dirty.Clear();
    }

    private void Flush(Client c)
    {
        while (!c.Closed && c.Out.Length > 0)
        {
            int n = ControlSocket.Send(c.Fd, c.Out.First);
            if (n == -ControlSocket.EAgain)
            {
                if (!c.Full)
                {
                    c.Full = true;
                    Watch(c);
                }

                return;
            }

            if (n < 0)
            {
                Close(c);
                return;
            }

            c.Out.Skip(n);
        }

        if (c.Full && !c.Closed)
        {
            c.Full = false;
            Watch(c);
        }
    }

    private void Watch(Client c)
    {
        var read = _paused ? PollEvents.None : PollEvents.Readable;
        var write = c.Full ? PollEvents.Writable : PollEvents.None;
        _loop.Modify(c.Fd, read | write);
    }

    private void Close(Client c)
    {
        if (c.Closed)
        {
            return;
        }

        c.Closed = true;
        _loop.Remove(c.Fd);
        ControlSocket.Close(c.Fd);
        c.Out.Clear();
        _clients.Remove(c.Id);
        _requests.OnGone(c.Id);
    }
}
