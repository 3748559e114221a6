using Buoy.Balancer.Engine;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// What a fetch may look at. A shard has one and fills it before it runs rules, without allocating; a check or a test
/// makes its own. What is absent stays null, 0 or -1, and a fetch that needs it finds no sample.
/// </summary>
internal unsafe class SampleScope : IDisposable
{
    public SampleScope() => Temporary = new(this);

    /// <summary>What is configured; null in a test without it. Fetches of higher floors know what else it is.</summary>
    public ISampleSettings? Settings { get; set; }

    /// <summary>
    /// The running balancer, of which only fetches of higher floors know anything; null where none runs.
    /// </summary>
    public IRunningBalancer? Running { get; set; }

    /// <summary>Room for the text of one sample.</summary>
    public int BufferSize => Settings?.BufferSize ?? 16384;

    /// <summary>Number of the shard.</summary>
    public int Shard { get; set; }

    /// <summary>Monotonic time, ms.</summary>
    public long Now { get; set; }

    /// <summary>The wall clock; a test sets its own.</summary>
    public Func<DateTimeOffset> Clock { get; init; } = static () => DateTimeOffset.UtcNow;

    public int Frontend { get; set; } = -1;

    public int Backend { get; set; } = -1;

    /// <summary>The section that has the stream: until a backend is chosen, the frontend.</summary>
    public int Section => Backend >= 0 ? Backend : Frontend;

    /// <summary>Index of the listener among all binds.</summary>
    public int Bind { get; set; } = -1;

    public int Server { get; set; } = -1;

    /// <summary>The proxy whose rule is being run: names without a section mean this one.</summary>
    public int CurrentProxy { get; set; } = -1;

    /// <summary>Client's address, as PROXY or set-src may have changed it; family 0 = none.</summary>
    public SocketAddressBytes Source;

    /// <summary>The address the client connected to; family 0 = none. See <see cref="LoadDestination"/>.</summary>
    public SocketAddressBytes Destination;

    /// <summary>The connection's own addresses, whatever PROXY or rules say.</summary>
    public SocketAddressBytes ConnectionSource;
    public SocketAddressBytes ConnectionDestination;

    /// <summary>Own and the server's address of the connection to the server.</summary>
    public SocketAddressBytes ServerSource;
    public SocketAddressBytes ServerDestination;

    /// <summary>The client's socket: its local address is asked for when a fetch needs it. -1 = none.</summary>
    public int ClientFd { get; set; } = -1;

    /// <summary>The server's socket, -1 = none.</summary>
    public int ServerFd { get; set; } = -1;

    /// <summary>1, or 2 where the client speaks HTTP/2; heads are in the words of HTTP/1.1 all the same.</summary>
    public int ClientMajor { get; set; } = 1;

    /// <summary>Likewise the server's.</summary>
    public int ServerMajor { get; set; } = 1;

    /// <summary>TLS of the client's connection; null = it is a clear one, or there is none.</summary>
    public Buoy.Tls.TlsConnection? ClientTls { get; set; }

    /// <summary>Likewise of the server's.</summary>
    public Buoy.Tls.TlsConnection? ServerTls { get; set; }

    /// <summary>Why the client's connection failed.</summary>
    public Engine.ConnectionError ClientError { get; set; }

    /// <summary>In the log: what was fetched from the server's connection before the stream left it.</summary>
    public FetchedSamples? Fetched { get; set; }

    /// <summary>Is this stream in HTTP mode?</summary>
    public bool Http { get; set; }

    /// <summary>The request is the first of its connection.</summary>
    public bool FirstRequest { get; set; }

    public HttpMessage Request { get; } = new();

    /// <summary>The method that the client sent, which outlasts <see cref="Request"/>; empty = unknown.</summary>
    public virtual ReadOnlySpan<byte> ClientMethod => default;

    public HttpMessage Response { get; } = new();

    /// <summary>Made for the first TCP rule that looks at HTTP.</summary>
    public BufferedRequest WaitingRequest => field ??= new();

    /// <summary>
    /// What was received of the client and not yet sent on (TCP content rules); HTTP: the request's body.
    /// </summary>
    public byte* RequestBytes { get; set; }

    public int RequestLength { get; set; }

    public byte* ResponseBytes { get; set; }

    public int ResponseLength { get; set; }

    /// <summary>
    /// No more bytes are waited for (the peer ended, the inspect delay is over, the buffer is full): what is absent now
    /// stays absent.
    /// </summary>
    public bool Final { get; set; } = true;

    /// <summary>May more raw bytes come? In HTTP mode rules see messages, so there are none to wait for.</summary>
    public bool AwaitsBytes => !Final && !Http;

    /// <summary>
    /// The expression is asked for all values one after the other (ACLs), not for the one that stands for all.
    /// </summary>
    public bool Iterate { get; set; }

    /// <summary>Which message rules of this moment are about.</summary>
    public bool IsResponse { get; set; }

    /// <summary>%rt of a format that stands in a rule.</summary>
    public uint RequestNumber { get; set; }

    /// <summary>The request's id; made when it is first asked for.</summary>
    public RetainedText? UniqueId
    {
        get => field ??= MakeUniqueId?.Invoke();
        set;
    }

    public Func<RetainedText?>? MakeUniqueId { get; set; }

    public ProcessVariables? ProcessVariables { get; set; }

    public ProcessVariables.Copies ProcessCopies => field ??= new();

    public VariableStore? SessionVariables { get; set; }

    public VariableStore? TransactionVariables { get; set; }

    public VariableStore? RequestVariables { get; set; }

    public VariableStore? ResponseVariables { get; set; }

    public VariableStore? CheckVariables { get; set; }

    /// <summary>Values of <c>capture request</c> and <c>response</c> slots; null where nothing is captured.</summary>
    public CaptureStore? Captures { get; set; }

    /// <summary>Memory for made-up text, emptied by the owner before each evaluation.</summary>
    public SampleMemory Temporary { get; }

    /// <summary>The message that <c>hdr</c> and <c>cookie</c> without direction mean.</summary>
    public HttpMessage CurrentMessage => IsResponse ? Response : Request;

    /// <summary>Why Buoy itself could not evaluate something; null if it could. See <see cref="Fail"/>.</summary>
    public string? Failure { get; set; }

    /// <summary>
    /// Notes an error, a limit or a missing feature of Buoy's own. No verdict can be trusted after it, so whoever runs
    /// the rules ends the request. Returns false, for a fetch or a converter to return.
    /// </summary>
    public bool Fail(string reason)
    {
        if (Failure is null)
        {
            Failure = reason;
            Running?.ReportFailure(CurrentProxy, reason);
        }

        return false;
    }

    /// <summary>Asks the socket for the address the client connected to, once.</summary>
    public bool LoadDestination()
    {
        if (Family(Destination) == 0 && ClientFd >= 0)
        {
            Destination = LoadConnectionDestination();
        }

        return Family(Destination) != 0;
    }

    /// <summary>Where the connection itself went to, whatever a PROXY header or a rule says.</summary>
    public SocketAddressBytes LoadConnectionDestination()
    {
        if (Family(ConnectionDestination) != 0)
        {
            return ConnectionDestination;
        }

        if (ClientFd >= 0)
        {
            return ConnectionDestination = AskDestination();
        }

        return Destination;
    }

    protected virtual SocketAddressBytes AskDestination() => Sockets.OriginalDestination(ClientFd);

    /// <summary>Itself, with the addresses of the server's socket asked for once.</summary>
    public SampleScope LoadServer()
    {
        if (Family(ServerSource) == 0 && ServerFd >= 0)
        {
            AskServerAddresses();
        }

        return this;
    }

    /// <summary>Asks the server's socket for both its addresses; without a socket there are none.</summary>
    public void AskServerAddresses()
    {
        ServerSource = ServerDestination = default;
        if (ServerFd >= 0)
        {
            SocketAddressBytes local = default, peer = default;
            uint length = (uint)sizeof(SocketAddressBytes);
            ServerSource = Linux.DataSyscalls.getsockname(ServerFd, &local, &length) == 0 ? local : default;
            length = (uint)sizeof(SocketAddressBytes);
            ServerDestination = Linux.DataSyscalls.getpeername(ServerFd, &peer, &length) == 0 ? peer : default;
        }
    }

    public static int Family(in SocketAddressBytes address)
    {
        fixed (SocketAddressBytes* p = &address)
        {
            return *(ushort*)p;
        }
    }

    /// <summary>The store of a scope; null where there is none here.</summary>
    public VariableStore? Variables(VariableScope scope) => scope switch
    {
        VariableScope.Session => SessionVariables,
        VariableScope.Transaction => TransactionVariables,
        VariableScope.Request => RequestVariables,
        VariableScope.Response => ResponseVariables,
        VariableScope.Check => CheckVariables,
        _ => null,
    };

    /// <summary>An expression is evaluated for a child of this stream, such as its request to an agent.</summary>
    public bool IsParent { get; set; }

    public bool TryGetVariable(VariableName name, ref Sample sample)
    {
        if (name.Scope == VariableScope.Process)
        {
            return ProcessVariables is { } p && p.TryGet(this, name.Id, ref sample);
        }

        return name.IsParents == IsParent && Variables(name.Scope) is { } store && store.TryGet(name.Id, ref sample);
    }

    public bool SetVariable(VariableName name, in Sample value)
    {
        if (name.Scope == VariableScope.Process)
        {
            ProcessVariables?.Set(name.Id, value);
            return ProcessVariables is not null;
        }

        var store = Variables(name.Scope);
        store?.Set(name.Id, value);
        return store is not null;
    }

    public void UnsetVariable(VariableName name)
    {
        if (name.Scope == VariableScope.Process)
        {
            ProcessVariables?.Unset(name.Id);
        }
        else
        {
            Variables(name.Scope)?.Unset(name.Id);
        }
    }

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Temporary.Dispose();
    }
}
