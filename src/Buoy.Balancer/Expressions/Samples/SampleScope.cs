using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// The data that fetches can read. A shard has one scope and fills it, without allocating, before it runs rules. A
/// health check or a test creates its own. Absent data stays null, 0 or -1, and a fetch that needs it finds no sample.
/// </summary>
internal unsafe class SampleScope : IDisposable
{
    public SampleScope() => Temporary = new(this);

    /// <summary>
    /// The configuration, or null in a test without one. Fetches of higher layers cast it to its full type.
    /// </summary>
    public ISampleSettings? Settings { get; set; }

    /// <summary>The running balancer, which only fetches of higher layers read. It is null if none runs.</summary>
    public IRunningBalancer? Running { get; set; }

    /// <summary>The space for the text of one sample (tune.bufsize).</summary>
    public int BufferSize => Settings?.BufferSize ?? 16384;

    /// <summary>Number of the shard.</summary>
    public int Shard { get; set; }

    /// <summary>Monotonic time, ms.</summary>
    public long Now { get; set; }

    /// <summary>The wall clock; a test sets its own.</summary>
    public Func<DateTimeOffset> Clock { get; init; } = static () => DateTimeOffset.UtcNow;

    public int Frontend { get; set; } = -1;

    public int Backend { get; set; } = -1;

    /// <summary>The section that handles the stream: its backend, or the frontend until a backend is chosen.</summary>
    public int Section => Backend >= 0 ? Backend : Frontend;

    /// <summary>Index of the listener among all binds.</summary>
    public int Bind { get; set; } = -1;

    public int Server { get; set; } = -1;

    /// <summary>The proxy whose rule is being run: names without a section mean this one.</summary>
    public int CurrentProxy { get; set; } = -1;

    /// <summary>
    /// The client's address, which a PROXY header or set-src may have changed. Family 0 means that there is none.
    /// </summary>
    public SocketAddressBytes Source;

    /// <summary>
    /// The address that the client connected to. Family 0 means that there is none. See <see cref="LoadDestination"/>.
    /// </summary>
    public SocketAddressBytes Destination;

    /// <summary>The connection's own addresses, whatever PROXY or rules say.</summary>
    public SocketAddressBytes ConnectionSource;
    public SocketAddressBytes ConnectionDestination;

    /// <summary>The local and the remote address of the connection to the server.</summary>
    public SocketAddressBytes ServerSource;
    public SocketAddressBytes ServerDestination;

    /// <summary>The client's socket, or -1. Its local address is queried when a fetch needs it.</summary>
    public int ClientFd { get; set; } = -1;

    /// <summary>The server's socket, -1 = none.</summary>
    public int ServerFd { get; set; } = -1;

    /// <summary>The client's major HTTP version, 1 or 2. Rules see headers in HTTP/1.1 form either way.</summary>
    public int ClientMajor { get; set; } = 1;

    /// <summary>The server's major HTTP version, 1 or 2.</summary>
    public int ServerMajor { get; set; } = 1;

    /// <summary>The TLS state of the client's connection, or null if there is no connection or no TLS.</summary>
    public Buoy.Tls.TlsConnection? ClientTls { get; set; }

    /// <summary>The TLS state of the server's connection, or null if there is no connection or no TLS.</summary>
    public Buoy.Tls.TlsConnection? ServerTls { get; set; }

    /// <summary>Why the client's connection failed.</summary>
    public ConnectionError ClientError { get; set; }

    /// <summary>
    /// For the log, the samples that were fetched from the server's connection before the stream was detached from it.
    /// </summary>
    public FetchedSamples? Fetched { get; set; }

    /// <summary>Is this stream in HTTP mode?</summary>
    public bool Http { get; set; }

    /// <summary>The request is the first of its connection.</summary>
    public bool FirstRequest { get; set; }

    public HttpMessage Request { get; } = new();

    /// <summary>
    /// The method that the client sent, which outlives <see cref="Request"/>. It is empty if unknown.
    /// </summary>
    public virtual ReadOnlySpan<byte> ClientMethod => default;

    public HttpMessage Response { get; } = new();

    /// <summary>
    /// Parses a TCP stream's buffered bytes as HTTP. It is created for the first TCP rule that needs that.
    /// </summary>
    public BufferedRequest WaitingRequest => field ??= new();

    /// <summary>
    /// The bytes received from the client and not yet forwarded, for TCP content rules. In HTTP mode, it is the
    /// request's body.
    /// </summary>
    public byte* RequestBytes { get; set; }

    public int RequestLength { get; set; }

    public byte* ResponseBytes { get; set; }

    public int ResponseLength { get; set; }

    /// <summary>
    /// Whether waiting for more bytes is over, because the peer has closed, the inspect delay has expired or the buffer
    /// is full. Data that is absent then stays absent.
    /// </summary>
    public bool Final { get; set; } = true;

    /// <summary>May more raw bytes come? In HTTP mode rules see messages, so there are none to wait for.</summary>
    public bool AwaitsBytes => !Final && !Http;

    /// <summary>
    /// Whether the expression is asked for all its values in turn, as by an ACL, and not for a single one.
    /// </summary>
    public bool Iterate { get; set; }

    /// <summary>Whether the running rules are about the response, and not the request.</summary>
    public bool IsResponse { get; set; }

    /// <summary>The value of %rt for a format in a rule.</summary>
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

    /// <summary>Memory for generated text, which the owner empties before each evaluation.</summary>
    public SampleMemory Temporary { get; }

    /// <summary>The message that <c>hdr</c> and <c>cookie</c> without direction mean.</summary>
    public HttpMessage CurrentMessage => IsResponse ? Response : Request;

    /// <summary>Why Buoy itself could not evaluate something; null if it could. See <see cref="Fail"/>.</summary>
    public string? Failure { get; set; }

    /// <summary>
    /// Records an error, a limit or a missing feature of Buoy itself. No rule result can be trusted after that, so the
    /// caller of the rules ends the request. Returns false, for a fetch or a converter to return.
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

    /// <summary>Returns the connection's real destination address, regardless of a PROXY header or rules.</summary>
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

    /// <summary>Queries the addresses of the server's socket, unless they are known, and returns this scope.</summary>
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

    /// <summary>Returns the store for a variable scope, or null if there is none here.</summary>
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
