using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text.Json;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Cluster.Requests;

/// <summary>
/// The server side of the control socket; <see cref="ControlRequest"/> describes the framing. It runs on the loop and
/// never blocks. Each connection has one request in progress at a time, so responses come in order.
/// </summary>
public sealed class ControlServer : IDisposable
{
    /// <summary>The maximum number of connections. Tools are short-lived, and agents call several in a row.</summary>
    private const int MaxClients = 256;

    private const int ReadSize = 64 << 10;

    /// <summary>
    /// After requests have been served for this long, further ones wait for the loop's next iteration. Each change
    /// costs a run of the scheduler, and many at once must not hold up the ring and the leases.
    /// </summary>
    private const int TurnMs = 50;

    private readonly Queue<(long Id, ControlRequest Request)> _waiting = [];
    private readonly EventLoop _loop;
    private readonly List<Socket> _listeners = [];
    private readonly string _path;
    private readonly Action<long, ControlRequest> _onRequest;
    private readonly Action<long> _onGone;
    private readonly Action<string> _onProblem;
    private readonly Dictionary<long, Client> _byRequest = [];
    private readonly Dictionary<long, Action<ControlResponse>> _submitted = [];
    private readonly HashSet<Client> _clients = [];
    private readonly byte[] _scratch = new byte[ReadSize];
    private long _lastRequest;
    private long _activity;
    private long? _turnBegan;

    private sealed class Client(Socket socket)
    {
        public Socket Socket { get; } = socket;
        public int Fd { get; } = (int)socket.Handle;
        public byte[] In { get; set; } = new byte[4096];
        public int BufferedBytes { get; set; }
        public byte[] Out { get; set; } = [];
        public int Sent { get; set; }
        public long? Request { get; set; }

        /// <summary>The user who connected, as reported by the kernel.</summary>
        public Caller Peer { get; } = Caller.Of(ControlSocket.PeerUser((int)socket.Handle));

        /// <summary>A sequence number that orders the clients by when they last connected or sent data.</summary>
        public long LastActivity { get; set; }
        public bool IsClosed { get; set; }

        public bool OnlyReads { get; init; }
    }

    /// <summary>Listens at <paramref name="path"/> (mode 0660); a socket left there by a dead daemon is
    /// replaced.</summary>
    /// <param name="onRequest">Receives a request and its id, to be answered with <see cref="Respond"/>.</param>
    /// <param name="onGone">Called when a client disconnects before its request is answered.</param>
    /// <param name="onProblem">Receives what was wrong with a client, for the log.</param>
    public ControlServer(
        EventLoop loop, string path, Action<long, ControlRequest> onRequest, Action<long> onGone,
            Action<string> onProblem)
    {
        _loop = loop;
        _path = path;
        _onRequest = onRequest;
        _onGone = onGone;
        _onProblem = onProblem;
        Listen();
    }

    /// <summary>Whether the files of both sockets still exist.</summary>
    public bool IsReachable => File.Exists(_path) && File.Exists(ReadPath);

    private string ReadPath => Path.Combine(Path.GetDirectoryName(_path)!, Path.GetFileName(ControlPaths.ReadSocket));

    /// <summary>
    /// Creates the listening sockets, or recreates them after their files were removed. Connected clients stay.
    /// </summary>
    public void Listen()
    {
        StopListening();
        Listen(ReadPath, ProcessAccounts.FindGroup(ControlPaths.ReaderGroup));
        Listen(_path, Caller.ClientGroupId);
    }

    private void Listen(string path, int? group)
    {
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        // The socket is bound under another name first, so that nobody can connect before its mode is set.
        string fresh = path + ".new";
        File.Delete(fresh);
        listener.Bind(new UnixDomainSocketEndPoint(fresh));
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(fresh,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite);
            if (group is { } clients)
            {
                // A daemon that does not run as root may be unable to change the group. The socket then keeps the
                // daemon's group.
                _ = ControlSocket.ChangeOwner(fresh, -1, clients);
            }
        }

        listener.Listen(64);
        File.Move(fresh, path, overwrite: true);
        _listeners.Add(listener);
        _loop.Add((int)listener.Handle, PollEvents.Readable, _ => OnAccept(listener, onlyReads: path != _path));
    }

    /// <summary>Takes a request of the daemon itself. It has root's rights, and queues with the others.</summary>
    public void Submit(ControlRequest request, Action<ControlResponse> respond)
    {
        _submitted.Add(++_lastRequest, respond);
        _waiting.Enqueue((_lastRequest, request with { Arguments = Caller.Of(0).Sign(request.Arguments) }));
        Serve();
    }

    /// <summary>Answers a request. Does nothing if the client has disconnected.</summary>
    public void Respond(long request, ControlResponse response)
    {
        if (_submitted.Remove(request, out var respond))
        {
            respond(response);
            return;
        }

        if (!_byRequest.Remove(request, out var c))
        {
            return;
        }

        c.Request = null;
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(response, ControlJson.Default.ControlResponse);
        c.Out = new byte[4 + body.Length];
        BinaryPrimitives.WriteInt32BigEndian(c.Out, body.Length);
        body.CopyTo(c.Out, 4);
        c.Sent = 0;
        if (Flush(c) && c.BufferedBytes > 0)
        {
            // A pipelined request waits for the next iteration. Parsing it here would nest once for each request.
            _loop.Schedule(0, () => Parse(c));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        StopListening();
        File.Delete(_path);
        File.Delete(ReadPath);
        foreach (var c in _clients.ToList())
        {
            Close(c, null);
        }
    }

    private void StopListening()
    {
        foreach (var listener in _listeners)
        {
            _loop.Remove((int)listener.Handle);
            listener.Dispose();
        }

        _listeners.Clear();
    }

    private void OnAccept(Socket listener, bool onlyReads)
    {
        while (true)
        {
            int fd = _loop.Accept((int)listener.Handle);
            if (fd < 0)
            {
                if (fd != -ControlSocket.EAgain)
                {
                    _onProblem($"accept: {ControlSocket.ErrorText(-fd)}");
                }

                return;
            }

            // Idle clients must not lock out those with requests, so the client that has been idle longest is closed.
            bool isFull = _clients.Count >= MaxClients || (_clients.Count > 0 && DescriptorBudget.IsEssential(fd));
            if (isFull && _clients.Where(c => c.Request is null).MinBy(c => c.LastActivity) is { } silent)
            {
                Close(silent, $"idle for longest while {_clients.Count} are connected");
            }
            else if (isFull)
            {
                _onProblem($"{_clients.Count} clients are connected already: one more is refused");
                ControlSocket.Close(fd);
                continue;
            }

            var s = new Socket(new SafeSocketHandle(fd, ownsHandle: true)) { Blocking = false };
            var c = new Client(s) { LastActivity = ++_activity, OnlyReads = onlyReads };
            _clients.Add(c);
            _loop.Add(c.Fd, PollEvents.Readable, e => OnReady(c, e));
        }
    }

    private void OnReady(Client c, PollEvents events)
    {
        if ((events & PollEvents.Writable) != 0 && !Flush(c))
        {
            return;
        }

        if ((events & (PollEvents.HangUp | PollEvents.Error)) != 0 && (events & PollEvents.Readable) == 0)
        {
            Close(c, null);
            return;
        }

        if ((events & PollEvents.Readable) != 0)
        {
            Read(c);
        }
    }

    private void Read(Client c)
    {
        int n = c.Socket.Receive(_scratch, SocketFlags.None, out var error);
        if (error == SocketError.WouldBlock)
        {
            return;
        }

        if (error != SocketError.Success || n == 0)
        {
            Close(c, null);
            return;
        }

        // While a request is in progress, the socket is read only to notice a disconnect. Pipelined requests wait in
        // the buffer, up to the size of one message.
        if (c.BufferedBytes + (long)n > ControlClient.MaxMessage + 4L)
        {
            Close(c, "more was sent than a message may hold");
            return;
        }

        if (c.BufferedBytes + n > c.In.Length)
        {
            byte[] larger = new byte[Math.Max(c.In.Length * 2, c.BufferedBytes + n)];
            c.In.AsSpan(0, c.BufferedBytes).CopyTo(larger);
            c.In = larger;
        }

        c.LastActivity = ++_activity;
        _scratch.AsSpan(0, n).CopyTo(c.In.AsSpan(c.BufferedBytes));
        c.BufferedBytes += n;
        Parse(c);
    }

    private void Parse(Client c)
    {
        bool isBusy = c.Request is not null || c.Sent < c.Out.Length;
        if (c.IsClosed || isBusy || c.BufferedBytes < 4)
        {
            return;
        }

        int length = BinaryPrimitives.ReadInt32BigEndian(c.In);
        if (length is <= 0 or > ControlClient.MaxMessage)
        {
            Close(c, $"a message claims a length of {length}");
            return;
        }

        if (c.BufferedBytes < 4 + length)
        {
            return;
        }

        ControlRequest? request = null;
        string reason = "null";
        try
        {
            request = JsonSerializer.Deserialize(c.In.AsSpan(4, length), ControlJson.Default.ControlRequest);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            reason = e.Message;
        }

        if (request?.Command is null)
        {
            Close(c, $"not a request: {reason}");
            return;
        }

        int left = c.BufferedBytes - 4 - length;
        byte[] rest = left > 4096 ? new byte[left] : new byte[4096];
        c.In.AsSpan(4 + length, left).CopyTo(rest);
        c.In = rest;
        c.BufferedBytes = left;
        c.Request = ++_lastRequest;
        _byRequest.Add(_lastRequest, c);
        if (c.OnlyReads ? !Caller.Reads(request) : !c.Peer.May(request))
        {
            string who = Caller.IsOnlyForRoot(request) ? "root" : "root and hacluster";
            string why = c.OnlyReads ? $"'{request.Command}' is not allowed on the read-only socket"
                : $"only {who} may ask for '{request.Command}'";
            Respond(_lastRequest, new ControlResponse(ControlStatus.NoPermission, "", why));
            return;
        }

        _waiting.Enqueue((_lastRequest, request with { Arguments = c.Peer.Sign(request.Arguments, c.OnlyReads) }));
        Serve();
    }

    private void Serve()
    {
        while (_waiting.Count > 0 && (_turnBegan is null || EventLoop.Now - _turnBegan < TurnMs))
        {
            if (_turnBegan is null)
            {
                _turnBegan = EventLoop.Now;
                _loop.Schedule(0, () =>
                {
                    _turnBegan = null;
                    Serve();
                });
            }

            // Skip the request of a client that has disconnected: that tool believes that its change was not made.
            var (id, request) = _waiting.Dequeue();
            if (_byRequest.ContainsKey(id) || _submitted.ContainsKey(id))
            {
                _onRequest(id, request);
            }
        }
    }

    /// <summary>
    /// Sends as much of the response as possible. Returns false if the rest must wait or the client is gone.
    /// </summary>
    private bool Flush(Client c)
    {
        while (c.Sent < c.Out.Length)
        {
            int n = c.Socket.Send(c.Out.AsSpan(c.Sent), SocketFlags.None, out var error);
            if (error == SocketError.WouldBlock)
            {
                _loop.Modify(c.Fd, PollEvents.Readable | PollEvents.Writable);
                return false;
            }

            if (error != SocketError.Success)
            {
                Close(c, null);
                return false;
            }

            c.Sent += n;
        }

        if (c.Out.Length > 0)
        {
            c.Out = [];
            c.Sent = 0;
            _loop.Modify(c.Fd, PollEvents.Readable);
        }

        return true;
    }

    private void Close(Client c, string? problem)
    {
        if (c.IsClosed)
        {
            return;
        }

        c.IsClosed = true;
        if (problem is not null)
        {
            _onProblem($"client refused: {problem}");
        }

        _loop.Remove(c.Fd);
        c.Socket.Dispose();
        _clients.Remove(c);
        if (c.Request is { } request)
        {
            _byRequest.Remove(request);
            _onGone(request);
        }
    }
}
