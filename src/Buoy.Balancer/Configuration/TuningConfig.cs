using Buoy.Balancer.Language;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// The performance tuning settings (configuration manual 3.2) that have an externally visible effect.
/// </summary>
public sealed record TuningConfig
{
    /// <summary><c>tune.http.maxhdr</c>: the maximum number of header lines, including the start line.</summary>
    public int HeadLines { get; init; } = 101;

    /// <summary><c>tune.maxrewrite</c>: the bytes in a buffer that headers must leave free.</summary>
    public int Rewrite { get; init; } = 1024;

    /// <summary><c>tune.http.logurilen</c>: the maximum length of a request line in the log, in bytes.</summary>
    public int UriLength { get; init; } = 1024;

    /// <summary><c>tune.http.cookielen</c>: the length at which captured cookies are truncated, in bytes.</summary>
    public int CookieLength { get; init; } = 63;

    /// <summary>h1-accept-payload-with-any-method.</summary>
    public bool AnyPayload { get; init; }

    /// <summary><c>tune.rcvbuf</c> and <c>tune.sndbuf</c> in bytes. With 0 the kernel chooses.</summary>
    public int ClientReceive { get; init; }
    public int ClientSend { get; init; }
    public int ServerReceive { get; init; }
    public int ServerSend { get; init; }

    /// <summary>
    /// <c>tune.h2.max-concurrent-streams</c> and <c>tune.h2.initial-window-size</c>, or 0 for the default.
    /// </summary>
    public int Http2Streams { get; init; }
    public int Http2Window { get; init; }

    /// <summary>
    /// <c>h2-workaround-bogus-websocket-clients</c>: support for WebSockets over HTTP/2 is not advertised to clients.
    /// </summary>
    public bool HidesWebSockets { get; init; }

    /// <summary><c>fd-hard-limit</c>, or 0 for the system's limit.</summary>
    public int Files { get; init; }

    /// <summary>set-dumpable.</summary>
    public bool Dumpable { get; init; }

    /// <summary><c>maxsslconn</c>: the maximum number of concurrent TLS clients. 0 means no limit.</summary>
    public int TlsConnections { get; init; }

    /// <summary><c>maxsslrate</c>: the maximum number of new TLS clients per second. 0 means no limit.</summary>
    public int TlsRate { get; init; }

    /// <summary><c>tune.ssl.capture-buffer-size</c>: how many bytes of a ClientHello are kept.</summary>
    public int CapturedHello { get; init; }

    /// <summary><c>tune.pattern.cache-size</c>: how many results each thread caches.</summary>
    internal int PatternCache { get; init; } = 10_000;

    /// <summary>Reads the settings from <see cref="GlobalConfig.Kept"/>.</summary>
    public static TuningConfig Of(IReadOnlyDictionary<string, string> kept)
    {
        var usual = new TuningConfig();
        return new TuningConfig
        {
            HeadLines = Number("tune.http.maxhdr", usual.HeadLines),
            UriLength = Number("tune.http.logurilen", usual.UriLength),
            PatternCache = kept.TryGetValue("tune.pattern.cache-size", out string? size)
                ? Units.Atoi(size) : usual.PatternCache,
            Rewrite = Number("tune.maxrewrite", usual.Rewrite),
            CookieLength = Number("tune.http.cookielen", usual.CookieLength),
            AnyPayload = kept.ContainsKey("h1-accept-payload-with-any-method"),
            ClientReceive = Number("tune.rcvbuf.client", 0),
            ClientSend = Number("tune.sndbuf.client", 0),
            ServerReceive = Number("tune.rcvbuf.server", 0),
            ServerSend = Number("tune.sndbuf.server", 0),
            HidesWebSockets = kept.ContainsKey("h2-workaround-bogus-websocket-clients"),
            Http2Streams = Number(
                "tune.h2.fe.max-concurrent-streams", Number("tune.h2.max-concurrent-streams", 0)),
            Http2Window = Number(
                "tune.h2.fe.initial-window-size", Number("tune.h2.initial-window-size", 0)),
            TlsConnections = Number("maxsslconn", 0),
            TlsRate = Number("maxsslrate", 0),
            CapturedHello = Number("tune.ssl.capture-buffer-size", Number("tune.ssl.capture-cipherlist-size", 0)),
            Files = Number("fd-hard-limit", 0),
            Dumpable = kept.GetValueOrDefault("set-dumpable", "off") != "off",
        };

        int Number(string keyword, int otherwise)
        {
            if (!kept.TryGetValue(keyword, out string? text))
            {
                return otherwise;
            }

            int value = Units.Atoi(text);
            return value > 0 ? value : otherwise;
        }
    }
}

/// <summary>
/// The TCP keepalive settings <c>clitcpka-*</c> and <c>srvtcpka-*</c>. A value of 0 keeps the system's setting.
/// </summary>
/// <param name="Count">The number of unanswered keepalive probes after which the connection is dropped.</param>
/// <param name="Idle">The seconds of silence before the first probe.</param>
/// <param name="Interval">The seconds between probes.</param>
public sealed record KeepAliveConfig(int Count, int Idle, int Interval);
