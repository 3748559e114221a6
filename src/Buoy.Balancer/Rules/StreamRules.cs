using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Filters.Caching;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules;

/// <summary>The rule list that a request has reached, so that it can be resumed after a wait.</summary>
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

    /// <summary>
    /// The rules of the statistics page, or else the hidden rules that prepare the request for the backend's servers.
    /// </summary>
    Last,
    ResponseContent,
    BackendResponse,
    FrontendResponse,
}

/// <summary>A stream's position in the rule list of its current phase.</summary>
internal struct RuleCursor
{
    /// <summary>The current rule, and the first that runs again when more bytes have come.</summary>
    public int Index, Restart;

    /// <summary>The end of the list's inspect delay, ms; 0 before the list has begun.</summary>
    public long InspectUntil;
}

/// <summary>The rule state of one client connection and its current request. Pooled per shard.</summary>
internal sealed class StreamRules : IDisposable
{
    // These are created on first use, because an HTTP/2 stream uses those of its connection instead.
    private VariableStore? _session;
    private TrackedCounters? _sessionCounters;

    /// <summary>
    /// The state of the multiplexed connection that this stream belongs to, or null if it has its own connection.
    /// </summary>
    private StreamRules? _connection;

    public VariableStore Session => _connection?.Session ?? (_session ??= new());

    /// <summary>The <c>proto</c> of <c>switch-mode</c>, or null if the client's first bytes decide.</summary>
    public string? SwitchedTo { get; set; }

    public VariableStore Transaction { get; } = new();

    public VariableStore Request { get; } = new();

    public VariableStore Response { get; } = new();

    public CaptureStore Captures { get; } = new();

    /// <summary>
    /// The stick counters that the connection tracks. <see cref="Counters"/> has those of the current stream.
    /// </summary>
    public TrackedCounters SessionCounters => _connection?.SessionCounters ?? (_sessionCounters ??= new());

    public TrackedCounters Counters { get; } = new();

    /// <summary>Keys of the backend's stick rules.</summary>
    public StickKeyStore StickKeys { get; } = new();

    /// <summary>The hash of the <c>balance hash</c> key, or null if there is none.</summary>
    public uint? KeyHash { get; set; }

    /// <summary>
    /// True once the current HTTP request has been counted. Entries that are tracked later count it too.
    /// </summary>
    public bool RequestCounted { get; set; }

    /// <summary>
    /// The client's address, as the connection has it and as the session's rules left it. The destination fields are
    /// analogous, and all zero means the socket's own address.
    /// </summary>
    public SocketAddressBytes ConnectionSource;
    public SocketAddressBytes SessionSource;
    public SocketAddressBytes ConnectionDestination;
    public SocketAddressBytes SessionDestination;

    public RulePhase Phase { get; set; }

    public RuleCursor Cursor;

    /// <summary>
    /// Which filters act next: twice the <see cref="StreamEvent"/>, plus 1 for the backend's filters.
    /// </summary>
    public int NextFilters { get; set; }

    /// <summary>
    /// The action that the current rule waits for. Null if it waits only for more bytes, or not at all.
    /// </summary>
    public IPendingAction? Pending { get; set; }

    /// <summary>The time in ms at which the rules are resumed at the latest, or 0 if they are not waiting.</summary>
    public long WaitUntil { get; set; }

    public bool IsWaiting => WaitUntil != 0;

    /// <summary>
    /// True if the rules wait for something other than bytes. Incoming bytes stay in the socket meanwhile.
    /// </summary>
    public bool IsParked => Pending is { WantsBytes: false };

    private List<(object Owner, StreamAttachment Value)>? _attachments;

    /// <summary>Returns the owner's state for the current request, and creates it on first use.</summary>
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

    /// <summary>The level of the log line. -1 means the default, and <see cref="Silent"/> means no line.</summary>
    public int LogLevel { get; set; } = -1;

    public const int Silent = 8;

    /// <summary>True once a server is connected. From then on the backend's timeouts apply.</summary>
    public bool IsConnected { get; set; }

    /// <summary>
    /// The value from <c>set-timeout</c> in ms, or null for the configured one. The timeouts below work alike.
    /// </summary>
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

    /// <summary>The value from <c>set-retries</c>, and the section of the rule that set it.</summary>
    public (int Section, int Count)? Retries { get; set; }

    /// <summary>True if the server connection has served earlier requests.</summary>
    public bool IsReused { get; set; }

    /// <summary>Why the last TLS handshake with a server failed.</summary>
    public ConnectionError? ServerError { get; set; }

    /// <summary>
    /// The error code with which the server reset its stream. It is kept because the log line is written after that
    /// stream is closed.
    /// </summary>
    public uint? ServerResetCode { get; set; }

    /// <summary>The samples of the server connection that the log line needs.</summary>
    public FetchedSamples? OfServer { get; set; }

    /// <summary>The status code that the server sent, or 0 if there is none.</summary>
    public int ServerStatus { get; set; }

    /// <summary>The server that use-server selected, or -1 for none.</summary>
    public int Server { get; set; } = -1;

    public bool Strict { get; set; }

    /// <summary>Counts events in all tracked stick table entries.</summary>
    public void Count(StickEvents events, long now)
    {
        SessionCounters.Count(events, now);
        Counters.Count(events, now);
    }

    /// <summary>Counts the current HTTP request, valid or not, at most once.</summary>
    public void CountRequest(long now)
    {
        if (!RequestCounted)
        {
            RequestCounted = true;
            Count(StickEvents.Request, now);
        }
    }

    /// <summary>Called when a stream ends. Counts its bytes and releases the entries that it tracks.</summary>
    public void EndStream(long fromClient, long toClient, long now)
    {
        SessionCounters.CountBytes(fromClient, toClient, now);
        Counters.CountBytes(fromClient, toClient, now);
        Counters.Release(now);
        RequestCounted = false;
        ClientTimeout = null;
        ConnectTimeout = null;
        QueueTimeout = null;
        TarpitTimeout = null;
        CacheRequest?.ReleaseAll();
        OfServer?.Clear();
        EndRules();
    }

    /// <summary>
    /// Set by force-persist: a server that is down may be tried. With <see cref="IgnorePersist"/>, the persistence
    /// cookie is ignored.
    /// </summary>
    public bool ForcePersist { get; set; }

    public bool IgnorePersist { get; set; }

    /// <summary>
    /// The algorithm for compressing the response, chosen from those that the request accepts.
    /// <see cref="CompressionOf"/> has the section's settings.
    /// </summary>
    public CompressionAlgorithm Compression { get; set; }

    public CompressionConfig? CompressionOf { get; set; }

    /// <summary>Null until the first cache-use.</summary>
    public CacheRequest? CacheRequest { get; set; }

    /// <summary>The cache request that has a hit, or null if no cache has the response.</summary>
    public CacheRequest? Cached => CacheRequest?.Hit;

    /// <summary>True if the client already has the cached response.</summary>
    public bool NotModified { get; set; }

    /// <summary>The response has its persistence cookie already.</summary>
    public bool IsCookieApplied { get; set; }

    /// <summary>True if the response was compressed.</summary>
    public bool Compressed { get; set; }

    /// <summary>The position of the last rule that ended its list, or null if none did.</summary>
    public SourcePlace? LastRule { get; set; }

    /// <summary>The request line as it was received.</summary>
    public CapturedRequest Line { get; } = new();

    /// <summary>The minor HTTP/1.x version of the server's response, or -1 if there is no response yet.</summary>
    public int ResponseMinor { get; set; } = -1;

    /// <summary>True if the client sent a PROXY header. The properties below hold its TLVs.</summary>
    public bool ReceivedProxy { get; set; }

    public byte[]? ProxyAuthority { get; set; }

    public byte[]? ProxyUniqueId { get; set; }

    public byte[]? ProxyValues { get; set; }

    /// <summary>The filters of the request body, or null until the first is added.</summary>
    public BodyFilters? RequestFilters { get; private set; }

    public BodyFilters? ResponseFilters { get; private set; }

    public BodyFilters FiltersOf(bool response) => response ? ResponseFilters ??= new() : RequestFilters ??= new();

    /// <summary>True if L7 retries are disabled, as by <c>disable-l7-retry</c>.</summary>
    public bool NoReplay { get; set; }

    /// <summary>set-bc-mark and set-bc-tos.</summary>
    public uint? ServerMark { get; set; }

    public byte? ServerTos { get; set; }

    /// <summary>
    /// The priority class in a queue. Lower classes go first. Within a class the order is by arrival time plus
    /// <see cref="PriorityOffset"/> (ms).
    /// </summary>
    public int PriorityClass { get; set; }

    public int PriorityOffset { get; set; }

    /// <summary>
    /// The cookie that <c>capture cookie</c> found, for the log. Null until the first capture attempt.
    /// </summary>
    public RetainedText? RequestCookie { get; set; }

    public RetainedText? ResponseCookie { get; set; }

    /// <summary>A rule of the connection asks for a PROXY header (expect-proxy).</summary>
    public bool ExpectsProxy { get; set; }

    /// <summary>The magic number for expect-netscaler-cip, or 0 if no such header is expected.</summary>
    public uint ExpectsNetScaler { get; set; }

    /// <summary>
    /// Set if the connection was upgraded from TCP to HTTP and its first request is still to come. It is the backend
    /// whose mode caused the upgrade, or <see cref="OpenBackend"/> if a rule switched the mode before a backend was
    /// chosen.
    /// </summary>
    public int? Upgraded { get; set; }

    public const int OpenBackend = -2;

    /// <summary>The headers of a cache hit as rules left them before they waited.</summary>
    public Reply? CachedHeaders { get; set; }

    /// <summary>True if the server has sent all the data that it is going to send.</summary>
    public bool HeldToTheEnd { get; set; }

    /// <summary>Forgets the request; the session's variables and addresses stay.</summary>
    public void NextRequest()
    {
        Transaction.Clear();
        Request.Clear();
        Response.Clear();
        EndRules();
        LogLevel = -1;
        ResponseMinor = -1;
        ServerTimeout = null;
        TunnelTimeout = null;
        ClientTimeout = null;
        Retries = null;
        CachedHeaders = null;
        ServerStatus = 0;
        Server = -1;
        Page = -1;
        StickKeys.Reset(0);
        Captures.Reset(0, 0);
        Strict = false;
        NoReplay = false;
        IsConnected = false;
        StatsAdmin = false;
        ServerError = null;
        ServerResetCode = null;
        PriorityClass = 0;
        PriorityOffset = 0;
        RequestBytesSaved = 0;
        ResponseBytesSaved = 0;
        RequestCookie?.Clear();
        ResponseCookie?.Clear();
        HeldToTheEnd = false;
        ServerMark = null;
        ServerTos = null;
        Compression = CompressionAlgorithm.None;
        CompressionOf = null;
        CacheRequest?.Reset();
        OfServer?.Clear();
        NotModified = false;
        Compressed = false;
        UsesExporter = false;
        ForcePersist = false;
        IgnorePersist = false;
        IsCookieApplied = false;
        LastRule = null;
        Line.Forget();
    }

    public bool IsJoined => _connection is not null;

    /// <summary>Makes this one of the streams of a multiplexed connection, whose state it then shares.</summary>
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

    /// <summary>Clears all state, so that the object can serve another connection.</summary>
    public void Reset()
    {
        NextRequest();
        _connection = null;
        _session?.Clear();
        ExpectsProxy = false;
        ReceivedProxy = false;
        ExpectsNetScaler = 0;
        ProxyAuthority = null;
        ProxyUniqueId = null;
        ProxyValues = null;
        Upgraded = null;
        ConnectionSource = default;
        SessionSource = default;
        ConnectionDestination = default;
        SessionDestination = default;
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
