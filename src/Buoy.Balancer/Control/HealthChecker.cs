using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Http.Http2;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Control;

/// <summary>
/// Runs the health checks and agent checks of all servers on the control loop (configuration manual 5.2 <c>check</c>,
/// <c>agent-check</c>). Each server has at most one of each at a time. The first checks are spread over the shortest
/// interval (<c>fastinter</c> if it is set). A <see cref="CheckRun"/> decides what is sent and which response is good;
/// this class handles the connection.
/// </summary>
public sealed partial class HealthChecker : IDisposable
{
    /// <summary>Bytes read at once.</summary>
    private const int ReadSize = 16384;

    private readonly EventLoop _loop;
    private readonly HandshakePacer _pacer;
    private readonly BalancerConfig _config;
    private readonly PortShortage _ports;
    private readonly Action<ServerRuntime, CheckReport, long> _checked;
    private readonly Action<ServerRuntime, CheckReport, long> _agentChecked;
    private readonly Func<ServerRuntime, string> _stateHeader;
    private readonly Dictionary<ServerRuntime, ServerCheck> _checks = [];
    private readonly Dictionary<ServerRuntime, ServerCheck> _agents = [];
    private readonly Dictionary<(int Proxy, string? Section), CheckScript> _scripts = [];

    /// <summary>The callbacks receive the server, the result and the duration in milliseconds.</summary>
    /// <param name="loop">The control loop.</param>
    /// <param name="state">
    /// Provides the global settings, the check scripts and the data that the checks' expressions read.
    /// </param>
    /// <param name="whenChecked">Called when a health check has finished.</param>
    /// <param name="answered">Called when an agent check has finished.</param>
    /// <param name="stateHeader">Returns the header value that <c>http-check send-state</c> sends for a server.</param>
    public HealthChecker(
        EventLoop loop, BalancerState state, Action<ServerRuntime, CheckReport, long> whenChecked,
        Action<ServerRuntime, CheckReport, long> answered, Func<ServerRuntime, string> stateHeader)
    {
        _loop = loop;
        _pacer = new HandshakePacer(loop);
        _config = state.Config;
        _ports = state.PortShortage;
        _scope = new SampleScope { Config = state.Config, State = state, ProcessVariables = state.Variables };
        _checked = whenChecked;
        _agentChecked = answered;
        _stateHeader = stateHeader;
    }

    /// <summary>
    /// The scope in which the checks' expressions are evaluated, one at a time on the control thread.
    /// </summary>
    private readonly SampleScope _scope;

    /// <summary>The scratch space for HTTP/2 checks. It is created by the first one.</summary>
    private Http2Scratch? _tools;

    /// <summary>Begins all checks.</summary>
    public void Start(IReadOnlyList<ServerRuntime> servers)
    {
        var all = servers.Where(s => s.Config.Check).Select(s => New(s, false))
            .Concat(servers.Where(s => s.Agent is not null).Select(s => New(s, true))).ToList();
        if (all.Count == 0)
        {
            return;
        }

        // A server that is not yet known to be healthy is checked at shorter intervals, and that also applies to the
        // first checks.
        long shortest = all.Min(c => c.IsAgent ? c.Interval : Next(c.Server));
        if (_config.Global.MaxSpreadChecks is { } max)
        {
            shortest = Math.Min(shortest, max);
        }

        for (int i = 0; i < all.Count; i++)
        {
            Schedule(all[i], all[i].File is null ? shortest * i / all.Count : 0);
        }
    }

    /// <summary>Adds a server at run time. Its first check runs at once.</summary>
    public void Add(ServerRuntime server)
    {
        if (server.Config.Check)
        {
            Schedule(New(server, false), 0);
        }

        if (server.Agent is not null)
        {
            Schedule(New(server, true), 0);
        }
    }

    /// <summary>Removes a server. No more results are reported for it.</summary>
    public void Remove(ServerRuntime server)
    {
        foreach (var table in (Dictionary<ServerRuntime, ServerCheck>[])[_checks, _agents])
        {
            if (table.Remove(server, out var c))
            {
                Stop(c);
            }
        }
    }

    /// <summary>
    /// Makes the next check run within this many milliseconds, for example after errors in live traffic.
    /// </summary>
    public void CheckWithin(ServerRuntime server, long milliseconds)
    {
        if (_checks.TryGetValue(server, out var c) && !c.IsRunning && c.DeadlineAt > EventLoop.Now + milliseconds)
        {
            Schedule(c, milliseconds);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var c in _checks.Values.Concat(_agents.Values))
        {
            Stop(c);
        }

        _scope.Dispose();
    }

    private void Stop(ServerCheck c)
    {
        c.Next?.Cancel();
        c.Next = null;
        Close(c);
    }

    private ServerCheck New(ServerRuntime server, bool agent)
    {
        var c = new ServerCheck(server, agent);
        (agent ? _agents : _checks).Add(server, c);
        return c;
    }

    private static long Next(ServerRuntime s)
    {
        int interval = s.Health.NextInterval(s.Config.Inter, s.Config.FastInter, s.Config.DownInter);
        return IsAskedAbout(s) ? Math.Min(interval, FreshChecks.PaceMs) : interval;
    }

    private static bool IsAskedAbout(ServerRuntime s) => s.FreshChecks?.AreWanted(EventLoop.Now) == true;

    private void Schedule(ServerCheck c, long delay)
    {
        // Waking up costs more than a check, so long delays are rounded to a grid on which many servers' checks start
        // together.
        const int GridMs = 50;
        if (delay >= 20 * GridMs)
        {
            delay += (GridMs / 2) - ((EventLoop.Now + delay + (GridMs / 2)) % GridMs);
        }

        c.Next?.Cancel();
        c.DeadlineAt = EventLoop.Now + delay;
        c.Next = _loop.Schedule(delay, () => OnDue(c));
    }

    private void OnDue(ServerCheck c)
    {
        if (c.IsAgent || c.Server.Config.Tls.Context is null)
        {
            Begin(c);
            return;
        }

        // The check may be stopped or rescheduled while it waits.
        var planned = c.Next;
        _pacer.Admit(() =>
        {
            if (c.Next == planned)
            {
                Begin(c);
            }
        }, isUrgent: c.Server.Health.IsInDoubt);
    }

    private CheckScript Script(ServerCheck c)
    {
        if (c.IsAgent)
        {
            return CheckScript.OfAgent(c.Server.Agent!.Send);
        }

        var proxy = c.Server.Backend.Config;
        var key = (proxy.Index, c.Server.Config.HealthCheckName);
        if (!_scripts.TryGetValue(key, out var script))
        {
            script =
                CheckScript.Of(c.Server.CheckSection, _config.Global.BufferSize, _config.Global.Tuning.HeadLines) with
                {
                    HeaderCase = proxy.AdjustsServerCase ? _config.Global.HeaderCase : null,
                    IsRelaxed = proxy.AcceptsInvalidResponses,
                };
            _scripts[key] = script;
        }

        return script;
    }

    private void Begin(ServerCheck c)
    {
        var s = c.Server;
        bool isResting = s.Health.InMaintenance && !IsAskedAbout(s);
        bool off = c.IsAgent ? !s.Agent!.Enabled : isResting || !s.CheckEnabled;
        if (off || (s.Address is null && s.Config.UnixPath is null))
        {
            Schedule(c, c.Interval);
            return;
        }

        c.Began = EventLoop.NowMicros;
        if (c.File is { } file)
        {
            End(c, file.Read(s.Config.Weight, s.UserWeight));
            return;
        }

        c.Connected = false;
        c.Ended = false;
        SetRunning(c, true);
        var t = s.Backend.Config.Timeouts;
        long inter = c.Interval;
        SetDeadline(c, t.Check is null ? inter : Math.Min(t.Connect ?? inter, inter));
        if (!c.IsAgent && s.CheckSection.Check == CheckKind.External)
        {
            BeginExternal(c);
            return;
        }

        var script = Script(c);
        c.Run = new CheckRun(script, s.Health.State == OperationalState.Stopped, () => _stateHeader(s))
        {
            Samples = script.Evaluates ? SamplesOf(c) : null,
        };
        Act(c, c.Run.Begin());
    }

    private CheckSamples SamplesOf(ServerCheck c) => new(_scope, c.Server.Backend.Config.Index, c.Server.Config.Index)
    {
        Now = () => EventLoop.Now,
        Socket = () => c.Connected ? c.Fd : -1,
    };

    private static void SetRunning(ServerCheck c, bool running)
    {
        if (c.IsAgent)
        {
            c.Server.Agent!.Running = running;
        }
        else
        {
            c.Server.CheckRunning = running;
        }
    }

    private void SetDeadline(ServerCheck c, long delay)
    {
        c.Deadline?.Cancel();
        c.DeadlineAt = EventLoop.Now + delay;
        c.Deadline = _loop.Schedule(delay, () => OnExpired(c));
    }

    /// <summary>Moves the deadline to this delay from now, unless that would make it earlier.</summary>
    private void Extend(ServerCheck c, long delay)
    {
        if (EventLoop.Now + delay > c.DeadlineAt)
        {
            SetDeadline(c, delay);
        }
    }

    private void OnExpired(ServerCheck c)
    {
        if (c.Process is not null)
        {
            EndExternal(c, null);
        }
        else if (c.Run is { } run)
        {
            Act(c, run.OnExpired());
        }
    }

    private void Act(ServerCheck c, CheckEffect effect)
    {
        while (true)
        {
            switch (effect.Act)
            {
                case CheckAction.Connect:
                    if (Connect(c, effect.Connect) is not { } failed)
                    {
                        return;
                    }

                    effect = failed;
                    break;
                case CheckAction.Send:
                    QueueSend(c, c.Exchange?.Send(WithHost(c, effect.Data!)) ?? effect.Data!);
                    c.NotifySent = true;
                    if (Flush(c) is not { } after)
                    {
                        return;
                    }

                    effect = after;
                    break;
                case CheckAction.Read when c.Ended:
                    effect = c.Run!.OnClosed(null);
                    break;
                case CheckAction.Read:
                    Watch(c);
                    return;
                default:
                    End(c, effect.Report!);
                    return;
            }
        }
    }

    private CheckEffect? Connect(ServerCheck c, CheckConnect? rule)
    {
        var s = c.Server;
        CloseSocket(c);
        bool server = rule is null or { Default: true };
        var address = rule?.Address ?? (c.IsAgent ? s.Agent!.Address : s.CheckAddress) ?? s.Address;
        int port = rule?.Port ?? rule?.AddressPort ?? DefaultPortOf(c);
        bool elsewhere = s.Config.CheckAddress is not null || s.Config.CheckPort > 0;
        c.Linger = rule?.Linger ?? false;
        c.OnlyConnects = c.Run!.OnlyConnects;
        bool serverLineSendsProxy = s.Config.CheckSendProxy || (s.Config.SendProxy > 0 && !elsewhere);
        c.SendProxy = !c.IsAgent && (rule is { SendProxy: true } || (server && serverLineSendsProxy));
        c.Out = [];
        c.Sent = 0;
        c.Ended = false;
        c.Connected = false;
        c.NotifySent = false;
        c.Rule = rule;
        c.Tls = c.IsAgent ? null : s.Config.Tls.Open(rule, c.Run);
        c.Exchange = null;
        var t = s.Backend.Config.Timeouts;
        if (t.Check is not null)
        {
            long inter = c.Interval;
            Extend(c, Math.Min(t.Connect ?? inter, inter));
        }

        var to = address is null ? null : new IPEndPoint(address, port);
        var proxy = !c.IsAgent && (rule is { ViaSocks4: true } || (server && s.Config.CheckViaSocks4))
            ? s.Config.Socks4 : null;
        c.Target = proxy is null ? null : to;
        c.Asked = false;
        bool refused = false;
        bool isUdp = !c.IsAgent && s.Backend.Config.Udp is { HasUdpChecks: true };

        // Servers count a connection that is reset after accept(2) as broken. So a check that only connects holds back
        // the last ACK of the TCP handshake, and the server never accepts it.
        bool sendsNothing = c.OnlyConnects && !c.SendProxy && c.Tls is null && proxy is null;
        bool holdAck = !c.IsAgent && !c.Linger && sendsNothing;
        if (to is null && s.Config.SocketPair is { } channel)
        {
            c.Fd = PassedConnections.Connect(channel);
        }
        else if (to is null)
        {
            c.Fd = ControlSocket.ConnectUnix(ByteText.ToSystem(s.Config.UnixPath!));
        }
        else if (isUdp)
        {
            c.Fd = ControlSocket.ConnectUdp(to, Source(s), reportsIcmp: true);
        }
        else
        {
            c.Fd = ControlSocket.ConnectTcp(proxy ?? to, s.Config.Namespace, Source(s), out refused, holdAck: holdAck);
        }

        bool mayLackPort = c.Fd == -DataSyscalls.EADDRNOTAVAIL && !refused && to is not null && !isUdp;
        if (mayLackPort && _ports.Confirm(s.Config, proxy ?? to!))
        {
            Postpone(c);
            return null;
        }

        if (c.Fd < 0)
        {
            string errno = ControlSocket.ErrorText(-c.Fd);
            c.Fd = -1;
            return c.Run!.OnConnectFailed(
                refused ? $"Can't bind to source address ({errno})" : $"General socket error ({errno})",
                local: to is null);
        }

        _loop.Add(c.Fd, PollEvents.Writable, _ => OnReady(c));
        return null;
    }

    private static int DefaultPortOf(ServerCheck c)
    {
        var s = c.Server;
        if (c.IsAgent)
        {
            return s.Agent!.Port;
        }

        if (s.CheckPort > 0)
        {
            return s.CheckPort;
        }

        return s.Config.CheckAddressPort ?? s.Port;
    }

    /// <summary>
    /// Returns the source binding for checks. It is the same as for traffic, but without <c>usesrc</c>, because there
    /// is no client.
    /// </summary>
    private static SourceBinding? Source(ServerRuntime s) => (s.Config.Source ?? s.Backend.Config.Source)?.Own;

    private void Watch(ServerCheck c)
    {
        PollEvents writable = c.Sent < c.Out.Length ? PollEvents.Writable : 0;
        PollEvents readable = c.Ended ? 0 : PollEvents.Readable;
        _loop.Modify(c.Fd, writable | readable);
    }

    private void OnReady(ServerCheck c)
    {
        bool isHandshake = c.Tls is not null && (!c.Connected || c.IsHandshaking);
        if (isHandshake && !_pacer.MayGoOn())
        {
            return;
        }

        var run = c.Run!;
        if (!c.Connected)
        {
            int errno = ControlSocket.ConnectError(c.Fd);
            if (errno != 0)
            {
                Act(c, run.OnConnectFailed(ControlSocket.ErrorText(errno)));
                return;
            }

            if (c.Target is { } target && !PassProxy(c, target))
            {
                return;
            }

            c.Connected = true;
            if (c.SendProxy)
            {
                c.Out = ProxyProtocolWriter.OfOwnConnection(c.Fd, c.Server.Config.SendProxy, _config.Global);
                _ = Flush(c);
            }

            if (c.Tls is not null)
            {
                c.IsHandshaking = true;
                run.OnHandshake();
                ContinueHandshake(c, c.Tls);
                return;
            }

            Opened(c, run);
            return;
        }

        if (c.Sent < c.Out.Length)
        {
            if (Flush(c) is { } after)
            {
                Act(c, after);
            }

            return;
        }

        Read(c, run);
    }

    /// <summary>Called when the connection is ready for the check's data, after any handshakes.</summary>
    private void Opened(ServerCheck c, CheckRun run)
    {
        if (c.Server.Backend.Config.Timeouts.Check is { } read)
        {
            SetDeadline(c, read);
        }

        c.Exchange = ProtocolOf(c) switch
        {
            "h2" => new SerialHttp2Client(
                _tools ??= new(Http2Limits.For(_config.Global.BufferSize)), c.Tls is not null),
            null or "h1" => null,
            _ => (c.Server.Config.Gateway as ICheckedGateway)?.OpenCheck(_config.Global.BufferSize),
        };

        Act(c, run.OnConnected());
    }

    /// <summary>
    /// Returns the protocol of an HTTP check: the connect rule's, else the one negotiated by ALPN, else the server
    /// line's if the check connects the same way as the traffic.
    /// </summary>
    private static string? ProtocolOf(ServerCheck c)
    {
        var server = c.Server.Config;
        string? line = null;
        if (c.Rule is null or { Default: true })
        {
            bool usesTrafficProtocol = server.CheckPort is null || server.Protocol == "h2";
            line = server.CheckProtocol ?? (usesTrafficProtocol ? server.Protocol : null);
        }

        if (!c.IsAgent && c.Server.CheckSection.Check == CheckKind.Http)
        {
            return c.Rule?.Protocol ?? (c.Tls is { Protocol: { Length: > 0 } agreed } ? agreed : line);
        }

        return null;
    }

    /// <summary>
    /// Adds a missing Host header for HTTP/2. A server that accepts HTTP/1.0 without one may negotiate HTTP/2, and then
    /// refuse the request.
    /// </summary>
    private static byte[] WithHost(ServerCheck c, byte[] request)
    {
        string text = ByteText.Of(request);
        if (c.Tls?.Protocol != "h2" || text.Contains("\nhost:", StringComparison.OrdinalIgnoreCase))
        {
            return request;
        }

        return ByteText.Bytes(text.Insert(text.IndexOf('\n') + 1,
            $"host: {c.Rule?.ServerName ?? c.Server.Config.Tls.ServerName ?? "localhost"}\r\n"));
    }

    /// <summary>
    /// Passes plaintext from the server to the check, translating it first if the protocol is not HTTP/1.
    /// </summary>
    private void OnPlaintext(ServerCheck c, CheckRun run, ReadOnlySpan<byte> clear)
    {
        if (c.Exchange is not { } exchange)
        {
            Act(c, run.OnData(clear));
            return;
        }

        byte[] text = exchange.Receive(clear, out byte[] reply);
        if (reply.Length > 0)
        {
            QueueSend(c, reply);
            if (Flush(c) is { } after)
            {
                Act(c, after);
            }
        }

        if (text.Length > 0 && ReferenceEquals(c.Run, run) && ReferenceEquals(c.Exchange, exchange))
        {
            Act(c, run.OnData(text));
        }

        if (exchange.IsOver && ReferenceEquals(c.Run, run) && ReferenceEquals(c.Exchange, exchange))
        {
            Act(c, run.OnClosed(null));
        }
    }

    /// <summary>Queues bytes for the server, encrypting them if the check uses TLS.</summary>
    private static void QueueSend(ServerCheck c, byte[] clear) =>
        Queue(c, c.Tls is null ? clear : Encrypt(c.Tls, clear));

    /// <summary>
    /// Sends the request to a SOCKS4 proxy and reads its reply. Returns true once the proxy has connected to the
    /// server.
    /// </summary>
    private bool PassProxy(ServerCheck c, IPEndPoint target)
    {
        Span<byte> bytes = stackalloc byte[Socks4.RequestLength];
        if (!c.Asked)
        {
            c.Asked = true;
            if (!Socks4.Write(bytes, target) || ControlSocket.Send(c.Fd, bytes) != bytes.Length)
            {
                Act(c, c.Run!.OnProxyFailed(HaproxyTexts.SocksWriteError));
                return false;
            }

            _loop.Modify(c.Fd, PollEvents.Readable);
            return false;
        }

        // The reply has only eight bytes, so it is expected in one segment.
        int n = ControlSocket.Receive(c.Fd, bytes[..Socks4.ReplyLength]);
        if (n == -ControlSocket.EAgain)
        {
            return false;
        }

        if (n < Socks4.ReplyLength || !Socks4.IsGranted(bytes))
        {
            Act(c, c.Run!.OnProxyFailed(n < Socks4.ReplyLength
                ? HaproxyTexts.SocksReadError : "SOCKS4 Proxy deny the request"));
            return false;
        }

        c.Target = null;
        return true;
    }

    /// <summary>Appends bytes to those that are not sent yet.</summary>
    private static void Queue(ServerCheck c, byte[] data)
    {
        c.Out = c.Sent < c.Out.Length ? [.. c.Out.AsSpan(c.Sent), .. data] : data;
        c.Sent = 0;
    }

    /// <summary>Sends as much as possible. Returns the check's next effect, or null if it has to wait.</summary>
    private CheckEffect? Flush(ServerCheck c)
    {
        int n = ControlSocket.Send(c.Fd, c.Out.AsSpan(c.Sent));
        if (n < 0 && n != -ControlSocket.EAgain && c is { Exchange: not null, NotifySent: false })
        {
            // Only a protocol acknowledgement is lost. The server may have responded before it closed, which the next
            // read will show.
            n = c.Out.Length - c.Sent;
        }
        else if (n < 0 && n != -ControlSocket.EAgain)
        {
            c.Ended = true;
            c.Sent = c.Out.Length;
            if (c.Tls is null)
            {
                return c.Run!.OnClosed(ControlSocket.ErrorText(-n));
            }

            return Broken(c, c.Tls, -n);
        }

        c.Sent += Math.Max(0, n);
        if (c.Sent < c.Out.Length || !c.NotifySent)
        {
            Watch(c);
            return null;
        }

        c.NotifySent = false;
        return c.Run!.OnSent();
    }

    private void Read(ServerCheck c, CheckRun run)
    {
        Span<byte> buffer = stackalloc byte[ReadSize];
        int n = ControlSocket.Receive(c.Fd, buffer);
        if (n == -ControlSocket.EAgain)
        {
            return;
        }

        c.Ended = n <= 0;
        if (c.Tls is not null)
        {
            Received(c, run, c.Tls, buffer[..Math.Max(0, n)], -n);
            return;
        }

        if (n > 0)
        {
            OnPlaintext(c, run, buffer[..n]);
        }
        else
        {
            Act(c, run.OnClosed(n < 0 ? ControlSocket.ErrorText(-n) : null));
        }
    }

    private void End(ServerCheck c, CheckReport report)
    {
        Close(c);
        SetRunning(c, false);
        long duration = (EventLoop.NowMicros - c.Began) / 1000;
        var s = c.Server;
        s.WasChecked |= !c.IsAgent;
        if (c.IsAgent)
        {
            _agentChecked(s, report, duration);
        }
        else
        {
            s.FreshChecks?.Note(report.Status, EventLoop.Now - duration);
            _checked(s, report, duration);
        }

        var table = c.IsAgent ? _agents : _checks;
        if (table.ContainsKey(s))
        {
            Schedule(c, Spread(c.IsAgent ? c.Interval : Next(s)));
        }
    }

    /// <summary>Reschedules a check that could not run for a local reason. The server keeps its state.</summary>
    private void Postpone(ServerCheck c)
    {
        c.Fd = -1;
        Close(c);
        SetRunning(c, false);
        Schedule(c, Spread(c.Interval));
    }

    /// <summary>Returns the interval, randomly lengthened or shortened according to <c>spread-checks</c>.</summary>
    private long Spread(long interval)
    {
        int percent = _config.Global.SpreadChecks;
        if (percent <= 0)
        {
            return interval;
        }

        return interval + (interval * percent * (KernelRandom.UInt16() - 32768) / (100L * 32768));
    }

    private void Close(ServerCheck c)
    {
        c.Deadline?.Cancel();
        c.Run?.Dispose();
        c.Run = null;
        CloseSocket(c);
        CloseProcess(c);
    }

    private void CloseSocket(ServerCheck c)
    {
        if (c is { Tls: { } tls, Fd: >= 0, Connected: true, IsHandshaking: false, OnlyConnects: false }
            && c.Sent == c.Out.Length)
        {
            // Without close_notify the server logs an unexpected EOF. HAProxy sends none after a bare handshake.
            tls.Shutdown();
            _ = ControlSocket.Send(c.Fd, tls.Take());
        }

        c.Tls?.Dispose();
        c.Tls = null;
        c.IsHandshaking = false;
        if (c.Fd < 0)
        {
            return;
        }

        _loop.Remove(c.Fd);
        if (!c.Linger)
        {
            ControlSocket.ResetOnClose(c.Fd);
        }

        ControlSocket.Close(c.Fd);
        c.Fd = -1;
    }
}
