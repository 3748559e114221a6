using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>
/// The data of a finished connection or request for its log line. Times are in ms, and -1 if that stage was never
/// reached. It refers to the stream's own memory, so it is valid only during the call that receives it.
/// </summary>
public struct SessionLog
{
    /// <summary>Index of the frontend's section, or <see cref="Checks"/>.</summary>
    public required int Frontend { get; set; }

    /// <summary>
    /// The value of <see cref="Frontend"/> when a health check evaluates a format. A check has no frontend and no
    /// client.
    /// </summary>
    public const int Checks = -1;
    public required int Bind { get; set; }

    /// <summary>
    /// The index of the backend, or -1 if none was reached. The line then has the frontend's name and "&lt;NOSRV&gt;".
    /// </summary>
    public required int Backend { get; set; }

    /// <summary>
    /// Value of <see cref="Server"/> for a request that the balancer answered itself ("&lt;STATS&gt;").
    /// </summary>
    public const int Stats = -2;

    /// <summary>Value of <see cref="Server"/> for a response from a cache ("&lt;CACHE&gt;").</summary>
    public const int Cache = -3;

    /// <summary>Value of <see cref="Server"/> for the Prometheus exporter ("&lt;PROMEX&gt;").</summary>
    public const int Exporter = -4;

    /// <summary>
    /// The index of the server, -1 for none ("&lt;NOSRV&gt;"), or a special value such as <see cref="Stats"/>.
    /// </summary>
    public required int Server { get; set; }
    public required LogAddress? Client { get; set; }
    public required LogAddress? Local { get; set; }
    public required DateTimeOffset Accepted { get; set; }

    /// <summary>
    /// The handshake time (Th), such as for a PROXY header. It and the idle time (Ti) pass before the request's first
    /// byte, and so before <see cref="Accepted"/>.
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

    /// <summary>The HTTP status code, or -1 for none.</summary>
    public int Status { get; set; }

    /// <summary>
    /// The local address of the server connection. It and <see cref="ServerAddress"/> are set only if the format needs
    /// them.
    /// </summary>
    public LogAddress? ServerSource { get; set; }
    public LogAddress? ServerAddress { get; set; }

    /// <summary>The scope in which the format's samples are evaluated, or null if it has none.</summary>
    internal SampleScope? Scope { get; set; }

    /// <summary>The captured request and response headers, or null if no capture is configured.</summary>
    internal CaptureStore? Captures { get; set; }

    /// <summary>The request's cookie from <c>capture cookie</c>.</summary>
    public RetainedText? RequestCookie { get; set; }
    public RetainedText? ResponseCookie { get; set; }
    public RetainedText? UniqueId { get; set; }

    /// <summary>The client's TLS data, or null for a cleartext connection.</summary>
    public TlsLog? Tls { get; set; }

    /// <summary>The step or rule that caused this line.</summary>
    public LogStep Step { get; set; }

    /// <summary>The log profiles that the section's targets use, or null if none uses one.</summary>
    internal LogProfile[]? Profiles { get; set; }

    /// <summary>The already formatted line of a connection error, or null if the section's format applies.</summary>
    internal string? Text { get; set; }

    /// <summary>The value of %rt.</summary>
    public uint RequestNumber { get; set; }

    /// <summary>True if the session is logged before its end (<c>option logasap</c>).</summary>
    public bool Early { get; set; }

    /// <summary>The severity from <c>set-log-level</c>, 0 (emerg) … 7 (debug), or -1 for the default.</summary>
    public int Level { get; set; } = -1;

    public SessionLog()
    {
    }

    /// <summary>The id of the listener. It is logged in place of the ports of a Unix socket.</summary>
    public int BindId { get; set; }

    /// <summary>HTTP: the request line, null if none was read.</summary>
    public RetainedText? Request { get; set; }
}
