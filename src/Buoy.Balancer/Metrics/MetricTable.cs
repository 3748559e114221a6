namespace Buoy.Balancer.Metrics;

/// <summary>
/// The metrics of HAProxy's Prometheus exporter (2.6), one per line. The fields are the name without "haproxy_" and its
/// scope, c for counter or g for gauge, the source, and the help text. The source of a process metric is a field of
/// <c>show info</c>. For the others it is a column of the statistics, with optional prefixes: ^ means HTTP mode only, /
/// means milliseconds that are exported as seconds, ? means only for servers with checks, and ! means that it is not a
/// plain column.
/// </summary>
internal static class MetricTable
{
    /// <summary>The metrics of the scope "process".</summary>
    public const string Process =
        """
        nbthread|g|Nbthread|Threads that serve traffic
        nbproc|g|Nbproc|Always 1; one process serves all traffic
        relative_process_id|g|Process_num|Always 1; the index of that process
        uptime_seconds|g|Uptime_sec|Age of the process, in seconds
        pool_failures_total|c|PoolFailed|Buffers that could not be allocated
        max_fds|g|Ulimit-n|File descriptors that the process may open
        max_sockets|g|Maxsock|Sockets that the process may open
        max_connections|g|Maxconn|Client connections allowed at a time (maxconn)
        hard_max_connections|g|Hard_maxconn|The highest maxconn that can be set at run time
        current_connections|g|CurrConns|Client connections open now
        connections_total|c|CumConns|Client connections accepted
        requests_total|c|CumReq|Requests received
        max_ssl_connections|g|MaxSslConns|TLS connections allowed at a time; 0 means any number
        current_ssl_connections|g|CurrSslConns|TLS connections open now, with clients and servers
        ssl_connections_total|c|CumSslConns|TLS connections opened, with clients and servers
        max_pipes|g|Maxpipes|Pipes allowed for splice(2); 0 means any number
        pipes_used_total|c|PipesUsed|Pipes that carry data now
        pipes_free_total|c|PipesFree|Open pipes that wait for use
        current_connection_rate|g|ConnRate|Client connections accepted in the past second
        limit_connection_rate|g|ConnRateLimit|Client connections allowed per second (maxconnrate)
        max_connection_rate|g|MaxConnRate|Peak of client connections in one second
        current_session_rate|g|SessRate|Sessions begun in the past second
        limit_session_rate|g|SessRateLimit|Sessions allowed per second (maxsessrate)
        max_session_rate|g|MaxSessRate|Peak of new sessions in one second
        current_ssl_rate|g|SslRate|TLS connections begun in the past second
        limit_ssl_rate|g|SslRateLimit|TLS connections allowed per second (maxsslrate)
        max_ssl_rate|g|MaxSslRate|Peak of new TLS connections in one second
        current_frontend_ssl_key_rate|g|SslFrontendKeyRate|Full TLS handshakes with clients in the past second
        max_frontend_ssl_key_rate|g|SslFrontendMaxKeyRate|Peak of full TLS handshakes with clients in one second
        frontend_ssl_reuse|g|SslFrontendSessionReuse_pct|Share of TLS clients that resumed a session, in percent
        current_backend_ssl_key_rate|g|SslBackendKeyRate|Full TLS handshakes with servers in the past second
        max_backend_ssl_key_rate|g|SslBackendMaxKeyRate|Peak of full TLS handshakes with servers in one second
        ssl_cache_lookups_total|c|SslCacheLookups|Searches of the TLS session cache
        ssl_cache_misses_total|c|SslCacheMisses|Searches of the TLS session cache that found nothing
        http_comp_bytes_in_total|c|CompressBpsIn|Bytes per second before compression
        http_comp_bytes_out_total|c|CompressBpsOut|Bytes per second after compression
        limit_http_comp|g|CompressBpsRateLim|Bytes per second that may be compressed (maxcomprate)
        current_zlib_memory|g|ZlibMemUsage|Bytes of memory that compression holds
        max_zlib_memory|g|MaxZlibMemUsage|Bytes of memory allowed for compression (maxzlibmem)
        current_tasks|g|Tasks|Tasks, whether they run or wait
        current_run_queue|g|Run_queue|Tasks that are ready to run
        idle_time_percent|g|Idle_pct|Share of time without work, in percent
        node|g|node|Always 1; the label has the node's name
        stopping|g|Stopping|1 during a soft stop, else 0
        jobs|g|Jobs|Open client connections and listeners
        unstoppable_jobs|g|Unstoppable Jobs|Jobs that a soft stop does not wait for
        listeners|g|Listeners|Listeners that are open
        active_peers|g|ActivePeers|Peers that exchange stick tables now
        connected_peers|g|ConnectedPeers|Peers with an open connection
        dropped_logs_total|c|DroppedLogs|Log lines that could not be sent
        busy_polling_enabled|g|BusyPolling|1 if threads poll without sleeping, else 0
        failed_resolutions|c|FailedResolutions|DNS lookups that failed
        bytes_out_total|c|TotalBytesOut|Bytes sent
        spliced_bytes_out_total|c|TotalSplicdedBytesOut|Bytes sent with splice(2)
        bytes_out_rate|g|BytesOutRate|Bytes sent in the past second
        recv_logs_total|c|CumRecvLogs|Log lines that log-forward sections received
        build_info|g|Build info|Always 1; the label has the version
        max_memory_bytes|g|Memmax_bytes|Bytes of memory allowed; 0 means any amount
        pool_allocated_bytes|g|PoolAlloc_bytes|Bytes that buffer pools hold
        pool_used_bytes|g|PoolUsed_bytes|Bytes of buffer pools that are in use
        start_time_seconds|g|Start_time_sec|When the process started, as Unix time
        total_warnings|c|TotalWarnings|Warnings that the process has printed
        """;

    /// <summary>The metrics of frontends, backends and servers. The lists below select those of each scope.</summary>
    public const string Proxies =
        """
        current_sessions|g|scur|Sessions open now
        max_sessions|g|smax|Peak of open sessions
        limit_sessions|g|slim|Sessions allowed at a time (maxconn); for a backend, fullconn
        sessions_total|c|stot|Sessions begun
        bytes_in_total|c|bin|Bytes from clients
        bytes_out_total|c|bout|Bytes to clients
        requests_denied_total|c|dreq|Requests that a rule denied
        responses_denied_total|c|dresp|Responses that a rule denied
        request_errors_total|c|ereq|Requests that were malformed, incomplete or too late
        status|g|!status|1 for the state that it is in, 0 for the others
        limit_session_rate|g|rate_lim|Sessions allowed per second (rate-limit sessions)
        max_session_rate|g|rate_max|Peak of new sessions in one second
        http_responses_total|c|!code|HTTP responses, by the class of their status code
        http_requests_rate_max|g|^req_rate_max|Peak of HTTP requests in one second
        http_requests_total|c|^req_tot|HTTP requests received
        http_comp_bytes_in_total|c|^comp_in|Bytes of responses before compression
        http_comp_bytes_out_total|c|^comp_out|Bytes of responses after compression
        http_comp_bytes_bypassed_total|c|^comp_byp|Bytes left uncompressed because of a limit
        http_comp_responses_total|c|^comp_rsp|Responses sent compressed
        connections_rate_max|g|conn_rate_max|Peak of client connections in one second
        connections_total|c|conn_tot|Client connections accepted
        intercepted_requests_total|c|^intercepted|Requests that the frontend served itself, such as redirects
        denied_connections_total|c|dcon|Connections that a tcp-request connection rule rejected
        denied_sessions_total|c|dses|Sessions that a tcp-request session rule rejected
        failed_header_rewriting_total|c|wrew|Header changes that did not fit into the buffer
        http_cache_lookups_total|c|^cache_lookups|Searches of the response cache
        http_cache_hits_total|c|^cache_hits|Requests served from the response cache
        internal_errors_total|c|eint|Faults inside the balancer
        current_queue|g|qcur|Sessions that wait for a free server now
        max_queue|g|qmax|Peak of sessions that waited for a free server
        connection_errors_total|c|econ|Sessions that got no connection to a server
        response_errors_total|c|eresp|Responses that were malformed, incomplete or too late
        retry_warnings_total|c|wretr|Attempts repeated at the same server
        redispatch_warnings_total|c|wredis|Attempts moved to another server, hedges included
        weight|g|weight|Weight in effect now; for a backend, that of its active servers together
        active_servers|g|act|Servers that can take traffic, without backups
        backup_servers|g|bck|Backup servers that can take traffic
        check_up_down_total|c|chkdown|Times that it went down
        check_last_change_seconds|g|lastchg|Seconds since its state changed
        downtime_seconds_total|c|downtime|Seconds for which it has been down in all
        loadbalanced_total|c|lbtot|Choices made by the balancing algorithm, not by persistence
        client_aborts_total|c|cli_abrt|Transfers that the client broke off
        server_aborts_total|c|srv_abrt|Transfers that the server broke off
        last_session_seconds|g|lastsess|Seconds since its latest session began
        queue_time_average_seconds|g|/qtime|Moving average of the wait for a free server
        connect_time_average_seconds|g|/ctime|Moving average of the time to connect
        response_time_average_seconds|g|/rtime|Moving average of the wait for response headers
        total_time_average_seconds|g|/ttime|Moving average of the duration of sessions
        connection_attempts_total|c|connect|Attempts to connect to a server
        connection_reuses_total|c|reuse|Requests sent on a connection that was open already
        max_queue_time_seconds|g|/qtime_max|Longest wait for a free server
        max_connect_time_seconds|g|/ctime_max|Longest time to connect
        max_response_time_seconds|g|/rtime_max|Longest wait for response headers
        max_total_time_seconds|g|/ttime_max|Longest session
        uweight|g|uweight|Weight as configured; for a backend, that of its active servers together
        agg_server_status|g|!agg_status|Servers in each state
        agg_server_check_status|g|!agg_status|Servers in each state; an older name of agg_server_status
        agg_check_status|g|!agg_check|Servers with each health check result
        check_failures_total|c|chkfail|Health checks that failed while it was up
        queue_limit|g|qlimit|Sessions that may wait for this server (maxqueue)
        current_throttle|g|throttle|Share of its full load that slowstart allows now, in percent
        check_status|g|!check_status|1 for the result of the latest health check, 0 for the others
        check_code|g|?check_code|Status code that the latest health check received
        check_duration_seconds|g|?/check_duration|Time that the latest health check took
        idle_connections_current|g|srv_icur|Pooled connections that wait for a request
        idle_connections_limit|g|src_ilim|Connections that the pool may hold (pool-max-conn)
        unsafe_idle_connections_current|g|idle_conn_cur|Pooled connections that have not been reused yet
        safe_idle_connections_current|g|safe_conn_cur|Pooled connections that have been reused before
        used_connections_current|g|used_conn_cur|Connections that carry a request now
        need_connections_current|g|need_conn_est|Connections that the recent load calls for
        current_session_rate|g|rate|Sessions begun in the past second
        active|g|act|1 for a server that is no backup, else 0
        backup|g|bck|1 for a backup server, else 0
        agent_status|g|!agent_status|1 for the result of the latest agent check, 0 for the others
        agent_code|g|?agent_code|Status code of the latest agent check
        agent_duration_seconds|g|?/agent_duration|Time that the latest agent check took
        """;

    /// <summary>The metric names of the scope "frontend", in output order.</summary>
    public const string Frontend =
        """
        current_sessions max_sessions limit_sessions sessions_total bytes_in_total bytes_out_total
        requests_denied_total responses_denied_total request_errors_total status
        current_session_rate limit_session_rate max_session_rate
        http_responses_total http_requests_rate_max http_requests_total http_comp_bytes_in_total
        http_comp_bytes_out_total http_comp_bytes_bypassed_total http_comp_responses_total connections_rate_max
        connections_total intercepted_requests_total denied_connections_total denied_sessions_total
        failed_header_rewriting_total http_cache_lookups_total http_cache_hits_total internal_errors_total
        """;

    /// <summary>
    /// The metric names of the scope "listener", for the binds of frontends with <c>option socket-stats</c>.
    /// </summary>
    public const string Listener =
        """
        current_sessions max_sessions limit_sessions sessions_total bytes_in_total bytes_out_total
        requests_denied_total responses_denied_total request_errors_total status
        connections_total denied_connections_total
        denied_sessions_total failed_header_rewriting_total internal_errors_total
        """;

    /// <summary>The metric names of the scope "backend".</summary>
    public const string Backend =
        """
        current_queue max_queue current_sessions max_sessions limit_sessions sessions_total bytes_in_total
        bytes_out_total requests_denied_total responses_denied_total connection_errors_total response_errors_total
        retry_warnings_total redispatch_warnings_total status weight active_servers backup_servers
        check_up_down_total check_last_change_seconds downtime_seconds_total loadbalanced_total
        current_session_rate max_session_rate
        http_responses_total http_requests_total client_aborts_total server_aborts_total http_comp_bytes_in_total
        http_comp_bytes_out_total http_comp_bytes_bypassed_total http_comp_responses_total last_session_seconds
        queue_time_average_seconds connect_time_average_seconds response_time_average_seconds
        total_time_average_seconds failed_header_rewriting_total connection_attempts_total connection_reuses_total
        http_cache_lookups_total http_cache_hits_total max_queue_time_seconds max_connect_time_seconds
        max_response_time_seconds max_total_time_seconds internal_errors_total uweight agg_server_status
        agg_server_check_status agg_check_status
        """;

    /// <summary>The metric names of the scope "server".</summary>
    public const string Server =
        """
        current_queue max_queue current_sessions max_sessions limit_sessions sessions_total bytes_in_total
        bytes_out_total responses_denied_total connection_errors_total response_errors_total retry_warnings_total
        redispatch_warnings_total status weight
        active backup check_failures_total check_up_down_total check_last_change_seconds
        downtime_seconds_total queue_limit current_throttle loadbalanced_total
        current_session_rate max_session_rate check_status
        check_code check_duration_seconds http_responses_total
        http_requests_total client_aborts_total server_aborts_total last_session_seconds queue_time_average_seconds
        connect_time_average_seconds response_time_average_seconds total_time_average_seconds
        agent_status agent_code agent_duration_seconds failed_header_rewriting_total connection_attempts_total
        connection_reuses_total
        idle_connections_current idle_connections_limit max_queue_time_seconds max_connect_time_seconds
        max_response_time_seconds max_total_time_seconds internal_errors_total unsafe_idle_connections_current
        safe_idle_connections_current used_connections_current need_connections_current uweight
        """;
}
