using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Health;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Stats;

/// <summary>Makes the rows of the statistics out of the counters and the servers' state.</summary>
public sealed class StatCollector(BalancerState state, IReadOnlyList<ProxyRuntime> proxies)
{
    /// <summary>One tick counts a server's last sessions, and the next one brings its rate to 0.</summary>
    private const int TicksToRest = 2;

    private readonly (long Total, int Servers, long QuietTicks)[] _activity =
        new (long, int, long)[state.Config.Proxies.Count];

    /// <summary>The default <c>fullconn</c> of each proxy. It is computed on first use.</summary>
    private int[]? _fullConn;

    /// <summary>The time of the last <see cref="Tick"/>.</summary>
    private long _tickedAt;

    /// <summary>
    /// All rows, in HAProxy's order: frontend, servers, backend of each proxy. A row is valid only until the next one
    /// is read. Each has its own time, because a listing's reader may be slow, and rates go on meanwhile.
    /// </summary>
    /// <param name="details">Includes addresses, cookies and algorithms, for operators and <c>show-legends</c>.</param>
    /// <param name="only">The one proxy to report, or null for all.</param>
    /// <param name="row">The object that is filled, if the caller has one to spare.</param>
    public IEnumerable<StatRow> Rows(
        bool details, ProxyRuntime? only = null, bool withServers = true, StatRow? row = null)
    {
        row ??= new();
        foreach (var p in (only is null ? proxies : [only]).Where(p => !p.Config.Disabled))
        {
            if (p.Config.HasFrontend)
            {
                yield return Frontend(row, p, EventLoop.Now);
            }

            if (p.Config.SocketStats)
            {
                foreach (var bind in p.Config.Binds)
                {
                    yield return Listener(row, p, bind, details);
                }
            }

            if (withServers)
            {
                foreach (var s in p.Servers)
                {
                    yield return Server(row, s, EventLoop.Now, details);
                }
            }

            if (p.Config.HasBackend)
            {
                yield return Backend(row, p, EventLoop.Now, details);
            }
        }
    }

    public StatRow Row(ServerRuntime server, long now) => Server(new(), server, now, details: false);

    /// <summary>One row with its details, or null. Unlike the other methods, any thread may call it.</summary>
    public StatRow? Row(ProxyRuntime p, StatObject type, int id, long now) => type switch
    {
        StatObject.Frontend => Frontend(new(), p, now),
        StatObject.Backend => Backend(new(), p, now, details: true),
        StatObject.Server =>
            p.Servers.Find(s => s.Config.Id == id) is { } server ? Server(new(), server, now, details: true) : null,
        _ => p.Config.SocketStats ? Listener(new(), p, p.Config.Binds.First(b => b.Id == id), details: true) : null,
    };

    /// <summary>Records the peak numbers of sessions and updates the rates. Called once a second.</summary>
    public void Tick(long now)
    {
        var c = state.Counters;
        foreach (var p in proxies)
        {
            if (p.Config.HasFrontend)
            {
                TickFrontend(p, now);
            }

            int be = c.Backend(p.Config.Index);
            p.BackendSessionsMax = Largest(p.BackendSessionsMax, be);
            p.BackendRate.Tick(c.Sum(be, Counter.SessionsTotal), now);
            if (HasLongBeenQuiet(p))
            {
                continue;
            }

            foreach (var s in p.Servers)
            {
                s.SessionsMax = Largest(s.SessionsMax, c.Server(s.Config.Index));
                s.Rate.Tick(c.Sum(c.Server(s.Config.Index), Counter.SessionsTotal), now, quietUntil: _tickedAt);
            }
        }

        _tickedAt = now;
    }

    private void TickFrontend(ProxyRuntime p, long now)
    {
        var c = state.Counters;
        int e = c.Frontend(p.Config.Index);
        p.FrontendSessionsMax = Largest(p.FrontendSessionsMax, e);
        p.FrontendRate.Tick(c.Sum(e, Counter.SessionsTotal), now);
        p.ConnectionRate.Tick(c.Sum(e, Counter.ConnectionsTotal), now);
        p.RequestRate.Tick(c.Sum(e, Counter.Requests), now);
    }

    /// <summary>Such a backend's servers have the rate 0 already, so a tick would change nothing.</summary>
    private bool HasLongBeenQuiet(ProxyRuntime p)
    {
        int entity = state.Counters.Backend(p.Config.Index);
        ref var seen = ref _activity[p.Config.Index];
        long total = state.Counters.Sum(entity, Counter.SessionsTotal);
        bool isQuiet = total == seen.Total && p.Config.Servers.Version == seen.Servers
            && state.Counters.Sum(entity, Counter.SessionsCurrent) == 0;
        seen = (total, p.Config.Servers.Version, isQuiet ? seen.QuietTicks + 1 : 0);
        return seen.QuietTicks > TicksToRest;
    }

    private StatRow Frontend(StatRow r, ProxyRuntime p, long now)
    {
        var c = state.Counters;
        int e = c.Frontend(p.Config.Index);
        bool http = p.Config.Mode == ProxyMode.Http;
        Begin(r, StatObject.Frontend, p.Config, "FRONTEND", 0);
        p.FrontendSessionsMax = Largest(p.FrontendSessionsMax, e);
        r.Set(Column.Scur, c.Sum(e, Counter.SessionsCurrent));
        r.Set(Column.Smax, p.FrontendSessionsMax);
        r.Set(Column.Slim, p.MaxConn);
        r.Set(Column.Stot, c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e);
        r.Set(Column.Ereq, c.Sum(e, Counter.RequestErrors));
        r[Column.Status] = p switch
        {
            { Stopped: true } => "STOP",
            { Paused: true } => "PAUSED",
            _ => "OPEN",
        };
        r.Set(Column.Rate, p.FrontendRate.Read(c.Sum(e, Counter.SessionsTotal), now));
        r.Set(Column.RateLim, p.Config.SessionRate);
        r.Set(Column.RateMax, p.FrontendRate.Max);
        r.Set(Column.ReqRate, p.RequestRate.Read(c.Sum(e, Counter.Requests), now));
        r.Set(Column.ReqRateMax, p.RequestRate.Max);
        r.Set(Column.ReqTot, c.Sum(e, Counter.Requests));
        r.Set(Column.ConnRate, p.ConnectionRate.Read(c.Sum(e, Counter.ConnectionsTotal), now));
        r.Set(Column.ConnRateMax, p.ConnectionRate.Max);
        Versions(r, Column.SessOther, http, c.Sum(e, Counter.SessionsTotal), c.Sum(e, Counter.Http2Connections),
            c.Sum(e, Counter.Http3Connections));
        Versions(r, Column.ReqOther, http, c.Sum(e, Counter.Requests), c.Sum(e, Counter.Http2Streams),
            c.Sum(e, Counter.Http3Streams));
        r.Set(Column.ConnTot, c.Sum(e, Counter.ConnectionsTotal));
        r.Set(Column.Dcon, c.Sum(e, Counter.DeniedConnections));
        r.Set(Column.Dses, c.Sum(e, Counter.DeniedSessions));
        if (http)
        {
            Responses(r, e);
            r.Set(Column.Intercepted, c.Sum(e, Counter.Intercepted));
            Cache(r, e);
        }

        Compression(r, e);
        r.Set(Column.Wrew, c.Sum(e, Counter.FailedRewrites));
        r.Set(Column.Eint, c.Sum(e, Counter.InternalErrors));
        r.ZeroModules();
        Tls(r, e);
        if (http)
        {
            Http2(r, e);
            Http1(
                r, Counter.SessionsCurrent, e, Counter.ConnectionsTotal,
                c.Sum(e, Counter.Requests) - c.Sum(e, Counter.Http2Streams) - c.Sum(e, Counter.Http3Streams),
                Counter.BytesIn, Counter.BytesOut);
            r.Set(Column.H1OpenConnections, c.Sum(e, Counter.SessionsCurrent) - c.Sum(e, Counter.Http2ConnectionsOpen)
                - c.Sum(e, Counter.Http3ConnectionsOpen));
        }

        return r;
    }

    private StatRow Listener(StatRow r, ProxyRuntime p, BindConfig bind, bool details)
    {
        var c = state.Counters;
        int e = c.Bind(bind.Index);
        Begin(r, StatObject.Listener, p.Config, bind.Name ?? FormattableString.Invariant($"sock-{bind.Id}"), bind.Id);
        r.Set(Column.Scur, c.Sum(e, Counter.SessionsCurrent));
        r.Set(Column.Smax, c.Max(e, Counter.SessionsMax));
        r.Set(Column.Slim, bind.MaxConn ?? 0);
        r.Set(Column.Stot, c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e);
        r.Set(Column.Ereq, c.Sum(e, Counter.RequestErrors));
        r.Set(Column.Dcon, c.Sum(e, Counter.DeniedConnections));
        r.Set(Column.Dses, c.Sum(e, Counter.DeniedSessions));
        r.Set(Column.Wrew, c.Sum(e, Counter.FailedRewrites));
        r.Set(Column.Eint, c.Sum(e, Counter.InternalErrors));
        r.Set(Column.ConnTot, c.Sum(e, Counter.SessionsTotal));
        r[Column.Proto] = ProtocolName(bind);
        Tls(r, e);
        r[Column.Status] = p.Stopped || p.Paused || state.Quic.Unbound.Exists(f => f.Bind == bind) ? "WAITING" : "OPEN";
        if (details)
        {
            string? unix = bind.UnixPath is null ? null : "unix";
            r[Column.Addr] = (bind.EndPoint ?? bind.Quic?.EndPoint)?.ToString() ?? unix;
        }

        return r;
    }

    private static string? ProtocolName(BindConfig bind)
    {
        if (bind.EndPoint is { } endPoint)
        {
            return endPoint.AddressFamily == AddressFamily.InterNetwork ? "tcpv4" : "tcpv6";
        }

        if (bind.Quic is { } quic)
        {
            return quic.EndPoint.AddressFamily == AddressFamily.InterNetwork ? "quic4" : "quic6";
        }

        return bind.UnixPath is null ? null : "unix_stream";
    }

    /// <param name="other">The columns of HTTP/1, HTTP/2 and HTTP/3 follow it.</param>
    private static void Versions(StatRow r, Column other, bool http, long all, long http2, long http3)
    {
        long rest = Math.Max(0, all - http2 - http3);
        r.Set(other, http ? 0 : rest);
        r.Set(other + 1, http ? rest : 0);
        r.Set(other + 2, http2);
        r.Set(other + 3, http3);
    }

    /// <summary>Sets the columns of the HTTP/2 statistics module.</summary>
    private void Http2(StatRow r, int frontend)
    {
        var c = state.Counters;
        r.Set(Column.H2HeadersRcvd, c.Sum(frontend, Counter.Http2Headers));
        r.Set(Column.H2DataRcvd, c.Sum(frontend, Counter.Http2Data));
        r.Set(Column.H2SettingsRcvd, c.Sum(frontend, Counter.Http2Settings));
        r.Set(Column.H2RstStreamRcvd, c.Sum(frontend, Counter.Http2Resets));
        r.Set(Column.H2GoawayRcvd, c.Sum(frontend, Counter.Http2GoAways));

        // Each connection error is answered with GOAWAY and each stream error with a reset, so the counts are equal.
        r.Set(Column.H2DetectedConnProtocolErrors, c.Sum(frontend, Counter.Http2ConnectionErrors));
        r.Set(Column.H2GoawayResp, c.Sum(frontend, Counter.Http2ConnectionErrors));
        r.Set(Column.H2DetectedStrmProtocolErrors, c.Sum(frontend, Counter.Http2StreamErrors));
        r.Set(Column.H2RstStreamResp, c.Sum(frontend, Counter.Http2StreamErrors));
        r.Set(Column.H2OpenConnections, c.Sum(frontend, Counter.Http2ConnectionsOpen));
        r.Set(Column.H2BackendOpenStreams, c.Sum(frontend, Counter.Http2StreamsOpen));
        r.Set(Column.H2TotalConnections, c.Sum(frontend, Counter.Http2Connections));
        r.Set(Column.H2BackendTotalStreams, c.Sum(frontend, Counter.Http2Streams));
    }

    /// <summary>Sets the columns of the HTTP/1 statistics module.</summary>
    private void Http1(StatRow r, Counter open, int e, Counter connections, long streams, Counter read, Counter written)
    {
        var c = state.Counters;
        r.Set(Column.H1OpenConnections, c.Sum(e, open));
        r.Set(Column.H1TotalConnections, c.Sum(e, connections));
        r.Set(Column.H1TotalStreams, streams);
        r.Set(Column.H1BytesIn, c.Sum(e, read));
        r.Set(Column.H1BytesOut, c.Sum(e, written));
        long up = c.Sum(e, Counter.BytesSplicedUp);
        long down = c.Sum(e, Counter.BytesSpliced) - up;
        bool client = read == Counter.BytesIn;
        r.Set(Column.H1SplicedBytesIn, client ? up : down);
        r.Set(Column.H1SplicedBytesOut, client ? down : up);
    }

    private void Tls(StatRow r, int entity)
    {
        r.Set(Column.SslSess, state.Counters.Sum(entity, Counter.TlsSessions));
        r.Set(Column.SslReusedSess, state.Counters.Sum(entity, Counter.TlsResumed));
        r.Set(Column.SslFailedHandshake, state.Counters.Sum(entity, Counter.TlsFailed));
        r.Set(Column.SslOcspStaple, state.Counters.Sum(entity, Counter.OcspStapled));
        r.Set(Column.SslFailedOcspStaple, state.Counters.Sum(entity, Counter.OcspFailed));
    }

    private void Cache(StatRow r, int entity)
    {
        r.Set(Column.CacheLookups, state.Counters.Sum(entity, Counter.CacheLookups));
        r.Set(Column.CacheHits, state.Counters.Sum(entity, Counter.CacheHits));
    }

    private void Compression(StatRow r, int entity)
    {
        r.Set(Column.CompIn, state.Counters.Sum(entity, Counter.CompressedIn));
        r.Set(Column.CompOut, state.Counters.Sum(entity, Counter.CompressedOut));
        r.Set(Column.CompByp, state.Counters.Sum(entity, Counter.CompressionBypassed));
        r.Set(Column.CompRsp, state.Counters.Sum(entity, Counter.CompressedResponses));
    }

    private StatRow Server(StatRow r, ServerRuntime s, long now, bool details)
    {
        var c = state.Counters;
        int e = c.Server(s.Config.Index);
        var h = s.Health;
        Begin(r, StatObject.Server, s.Backend.Config, s.Config.Name, s.Config.Id, s.Config.Check);
        s.SessionsMax = Largest(s.SessionsMax, e);
        Queues(r, e);
        r.Set(Column.Scur, c.Sum(e, Counter.SessionsCurrent));
        r.Set(Column.Smax, s.SessionsMax);
        if (s.MaxConn > 0)
        {
            r.Set(Column.Slim, s.MaxConn);
        }

        if (s.Config.MaxQueue > 0)
        {
            r.Set(Column.Qlimit, s.Config.MaxQueue);
        }

        r.Set(Column.Stot, c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e, requests: false);
        Errors(r, e);
        r[Column.Status] = Status(s);
        if (!s.Config.Dynamic)
        {
            r.Set(Column.Srid, 0);
        }

        r.Set(Column.Weight, (Math.Max(0, s.UserWeight * h.Throttle(now)) + 15) / 16);
        r.Set(Column.Uweight, s.UserWeight);
        r.Set(Column.Act, s.Config.Backup ? 0 : 1);
        r.Set(Column.Bck, s.Config.Backup ? 1 : 0);
        r.Set(Column.Lastchg, (now - h.LastChange) / 1000);
        if (s.Tracked is { } tracked)
        {
            r[Column.Tracked] = tracked.FullName;
        }

        if (s.CheckEnabled)
        {
            r.Set(Column.Chkfail, h.FailedChecks);
            r.Set(Column.Chkdown, h.Downs);
            r.Set(Column.Downtime, h.DownTime(now) / 1000);
        }

        if (h.State == OperationalState.Starting)
        {
            r.Set(Column.Throttle, 100 * h.Throttle(now) / 16);
        }

        r.Set(Column.Lbtot, c.Sum(e, Counter.Selected));
        r.Set(Column.Rate, s.Rate.Read(c.Sum(e, Counter.SessionsTotal), now));
        r.Set(Column.RateMax, s.Rate.Max);
        if (s.CheckEnabled && !h.InMaintenance)
        {
            Check(r, s);
        }

        if (s.Agent is { Enabled: true } agent)
        {
            Agent(r, s, agent);
        }

        if (s.Backend.Config.Mode == ProxyMode.Http)
        {
            long answered = Responses(r, e);
            r.Set(Column.ReqTot, answered);
        }

        r.Set(Column.CliAbrt, c.Sum(e, Counter.ClientAborts));
        r.Set(Column.SrvAbrt, c.Sum(e, Counter.ServerAborts));
        LastSession(r, e, now);
        Times(r, e);
        if (details)
        {
            r[Column.Addr] = EndPoint(s);
            r[Column.Cookie] = s.Config.Cookie ?? DynamicCookie(s);
        }

        r.Set(Column.Connect, c.Sum(e, Counter.ConnectAttempts));
        r.Set(Column.Reuse, c.Sum(e, Counter.Reused));
        r.Set(Column.SrvIcur, c.Sum(e, Counter.IdleConnections));
        if (s.Config.PoolMaxConn >= 0)
        {
            r.Set(Column.SrcIlim, s.Config.PoolMaxConn);
        }

        r.Set(Column.Wrew, c.Sum(e, Counter.FailedRewrites));
        r.Set(Column.Eint, c.Sum(e, Counter.InternalErrors));
        long proven = c.Sum(e, Counter.ProvenConnections);
        r.Set(Column.IdleConnCur, c.Sum(e, Counter.IdleConnections) - proven);
        r.Set(Column.SafeConnCur, proven);
        r.Set(Column.UsedConnCur, c.Sum(e, Counter.SessionsCurrent));
        r.Set(Column.NeedConnEst, Math.Max(s.SessionsMax, s.CheckEnabled && s.CheckDuration >= 0 ? 1 : 0));
        Tls(r, e);
        return r;
    }

    /// <summary>Returns the cookie value that is derived from the server's address, or null if there is none.</summary>
    private string? DynamicCookie(ServerRuntime s)
    {
        if (state.DynamicCookies[s.Backend.Config.Index]?.Now is { Enabled: true, Key: { } key }
            && s.Address is { } address)
        {
            return DynamicCookies.Value(key, address, s.Port);
        }

        return null;
    }

    private static void Check(StatRow r, ServerRuntime s)
    {
        var h = s.Health;
        r[Column.CheckStatus] = s.CheckRunning ? "* " + s.CheckStatus.Code() : s.CheckStatus.Code();
        if (s.CheckStatus.HasCode())
        {
            r.Set(Column.CheckCode, (uint)s.CheckCode);
        }

        if (s.CheckStatus != CheckStatus.Initializing && s.CheckDuration >= 0)
        {
            r.Set(Column.CheckDuration, s.CheckDuration);
        }

        r[Column.CheckDesc] = s.CheckStatus.Description();
        r[Column.LastChk] = s.CheckInfo;
        if (s.Config.Observe != ObserveMode.None)
        {
            r.Set(Column.Hanafail, s.Observed);
        }

        r.Set(Column.CheckRise, h.Rise);
        r.Set(Column.CheckFall, h.Fall);
        r.Set(Column.CheckHealth, h.Health);
    }

    private static void Agent(StatRow r, ServerRuntime s, AgentState agent)
    {
        r[Column.AgentStatus] = (agent.Running ? "* " : "") + agent.Status.Code();
        if (agent.Status.HasCode())
        {
            r.Set(Column.AgentCode, 0);
        }

        r.Set(Column.AgentDuration, agent.Duration);
        r[Column.AgentDesc] = agent.Status.Description();
        r[Column.LastAgt] = agent.Info;
        r.Set(Column.AgentRise, 1);
        r.Set(Column.AgentFall, 1);
        r.Set(Column.AgentHealth, s.Health.AgentHealth);
    }

    private StatRow Backend(StatRow r, ProxyRuntime p, long now, bool details)
    {
        var c = state.Counters;
        int e = c.Backend(p.Config.Index);
        Begin(r, StatObject.Backend, p.Config, "BACKEND", 0);
        p.BackendSessionsMax = Largest(p.BackendSessionsMax, e);
        Queues(r, e);
        r.Set(Column.Scur, c.Sum(e, Counter.SessionsCurrent));
        r.Set(Column.Smax, p.BackendSessionsMax);
        r.Set(Column.Slim, FullConn(p));
        r.Set(Column.Stot, c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e);
        Errors(r, e);
        int active = p.Active, backups = p.Backups;
        bool up = p.Servers.Count == 0 || active + backups > 0;
        r[Column.Status] = up ? "UP" : "DOWN";
        var used = p.Servers.Where(s => s.Counts && s.Config.Backup == (active == 0))
            .Take(active == 0 && !p.Config.AllBackups ? 1 : int.MaxValue).ToList();
        r.Set(Column.Weight, used.Sum(s => (s.EffectiveWeight(now) + 15) / 16));
        r.Set(Column.Uweight, used.Sum(s => s.UserWeight));
        r.Set(Column.Act, active);
        r.Set(Column.Bck, backups);
        r.Set(Column.Chkdown, p.Downs);
        r.Set(Column.Lastchg, (now - p.LastChange) / 1000);
        if (p.Servers.Count > 0)
        {
            r.Set(Column.Downtime, p.DownTime(now) / 1000);
        }

        r.Set(Column.Lbtot, c.Sum(e, Counter.Selected));
        r.Set(Column.Rate, p.BackendRate.Read(c.Sum(e, Counter.SessionsTotal), now));
        r.Set(Column.RateMax, p.BackendRate.Max);
        if (p.Config.Mode == ProxyMode.Http)
        {
            Responses(r, e);
            r.Set(Column.ReqTot, c.Sum(e, Counter.SessionsTotal));
            Cache(r, e);
        }

        r.Set(Column.CliAbrt, c.Sum(e, Counter.ClientAborts));
        r.Set(Column.SrvAbrt, c.Sum(e, Counter.ServerAborts));
        LastSession(r, e, now);
        Times(r, e);
        if (details)
        {
            // HAProxy also prints "unknown" for the random algorithm.
            r[Column.Algo] = p.Config.Balance.Algorithm is "random" ? "unknown" : p.Config.Balance.Algorithm;
            r[Column.Cookie] = p.Config.Cookie?.Name;
        }

        r.Set(Column.Connect, c.Sum(e, Counter.ConnectAttempts));
        r.Set(Column.Reuse, c.Sum(e, Counter.Reused));
        Compression(r, e);
        r.Set(Column.Wrew, c.Sum(e, Counter.FailedRewrites));
        r.Set(Column.Eint, c.Sum(e, Counter.InternalErrors));
        r.Set(Column.AggServerStatus, 0);
        r.Set(Column.AggServerCheckStatus, 0);
        r.Set(Column.AggCheckStatus, 0);
        r.ZeroModules();
        Tls(r, e);
        if (p.Config.Mode == ProxyMode.Http)
        {
            Http1(r, Counter.SessionsCurrent, e, Counter.ConnectAttempts, c.Sum(e, Counter.Selected), Counter.BytesOut,
                Counter.BytesIn);
        }

        return r;
    }

    /// <summary>
    /// Returns <c>fullconn</c>. Its default is a tenth of the summed <c>maxconn</c> of the frontends that use this
    /// backend, and at least 1.
    /// </summary>
    private long FullConn(ProxyRuntime p)
    {
        if (p.Config.FullConn is int given and > 0)
        {
            return given;
        }

        _fullConn ??= Balancer.State.FullConn.Defaults([.. proxies.Select(f => f.Config)], limit: 0);
        return _fullConn[p.Config.Index];
    }

    /// <summary>
    /// Returns a server's <c>status</c> column. A server that tracks another shows the check counters of that one.
    /// </summary>
    public static string Status(ServerRuntime s)
    {
        var h = s.Health;
        if (h.InMaintenance)
        {
            if ((h.Admin & AdminFlags.ForcedMaintenance) != 0)
            {
                return "MAINT";
            }

            if ((h.Admin & AdminFlags.InheritedMaintenance) != 0)
            {
                return $"MAINT (via {s.Tracked?.FullName})";
            }

            return "MAINT (resolution)";
        }

        var root = s.Root;
        var counters = root.Health;
        bool agent = root.Agent is { Enabled: true };
        if (h.State == OperationalState.Stopped)
        {
            if (agent && counters.AgentHealth == 0)
            {
                return "DOWN (agent)";
            }

            if (!root.CheckEnabled || counters.Health == 0)
            {
                return "DOWN";
            }

            return FormattableString.Invariant($"DOWN {counters.Health}/{counters.Rise}");
        }

        string name;
        if (h.Draining)
        {
            name = agent && !root.CheckEnabled ? "DRAIN (agent)" : "DRAIN";
        }
        else
        {
            name = h.State == OperationalState.Stopping ? "NOLB" : "UP";
        }

        if (!root.CheckEnabled)
        {
            return name == "UP" ? "no check" : name;
        }

        if (counters.Health >= counters.Full)
        {
            return name;
        }

        return FormattableString.Invariant($"{name} {counters.Health - counters.Rise + 1}/{counters.Fall}");
    }

    /// <summary>address:port, as HAProxy prints it.</summary>
    public static string? EndPoint(ServerRuntime s) => s.Address switch
    {
        null => s.Config.UnixPath is null ? null : "unix",
        { AddressFamily: AddressFamily.InterNetworkV6 } a => $"[{a}]:{s.Port}",
        IPAddress a => $"{a}:{s.Port}",
    };

    private static void Begin(StatRow r, StatObject type, ProxyConfig p, string name, int sid, bool check = false)
    {
        r.Begin(type, p, sid, check);
        r[Column.Pxname] = p.Name;
        r[Column.Svname] = name;
        r.Set(Column.Pid, 1);
        r.Set(Column.Iid, p.Id);
        r.Set(Column.Sid, sid);
        r.Set(Column.Type, (int)type);
        r[Column.Mode] = p switch
        {
            { Udp: not null } => "udp",
            { IsForLogs: true } => "syslog",
            { Mode: ProxyMode.Http } => "http",
            _ => "tcp",
        };
    }

    private void Queues(StatRow r, int e)
    {
        r.Set(Column.Qcur, state.Counters.Sum(e, Counter.QueueCurrent));
        r.Set(Column.Qmax, state.Counters.Max(e, Counter.QueueMax));
    }

    private void Traffic(StatRow r, int e, bool requests = true)
    {
        r.Set(Column.Bin, state.Counters.Sum(e, Counter.BytesIn));
        r.Set(Column.Bout, state.Counters.Sum(e, Counter.BytesOut));
        if (requests)
        {
            r.Set(Column.Dreq, state.Counters.Sum(e, Counter.DeniedRequests));
        }

        r.Set(Column.Dresp, state.Counters.Sum(e, Counter.DeniedResponses));
    }

    private void Errors(StatRow r, int e)
    {
        r.Set(Column.Econ, state.Counters.Sum(e, Counter.ConnectErrors));
        r.Set(Column.Eresp, state.Counters.Sum(e, Counter.ResponseErrors));
        r.Set(Column.Wretr, state.Counters.Sum(e, Counter.Retries));
        r.Set(Column.Wredis, state.Counters.Sum(e, Counter.Redispatches));
    }

    /// <summary>Sets the counts of the status classes, and returns their sum.</summary>
    private long Responses(StatRow r, int e)
    {
        long all = 0;
        for (int i = 0; i <= Column.HrspOther - Column.Hrsp1xx; i++)
        {
            long count = state.Counters.Sum(e, Counter.Http1xx + i);
            r.Set(Column.Hrsp1xx + i, count);
            all += count;
        }

        return all;
    }

    private void LastSession(StatRow r, int e, long now)
    {
        long last = state.Counters.Max(e, Counter.LastSession);
        r.Set(Column.Lastsess, last == 0 ? -1 : Math.Max(0, (now / 1000) - last));
    }

    private void Times(StatRow r, int e)
    {
        var c = state.Counters;
        long n = Math.Max(1, c.Sum(e, Counter.TimedSessions));
        r.Set(Column.Qtime, c.Sum(e, Counter.QueueTimeSum) / n);
        r.Set(Column.Ctime, c.Sum(e, Counter.ConnectTimeSum) / n);
        r.Set(Column.Rtime, c.Sum(e, Counter.ResponseTimeSum) / n);
        r.Set(Column.Ttime, c.Sum(e, Counter.TotalTimeSum) / n);
        r.Set(Column.QtimeMax, c.Max(e, Counter.QueueTimeMax));
        r.Set(Column.CtimeMax, c.Max(e, Counter.ConnectTimeMax));
        r.Set(Column.RtimeMax, c.Max(e, Counter.ResponseTimeMax));
        r.Set(Column.TtimeMax, c.Max(e, Counter.TotalTimeMax));
    }

    /// <summary>
    /// Returns the peak of concurrent sessions. The true peak lies between the largest peak of one shard and the sum
    /// over the shards. The sum is only sampled, so a short peak that is spread over shards may be reported too low,
    /// but never too high.
    /// </summary>
    private long Largest(long known, int e) => Math.Max(known, Math.Max(
        state.Counters.Max(e, Counter.SessionsMax), state.Counters.Sum(e, Counter.SessionsCurrent)));
}
