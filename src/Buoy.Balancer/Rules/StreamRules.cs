using Buoy.Balancer.Engine;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Filters.Caching;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules;

/// <summary>Where the rules of a request stand when they wait.</summary>
internal enum RulePhase : byte
{
    /// <summary>Not begun.</summary>
    None,
    FrontendContent,
    Frontend,
    FrontendRedirect,
    BackendBody,
    BackendContent,
    Backend,
    BackendRedirect,

    /// <summary>The rules of the statistics page, or else what the backend's servers need.</summary>
    Last,
    ResponseContent,
    BackendResponse,
    FrontendResponse,
}

/// <summary>A stream's place in the list of its phase.</summary>
internal struct RuleCursor
{
    /// <summary>The current rule, and the first that runs again when more bytes have come.</summary>
    public int Index, Restart;

    /// <summary>The end of the list's inspect delay, ms; 0 before the list has begun.</summary>
    public long InspectUntil;
}

/// <summary>What rules keep of one client's connection and its current request. Pooled per shard.</summary>
internal sealed class StreamRules : IDisposable
{
    // Made when they are asked for: a stream of HTTP/2 has those of its connection.
    private VariableStore? _session;
    private TrackedCounters? _sessionCounters;

    /// <summary>The connection that this is a stream of; null = it is its own.</summary>
    private StreamRules? _connection;

    public VariableStore Session => _connection?.Session ?? (_session ??= new());

    /// <summary>The <c>proto</c> of <c>switch-mode</c>; null = the client's first bytes decide.</summary>
    public string? SwitchedTo { get; set; }

    public VariableStore Transaction { get; } = new();

    public VariableStore Request { get; } = new();

    public VariableStore Response { get; } = new();

    public CaptureStore Captures { get; } = new();

    /// <summary>What the connection tracks, and what the current stream does.</summary>
    public TrackedCounters SessionCounters => _connection?.SessionCounters ?? (_sessionCounters ??= new());

    public TrackedCounters Counters { get; } = new();

    /// <summary>Keys of the backend's stick rules.</summary>
    public StickKeyStore StickKeys { get; } = new();

    /// <summary>Hash of the key of <c>balance hash</c>; null = there is none.</summary>
    public uint? KeyHash { get; set; }

    /// <summary>The current HTTP request is counted: what is tracked from now on counts it, too.</summary>
    public bool RequestCounted { get; set; }

    /// <summary>
    /// The client's address as the connection has it, and as the session's rules left it; likewise where it went to
    /// (all zero = the socket's own address).
    /// </summary>
    public SocketAddressBytes ConnectionSource;
    public SocketAddressBytes SessionSource;
    public SocketAddressBytes ConnectionDestination;
    public SocketAddressBytes SessionDestination;

    public RulePhase Phase { get; set; }

    public RuleCursor Cursor;

    /// <summary>Which filters act next: twice the <see cref="StreamEvent"/>, and one more for the backend's.</summary>
    public int NextFilters { get; set; }

    /// <summary>What the current rule waits for; null if that is only more bytes, or nothing.</summary>
    public IPendingAction? Pending { get; set; }

    /// <summary>When the rules are resumed at the latest, ms; 0 = they do not wait.</summary>
    public long WaitUntil { get; set; }

    public bool IsWaiting => WaitUntil != 0;

    /// <summary>Rules wait for something else than bytes, which stay in the socket meanwhile.</summary>
    public bool IsParked => Pending is { WantsBytes: false };

    private List<(object Owner, StreamAttachment Value)>? _attachments;

    /// <summary>What that owner keeps for the current request.</summary>
    public T Attachment<T>(object owner)
        where T : StreamAttachment, new()
    {
        foreach (var (key, value) in _attachments ??= [])
        {
            if (key == owner)
            {
                return (T)value;
            }
        }

        var made = new T();
        _attachments.Add((owner, made));
        return made;
    }

    private void EndRules()
    {
        var pending = Pending;
        Pending = null;
        Phase = RulePhase.None;
        Cursor = default;
        WaitUntil = 0;
        NextFilters = 0;
        pending?.Cancel();
        RequestFilters?.Clear();
        ResponseFilters?.Clear();
        for (int i = 0; i < _attachments?.Count; i++)
        {
            _attachments[i].Value.Reset();
        }
    }

    /// <summary>The section whose statistics page the request is for, or -1.</summary>
    public int Page { get; set; } = -1;

    /// <summary>A rule gave the request to the Prometheus exporter.</summary>
    public bool UsesExporter { get; set; }

    /// <summary>The client may act on servers from the statistics page.</summary>
    public bool StatsAdmin { get; set; }

    /// <summary>Level of the log line: -1 = as configured, <see cref="Silent"/> = no line.</summary>
    public int LogLevel { get; set; } = -1;

    public const int Silent = 8;

    /// <summary>A server is connected: its section's time-outs are in use from here on.</summary>
    public bool IsConnected { get; set; }

    /// <summary>set-timeout, ms; null = as configured.</summary>
    public int? ServerTimeout { get; set; }

    public int? TunnelTimeout { get; set; }

    public int? ConnectTimeout { get; set; }

    public int? QueueTimeout { get; set; }

    public int? TarpitTimeout { get; set; }

    public int? ClientTimeout { get; set; }

    /// <summary>By how much filters have shortened the body.</summary>
    public long RequestBytesSaved { get; set; }

    /// <inheritdoc cref="RequestBytesSaved"/>
    public long ResponseBytesSaved { get; set; }

    /// <summary>set-retries, and whose rule it was.</summary>
    public (int Section, int Count)? Retries { get; set; }

    /// <summary>Its server's connection has served others before.</summary>
    public bool IsReused { get; set; }

    /// <summary>Why the last TLS handshake with a server failed.</summary>
    public Engine.ConnectionError? ServerError { get; set; }

    /// <summary>Why the server has reset its stream. The log line comes after that is closed.</summary>
    public uint? ServerResetCode { get; set; }

    /// <summary>What the log needs of the server's connection.</summary>
    public FetchedSamples? OfServer { get; set; }

    /// <summary>The status as the server gave it; 0 = none did.</summary>
    public int ServerStatus { get; set; }

    /// <summary>The server use-server asks for, -1 = none.</summary>
    public int Server { get; set; } = -1;

    public bool Strict { get; set; }

    /// <summary>Counts for all that is tracked.</summary>
    public void Count(StickEvents events, long now)
    {
        SessionCounters.Count(events, now);
        Counters.Count(events, now);
    }

    /// <summary>An HTTP request is there, good or bad; counted once.</summary>
    public void CountRequest(long now)
    {
        if (!RequestCounted)
        {
            RequestCounted = true;
            Count(StickEvents.Request, now);
        }
    }

    /// <summary>A stream is over: its bytes are counted, and it tracks nothing more.</summary>
    public void EndStream(long fromClient, long toClient, long now)
    {
        SessionCounters.CountBytes(fromClient, toClient, now);
        Counters.CountBytes(fromClient, toClient, now);
        Counters.Release(now);
        RequestCounted = false;
        ClientTimeout = ConnectTimeout = QueueTimeout = TarpitTimeout = null;
        CacheRequest?.ReleaseAll();
        OfServer?.Clear();
        EndRules();
    }

    /// <summary>force-persist and ignore-persist: a server that is down may be tried; a cookie says nothing.</summary>
    public bool ForcePersist { get; set; }

    public bool IgnorePersist { get; set; }

    /// <summary>
    /// How the answer is to be compressed, by what the request accepts; and the section that says so.
    /// </summary>
    public CompressionAlgorithm Compression { get; set; }

    public CompressionConfig? CompressionOf { get; set; }

    /// <summary>Null until the first cache-use.</summary>
    public CacheRequest? CacheRequest { get; set; }

    /// <summary>The same, if a cache has the response.</summary>
    public CacheRequest? Cached => CacheRequest?.Hit;

    /// <summary>The client has the kept answer already.</summary>
    public bool NotModified { get; set; }

    /// <summary>The response has its persistence cookie already.</summary>
    public bool IsCookieApplied { get; set; }

    /// <summary>The answer was compressed.</summary>
    public bool Compressed { get; set; }

    /// <summary>The last rule that ended its list; null = none did.</summary>
    public SourcePlace? LastRule { get; set; }

    /// <summary>The request line as it came.</summary>
    public CapturedRequest Line { get; } = new();

    /// <summary>HTTP/1.x of the server's answer; -1 = there is none yet.</summary>
    public int ResponseMinor { get; set; } = -1;

    /// <summary>What the client's PROXY header said beside addresses.</summary>
    public bool ReceivedProxy { get; set; }

    public byte[]? ProxyAuthority { get; set; }

    public byte[]? ProxyUniqueId { get; set; }

    public byte[]? ProxyValues { get; set; }

    /// <summary>What each body goes through; null until the first filter.</summary>
    public BodyFilters? RequestFilters { get; private set; }

    public BodyFilters? ResponseFilters { get; private set; }

    public BodyFilters FiltersOf(bool response) => response ? ResponseFilters ??= new() : RequestFilters ??= new();

    /// <summary>disable-l7-retry.</summary>
    public bool NoReplay { get; set; }

    /// <summary>set-bc-mark and set-bc-tos.</summary>
    public uint? ServerMark { get; set; }

    public byte? ServerTos { get; set; }

    /// <summary>
    /// The place in a queue: lower classes first, and in a class who came first, later by the offset (ms).
    /// </summary>
    public int PriorityClass { get; set; }

    public int PriorityOffset { get; set; }

    /// <summary>What <c>capture cookie</c> found, for the log; null until it first looks.</summary>
    public RetainedText? RequestCookie { get; set; }

    public RetainedText? ResponseCookie { get; set; }

    /// <summary>A rule of the connection asks for a PROXY header (expect-proxy).</summary>
    public bool ExpectsProxy { get; set; }

    /// <summary>expect-netscaler-cip: the magic number, 0 = none.</summary>
    public uint ExpectsNetScaler { get; set; }

    /// <summary>
    /// The connection was TCP and became HTTP; its first request is still to come. <see cref="OpenBackend"/>: a rule
    /// switched, before a backend was chosen; else the backend whose mode asked for it.
    /// </summary>
    public int? Upgraded { get; set; }

    public const int OpenBackend = -2;

    /// <summary>The headers of a cache hit as rules left them before they waited.</summary>
    public Reply? CachedHeaders { get; set; }

    /// <summary>The server said all it will.</summary>
    public bool HeldToTheEnd { get; set; }

    /// <summary>Forgets the request; the session's variables and addresses stay.</summary>
    public void NextRequest()
    {
        Transaction.Clear();
        Request.Clear();
        Response.Clear();
        EndRules();
        LogLevel = ResponseMinor = -1;
        ServerTimeout = TunnelTimeout = ClientTimeout = null;
        Retries = null;
        CachedHeaders = null;
        ServerStatus = 0;
        Server = Page = -1;
        StickKeys.Reset(0);
        Captures.Reset(0, 0);
        Strict = NoReplay = IsConnected = StatsAdmin = false;
        ServerError = null;
        ServerResetCode = null;
        PriorityClass = PriorityOffset = 0;
        RequestBytesSaved = ResponseBytesSaved = 0;
        RequestCookie?.Clear();
        ResponseCookie?.Clear();
        HeldToTheEnd = false;
        ServerMark = null;
        ServerTos = null;
        Compression = CompressionAlgorithm.None;
        CompressionOf = null;
        CacheRequest?.Reset();
        OfServer?.Clear();
        NotModified = Compressed = UsesExporter = ForcePersist = IgnorePersist = IsCookieApplied = false;
        LastRule = null;
        Line.Forget();
    }

    public bool IsJoined => _connection is not null;

    /// <summary>It is one of many streams of a connection, and shares what is kept of that.</summary>
    public void Join(StreamRules connection)
    {
        _connection = connection;
        ConnectionSource = connection.ConnectionSource;
        SessionSource = connection.SessionSource;
        ConnectionDestination = connection.ConnectionDestination;
        SessionDestination = connection.SessionDestination;
        ProxyValues = connection.ProxyValues;
        ReceivedProxy = connection.ReceivedProxy;
        ProxyAuthority = connection.ProxyAuthority;
        ProxyUniqueId = connection.ProxyUniqueId;
    }

    /// <summary>Forgets everything: ready for another connection.</summary>
    public void Reset()
    {
        NextRequest();
        _connection = null;
        _session?.Clear();
        ExpectsProxy = ReceivedProxy = false;
        ExpectsNetScaler = 0;
        ProxyAuthority = ProxyUniqueId = ProxyValues = null;
        Upgraded = null;
        ConnectionSource = default;
        SessionSource = default;
        ConnectionDestination = SessionDestination = default;
        SwitchedTo = null;
    }

    public void Dispose()
    {
        _session?.Dispose();
        Transaction.Dispose();
        Request.Dispose();
        Response.Dispose();
    }
}
