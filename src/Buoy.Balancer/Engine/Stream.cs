using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.State;
using Buoy.Http;

namespace Buoy.Balancer.Engine;

/// <summary>The stage that a client's stream has reached.</summary>
internal enum StreamState : byte
{
    /// <summary>HTTP: no complete request yet. The deadline is http-request's or http-keep-alive's.</summary>
    Request,

    /// <summary>The stream waits for a free server slot (timeout queue).</summary>
    Queued,

    /// <summary>connect(2) in progress (timeout connect).</summary>
    Connecting,

    /// <summary>A connection attempt failed; the next one comes a second later.</summary>
    RetryWait,

    /// <summary>Client and server are joined.</summary>
    Joined,

    /// <summary>The balancer itself responds, and that response is awaited or being written.</summary>
    Local,

    /// <summary>A PROXY header is awaited; nothing is counted or logged as a request yet.</summary>
    Handshake,

    /// <summary>The request is suspended while one of its rules waits.</summary>
    Held,

    /// <summary>The last bytes go to the client, then the connection is closed.</summary>
    Closing,

    /// <summary>The kernel forwards the stream's bytes, and this process has no sockets for it.</summary>
    Spliced,

    /// <summary>
    /// The client's connection is HTTP/2. Its requests are streams of their own, and it has none itself.
    /// </summary>
    Carrier,

    /// <summary>
    /// The stream waits a moment to learn from which address it connects (<see cref="SpliceProbes"/>), or for a free
    /// descriptor.
    /// </summary>
    SourceWait,
}

[Flags]
internal enum StreamFlags : uint
{
    None = 0,

    /// <summary>HTTP stream (mode http).</summary>
    Http = 1,

    /// <summary>The request's version is 1.0.</summary>
    Http10 = 2,

    /// <summary>Not the first request of its connection.</summary>
    NotFirst = 4,

    /// <summary>The request was HEAD.</summary>
    HeadRequest = 8,

    /// <summary>The request was POST.</summary>
    PostRequest = 0x10,

    /// <summary>The request was CONNECT.</summary>
    ConnectRequest = 0x20,

    /// <summary>The request asked for an upgrade.</summary>
    UpgradeRequest = 0x40,

    /// <summary>Its request went to the server as HEAD, whatever the client sent (http-request set-method).</summary>
    AskedHead = 0x80,

    /// <summary>The request went to the server as CONNECT, whatever the client sent.</summary>
    AskedConnect = 0x100,

    /// <summary>Its request was read to the end, nothing more is expected of the client.</summary>
    Complete = 0x200,

    /// <summary>The response's headers have been sent, so an error response is no longer possible.</summary>
    Answered = 0x400,

    /// <summary>101 or CONNECT made it a tunnel.</summary>
    Tunnel = 0x800,

    /// <summary>A request is under way, so its end is to be counted and logged.</summary>
    InTransaction = 0x1000,

    /// <summary>The stream is counted in its backend.</summary>
    InBackend = 0x2000,

    /// <summary>Counted in the shared connection count of <see cref="Stream.Server"/>.</summary>
    HoldsServer = 0x4000,

    /// <summary>Idle server connections are kept for this client alone.</summary>
    OwnsServers = 0x8000,

    /// <summary>Another server took over after a failure.</summary>
    Redispatched = 0x10000,

    /// <summary>Its log line was written before its end (option logasap).</summary>
    Logged = 0x20000,

    /// <summary>The request was invalid, and was refused at the HTTP/2 level.</summary>
    Refused = 0x80000,

    /// <summary>
    /// The server connection comes from the floating IP that the client connected to, so the stream can continue
    /// without this process.
    /// </summary>
    MayLeave = 0x40000,

    /// <summary>
    /// The stream is not yet in its server's session total, so it can still move to another server without a trace.
    /// </summary>
    Uncounted = 0x100000,

    /// <summary>The upgrade that the request asks for is a WebSocket.</summary>
    WebSocketRequest = 0x200000,

    /// <summary>
    /// The client has used NTLM or Negotiate, which authenticate a connection. From then on the client stays on its
    /// server connections, and no other client gets them.
    /// </summary>
    Authenticates = 0x400000,

    /// <summary>Its frontend is not busy, so it is handed to the kernel as soon as it can be.</summary>
    LeavesAtOnce = 0x800000,

    /// <summary>The bits of <see cref="Stream.Unprotected"/>.</summary>
    Reason = 0x1F000000,

    /// <summary>The stream's latest server connection uses HTTP/2.</summary>
    Http2Server = 0x20000000,

    /// <summary>Caches may store responses to the request's method.</summary>
    CacheableMethod = 0x40000000,

    /// <summary>The client may send the request again: it is idempotent, or counts as unprocessed.</summary>
    Repeatable = 0x80000000,
}

/// <summary>
/// The data that the connections of one listener share. It exists once per listener and lives as long as their shard.
/// </summary>
internal unsafe struct ListenerContext
{
    public int Frontend;
    public int Bind;
    public long* FrontendCounters;
    public long* BindCounters;
    public ClientTally* Tally;

    /// <summary>The number of upcoming TCP clients whose first bytes are not read right after the accept.</summary>
    public int Silent;

    /// <summary>Its connections are the cluster's own probes.</summary>
    public bool IsForProbes;
}

/// <summary>
/// The state of a TCP session, or of one HTTP request after another, between the client's link and the server's. In
/// memory it begins with the client's link, so that one address leads to both. Fields that most streams never need are
/// in <see cref="Extras"/>.
/// </summary>
internal unsafe struct Stream
{
    public Link Client;
    public ListenerContext* ListenerContext;
    private Extras* _extras;

    /// <summary>The termination cause and session state for the log, or 0 if there are none yet.</summary>
    public byte EndCause;
    public byte EndPhase;
    public short Status;
    public int Retries;

    /// <summary>The client's sockaddr, as returned by accept.</summary>
    public SocketAddressBytes Address;

    /// <summary>
    /// While queued: how many streams the queue had served when this one joined. Afterwards: how many were served while
    /// it waited, including itself, or 0 if it did not wait.
    /// </summary>
    public int QueuePosition;
    public long* BackendCounters;
    public long* ServerCounters;

    /// <summary>
    /// When the session or request began (ms). It has 64 bits, because a connection may outlive a 32-bit time.
    /// </summary>
    public long Begin;

    /// <summary>When <see cref="State"/> was entered.</summary>
    public long StateSince;

    /// <summary>
    /// When the connection was accepted or the previous request ended. The time until <see cref="Begin"/> is idle time.
    /// </summary>
    public long IdleFrom;

    /// <summary>
    /// When (ms) the request was complete, the queue was left, the server was connected, and the response began. Each
    /// is 0 until then.
    /// </summary>
    public long RequestAt, QueueAt, ConnectAt, ResponseAt;
    public long BytesIn;
    public long BytesOut;

    /// <summary>
    /// Fields that an ordinary TCP stream does not need, allocated on demand. All zero is the default.
    /// </summary>
    private struct Extras
    {
        public BodyTracker Request;
        public BodyTracker Response;
        public long CookieFirst;
        public long CookieLast;
        public byte* Hold;
        public int WaitsFor;
        public int Avoid;
        public int Persist;
        public int LastServer;
        public uint KeyHash;
        public int AddedBytes;
        public long HandshakeMs;
        public RequestMark Mark;
        public bool HasKey;
        public byte Hedged;
        public byte RequestCookie;
        public byte ResponseCookie;
    }

    /// <summary>The link to the server, or null.</summary>
    public Link* ServerLink
    {
        readonly get => Client.Peer;
        set => Client.Peer = value;
    }

    public StreamState State
    {
        readonly get => (StreamState)Client.OwnerState;
        set => Client.OwnerState = (byte)value;
    }

    public StreamFlags Flags
    {
        readonly get => (StreamFlags)Client.OwnerFlags;
        set => Client.OwnerFlags = (uint)value;
    }

    /// <summary>Why the stream would be lost with this node. It is None for streams that are not in TCP mode.</summary>
    public Splice.UnprotectedReason Unprotected
    {
        readonly get => (Splice.UnprotectedReason)((uint)(Flags & StreamFlags.Reason) >> 24);
        set => Flags = (Flags & ~StreamFlags.Reason) | (StreamFlags)((uint)value << 24);
    }

    /// <summary>The server that was chosen, by its index in the configuration; -1 = none yet.</summary>
    public int Server
    {
        readonly get => Client.Server;
        set => Client.Server = value;
    }

    /// <summary>The number of the session or request (%rt in the log).</summary>
    public uint Number
    {
        readonly get => (uint)Client.Uses;
        set => Client.Uses = (int)value;
    }

    /// <summary>The backend's index, or -1 if there is none yet.</summary>
    public int Backend
    {
        readonly get => Client.Owner;
        set => Client.Owner = value;
    }

    public readonly int Frontend => ListenerContext->Frontend;

    public readonly int Bind => ListenerContext->Bind;

    public readonly long* FrontendCounters => ListenerContext->FrontendCounters;

    public readonly long* BindCounters => ListenerContext->BindCounters;

    /// <summary>HTTP: block with the request's bytes until a server is connected.</summary>
    public byte* Hold
    {
        readonly get => _extras == null ? null : _extras->Hold;
        set
        {
            if (value != Hold)
            {
                Extra()->Hold = value;
            }
        }
    }

    public readonly int HoldLength => BufferPool.Length(Hold);

    /// <summary>
    /// How often a hedged connect moved the stream to another server. The log adds these to its retries.
    /// </summary>
    public byte Hedged
    {
        readonly get => _extras == null ? default : _extras->Hedged;
        set
        {
            if (value != Hedged)
            {
                Extra()->Hedged = value;
            }
        }
    }

    /// <summary>
    /// HTTP: by how many bytes the request sent on a reused connection is longer than the one received.
    /// </summary>
    public ref int AddedBytes => ref Extra()->AddedBytes;

    /// <summary>HTTP: what the counts of traffic need of the request.</summary>
    public ref RequestMark Mark => ref Extra()->Mark;

    /// <summary>HTTP: the progress through the request's body.</summary>
    public ref BodyTracker RequestBody => ref Extra()->Request;

    /// <summary>HTTP: the progress through the response's body.</summary>
    public ref BodyTracker ResponseBody => ref Extra()->Response;

    /// <summary>HTTP: returns the progress through the body that is received on the given link.</summary>
    public ref BodyTracker BodyOf(Link* side) =>
        ref *(side->Kind == LinkKind.Client ? &Extra()->Request : &Extra()->Response);

    /// <summary>The server for which the stream is queued, or -1 if any server of the backend will do.</summary>
    public int WaitsFor
    {
        readonly get => _extras == null ? -1 : _extras->WaitsFor - 1;
        set
        {
            if (value != WaitsFor)
            {
                Extra()->WaitsFor = value + 1;
            }
        }
    }

    /// <summary>Server to avoid at the next attempt (redispatch), -1 = none.</summary>
    public int Avoid
    {
        readonly get => _extras == null ? -1 : _extras->Avoid - 1;
        set
        {
            if (value != Avoid)
            {
                Extra()->Avoid = value + 1;
            }
        }
    }

    /// <summary>The server that persistence selects, or -1. It is not tried again after a failure.</summary>
    public int Persist
    {
        readonly get => _extras == null ? -1 : _extras->Persist - 1;
        set
        {
            if (value != Persist)
            {
                Extra()->Persist = value + 1;
            }
        }
    }

    /// <summary>
    /// The index of the previous request's server plus one, or 0 if there is none (option prefer-last-server).
    /// </summary>
    public int LastServer
    {
        readonly get => _extras == null ? 0 : _extras->LastServer;
        set
        {
            if (value != LastServer)
            {
                Extra()->LastServer = value;
            }
        }
    }

    /// <summary>Hash of the key for the choice of a server (balance uri, hdr …), where there is one.</summary>
    public uint KeyHash
    {
        readonly get => _extras == null ? 0 : _extras->KeyHash;
        set
        {
            if (value != KeyHash)
            {
                Extra()->KeyHash = value;
            }
        }
    }

    public bool HasKey
    {
        readonly get => _extras != null && _extras->HasKey;
        set
        {
            if (value != HasKey)
            {
                Extra()->HasKey = value;
            }
        }
    }

    /// <summary>The log's letters for the persistence cookie (manual 8.5), 0 = not applicable.</summary>
    public byte RequestCookie
    {
        readonly get => _extras == null ? (byte)0 : _extras->RequestCookie;
        set
        {
            if (value != RequestCookie)
            {
                Extra()->RequestCookie = value;
            }
        }
    }

    /// <inheritdoc cref="RequestCookie"/>
    public byte ResponseCookie
    {
        readonly get => _extras == null ? (byte)0 : _extras->ResponseCookie;
        set
        {
            if (value != ResponseCookie)
            {
                Extra()->ResponseCookie = value;
            }
        }
    }

    /// <summary>Time its PROXY header took, ms.</summary>
    public long HandshakeMs
    {
        readonly get => _extras == null ? 0 : _extras->HandshakeMs;
        set
        {
            if (value != HandshakeMs)
            {
                Extra()->HandshakeMs = value;
            }
        }
    }

    /// <summary>Dates in the persistence cookie, seconds since 1970, 0 = none.</summary>
    public long CookieFirst
    {
        readonly get => _extras == null ? 0 : _extras->CookieFirst;
        set
        {
            if (value != CookieFirst)
            {
                Extra()->CookieFirst = value;
            }
        }
    }

    /// <inheritdoc cref="CookieFirst"/>
    public long CookieLast
    {
        readonly get => _extras == null ? 0 : _extras->CookieLast;
        set
        {
            if (value != CookieLast)
            {
                Extra()->CookieLast = value;
            }
        }
    }

    public readonly bool Has(StreamFlags flags) => (Flags & flags) != 0;

    public void Set(StreamFlags flags, bool on) => Flags = on ? Flags | flags : Flags & ~flags;

    /// <summary>
    /// Whether the request may be sent again: no server has received it, or a second time does no harm.
    /// </summary>
    public bool MayBeRepeated => ConnectAt == 0 || Has(StreamFlags.Repeatable);

    /// <summary>Records why the stream ends (manual, 8.5), unless a cause is already recorded.</summary>
    public void NoteEnd(char cause, char phase)
    {
        if (EndCause == 0)
        {
            EndCause = (byte)cause;
            EndPhase = (byte)phase;
        }
    }

    public RequestMark TakeMark()
    {
        if (_extras == null)
        {
            return default;
        }

        var mark = _extras->Mark;
        _extras->Mark = default;
        return mark;
    }

    /// <summary>Frees the extra fields if they all have their default values.</summary>
    public void TrimExtras()
    {
        if (_extras != null && !new ReadOnlySpan<byte>(_extras, sizeof(Extras)).ContainsAnyExcept((byte)0))
        {
            DropExtras();
        }
    }

    /// <summary>Frees the extra fields, as when the client's connection is closed.</summary>
    public void DropExtras()
    {
        NativeMemory.Free(_extras);
        _extras = null;
    }

    private Extras* Extra()
    {
        if (_extras == null)
        {
            _extras = (Extras*)NativeMemory.AllocZeroed((nuint)sizeof(Extras));
        }

        return _extras;
    }
}
