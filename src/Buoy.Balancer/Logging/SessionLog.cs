using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A finished connection or request, for the log line. Times in ms, -1 = never reached. It refers to the stream's own
/// memory, so it is valid only during the call that receives it.
/// </summary>
public struct SessionLog
{
    /// <summary>Index of the frontend's section, or <see cref="Checks"/>.</summary>
    public required int Frontend { get; set; }

    /// <summary>
    /// Value of <see cref="Frontend"/> in a format that a check evaluates: it has neither section nor client.
    /// </summary>
    public const int Checks = -1;
    public required int Bind { get; set; }

    /// <summary>-1: no backend reached ("&lt;NOSRV&gt;" with the frontend's name).</summary>
    public required int Backend { get; set; }

    /// <summary>
    /// Value of <see cref="Server"/> for a request that the balancer answered itself ("&lt;STATS&gt;").
    /// </summary>
    public const int Stats = -2;

    /// <summary>As <see cref="Stats"/>, for an answer from a cache ("&lt;CACHE&gt;").</summary>
    public const int Cache = -3;

    /// <summary>Likewise for the Prometheus exporter ("&lt;PROMEX&gt;").</summary>
    public const int Exporter = -4;

    /// <summary>-1: no server ("&lt;NOSRV&gt;"), or <see cref="Stats"/>.</summary>
    public required int Server { get; set; }
    public required LogAddress? Client { get; set; }
    public required LogAddress? Local { get; set; }
    public required DateTimeOffset Accepted { get; set; }

    /// <summary>
    /// Before the request's first byte: PROXY header, then waiting (Th, Ti). Counted before <see cref="Accepted"/>.
    /// </summary>
    public long HandshakeMs { get; set; }
    public long IdleMs { get; set; }
    public long RequestMs { get; set; }
    public long QueueMs { get; set; }
    public long ConnectMs { get; set; }
    public long ResponseMs { get; set; }
    public long TotalMs { get; set; }
    public long BytesFromClient { get; set; }
    public long BytesToClient { get; set; }

    /// <summary>Two characters for TCP, four for HTTP (manual 8.5): "--", "CD", "SC", "sD", "PR--" …</summary>
    public required string Termination { get; set; }
    public int ActiveConnections { get; set; }
    public int FrontendConnections { get; set; }
    public int BackendConnections { get; set; }
    public int ServerConnections { get; set; }
    public int Retries { get; set; }
    public bool Redispatched { get; set; }
    public int ServerQueue { get; set; }
    public int BackendQueue { get; set; }

    /// <summary>HTTP: -1 for none.</summary>
    public int Status { get; set; }

    /// <summary>
    /// Own and the server's address of the connection to the server, only where the format wants them.
    /// </summary>
    public LogAddress? ServerSource { get; set; }
    public LogAddress? ServerAddress { get; set; }

    /// <summary>What the formats' samples look at; null where they have none.</summary>
    internal SampleScope? Scope { get; set; }

    /// <summary>capture request/response header; null where nothing is to be captured.</summary>
    internal CaptureStore? Captures { get; set; }

    /// <summary>capture cookie.</summary>
    public RetainedText? RequestCookie { get; set; }
    public RetainedText? ResponseCookie { get; set; }
    public RetainedText? UniqueId { get; set; }

    /// <summary>The client's TLS; null = its connection is a clear one.</summary>
    public TlsLog? Tls { get; set; }

    /// <summary>What made this line.</summary>
    public LogStep Step { get; set; }

    /// <summary>What targets with a profile get instead; null = none has one.</summary>
    internal LogProfile[]? Profiles { get; set; }

    /// <summary>The line of a connection's error, written already; null = the section's format makes it.</summary>
    internal string? Text { get; set; }

    /// <summary>%rt</summary>
    public uint RequestNumber { get; set; }

    /// <summary>Logged before its end: <c>option logasap</c>.</summary>
    public bool Early { get; set; }

    /// <summary>
    /// Severity that a rule asked for (<c>set-log-level</c>), 0 (emerg) … 7 (debug); -1 = as configured.
    /// </summary>
    public int Level { get; set; } = -1;

    public SessionLog()
    {
    }

    /// <summary>Id of the listener: stands for the ports of a Unix socket.</summary>
    public int BindId { get; set; }

    /// <summary>HTTP: the request line, null if none was read.</summary>
    public RetainedText? Request { get; set; }
}
