using System.Net;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A connection of <c>core.tcp</c> or <c>core.httpclient</c>, on the shard that opened it.</summary>
internal sealed unsafe class LuaSocket(LuaCall opener) : SideLink(opener.Shard!)
{
    private const int LingerMs = 5000, SocketsPerCollection = 64;
    private static long _lastId;
    private readonly List<Action> _waiters = [];
    private ResponseReader? _response;
    private bool _isClosing;

    public static readonly (string, LuaNative)[] Natives =
    [
        ("socket_open", Open),
        ("socket_close", Release),
        ("client_retries", static (call, s) => s.Push(Language.Units.Atoi(
            call.Shard?.Context.Config.Global.Kept.GetValueOrDefault("httpclient.retries") ?? "3"))),
        ("socket_connected", PushConnected),
        ("socket_read", static (call, s) => Of(call, s).Read(s)),
        ("socket_response", static (call, s) => Of(call, s).ReadResponse(s)),
        ("socket_write", static (call, s) => Of(call, s).Write(s)),
        ("socket_name", static (call, s) => s.Push(Sockets.Local(Of(call, s).Descriptor)?.ToString())),
    ];

    private LuaCall Opener => opener;

    /// <summary>Pushes whether the socket has connected, or nil while it is still connecting.</summary>
    private static int PushConnected(LuaCall call, LuaStack s)
    {
        var socket = Of(call, s);
        return socket.WasConnected || socket.HasEnded ? s.Push(socket.WasConnected) : s.PushNil();
    }

    /// <summary>Arguments: address, port, TLS, and the host name of an HTTP request, which may need DNS.</summary>
    private static int Open(LuaCall call, LuaStack s)
    {
        CoreNatives.RequireWait(call);
        string target = s.Text(1);
        int port = (int)s.Integer(2);
        string? host = s.IsTrue(4) ? s.Text(4) : null;
        string? path = target is ['/' or '\0', ..] ? target : null;
        bool isAddress = IPAddress.TryParse(target, out var address);
        if (path is null && !isAddress && host is null)
        {
            throw new LuaException($"connect: cannot parse destination address '{target}'");
        }

        var socket = new LuaSocket(call)
        {
            Secure = s.IsTrue(3) ? call.State.Runtime.Tls.For(host) : null, AllowsHalfClose = host is null,
            SpeaksHttp = host is not null,
            InputLimit = ResponseReader.LongestHeaders(call.Shard!.Context.Config),
        };
        if (address is null && path is null)
        {
            socket.Resolve(target, port);
        }
        else
        {
            socket.Shard.Connect(socket, address, port, path);
        }

        long id = Interlocked.Increment(ref _lastId);
        call.State.Sockets[id] = socket;

        // A task may drop its sockets without closing them, and the collector sees only their few bytes.
        if (++call.OpenSockets % SocketsPerCollection == 0)
        {
            call.State.Collect();
        }

        return s.Push(id);
    }

    private void Resolve(string name, int port)
    {
        var settings = Shard.Context.Config.Global.Kept;
        Shard.Context.Plane.State.Resolve!(settings.GetValueOrDefault("httpclient.resolvers.id", "default"), name,
            settings.GetValueOrDefault("httpclient.resolvers.prefer") != "ipv6", found =>
                Shard.Post(() => Connect(found)));

        void Connect(IPAddress? address)
        {
            if (!_isClosing)
            {
                Shard.Connect(this, address, port, null);
            }
        }
    }

    /// <summary>Closes a socket on its own shard. A finalizer of a shared state may call this on any thread.</summary>
    private static int Release(LuaCall call, LuaStack s)
    {
        if (call.State.Sockets.Remove(s.Integer(1), out var socket))
        {
            socket.Opener.OpenSockets = Math.Max(0, socket.Opener.OpenSockets - 1);
            if (socket.Shard.Context.IsCurrentThread)
            {
                socket.CloseWhenSent();
            }
            else
            {
                socket.Shard.Post(socket.CloseWhenSent);
            }
        }

        return 0;
    }

    private void CloseWhenSent()
    {
        _isClosing = true;
        WakeWaiters();
        Input.Clear();
        if (Unsent == 0 || !WasConnected)
        {
            Close();
        }
        else
        {
            WakeAt(Shard.Now + LingerMs);
        }
    }

    private static LuaSocket Of(LuaCall call, LuaStack s)
    {
        var socket = call.State.Sockets.GetValueOrDefault(s.Integer(1))
            ?? throw new LuaFaultException("socket is closed");
        if (socket.Shard != call.Shard)
        {
            throw new LuaException("this socket belongs to another thread");
        }

        var wake = call.Wake;
        if (wake is not null && !socket._waiters.Contains(wake))
        {
            socket._waiters.Add(wake);
        }

        return socket;
    }

    private void ResumeReading()
    {
        if (Input.Length >= InputLimit && !HasEnded)
        {
            WakeSoon();
        }
    }

    private int ReadResponse(LuaStack s)
    {
        ResumeReading();
        return (_response ??= new(isHead: s.IsTrue(2), Shard.Context.Config)).Read(s, Input, HasEnded);
    }

    private int Read(LuaStack s)
    {
        ResumeReading();
        if (Input.Length > 0)
        {
            _ = s.Push(Input.Bytes);
        }
        else if (HasEnded || IsHalfClosed)
        {
            _ = s.Push(false);
        }
        else
        {
            _ = s.PushNil();
        }

        Input.Clear();
        return 1;
    }

    private int Write(LuaStack s)
    {
        if (HasEnded || Unsent >= InputLimit)
        {
            return HasEnded ? s.Push(false) : s.PushNil();
        }

        Output.Append(s.Bytes(2));
        WakeSoon();
        return s.Push(true);
    }

    public override void OnTurn()
    {
        if (HasEnded || (_isClosing && (Unsent == 0 || Due == long.MaxValue)))
        {
            Close();
        }

        WakeWaiters();
    }

    /// <summary>
    /// Wakes all tasks that wait for the socket. There may be several, since one may read while another sends or
    /// closes.
    /// </summary>
    private void WakeWaiters()
    {
        Action[] waiters = [.. _waiters];
        _waiters.Clear();
        Array.ForEach(waiters, static wake => wake());
    }
}
