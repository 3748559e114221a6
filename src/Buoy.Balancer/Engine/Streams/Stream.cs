using System.Runtime.InteropServices;
using Buoy.Http;

namespace Buoy.Balancer.Engine;

/// <summary>Where a client's stream stands between client and server.</summary>
internal enum StreamState : byte
{
    /// <summary>HTTP: no complete request yet. The deadline is http-request's or http-keep-alive's.</summary>
    Request,

    /// <summary>Waits for a server with room (timeout queue).</summary>
    Queued,

    /// <summary>connect(2) in progress (timeout connect).</summary>
    Connecting,

    /// <summary>A connection attempt failed; the next one comes a second later.</summary>
    RetryWait,

    /// <summary>Client and server are joined.</summary>
    Joined,

    /// <summary>The balancer itself answers; its answer is awaited or being written.</summary>
    Local,

    /// <summary>A PROXY header is awaited; nothing is counted or logged as a request yet.</summary>
    Handshake,

    /// <summary>A rule of the request waits.</summary>
    Held,

    /// <summary>The last bytes go to the client, then the connection is closed.</summary>
    Closing,

    /// <summary>The kernel passes its bytes; there are no sockets here.</summary>
    Spliced,

    /// <summary>The client speaks HTTP/2: its connection carries others' requests and has none itself.</summary>
    Carrier,

    /// <summary>
    /// Waits a moment to learn from which address it connects (<see cref="SpliceProbes"/>), or for a descriptor.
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

    /// <summary>Likewise as CONNECT.</summary>
    AskedConnect = 0x100,

    /// <summary>Its request was read to the end, nothing more is expected of the client.</summary>
    Complete = 0x200,

    /// <summary>The response's head has been sent (errors can no longer be answered).</summary>
    Answered = 0x400,

    /// <summary>101 or CONNECT made it a tunnel.</summary>
    Tunnel = 0x800,

    /// <summary>A request is under way, so its end is to be counted and logged.</summary>
    InTransaction = 0x1000,

    /// <summary>The stream is counted in its backend.</summary>
    InBackend = 0x2000,

    /// <summary>Counted in the shared connection count of <see cref="Stream.Server"/>.</summary>
    HoldsServer = 0x4000,

    /// <summary>Idle server connections are kept for it alone.</summary>
    OwnsServers = 0x8000,

    /// <summary>Another server took over after a failure.</summary>
    Redispatched = 0x10000,

    /// <summary>Its log line was written before its end (option logasap).</summary>
    Logged = 0x20000,

    /// <summary>It was no request, and its client was told that by HTTP/2 itself.</summary>
    Refused = 0x80000,

    /// <summary>
    /// Its server answers to the address that the client came to, so it can go on without this process.
    /// </summary>
    MayLeave = 0x40000,

    /// <summary>Its server has not counted it as a session yet: it may still go to another one unseen.</summary>
    Uncounted = 0x100000,

    /// <summary>The upgrade that the request asks for is a WebSocket.</summary>
    WebSocketRequest = 0x200000,

    /// <summary>
    /// The client has met NTLM or Negotiate. From then on its server connections stand for its login: it stays with
    /// them, and nobody else gets them.
    /// </summary>
    Authenticates = 0x400000,

    /// <summary>Its frontend is not busy, so it is handed to the kernel as soon as it can be.</summary>
    LeavesAtOnce = 0x800000,

    /// <summary>The bits of <see cref="Stream.Unprotected"/>.</summary>
    Reason = 0x1F000000,

    /// <summary>The last connection to a server that it had speaks HTTP/2.</summary>
    Http2Server = 0x20000000,

    /// <summary>Caches may store responses to the request's method.</summary>
    CacheableMethod = 0x40000000,

    /// <summary>The client may send the request again: it is idempotent, or counts as unprocessed.</summary>
    Repeatable = 0x80000000,
}

/// <summary>What the connections of one listener have in common: in memory once, and as long as their shard.</summary>
internal unsafe struct ListenerContext
{
    public int Frontend;
    public int Bind;
    public long* FrontendCounters;
    public long* BindCounters;
    public State.ClientTally* Tally;

    /// <summary>So many TCP clients are not asked for first bytes.</summary>
    public int Silent;

    /// <summary>Its connections are the cluster's own probes.</summary>
    public bool IsForProbes;
}

/// <summary>
/// A request, one after the other, or a TCP session: what is known of it between its client's link and its server's. In
/// memory it begins with the client's link, so that one address leads to both. What most never need is in
/// <see cref="Extras"/>.
/// </summary>
internal unsafe struct Stream
{
    public Link Client;
    public ListenerContext* ListenerContext;
    private Extras* _extras;

    /// <summary>What is to be logged as termination cause and session state, 0 = none yet.</summary>
    public byte EndCause;
    public byte EndPhase;
    public short Status;
    public int Retries;

    /// <summary>Client's sockaddr as accept gave it.</summary>
    public SocketAddressBytes Address;

    /// <summary>
    /// In a queue: streams served from it before. Afterwards: how many were served while it waited, with itself; 0 = it
    /// did not wait.
    /// </summary>
    public int QueuePosition;
    public long* BackendCounters;
    public long* ServerCounters;

    /// <summary>When its session or request began, ms. A connection may outlive any time of 32 bits.</summary>
    public long Begin;

    /// <summary>When <see cref="State"/> was entered.</summary>
    public long StateSince;

    /// <summary>Accepted, or the request before ended: what comes until <see cref="Begin"/> is idle time.</summary>
    public long IdleFrom;

    /// <summary>
    /// Times of this session or request, ms, 0 = not yet: request complete, queue left, connected, response begun.
    /// </summary>
    public long RequestAt, QueueAt, ConnectAt, ResponseAt;
    public long BytesIn;
    public long BytesOut;

    /// <summary>What a TCP stream does without, as long as nothing unusual happens. All zero is the default.</summary>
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
        public bool HasKey;
        public byte Hedged;
        public byte RequestCookie;
        public byte ResponseCookie;
    }

    /// <summary>The server's link; null = none.</summary>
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

    /// <summary>Why it would end with this node; none for those that are not in TCP mode.</summary>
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

    /// <summary>%rt of its session or request.</summary>
    public uint Number
    {
        readonly get => (uint)Client.Uses;
        set => Client.Uses = (int)value;
    }

    /// <summary>-1 = none yet.</summary>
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

    /// <summary>How often a hedge moved it to another server. The log adds these to its retries.</summary>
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

    /// <summary>HTTP: by how much the request that went to a reused connection is longer than it came.</summary>
    public ref int AddedBytes => ref Extra()->AddedBytes;

    /// <summary>HTTP: where the request's body is.</summary>
    public ref BodyTracker RequestBody => ref Extra()->Request;

    /// <summary>HTTP: where the response's body is.</summary>
    public ref BodyTracker ResponseBody => ref Extra()->Response;

    /// <summary>HTTP: where the body is that one of its links sends.</summary>
    public ref BodyTracker BodyOf(Link* side) =>
        ref *(side->Kind == LinkKind.Client ? &Extra()->Request : &Extra()->Response);

    /// <summary>Queued for this server only, -1 = for any of the backend.</summary>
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

    /// <summary>The server that persistence wants, -1 = none; it is not asked for again after a failure.</summary>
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

    /// <summary>Server of the request before this one, plus one, 0 = none (option prefer-last-server).</summary>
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

    /// <summary>No server has received the request, or a second time does no harm.</summary>
    public bool MayBeRepeated => ConnectAt == 0 || Has(StreamFlags.Repeatable);

    /// <summary>Why it ends (manual, 8.5). What came first stands.</summary>
    public void NoteEnd(char cause, char phase)
    {
        if (EndCause == 0)
        {
            EndCause = (byte)cause;
            EndPhase = (byte)phase;
        }
    }

    /// <summary>Nothing unusual is left: the memory for it goes.</summary>
    public void TrimExtras()
    {
        if (_extras != null && !new ReadOnlySpan<byte>(_extras, sizeof(Extras)).ContainsAnyExcept((byte)0))
        {
            DropExtras();
        }
    }

    /// <summary>A client's connection is over.</summary>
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
