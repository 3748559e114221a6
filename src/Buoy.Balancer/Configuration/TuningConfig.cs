using Buoy.Balancer.Language;

namespace Buoy.Balancer.Configuration;

/// <summary>Settings of performance tuning (configuration manual 3.2) whose effect is seen outside.</summary>
public sealed record TuningConfig
{
    /// <summary>tune.http.maxhdr: lines of a head at most, its first one included.</summary>
    public int HeadLines { get; init; } = 101;

    /// <summary>tune.maxrewrite: room in a buffer that heads must leave free, bytes.</summary>
    public int Rewrite { get; init; } = 1024;

    /// <summary>tune.http.logurilen: room for a request line in the log, bytes.</summary>
    public int UriLength { get; init; } = 1024;

    /// <summary>tune.http.cookielen: captured cookies are cut there, bytes.</summary>
    public int CookieLength { get; init; } = 63;

    /// <summary>h1-accept-payload-with-any-method.</summary>
    public bool AnyPayload { get; init; }

    /// <summary>tune.rcvbuf and tune.sndbuf, bytes; 0 = the kernel's choice.</summary>
    public int ClientReceive { get; init; }
    public int ClientSend { get; init; }
    public int ServerReceive { get; init; }
    public int ServerSend { get; init; }

    /// <summary>tune.h2.max-concurrent-streams and tune.h2.initial-window-size; 0 = as usual.</summary>
    public int Http2Streams { get; init; }
    public int Http2Window { get; init; }

    /// <summary>h2-workaround-bogus-websocket-clients: clients are not told that HTTP/2 can carry WebSockets.</summary>
    public bool HidesWebSockets { get; init; }

    /// <summary>fd-hard-limit; 0 = the system's.</summary>
    public int Files { get; init; }

    /// <summary>set-dumpable.</summary>
    public bool Dumpable { get; init; }

    /// <summary>maxsslconn: clients with TLS at once; 0 = any number.</summary>
    public int TlsConnections { get; init; }

    /// <summary>maxsslrate: clients with TLS per second; 0 = any number.</summary>
    public int TlsRate { get; init; }

    /// <summary>tune.ssl.capture-buffer-size: bytes of a client's hello that are kept; 0 = none.</summary>
    public int CapturedHello { get; init; }

    /// <summary>tune.pattern.cache-size: results that each thread keeps; 0 = none.</summary>
    internal int PatternCache { get; init; } = 10_000;

    /// <summary>Takes them out of the lines that were kept by keyword.</summary>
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
            ClientReceive = Number("tune.rcvbuf.client", 0), ClientSend = Number("tune.sndbuf.client", 0),
            ServerReceive = Number("tune.rcvbuf.server", 0), ServerSend = Number("tune.sndbuf.server", 0),
            HidesWebSockets = kept.ContainsKey("h2-workaround-bogus-websocket-clients"),
            Http2Streams = Number(
                "tune.h2.fe.max-concurrent-streams", Number("tune.h2.max-concurrent-streams", 0)),
            Http2Window = Number(
                "tune.h2.fe.initial-window-size", Number("tune.h2.initial-window-size", 0)),
            TlsConnections = Number("maxsslconn", 0), TlsRate = Number("maxsslrate", 0),
            CapturedHello = Number("tune.ssl.capture-buffer-size", Number("tune.ssl.capture-cipherlist-size", 0)),
            Files = Number("fd-hard-limit", 0), Dumpable = kept.GetValueOrDefault("set-dumpable", "off") != "off",
        };

        int Number(string keyword, int otherwise)
        {
            if (kept.TryGetValue(keyword, out string? text) && Units.Atoi(text) is > 0 and var n)
            {
                return n;
            }

            return otherwise;
        }
    }
}

/// <summary>clitcpka-* and srvtcpka-*: when TCP asks whether the peer lives. 0 = as the system has it.</summary>
/// <param name="Count">Unanswered questions until the connection is given up.</param>
/// <param name="Idle">Seconds of silence before the first.</param>
/// <param name="Interval">Seconds between them.</param>
public sealed record KeepAliveConfig(int Count, int Idle, int Interval);
