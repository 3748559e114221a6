using System.Net;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Trials;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Linux;
using Buoy.Tls;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>
/// Updates counters and times and writes the log when a session or request ends. Data that only some log formats need
/// (addresses of the server connection, request numbers and IDs) is allocated only if a format of the configuration
/// needs it.
/// </summary>
internal sealed unsafe class SessionAccounting
{
    private readonly ShardContext _shard;
    private readonly Plane _plane;
    private readonly BalancerConfig _config;
    private readonly Counters _counters;
    private readonly int _id;
    private readonly LinkSlab _clients;
    private readonly HttpHead _head;
    private readonly byte* _scratch;
    private readonly ClientDestinations _destinations;
    private readonly RuleStreams _streams;

    /// <summary>Request lines for the log. They are kept only for frontends that log.</summary>
    private readonly StreamTexts _requestLines;
    private readonly ILogSink _logs;
    private readonly LogContext _context;

    /// <summary>A cache of termination state strings, keyed by their letters.</summary>
    private readonly Dictionary<int, string> _terminations = [];
    private byte[]? _errorLine;

    /// <summary>The extra data that each frontend's formats need. It is null if no format needs any.</summary>
    private readonly LogNeeds[]? _logNeeds;
    private readonly StreamTexts _uniqueIds;
    private (LogAddress? Source, LogAddress? Server)[] _serverEnds = [];
    private readonly BackendStreams _backendStreams;
    private readonly bool _hasSteps;

    /// <summary>For each section, the log profiles of its log targets.</summary>
    private readonly LogProfile[][] _profiles;

    /// <summary>By frontend: <see cref="LogFormat.ServerSamples"/> of all its formats.</summary>
    private readonly SampleExpression[][] _serverSamples;

    /// <summary>
    /// The scope in which a log format's samples are evaluated. It is created for the first line that has samples.
    /// </summary>
    private StreamScope? _logScope;
    private Stream* _logged;

    /// <summary>The maximum length of a unique ID in bytes, as in HAProxy.</summary>
    private const int MaxUniqueId = 256;

    public SessionAccounting(ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams streams)
    {
        _shard = shard;
        _plane = shard.Plane;
        _config = shard.Config;
        _counters = shard.Counters;
        _id = shard.Id;
        _clients = shard.Clients;
        _logs = shard.Logs;
        _context = new LogContext(_config, HostName.Full, Environment.ProcessId);
        _requestLines = new(_clients);
        _uniqueIds = new(_clients);
        _backendStreams = new(_counters, _id, _config.Proxies.Count, _config.BackendCountPeriodMs);
        _head = work.Head;
        _scratch = work.Scratch;
        _destinations = destinations;
        _streams = streams;
        Traffic = TrafficCounter.For(shard, work);
        _profiles = [.. _config.Proxies.Select(p => p.Logs.Select(static l => l.Profile).OfType<string>().Distinct()
            .Select(name => _config.LogProfiles[name]).ToArray())];
        _serverSamples = new SampleExpression[_config.Proxies.Count][];
        var needs = new LogNeeds[_config.Proxies.Count];
        foreach (var p in _config.Proxies.Where(p => p.HasFrontend))
        {
            var sessionLine = SessionLine.Of(p);
            needs[p.Index] = sessionLine.Needs
                | (p.Formats?.Structured?.Needs ?? LogNeeds.None)
                | ((p.Formats?.Error?.Needs ?? LogNeeds.None) & LogNeeds.LocalAddress);
            if (sessionLine.AsksServer)
            {
                needs[p.Index] |= LogNeeds.ServerAddresses;
            }

            if (p.Formats?.UniqueId is { } id)
            {
                needs[p.Index] |= id.Needs | LogNeeds.UniqueId;
            }

            if (p is { Mode: ProxyMode.Tcp, LogFormat: LogFormatKind.Custom, LogSteps: null }
                && _profiles[p.Index].Length == 0
                && !sessionLine.NeedsSessionEnd && p.Formats?.Structured is not { NeedsSessionEnd: true })
            {
                needs[p.Index] |= LogNeeds.AtConnect;
            }

            foreach (var format in _profiles[p.Index].SelectMany(static profile => profile.Formats))
            {
                needs[p.Index] |= format.Needs | (format.AsksServer ? LogNeeds.ServerAddresses : LogNeeds.None);
            }

            _serverSamples[p.Index] = [.. _profiles[p.Index].SelectMany(static profile => profile.Formats)
                .Append(SessionLine.Of(p)).Append(p.Formats?.Structured).SelectMany(f => f?.ServerSamples ?? [])];
            _hasSteps |= p.LogSteps is not null;
        }

        _logNeeds = needs.Any(n => n != LogNeeds.None) ? needs : null;
        if (_streams.Run is { Scope: var scope })
        {
            scope.Session = DescribeNow;
            scope.Progress = () => SoFar(_streams.Described) with { Status = StatusIn(scope) };
            scope.Multiplexed = server => Multiplexed(_streams.Described, server);
            _streams.Run.Log = step => LogNow(_streams.Described, step, StatusIn(scope));
            scope.MakeUniqueId = () => UniqueId(_streams.Described, scope);
        }
    }

    public TrafficCounter? Traffic { get; }

    public void KeepRequestLine(Stream* c, byte* data, int length)
    {
        if (!_logs.Wants(c->Frontend))
        {
            return;
        }

        _requestLines.Set(c, new(data, Math.Min(length, _config.Global.Tuning.UriLength)));
    }

    /// <summary>
    /// Logs a connection when it begins, and not when it ends, if its frontend has no log format (manual 8.2.1).
    /// </summary>
    public void LogAccept(Stream* c)
    {
        if (_config.Proxies[c->Frontend] is { LogFormat: LogFormatKind.None, LogSteps: null }
            && !c->Has(StreamFlags.Logged) && _logs.Wants(c->Frontend))
        {
            if (c->Has(StreamFlags.Http))
            {
                NameRequest(c);
            }

            Log(c, -1, -1, -1, -1, early: true, LogStep.Accept);
            c->Flags |= StreamFlags.Logged;
        }
    }

    /// <param name="c">The stream.</param>
    /// <param name="backend">The backend that the stream enters.</param>
    /// <param name="withBytes">True if the bytes that the client has sent so far count in the backend.</param>
    /// <param name="counts">False if the stream is left out of the backend's statistics.</param>
    public void EnterBackend(Stream* c, int backend, bool withBytes = true, bool counts = true)
    {
        c->Backend = backend;
        c->BackendCounters = _counters.Block(_id, counts ? _counters.Backend(backend) : _counters.Nowhere);
        c->Flags |= StreamFlags.InBackend;
        if (c->ListenerContext->IsForProbes)
        {
            c->BackendCounters[(int)Counter.ProbeSessions]++;
        }

        Enter(c->BackendCounters);
        if (withBytes)
        {
            c->BackendCounters[(int)Counter.BytesIn] += c->BytesIn;
        }
    }

    /// <summary>Counts and logs the end of a TCP session or an HTTP request. Does so once for each.</summary>
    public void End(Stream* c)
    {
        if (!c->Has(StreamFlags.InTransaction))
        {
            return;
        }

        c->Flags &= ~StreamFlags.InTransaction;
        Traffic?.OnEnd(c);
        if (c->EndCause != 0 || c->BytesOut == 0)
        {
            ClientCensus.End(c, _config, _shard.Now);
        }

        if (c->Has(StreamFlags.Http))
        {
            CountIn(c, -c->RequestBody.TakeFraming());
        }

        long queue = Since(c->RequestAt, c->QueueAt);
        long connect = Since(c->QueueAt, c->ConnectAt);
        long response = Since(c->ConnectAt, c->ResponseAt);
        long total = _shard.Now - c->Begin;
        if (c->Has(StreamFlags.InBackend))
        {
            CountTimes(c->BackendCounters, queue, connect, response, total);
            if (c->Server >= 0)
            {
                CountTimes(c->ServerCounters, queue, connect, response, total);
            }
        }

        if (!c->Has(StreamFlags.Logged) && _logs.Wants(c->Frontend))
        {
            var frontend = _config.Proxies[c->Frontend];
            bool logsAtEnd = frontend.LogSteps is { } steps
                ? IsNoRequest(c) || steps.Contains(LogStep.Close)
                : frontend.LogFormat != LogFormatKind.None;
            if (logsAtEnd)
            {
                Log(c, queue, connect, response, total, early: false, IsNoRequest(c) ? LogStep.Error : LogStep.Close);
            }
        }

        c->Flags &= ~StreamFlags.Logged;

        if (c->Has(StreamFlags.InBackend))
        {
            c->BackendCounters[(int)Counter.SessionsCurrent]--;
            c->Flags &= ~StreamFlags.InBackend;
        }

        if (_hasSteps)
        {
            _requestLines.Remove(c);
        }

        _streams.Of(c)?.EndStream(c->BytesIn, c->BytesOut, _shard.Now);
    }

    /// <summary>
    /// Implements option logasap: the line is written once the server is connected (TCP) or its response headers have
    /// arrived (HTTP), with "+" before values that still grow. Without the option, this only logs a TCP session whose
    /// format has no such values.
    /// </summary>
    public void LogEarly(Stream* c)
    {
        if (!(_config.Proxies[c->Frontend].LogAsap || (Needs(c) & LogNeeds.AtConnect) != 0)
            || c->Has(StreamFlags.Logged) || !_logs.Wants(c->Frontend))
        {
            return;
        }

        long response = c->ResponseAt > 0 ? c->ResponseAt - c->ConnectAt : -1;
        Log(
            c, c->QueueAt - c->RequestAt, c->ConnectAt - c->QueueAt, response,
            _shard.Now - c->Begin,
            early: true, c->Has(StreamFlags.Http) ? LogStep.Response : LogStep.Connect);
        c->Flags |= StreamFlags.Logged;
    }

    /// <summary>Called when the stream reaches a step. Logs a line if <c>log-steps</c> names that step.</summary>
    public void Reach(Stream* c, LogStep step)
    {
        if (_hasSteps && _config.Proxies[c->Frontend].LogSteps.Contains(step))
        {
            if (step is LogStep.Accept or LogStep.Request && _streams.Of(c) is { Upgraded: null } st)
            {
                // The rules have not run yet, so their state is still that of the previous request.
                st.NextRequest();
            }

            LogNow(c, step, step == LogStep.Accept ? 0 : null);
        }
    }

    private void LogNow(Stream* c, LogStep step, int? status)
    {
        if (_logs.Wants(c->Frontend) && _streams.Of(c) is not { LogLevel: StreamRules.Silent })
        {
            // The unique ID is not created here, because rules may still set its ingredients.
            var log = SoFar(c, Needs(c) & ~LogNeeds.PrintedId);

            // HAProxy logs a connection that is not a stream yet as if it had been refused.
            if (step is LogStep.ConnectionRule or LogStep.SessionRule)
            {
                log = log with { Termination = "PR" + log.Termination[2..] };
            }

            log.Step = step;
            log.Status = status ?? log.Status;
            log.UniqueId = _uniqueIds.Of(c);
            Send(c, ref log, named: false);
        }
    }

    private static int StatusIn(StreamScope scope) => scope.IsResponse ? scope.Response.Status : -1;

    /// <summary>
    /// Whether the client has sent nothing, for option dontlognull. The bytes of a request that is incomplete or was
    /// refused unread are not in the byte count.
    /// </summary>
    private static bool IsNull(Stream* c) => c->BytesIn == 0 && c->Client.InLength == 0
        && (c->Has(StreamFlags.Http) ? c->EndCause is 0 or (byte)'C' or (byte)'c' : !FailedUnread(c));

    /// <summary>
    /// Whether a failed stream has unread bytes. It may fail in the same event loop iteration as its accept, before the
    /// poller has reported them.
    /// </summary>
    private static bool FailedUnread(Stream* c)
    {
        byte first;
        return c->EndPhase == 'C' && !c->Client.Has(LinkFlags.Channeled)
            && DataSyscalls.recv(c->Client.Fd, &first, 1, DataSyscalls.MSG_PEEK) > 0;
    }

    private static bool IsNoRequest(Stream* c) => c->Has(StreamFlags.Http) && c->RequestAt == 0;

    private SessionLog SoFar(Stream* c, LogNeeds needs = LogNeeds.None) => Describe(
        c, needs, Since(c->RequestAt, c->QueueAt), Since(c->QueueAt, c->ConnectAt), Since(c->ConnectAt, c->ResponseAt),
        _shard.Now - c->Begin);

    private StreamPosition? Multiplexed(Stream* c, bool server)
    {
        var link = server ? c->ServerLink : &c->Client;
        if (link == null)
        {
            return null;
        }

        if (link->Has(LinkFlags.Channeled) && _shard.Channels[link] is IMessageChannel own)
        {
            return own.Position with { ResetCode = own.ResetCode };
        }

        return new(0, 1, 1, null);
    }

    private void Send(Stream* c, ref SessionLog log, bool named = true)
    {
        if (log.Text is null)
        {
            log.Level = _streams.Of(c)?.LogLevel ?? -1;
        }
        else
        {
            log.Level = _config.Proxies[c->Frontend].LogSeparateErrors ? SessionLine.ErrorLevel : SessionLine.Level;
        }

        log.Scope = (Needs(c) & LogNeeds.Samples) != 0 ? LogScope(c, named) : null;
        log.Profiles = _profiles[c->Frontend];
        _logs.Session(log);
    }

    private string Termination(Stream* c)
    {
        bool http = c->Has(StreamFlags.Http);
        if (c->EndCause == 0 && c->RequestCookie == 0)
        {
            return http ? "----" : "--";
        }

        int key = c->EndCause | (c->EndPhase << 8) | (http ? (c->RequestCookie << 16) | (c->ResponseCookie << 24)
            : int.MinValue);
        if (_terminations.TryGetValue(key, out string? known))
        {
            return known;
        }

        return _terminations[key] =
            Letters(c->EndCause, c->EndPhase) + (http ? Letters(c->RequestCookie, c->ResponseCookie) : "");

        static string Letters(byte first, byte second) => first == 0 ? "--" : $"{(char)first}{(char)second}";
    }

    private LogAddress? LocalOf(Stream* c, LogNeeds needs)
    {
        if ((needs & LogNeeds.LocalAddress) == 0)
        {
            return null;
        }

        return LogAddress.Of(_destinations.BytesOf(c));
    }

    /// <summary>
    /// Saves the client's destination address before its socket is closed, because the log or <c>show sess</c> will
    /// need it later.
    /// </summary>
    public void KeepDestination(Stream* c)
    {
        bool mayBeLogged = (Needs(c) & (LogNeeds.LocalAddress | LogNeeds.Samples)) != 0;
        var address = mayBeLogged ? Sockets.OriginalDestination(c->Client.Fd)
            : LogAddress.Of(c->Client.Fd, remote: false)?.Raw ?? default;
        if (_streams.Of(c) is { } st && !Sockets.IsSet(st.ConnectionDestination))
        {
            st.ConnectionDestination = address;
        }

        _destinations.Keep(c, Sockets.IsSet(_destinations.Kept(c)) ? _destinations.Kept(c) : address);
    }

    private void Log(Stream* c, long queue, long connect, long response, long total, bool early, LogStep step)
    {
        var st = _streams.Of(c);
        if (st is { LogLevel: StreamRules.Silent })
        {
            return;
        }

        bool http = c->Has(StreamFlags.Http);
        var proxy = _config.Proxies[c->Frontend];
        bool opening = proxy.LogFormat == LogFormatKind.None;
        char cause = c->EndCause == 0 ? '-' : (char)c->EndCause;
        if (proxy.DontLogNormal && !opening
            && SessionLine.IsNormal(cause, c->Retries, c->Has(StreamFlags.Redispatched), c->Status))
        {
            return;
        }

        if (proxy.DontLogNull && !early && IsNull(c))
        {
            return;
        }

        var log = Describe(c, Needs(c), queue, connect, response, total);
        log.Step = step;
        if (http && c->RequestAt == 0 && c->Status > 0 && proxy.Formats?.Error is { } format)
        {
            // No valid request was received, so this is logged as a connection error.
            log.Scope = LogScope(c);
            log.Text = Written(format, log);
        }
        else
        {
            log.Early = early && !opening;

            // In an early line, the stream itself still counts as a connection of the backend.
            if (early && c->Has(StreamFlags.InBackend))
            {
                log.BackendConnections++;
            }
        }

        Send(c, ref log);
        if (http && !early)
        {
            _requestLines.Remove(c);
        }
    }

    /// <summary>Collects the stream's log fields, except for its samples.</summary>
    private SessionLog Describe(Stream* c, LogNeeds needs, long queue, long connect, long response, long total)
    {
        var st = _streams.Of(c);
        bool http = c->Has(StreamFlags.Http);
        bool never = http && c->RequestAt == 0; // No valid request was received.
        bool untaken = c->Backend < 0 && c->EndPhase == (byte)'C'; // No backend took the request.
        bool tarpit = http && c->EndPhase == (byte)'T'; // Its time is logged as queue time, without a request time.
        bool isDropped = c->EndCause == 'P' && c->Status == 0 && st is { Phase: > RulePhase.FrontendContent };
        var ends = (needs & LogNeeds.ServerAddresses) != 0 ? ServerEnds(c) : default;
        int server = c->Server;
        if (st is { Cached: not null })
        {
            server = SessionLog.Cache;
        }
        else if (st is { UsesExporter: true })
        {
            server = SessionLog.Exporter;
        }
        else if (c->State == StreamState.Local || st is { Page: >= 0 })
        {
            server = SessionLog.Stats;
        }
        else if (c->Server >= 0 && _config.Servers[c->Server] is { Unseen: true, Name: "" })
        {
            server = -1;
        }

        return new SessionLog
        {
            Frontend = c->Frontend,
            Bind = c->Bind,
            Backend = c->Backend,
            Server = server,
            Client = LogAddress.Of(c->Address),
            Local = LocalOf(c, needs),
            RequestCookie = st?.RequestCookie,
            ResponseCookie = st?.ResponseCookie,
            Captures = never && !isDropped ? null : st?.Captures,
            Accepted = DateTimeOffset.UtcNow.AddMilliseconds(c->Begin - _shard.Now),
            HandshakeMs = c->HandshakeMs,
            IdleMs = http ? c->Begin - c->IdleFrom : 0,
            ServerSource = ends.Source,
            ServerAddress = ends.Server,
            UniqueId = (needs & LogNeeds.PrintedId) == 0 || never ? null : UniqueId(c),
            RequestNumber = c->Number,
            BindId = _config.Binds[c->Bind].Id,
            RequestMs = http && c->RequestAt > 0 && !tarpit && !untaken ? c->RequestAt - c->Begin : -1,
            QueueMs = tarpit ? total : queue,
            ConnectMs = connect,
            ResponseMs = response,
            TotalMs = total,

            // HAProxy rejects an invalid request before a stream exists, so it logs no bytes for it.
            BytesFromClient = never ? 0 : c->BytesIn,
            BytesToClient = c->BytesOut,
            Termination = Termination(c),
            ActiveConnections = _plane.ActiveConnections,
            FrontendConnections = _plane.Clients.OfFrontend(c->Frontend),
            BackendConnections = c->Backend < 0 ? 0 : Math.Max(0, _backendStreams.Of(c->Backend, _shard.Now) - 1),
            ServerConnections = c->Server < 0 ? 0 : _plane.Connections(c->Server),
            Retries = c->Retries + c->Hedged,
            Redispatched = c->Has(StreamFlags.Redispatched),
            BackendQueue = c->WaitsFor < 0 ? c->QueuePosition : 0,
            ServerQueue = c->WaitsFor >= 0 ? c->QueuePosition : 0,
            Status = c->Status == 0 && !c->Has(StreamFlags.Refused) ? -1 : c->Status,
            Request = http ? _requestLines.Of(c) : null,
            Tls = _shard.Channels.TlsOf(&c->Client) is { } tls ? new TlsLog(tls.Version, tls) : null,
        };
    }

    /// <summary>Collects the log fields of the stream whose rules are running, as they are at this moment.</summary>
    private SessionLog DescribeNow(LogNeeds needs)
    {
        var c = _streams.Described;
        var scope = _streams.Run!.Scope;
        var s = (needs & LogNeeds.ServerAddresses) != 0 ? c->ServerLink : null;
        var line = scope.Http && _streams.Of(c) is { Line.Text: { } text } ? text : null;
        var client = scope.Source;
        var destination = scope.Destination;
        var log = SoFar(c, needs & ~LogNeeds.LocalAddress);

        // Rules of the same list may have set these addresses.
        log = log with
        {
            Client = LogAddress.Of(client), Local = LogAddress.Of(destination) ?? LocalOf(c, needs),
            Status = scope.IsResponse ? scope.Response.Status : -1, Request = line, Backend = scope.Backend,
            UniqueId = (needs & LogNeeds.PrintedId) != 0 ? scope.UniqueId : null,
            BytesFromClient = scope.IsResponse ? c->BytesIn : 0,
        };
        int backendConnections = 0;
        if (scope.Backend >= 0)
        {
            int uncounted = c->Has(StreamFlags.InBackend) ? 0 : 1;
            backendConnections = _backendStreams.Of(scope.Backend, _shard.Now) + uncounted;
        }

        return log with
        {
            BackendConnections = backendConnections,
            ServerSource = s != null ? LogAddress.Of(s->Fd, remote: false) : ServerEnds(c).Source,
            ServerAddress = s != null ? LogAddress.Of(s->Fd, remote: true) : ServerEnds(c).Server,
        };
    }

    private static long Since(long from, long to) => to > 0 ? Math.Max(0, to - from) : -1;

    public void KeepRequestLine(Stream* c, ReadOnlySpan<byte> text)
    {
        fixed (byte* p = text)
        {
            KeepRequestLine(c, p, text.Length);
        }
    }

    private LogNeeds Needs(Stream* c) => _logNeeds is null ? LogNeeds.None : _logNeeds[c->Frontend];

    /// <summary>
    /// Called when a session (TCP) or request (HTTP) begins. Numbers it and clears the previous one's data.
    /// </summary>
    public void NumberRequest(Stream* c)
    {
        if (_plane.NumbersRequests)
        {
            c->Number = _plane.NextRequestNumber();
        }

        _uniqueIds.Remove(c);
        if (c->Client.Index < _serverEnds.Length)
        {
            _serverEnds[c->Client.Index] = default;
        }
    }

    private (LogAddress? Source, LogAddress? Server) ServerEnds(Stream* c)
    {
        if ((c->ConnectAt > 0 || c->Server >= 0) && c->Client.Index < _serverEnds.Length)
        {
            return _serverEnds[c->Client.Index];
        }

        return default;
    }

    /// <summary>
    /// Saves what the log needs from the server connection, just before the stream is detached from it.
    /// </summary>
    public void NoteParting(Stream* c)
    {
        if (_logNeeds is null || c->ServerLink == null)
        {
            return;
        }

        if (c->State == StreamState.Connecting && (Needs(c) & LogNeeds.ServerAddresses) != 0)
        {
            KeepServerEnds(c, LogAddress.Of(c->ServerLink->Fd, remote: false), LogAddress.TargetOf(c->ServerLink->Fd));
        }

        if (_serverSamples[c->Frontend] is [_, ..] samples && _streams.Of(c) is { } st)
        {
            var scope = LogScope(c, named: false);
            (st.OfServer ??= new()).Clear();
            foreach (var sample in samples)
            {
                st.OfServer.Fetch(scope, sample);
            }
        }
    }

    /// <summary>Saves the addresses of an established server connection, if a log format needs them.</summary>
    public void NoteServerEnds(Stream* c, Link* s)
    {
        if ((Needs(c) & LogNeeds.ServerAddresses) != 0)
        {
            KeepServerEnds(c, LogAddress.Of(s->Fd, remote: false), LogAddress.Of(s->Fd, remote: true));
        }
    }

    /// <summary>
    /// Takes over a stream that another balancer has connected. That balancer has written any line that is due at
    /// connect time.
    /// </summary>
    public void Adopt(Stream* c, IPEndPoint source, IPEndPoint server)
    {
        NumberRequest(c);
        KeepServerEnds(c, new(source.Address, source.Port), new(server.Address, server.Port));
        c->Set(StreamFlags.Logged, _config.Proxies[c->Frontend].LogAsap || (Needs(c) & LogNeeds.AtConnect) != 0);
    }

    private void KeepServerEnds(Stream* c, LogAddress? source, LogAddress? server)
    {
        if (_serverEnds.Length <= c->Client.Index)
        {
            Array.Resize(ref _serverEnds, Math.Max((2 * c->Client.Index) + 1, _clients.Capacity));
        }

        _serverEnds[c->Client.Index] = (source, server);
    }

    /// <summary>
    /// Returns the ID defined by <c>unique-id-format</c>, or null if there is no format. The ID is created on first
    /// use, from what <paramref name="scope"/> knows of the request by then.
    /// </summary>
    public RetainedText? UniqueId(Stream* c, StreamScope? scope = null)
    {
        if ((Needs(c) & LogNeeds.UniqueId) == 0)
        {
            return null;
        }

        return _uniqueIds.Of(c) ?? MakeUniqueId(c, scope);
    }

    private RetainedText MakeUniqueId(Stream* c, StreamScope? scope)
    {
        var id = _uniqueIds.Set(c, []); // A format that refers to the ID itself finds it empty.
        Span<byte> buffer = stackalloc byte[MaxUniqueId];
        var text = new LogText(buffer);
        var log = new SessionLog
        {
            Frontend = c->Frontend, Bind = c->Bind, Backend = c->Backend, Server = c->Server,
            Client = LogAddress.Of(c->Address), Local = LocalOf(c, Needs(c)), Termination = c->Has(StreamFlags.Http)
                ? "----" : "--",
            Accepted = DateTimeOffset.UtcNow.AddMilliseconds(c->Begin - _shard.Now), RequestNumber = c->Number,
            IdleMs = c->Begin - c->IdleFrom, BindId = _config.Binds[c->Bind].Id,
            Request = c->Has(StreamFlags.Http) ? _requestLines.Of(c) : null,
            ActiveConnections = _plane.ActiveConnections,
            FrontendConnections = _plane.Clients.OfFrontend(c->Frontend),
            Scope = (Needs(c) & LogNeeds.Samples) != 0 ? scope ?? LogScope(c, named: false) : null,
        };
        _config.Proxies[c->Frontend].Formats!.UniqueId!.Write(ref text, _context, log, 0, LogFlags.Argument);
        return id.Set(text.Written);
    }

    /// <summary>Returns a scope for evaluating samples of a stream outside of rules.</summary>
    public StreamScope ScopeOf(Stream* c) => LogScope(c, named: false);

    private StreamScope LogScope(Stream* c, bool named = true)
    {
        var scope = _logScope ??= new StreamScope
        {
            Config = _config, State = _plane.State, Shard = _id, Progress = () => SoFar(_logged),
            Multiplexed = server => Multiplexed(_logged, server),
        };
        _logged = c;
        scope.Temporary.Reset();
        scope.Now = _shard.Now;
        scope.Frontend = c->Frontend;
        scope.Backend = c->Backend;
        scope.Bind = c->Bind;
        scope.Server = c->Server;
        scope.CurrentProxy = c->Frontend;
        var st = _streams.Of(c);
        scope.Source = c->Address;
        scope.ConnectionSource = st is null ? c->Address : st.ConnectionSource;
        scope.Destination = _destinations.Kept(c);
        scope.ConnectionDestination = st is null ? default : st.ConnectionDestination;
        scope.ClientFd = c->Client.Fd;
        scope.ClientTls = _shard.Channels.TlsOf(&c->Client);
        scope.ServerTls = _shard.Channels.TlsOf(c->ServerLink);
        scope.ServerFd = c->ServerLink != null ? c->ServerLink->Fd : -1;
        scope.Fetched = c->ServerLink == null ? st?.OfServer : null;
        scope.ServerSource = scope.ServerDestination = default;
        if (ServerEnds(c) is ({ } near, { } far))
        {
            // The connection itself may be closed, or in use by another stream.
            scope.ServerSource = near.Raw;
            scope.ServerDestination = far.Raw;
        }

        scope.ClientMajor = c->Client.HttpMajor;
        scope.ServerMajor = c->Server >= 0 && c->Has(StreamFlags.Http2Server) ? 2 : 1;
        scope.Http = c->Has(StreamFlags.Http);
        scope.FirstRequest = !c->Has(StreamFlags.NotFirst);
        scope.RequestNumber = c->Number;
        scope.SessionVariables = st?.Session;
        scope.TransactionVariables = st?.Transaction;
        scope.RequestVariables = st?.Request;
        scope.ResponseVariables = st?.Response;
        scope.ProcessVariables = _plane.ProcessVariables;
        scope.Captures = st?.Captures;
        scope.SessionCounters = st?.SessionCounters;
        scope.StreamCounters = st?.Counters;
        scope.Stream = st;
        scope.UniqueId = named ? UniqueId(c) : null;
        return scope;
    }

    /// <summary>
    /// Creates the unique ID from the request in the scratch buffer, if the ID may contain samples of it.
    /// </summary>
    private void NameRequest(Stream* c)
    {
        if ((Needs(c) & LogNeeds.UniqueId) != 0 && (Needs(c) & LogNeeds.Samples) != 0 && _uniqueIds.Of(c) is null)
        {
            var scope = LogScope(c, named: false);
            scope.Request.LoadRequest(_head, _scratch);
            _ = UniqueId(c, scope);
            scope.Request.Present = false;
        }
    }

    /// <summary>Writes <c>unique-id-header</c> into a request for a server, and creates the ID if necessary.</summary>
    public void WriteUniqueId(ref Http.HeaderWriter w, Stream* c, ProxyConfig frontend)
    {
        NameRequest(c);
        if (frontend.UniqueIdHeader is { } name && UniqueId(c) is { } id)
        {
            Span<byte> lower = stackalloc byte[name.Length];
            _ = Ascii.ToLowerInPlace(lower[..ByteText.Bytes(name, lower)], out _);
            w.Field(lower, id.Bytes);
        }
    }

    private void LogError(Stream* c, LogFormat? format, string usual, ConnectionError error)
    {
        var scope = LogScope(c);
        scope.ClientError = error;
        var log = new SessionLog
        {
            Frontend = c->Frontend, Bind = c->Bind, Backend = -1, Server = -1, Client = LogAddress.Of(c->Address),
            Local = LogAddress.Of(Sockets.OriginalDestination(c->Client.Fd)) ?? LogAddress.Of(_destinations.Kept(c)),
            Accepted = DateTimeOffset.UtcNow.AddMilliseconds(c->Begin - _shard.Now),
            Termination = c->Has(StreamFlags.Http)
                ? "PR--" : "PR", RequestMs = -1, QueueMs = -1, ConnectMs = -1, ResponseMs = -1,
            BindId = _config.Binds[c->Bind].Id, ActiveConnections = _plane.ActiveConnections,
            FrontendConnections = _plane.Clients.OfFrontend(c->Frontend),
            Scope = scope, Step = LogStep.Error,
            Tls = scope.ClientTls is { } tls ? new TlsLog(tls.Version, tls) : null,
        };
        log.Text = format is null ? usual : Written(format, log);
        Send(c, ref log);
        scope.ClientError = ConnectionError.None;
    }

    private string Written(LogFormat format, SessionLog log)
    {
        var text = new LogText(_errorLine ??= new byte[SessionLine.MaxLength]);
        format.Write(ref text, _context, log, 0);
        return ByteText.Of(text.Written);
    }

    /// <summary>
    /// Logs that a connection's PROXY header never arrived or its TLS handshake failed, in the format of the manual,
    /// 8.2.5.
    /// </summary>
    public void LogHandshake(Stream* c, ConnectionError error)
    {
        var proxy = _config.Proxies[c->Frontend];
        if (error is ConnectionError.ProxyAbort or ConnectionError.TlsAbort && proxy.DontLogNull)
        {
            // A probe that sent nothing is a null connection.
            return;
        }

        int level = proxy.LogSeparateErrors ? SessionLine.ErrorLevel : SessionLine.Level;
        var bind = _config.Binds[c->Bind];
        var client = Sockets.Read(&c->Address);
        string from = client is null ? $"unix:{bind.Id}" : $"{client.Address}:{client.Port}";
        string at = LocalTime.Now.AddMilliseconds(c->Begin - _shard.Now)
            .ToString("dd/MMM/yyyy:HH:mm:ss.fff", System.Globalization.CultureInfo.InvariantCulture);
        string name = bind.Name ?? bind.Id.ToString(System.Globalization.CultureInfo.InvariantCulture);
        string reason = _shard.Channels.TlsOf(&c->Client)?.ErrorText is { } said ? $" ({said})" : "";
        string text = $"{from} [{at}] {proxy.Name}/{name}: {ConnectionErrors.Text(error)}{reason}";
        if (proxy.Formats?.Error is null && _profiles[c->Frontend].Length == 0)
        {
            _logs.Message(c->Frontend, level, text);
        }
        else
        {
            LogError(c, proxy.Formats?.Error, text, error);
        }
    }
}
