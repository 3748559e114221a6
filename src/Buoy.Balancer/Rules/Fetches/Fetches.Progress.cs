using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;
using static Buoy.Balancer.Expressions.Samples.SampleSource;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>
/// Fetches that expose the values of log format variables to rules and converters (manual of 3.2, 7.3).
/// </summary>
internal static class ProgressFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        Timer("fc.timer.handshake", ClientAddress, LogVariable.HandshakeTime),
        Timer("fc.timer.total", Frontend, LogVariable.TotalTime),
        Timer("req.timer.idle", Request, LogVariable.IdleTime), Timer("req.timer.tq", Request, LogVariable.QueryTime),
        Timer("req.timer.hdr", Request, LogVariable.RequestTime),
        Timer("req.timer.queue", ServerAddress, LogVariable.QueueTime),
        Timer("bc.timer.connect", ServerAddress, LogVariable.ConnectTime),
        Timer("res.timer.hdr", Response, LogVariable.ResponseTime),
        Timer("res.timer.data", Server, LogVariable.DataTime),
        Timer("txn.timer.total", Request, LogVariable.ActiveTime),
        Timer("txn.timer.user", Request, LogVariable.UserTime),
        Number("bytes_in", Request, static c => Of(c)?.BytesFromClient),
        Number("bytes_out", Server, static c => Of(c)?.BytesToClient),
        Number("req.bytes_in", Request, static c => Of(c)?.BytesFromClient),
        Number("req.bytes_out", Request, static c =>
            c.Stream is { IsConnected: true } stream ? Of(c)?.BytesFromClient - stream.RequestBytesSaved : 0),
        Number("res.bytes_in", Server, static c => c.Stream is { IsConnected: true } ? Of(c)?.BytesToClient : 0),
        Number("res.bytes_out", Server, static c => Of(c)?.BytesToClient - c.Stream?.ResponseBytesSaved),
        Number("be_connect_timeout", Backend, static c => Timeouts(c)?.Connect ?? 0),
        Number("be_queue_timeout", Backend, static c => QueueMs(Timeouts(c))),
        Number("be_tarpit_timeout", Backend, static c => TarpitMs(Timeouts(c))),
        Number("fe_tarpit_timeout", Frontend, static c => TarpitMs(Timeouts(c, c.Frontend))),
        Number("cur_connect_timeout", Backend, static c => c.Stream?.ConnectTimeout ?? Timeouts(c)?.Connect ?? 0),
        Number("cur_queue_timeout", Backend, static c => c.Stream?.QueueTimeout ?? QueueMs(Timeouts(c))),
        Number("cur_tarpit_timeout", Frontend, static c => c.Stream?.TarpitTimeout ?? TarpitMs(Timeouts(c))),
        Number("bc_be_queue", ServerAddress, static c => Of(c)?.BackendQueue),
        Number("bc_srv_queue", ServerAddress, static c => Of(c)?.ServerQueue),
        Number("txn.conn_retries", ServerAddress, static c => Of(c)?.Retries),
        Number("txn.status", Response, static c => Of(c)?.Status is int status && status > 0 ? status : null),
        Number("server_status", Response, static c =>
        {
            if (Of(c) is { Server: SessionLog.Stats or SessionLog.Cache or SessionLog.Exporter } own)
            {
                return own.Status;
            }

            return c.Request.Present && !c.IsResponse ? null : c.Stream?.ServerStatus;
        }),
        Truth("txn.redispatched", static c => Of(c)?.Redispatched),
        Truth("bc_reused", static c => c.Stream is { } stream ? stream.IsConnected && stream.IsReused : null),
        Number("cur_client_timeout", Frontend, static c => c.Frontend < 0 ? null
            : c.Stream?.ClientTimeout ?? c.Config?.Proxies[c.Frontend].Timeouts.Client ?? 0),
        Number("fs.id", ClientConnection, static c => Streams(c)?.Id),
        Number("fc_nb_streams", ClientAddress, static c => Streams(c)?.Open),
        Number("fc_settings_streams_limit", ClientConnection, static c => Streams(c)?.Max),
        Number("fc_glitches", ClientAddress, static c => Streams(c)?.Glitches),
        Number("bc_glitches", ServerAddress, static c => Streams(c, server: true)?.Glitches),
        Number("bs.id", ServerConnection, static c => Streams(c, server: true)?.Id),
        Number("bc_nb_streams", ServerConnection, static c => Streams(c, server: true)?.Open),
        Number("bc_settings_streams_limit", ServerConnection, static c => Streams(c, server: true)?.Max),
        Number("fs.rst_code", ClientConnection, static c => Streams(c)?.ResetCode),
        Number("bs.rst_code", ServerConnection, static c => ServerReset(c)),
        Truth("fs.aborted", static c => Streams(c) is { } own ? own.ResetCode is not null : null)
            with { Source = InternalState },
        Truth("bs.aborted", static c => c.Stream is not null ? ServerReset(c) is not null : null),
        Number("txn.id32", InternalState, static c => c.RequestNumber),
        Number("act_conn", Constant, static c => Of(c)?.ActiveConnections),
        Number("pid", Constant, static _ => Environment.ProcessId),
        Number("uptime", Constant, static c => (Linux.EventLoop.Now - c.State?.Begun) / 1000 ?? 0),
        Date("accept_date", ClientAddress, static log => log.Accepted.AddMilliseconds(-log.HandshakeMs - log.IdleMs)),
        Date("request_date", Request, static log => log.Accepted),
        new("txn.sess_term_state", "", SampleType.Str, InternalState,
            static (c, _, ref s) => Of(c) is { } log && s.SetCopy(c, log.Termination.AsSpan(0, 2)))
        {
            FollowsStream = true,
        },
    ];

    /// <summary>Returns the stream's log data so far, or null if the scope has no stream.</summary>
    public static SessionLog? Of(SampleScope scope) => (scope as StreamScope)?.Progress?.Invoke();

    /// <summary>Returns the timeouts of the backend, or of the frontend while the stream has no backend.</summary>
    private static TimeoutsConfig? Timeouts(SampleScope scope) =>
        Timeouts(scope, scope.Backend >= 0 ? scope.Backend : scope.Frontend);

    private static TimeoutsConfig? Timeouts(SampleScope scope, int proxy) =>
        proxy < 0 ? null : scope.Config?.Proxies[proxy].Timeouts;

    private static int QueueMs(TimeoutsConfig? timeouts) => timeouts?.Queue ?? timeouts?.Connect ?? 0;

    private static int TarpitMs(TimeoutsConfig? timeouts) => timeouts?.Tarpit ?? timeouts?.Connect ?? 0;

    private static StreamPosition? Streams(SampleScope scope, bool server = false) =>
        (scope as StreamScope)?.Multiplexed?.Invoke(server);

    private static uint? ServerReset(SampleScope scope)
    {
        if (Streams(scope, server: true) is { } open)
        {
            return open.ResetCode;
        }

        return scope.Stream?.ServerResetCode;
    }

    private static FetchEntry Timer(string name, SampleSource source, LogVariable variable) =>
        Number(name, source, c => Of(c) is { } log ? LogFormat.Time(variable, log) : null);

    private static FetchEntry Number(string name, SampleSource source, Func<SampleScope, long?> read) =>
        new(name, "", SampleType.Sint, source, (c, _, ref s) =>
        {
            long? value = read(c);
            s.SetInteger(value ?? 0);
            return value is not null;
        })
        {
            FollowsStream = source != Constant,
        };

    private static FetchEntry Truth(string name, Func<SampleScope, bool?> read) =>
        new(name, "", SampleType.Bool, ServerAddress, (c, _, ref s) =>
        {
            bool? value = read(c);
            s.SetBool(value == true);
            return value is not null;
        })
        {
            FollowsStream = true,
        };

    private static FetchEntry Date(string name, SampleSource source, Func<SessionLog, DateTimeOffset> read) =>
        new(name, "[string]", SampleType.Sint, source, (c, a, ref s) =>
        {
            var log = Of(c);
            s.SetInteger(log is null ? 0 : (read(log.Value) - DateTimeOffset.UnixEpoch).Ticks / Ticks(a));
            return log is not null;
        }, static (a, _) => Ticks(a) > 0 ? null : $"the unit '{a[0]!.Text}' is none of s, ms and us");

    private static long Ticks(SampleArguments unit) => unit[0]?.Text switch
    {
        null or "" or "s" => TimeSpan.TicksPerSecond,
        "ms" => TimeSpan.TicksPerMillisecond,
        "us" => TimeSpan.TicksPerMicrosecond,
        _ => 0,
    };
}
