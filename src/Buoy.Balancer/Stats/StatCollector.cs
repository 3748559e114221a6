using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Health;
using Buoy.Balancer.State;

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
    /// is read.
    /// </summary>
    /// <param name="now">The current time in ms.</param>
    /// <param name="details">Includes addresses, cookies and algorithms, for operators and <c>show-legends</c>.</param>
    /// <param name="only">The one proxy to report, or null for all.</param>
    /// <param name="row">The object that is filled, if the caller has one to spare.</param>
    public IEnumerable<StatRow> Rows(
        long now, bool details, ProxyRuntime? only = null, bool withServers = true, StatRow? row = null)
    {
        row ??= new();
        foreach (var p in (only is null ? proxies : [only]).Where(p => !p.Config.Disabled))
        {
            if (p.Config.HasFrontend)
            {
                yield return Frontend(row, p, now);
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
                    // A listing's reader may be slow, so the server may have changed since the first row.
                    yield return Server(row, s, Math.Max(now, s.Health.LastChange), details);
                }
            }

            if (p.Config.HasBackend)
            {
                yield return Backend(row, p, Math.Max(now, p.LastChange), details);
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
            int fe = c.Frontend(p.Config.Index), be = c.Backend(p.Config.Index);
            p.FrontendSessionsMax = Largest(p.FrontendSessionsMax, fe);
            p.BackendSessionsMax = Largest(p.BackendSessionsMax, be);
            p.FrontendRate.Tick(c.Sum(fe, Counter.SessionsTotal), now);
            p.ConnectionRate.Tick(c.Sum(fe, Counter.ConnectionsTotal), now);
            p.RequestRate.Tick(c.Sum(fe, Counter.Requests), now);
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
        r.Set("scur", c.Sum(e, Counter.SessionsCurrent));
        r.Set("smax", p.FrontendSessionsMax);
        r.Set("slim", p.MaxConn);
        r.Set("stot", c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e);
        r.Set("ereq", c.Sum(e, Counter.RequestErrors));
        r["status"] = p switch
        {
            { Stopped: true } => "STOP",
            { Paused: true } => "PAUSED",
            _ => "OPEN",
        };
        r.Set("rate", p.FrontendRate.Read(c.Sum(e, Counter.SessionsTotal), now));
        r.Set("rate_lim", p.Config.SessionRate);
        r.Set("rate_max", p.FrontendRate.Max);
        r.Set("req_rate", p.RequestRate.Read(c.Sum(e, Counter.Requests), now));
        r.Set("req_rate_max", p.RequestRate.Max);
        r.Set("req_tot", c.Sum(e, Counter.Requests));
        r.Set("conn_rate", p.ConnectionRate.Read(c.Sum(e, Counter.ConnectionsTotal), now));
        r.Set("conn_rate_max", p.ConnectionRate.Max);
        Versions(r, "sess", http, c.Sum(e, Counter.SessionsTotal), c.Sum(e, Counter.Http2Connections),
            c.Sum(e, Counter.Http3Connections));
        Versions(r, "req", http, c.Sum(e, Counter.Requests), c.Sum(e, Counter.Http2Streams),
            c.Sum(e, Counter.Http3Streams));
        r.Set("conn_tot", c.Sum(e, Counter.ConnectionsTotal));
        r.Set("dcon", c.Sum(e, Counter.DeniedConnections));
        r.Set("dses", c.Sum(e, Counter.DeniedSessions));
        if (http)
        {
            Responses(r, e);
            r.Set("intercepted", c.Sum(e, Counter.Intercepted));
            Cache(r, e);
        }

        Compression(r, e);
        r.Set("wrew", c.Sum(e, Counter.FailedRewrites));
        r.Set("eint", c.Sum(e, Counter.InternalErrors));
        r.ZeroModules();
        Tls(r, e);
        if (http)
        {
            Http2(r, e);
            Http1(
                r, Counter.SessionsCurrent, e, Counter.ConnectionsTotal,
                c.Sum(e, Counter.Requests) - c.Sum(e, Counter.Http2Streams) - c.Sum(e, Counter.Http3Streams),
                Counter.BytesIn, Counter.BytesOut);
            r.Set("h1_open_connections", c.Sum(e, Counter.SessionsCurrent) - c.Sum(e, Counter.Http2ConnectionsOpen)
                - c.Sum(e, Counter.Http3ConnectionsOpen));
        }

        return r;
    }

    private StatRow Listener(StatRow r, ProxyRuntime p, BindConfig bind, bool details)
    {
        var c = state.Counters;
        int e = c.Bind(bind.Index);
        Begin(r, StatObject.Listener, p.Config, bind.Name ?? FormattableString.Invariant($"sock-{bind.Id}"), bind.Id);
        r.Set("scur", c.Sum(e, Counter.SessionsCurrent));
        r.Set("smax", c.Max(e, Counter.SessionsMax));
        r.Set("slim", bind.MaxConn ?? 0);
        r.Set("stot", c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e);
        r.Set("ereq", c.Sum(e, Counter.RequestErrors));
        r.Set("dcon", c.Sum(e, Counter.DeniedConnections));
        r.Set("dses", c.Sum(e, Counter.DeniedSessions));
        r.Set("wrew", c.Sum(e, Counter.FailedRewrites));
        r.Set("eint", c.Sum(e, Counter.InternalErrors));
        r.Set("conn_tot", c.Sum(e, Counter.SessionsTotal));
        r["proto"] = ProtocolName(bind);
        Tls(r, e);
        r["status"] = p.Stopped || p.Paused || state.Quic.Unbound.Exists(f => f.Bind == bind) ? "WAITING" : "OPEN";
        if (details)
        {
            r["addr"] = (bind.EndPoint ?? bind.Quic?.EndPoint)?.ToString() ?? (bind.UnixPath is null ? null : "unix");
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

    private static void Versions(StatRow r, string what, bool http, long all, long http2, long http3)
    {
        long rest = Math.Max(0, all - http2 - http3);
        r.Set($"{what}_other", http ? 0 : rest);
        r.Set($"h1{what}", http ? rest : 0);
        r.Set($"h2{what}", http2);
        r.Set($"h3{what}", http3);
    }

    /// <summary>Sets the columns of the HTTP/2 statistics module.</summary>
    private void Http2(StatRow r, int frontend)
    {
        var c = state.Counters;
        r.Set("h2_headers_rcvd", c.Sum(frontend, Counter.Http2Headers));
        r.Set("h2_data_rcvd", c.Sum(frontend, Counter.Http2Data));
        r.Set("h2_settings_rcvd", c.Sum(frontend, Counter.Http2Settings));
        r.Set("h2_rst_stream_rcvd", c.Sum(frontend, Counter.Http2Resets));
        r.Set("h2_goaway_rcvd", c.Sum(frontend, Counter.Http2GoAways));

        // Each connection error is answered with GOAWAY and each stream error with a reset, so the counts are equal.
        r.Set("h2_detected_conn_protocol_errors", c.Sum(frontend, Counter.Http2ConnectionErrors));
        r.Set("h2_goaway_resp", c.Sum(frontend, Counter.Http2ConnectionErrors));
        r.Set("h2_detected_strm_protocol_errors", c.Sum(frontend, Counter.Http2StreamErrors));
        r.Set("h2_rst_stream_resp", c.Sum(frontend, Counter.Http2StreamErrors));
        r.Set("h2_open_connections", c.Sum(frontend, Counter.Http2ConnectionsOpen));
        r.Set("h2_backend_open_streams", c.Sum(frontend, Counter.Http2StreamsOpen));
        r.Set("h2_total_connections", c.Sum(frontend, Counter.Http2Connections));
        r.Set("h2_backend_total_streams", c.Sum(frontend, Counter.Http2Streams));
    }

    /// <summary>Sets the columns of the HTTP/1 statistics module.</summary>
    private void Http1(StatRow r, Counter open, int e, Counter connections, long streams, Counter read, Counter written)
    {
        var c = state.Counters;
        r.Set("h1_open_connections", c.Sum(e, open));
        r.Set("h1_total_connections", c.Sum(e, connections));
        r.Set("h1_total_streams", streams);
        r.Set("h1_bytes_in", c.Sum(e, read));
        r.Set("h1_bytes_out", c.Sum(e, written));
        long up = c.Sum(e, Counter.BytesSplicedUp);
        long down = c.Sum(e, Counter.BytesSpliced) - up;
        bool client = read == Counter.BytesIn;
        r.Set("h1_spliced_bytes_in", client ? up : down);
        r.Set("h1_spliced_bytes_out", client ? down : up);
    }

    private void Tls(StatRow r, int entity)
    {
        r.Set("ssl_sess", state.Counters.Sum(entity, Counter.TlsSessions));
        r.Set("ssl_reused_sess", state.Counters.Sum(entity, Counter.TlsResumed));
        r.Set("ssl_failed_handshake", state.Counters.Sum(entity, Counter.TlsFailed));
        r.Set("ssl_ocsp_staple", state.Counters.Sum(entity, Counter.OcspStapled));
        r.Set("ssl_failed_ocsp_staple", state.Counters.Sum(entity, Counter.OcspFailed));
    }

    private void Cache(StatRow r, int entity)
    {
        r.Set("cache_lookups", state.Counters.Sum(entity, Counter.CacheLookups));
        r.Set("cache_hits", state.Counters.Sum(entity, Counter.CacheHits));
    }

    private void Compression(StatRow r, int entity)
    {
        r.Set("comp_in", state.Counters.Sum(entity, Counter.CompressedIn));
        r.Set("comp_out", state.Counters.Sum(entity, Counter.CompressedOut));
        r.Set("comp_byp", state.Counters.Sum(entity, Counter.CompressionBypassed));
        r.Set("comp_rsp", state.Counters.Sum(entity, Counter.CompressedResponses));
    }

    private StatRow Server(StatRow r, ServerRuntime s, long now, bool details)
    {
        var c = state.Counters;
        int e = c.Server(s.Config.Index);
        var h = s.Health;
        Begin(r, StatObject.Server, s.Backend.Config, s.Config.Name, s.Config.Id, s.Config.Check);
        s.SessionsMax = Largest(s.SessionsMax, e);
        Queues(r, e);
        r.Set("scur", c.Sum(e, Counter.SessionsCurrent));
        r.Set("smax", s.SessionsMax);
        if (s.MaxConn > 0)
        {
            r.Set("slim", s.MaxConn);
        }

        if (s.Config.MaxQueue > 0)
        {
            r.Set("qlimit", s.Config.MaxQueue);
        }

        r.Set("stot", c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e, requests: false);
        Errors(r, e);
        r["status"] = Status(s);
        if (!s.Config.Dynamic)
        {
            r.Set("srid", 0);
        }

        r.Set("weight", (Math.Max(0, s.UserWeight * h.Throttle(now)) + 15) / 16);
        r.Set("uweight", s.UserWeight);
        r.Set("act", s.Config.Backup ? 0 : 1);
        r.Set("bck", s.Config.Backup ? 1 : 0);
        r.Set("lastchg", (now - h.LastChange) / 1000);
        if (s.Tracked is { } tracked)
        {
            r["tracked"] = tracked.FullName;
        }

        if (s.CheckEnabled)
        {
            r.Set("chkfail", h.FailedChecks);
            r.Set("chkdown", h.Downs);
            r.Set("downtime", h.DownTime(now) / 1000);
        }

        if (h.State == OperationalState.Starting)
        {
            r.Set("throttle", 100 * h.Throttle(now) / 16);
        }

        r.Set("lbtot", c.Sum(e, Counter.Selected));
        r.Set("rate", s.Rate.Read(c.Sum(e, Counter.SessionsTotal), now));
        r.Set("rate_max", s.Rate.Max);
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
            r.Set("req_tot", answered);
        }

        r.Set("cli_abrt", c.Sum(e, Counter.ClientAborts));
        r.Set("srv_abrt", c.Sum(e, Counter.ServerAborts));
        LastSession(r, e, now);
        Times(r, e);
        if (details)
        {
            r["addr"] = EndPoint(s);
            r["cookie"] = s.Config.Cookie ?? DynamicCookie(s);
        }

        r.Set("connect", c.Sum(e, Counter.ConnectAttempts));
        r.Set("reuse", c.Sum(e, Counter.Reused));
        r.Set("srv_icur", c.Sum(e, Counter.IdleConnections));
        if (s.Config.PoolMaxConn >= 0)
        {
            r.Set("src_ilim", s.Config.PoolMaxConn);
        }

        r.Set("wrew", c.Sum(e, Counter.FailedRewrites));
        r.Set("eint", c.Sum(e, Counter.InternalErrors));
        long proven = c.Sum(e, Counter.ProvenConnections);
        r.Set("idle_conn_cur", c.Sum(e, Counter.IdleConnections) - proven);
        r.Set("safe_conn_cur", proven);
        r.Set("used_conn_cur", c.Sum(e, Counter.SessionsCurrent));
        r.Set("need_conn_est", Math.Max(s.SessionsMax, s.CheckEnabled && s.CheckDuration >= 0 ? 1 : 0));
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
        r["check_status"] = s.CheckRunning ? "* " + s.CheckStatus.Code() : s.CheckStatus.Code();
        if (s.CheckStatus.HasCode())
        {
            r.Set("check_code", (uint)s.CheckCode);
        }

        if (s.CheckStatus != CheckStatus.Initializing && s.CheckDuration >= 0)
        {
            r.Set("check_duration", s.CheckDuration);
        }

        r["check_desc"] = s.CheckStatus.Description();
        r["last_chk"] = s.CheckInfo;
        if (s.Config.Observe != ObserveMode.None)
        {
            r.Set("hanafail", s.Observed);
        }

        r.Set("check_rise", h.Rise);
        r.Set("check_fall", h.Fall);
        r.Set("check_health", h.Health);
    }

    private static void Agent(StatRow r, ServerRuntime s, AgentState agent)
    {
        r["agent_status"] = (agent.Running ? "* " : "") + agent.Status.Code();
        if (agent.Status.HasCode())
        {
            r.Set("agent_code", 0);
        }

        r.Set("agent_duration", agent.Duration);
        r["agent_desc"] = agent.Status.Description();
        r["last_agt"] = agent.Info;
        r.Set("agent_rise", 1);
        r.Set("agent_fall", 1);
        r.Set("agent_health", s.Health.AgentHealth);
    }

    private StatRow Backend(StatRow r, ProxyRuntime p, long now, bool details)
    {
        var c = state.Counters;
        int e = c.Backend(p.Config.Index);
        Begin(r, StatObject.Backend, p.Config, "BACKEND", 0);
        p.BackendSessionsMax = Largest(p.BackendSessionsMax, e);
        Queues(r, e);
        r.Set("scur", c.Sum(e, Counter.SessionsCurrent));
        r.Set("smax", p.BackendSessionsMax);
        r.Set("slim", FullConn(p));
        r.Set("stot", c.Sum(e, Counter.SessionsTotal));
        Traffic(r, e);
        Errors(r, e);
        int active = p.Active, backups = p.Backups;
        bool up = p.Servers.Count == 0 || active + backups > 0;
        r["status"] = up ? "UP" : "DOWN";
        var used = p.Servers.Where(s => s.Counts && s.Config.Backup == (active == 0))
            .Take(active == 0 && !p.Config.AllBackups ? 1 : int.MaxValue).ToList();
        r.Set("weight", used.Sum(s => (s.EffectiveWeight(now) + 15) / 16));
        r.Set("uweight", used.Sum(s => s.UserWeight));
        r.Set("act", active);
        r.Set("bck", backups);
        r.Set("chkdown", p.Downs);
        r.Set("lastchg", (now - p.LastChange) / 1000);
        if (p.Servers.Count > 0)
        {
            r.Set("downtime", p.DownTime(now) / 1000);
        }

        r.Set("lbtot", c.Sum(e, Counter.Selected));
        r.Set("rate", p.BackendRate.Read(c.Sum(e, Counter.SessionsTotal), now));
        r.Set("rate_max", p.BackendRate.Max);
        if (p.Config.Mode == ProxyMode.Http)
        {
            Responses(r, e);
            r.Set("req_tot", c.Sum(e, Counter.SessionsTotal));
            Cache(r, e);
        }

        r.Set("cli_abrt", c.Sum(e, Counter.ClientAborts));
        r.Set("srv_abrt", c.Sum(e, Counter.ServerAborts));
        LastSession(r, e, now);
        Times(r, e);
        if (details)
        {
            // HAProxy also prints "unknown" for the random algorithm.
            r["algo"] = p.Config.Balance.Algorithm is "random" ? "unknown" : p.Config.Balance.Algorithm;
            r["cookie"] = p.Config.Cookie?.Name;
        }

        r.Set("connect", c.Sum(e, Counter.ConnectAttempts));
        r.Set("reuse", c.Sum(e, Counter.Reused));
        Compression(r, e);
        r.Set("wrew", c.Sum(e, Counter.FailedRewrites));
        r.Set("eint", c.Sum(e, Counter.InternalErrors));
        r.Set("agg_server_status", 0);
        r.Set("agg_server_check_status", 0);
        r.Set("agg_check_status", 0);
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
        r["pxname"] = p.Name;
        r["svname"] = name;
        r.Set("pid", 1);
        r.Set("iid", p.Id);
        r.Set("sid", sid);
        r.Set("type", (int)type);
        r["mode"] = p switch
        {
            { Udp: not null } => "udp",
            { IsForLogs: true } => "syslog",
            { Mode: ProxyMode.Http } => "http",
            _ => "tcp",
        };
    }

    private void Queues(StatRow r, int e)
    {
        r.Set("qcur", state.Counters.Sum(e, Counter.QueueCurrent));
        r.Set("qmax", state.Counters.Max(e, Counter.QueueMax));
    }

    private void Traffic(StatRow r, int e, bool requests = true)
    {
        r.Set("bin", state.Counters.Sum(e, Counter.BytesIn));
        r.Set("bout", state.Counters.Sum(e, Counter.BytesOut));
        if (requests)
        {
            r.Set("dreq", state.Counters.Sum(e, Counter.DeniedRequests));
        }

        r.Set("dresp", state.Counters.Sum(e, Counter.DeniedResponses));
    }

    private void Errors(StatRow r, int e)
    {
        r.Set("econ", state.Counters.Sum(e, Counter.ConnectErrors));
        r.Set("eresp", state.Counters.Sum(e, Counter.ResponseErrors));
        r.Set("wretr", state.Counters.Sum(e, Counter.Retries));
        r.Set("wredis", state.Counters.Sum(e, Counter.Redispatches));
    }

    /// <summary>In the order of their counters.</summary>
    private static readonly string[] Classes =
        ["hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx", "hrsp_other"];

    /// <summary>Sets the counts of the status classes, and returns their sum.</summary>
    private long Responses(StatRow r, int e)
    {
        long all = 0;
        for (int i = 0; i < Classes.Length; i++)
        {
            long count = state.Counters.Sum(e, Counter.Http1xx + i);
            r.Set(Classes[i], count);
            all += count;
        }

        return all;
    }

    private void LastSession(StatRow r, int e, long now)
    {
        long last = state.Counters.Max(e, Counter.LastSession);
        r.Set("lastsess", last == 0 ? -1 : Math.Max(0, (now / 1000) - last));
    }

    private void Times(StatRow r, int e)
    {
        var c = state.Counters;
        long n = Math.Max(1, c.Sum(e, Counter.TimedSessions));
        r.Set("qtime", c.Sum(e, Counter.QueueTimeSum) / n);
        r.Set("ctime", c.Sum(e, Counter.ConnectTimeSum) / n);
        r.Set("rtime", c.Sum(e, Counter.ResponseTimeSum) / n);
        r.Set("ttime", c.Sum(e, Counter.TotalTimeSum) / n);
        r.Set("qtime_max", c.Max(e, Counter.QueueTimeMax));
        r.Set("ctime_max", c.Max(e, Counter.ConnectTimeMax));
        r.Set("rtime_max", c.Max(e, Counter.ResponseTimeMax));
        r.Set("ttime_max", c.Max(e, Counter.TotalTimeMax));
    }

    /// <summary>
    /// Returns the peak of concurrent sessions. The true peak lies between the largest peak of one shard and the sum
    /// over the shards. The sum is only sampled, so a short peak that is spread over shards may be reported too low,
    /// but never too high.
    /// </summary>
    private long Largest(long known, int e) => Math.Max(known, Math.Max(
        state.Counters.Max(e, Counter.SessionsMax), state.Counters.Sum(e, Counter.SessionsCurrent)));
}
