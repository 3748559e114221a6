namespace Buoy.Balancer.Stats;

/// <summary>
/// The descriptions that <c>show info desc</c> and <c>show stat typed desc</c> print. A figure that is a metric has the
/// metric's help text. The tables here describe the others.
/// </summary>
internal static class StatDescriptions
{
    private static readonly Dictionary<string, string> OfInfo = Parse(Metrics.MetricTable.Process, InfoTable);
    private static readonly Dictionary<string, string> OfStat = Parse(Metrics.MetricTable.Proxies, StatTable);

    /// <summary>
    /// Returns the description of a <c>show info</c> figure, or null if HAProxy has none of that name.
    /// </summary>
    public static string? Info(string name) => OfInfo.GetValueOrDefault(name);

    /// <summary>Returns the description of a statistics column.</summary>
    public static string? Stat(string name) => OfStat.GetValueOrDefault(name);

    private static Dictionary<string, string> Parse(string metrics, string others)
    {
        var texts = Rows(others).ToDictionary(static r => r[0], static r => r[1], StringComparer.Ordinal);
        foreach (string[] row in Rows(metrics))
        {
            texts.TryAdd(row[2].TrimStart('^', '?', '/'), row[2].Contains('/') ? $"{row[3]}, in ms" : row[3]);
        }

        return texts;

        static IEnumerable<string[]> Rows(string table) => table.Split('\n').Select(static line => line.Split('|'));
    }

    private const string InfoTable =
        """
        Name|The program that this one is compatible with
        Version|The version that it is compatible with
        Release_date|The date of that version
        Pid|PID of the process
        Uptime|Age of the process, as text
        Memmax_MB|Megabytes of memory allowed; 0 means any amount
        PoolAlloc_MB|Megabytes that buffer pools hold
        PoolUsed_MB|Megabytes of buffer pools that are in use
        node|The name of this node
        DebugCommandsIssued|Debug commands that were run
        Build info|The version of this build
        Tainted|Flags for unsafe features in use
        """;

    private const string StatTable =
        """
        pxname|The frontend or backend
        svname|The server or listener; else FRONTEND or BACKEND
        status|Its state, such as OPEN, UP, DOWN or MAINT
        pid|Always 1
        iid|ID of the frontend or backend
        sid|ID of the server
        type|0 frontend, 1 backend, 2 server, 3 listener
        rate|Sessions begun in the past second
        hrsp_1xx|Responses with a status of 1xx
        hrsp_2xx|Responses with a status of 2xx
        hrsp_3xx|Responses with a status of 3xx
        hrsp_4xx|Responses with a status of 4xx
        hrsp_5xx|Responses with a status of 5xx
        hrsp_other|Responses with any other status, or none
        req_rate|HTTP requests in the past second
        mode|The protocol, tcp or http
        conn_rate|Client connections accepted in the past second
        ssl_sess|TLS handshakes completed
        ssl_reused_sess|TLS sessions resumed
        ssl_failed_handshake|TLS handshakes that failed
        ssl_ocsp_staple|OCSP responses stapled
        ssl_failed_ocsp_staple|OCSP responses that had expired when a client asked
        h2_headers_rcvd|HEADERS frames that arrived
        h2_data_rcvd|DATA frames that arrived
        h2_settings_rcvd|SETTINGS frames that arrived
        h2_rst_stream_rcvd|RST_STREAM frames that arrived
        h2_goaway_rcvd|GOAWAY frames that arrived
        h2_detected_conn_protocol_errors|HTTP/2 errors that ended a connection
        h2_detected_strm_protocol_errors|HTTP/2 errors that ended a stream
        h2_rst_stream_resp|HTTP/2 streams reset because of an error
        h2_goaway_resp|HTTP/2 connections closed because of an error
        h2_open_connections|HTTP/2 connections open now
        h2_backend_open_streams|HTTP/2 streams open now
        h2_total_connections|HTTP/2 connections opened
        h2_backend_total_streams|HTTP/2 streams opened
        h1_open_connections|HTTP/1 connections open now
        h1_open_streams|HTTP/1 requests under way
        h1_total_connections|HTTP/1 connections opened
        h1_total_streams|HTTP/1 requests begun
        h1_bytes_in|Bytes read in HTTP/1
        h1_bytes_out|Bytes written in HTTP/1
        h1_spliced_bytes_in|Bytes read in HTTP/1 with splice(2)
        h1_spliced_bytes_out|Bytes written in HTTP/1 with splice(2)
        check_status|Result of the latest health check; * while the next one runs
        last_chk|What the latest health check reported
        check_desc|Result of the latest health check, in words
        check_rise|Passed health checks that bring it up (rise)
        check_fall|Failed health checks that take it down (fall)
        check_health|Its score, which passed checks raise and failed ones lower
        addr|Address and port
        algo|The balancing algorithm
        agg_server_status|Servers in each state
        agg_server_check_status|An older name of agg_server_status
        agg_check_status|Servers with each health check result
        last_agt|What the agent last reported
        agent_status|Result of the latest agent check; * while the next one runs
        agent_duration|Time that the latest agent check took, in ms
        agent_desc|Result of the latest agent check, in words
        agent_rise|Passed agent checks that bring it up
        agent_fall|Failed agent checks that take it down
        agent_health|Its score from agent checks
        cookie|The persistence cookie; a backend has its name, a server its value
        tracked|The server whose state it follows
        """;
}
