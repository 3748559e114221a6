using System.Runtime.CompilerServices;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.State;

/// <summary>
/// The counters of one entity (a proxy's frontend or backend side, a server, a listener), as HAProxy's statistics name
/// them.
/// </summary>
public enum Counter
{
    SessionsCurrent,
    SessionsMax,
    SessionsTotal,
    ConnectionsTotal,
    BytesIn,
    BytesOut,
    DeniedRequests,
    DeniedResponses,
    DeniedConnections,
    DeniedSessions,
    RequestErrors,
    ConnectErrors,
    ResponseErrors,
    Retries,
    Redispatches,
    ClientAborts,
    ServerAborts,
    QueueCurrent,
    QueueMax,
    Selected,
    ConnectAttempts,
    Reused,
    Requests,
    Intercepted,
    Http1xx,
    Http2xx,
    Http3xx,
    Http4xx,
    Http5xx,
    HttpOther,
    IdleConnections,

    /// <summary>
    /// The idle connections that have been reused before, which proves that their server accepts more than one request.
    /// </summary>
    ProvenConnections,
    BytesSpliced,

    /// <summary>The part of <see cref="BytesSpliced"/> that clients sent.</summary>
    BytesSplicedUp,

    /// <summary>
    /// Sums of times in ms of finished sessions; divided by <see cref="TimedSessions"/> they are the averages.
    /// </summary>
    QueueTimeSum,
    ConnectTimeSum,
    ResponseTimeSum,
    TotalTimeSum,
    TimedSessions,
    QueueTimeMax,
    ConnectTimeMax,
    ResponseTimeMax,
    TotalTimeMax,

    /// <summary>The monotonic time of the last session in seconds, or 0 if there was none.</summary>
    LastSession,

    /// <summary>
    /// This and the next three count HTTP compression: bytes before it, bytes after it, bytes that bypassed it, and
    /// responses.
    /// </summary>
    CompressedIn,
    CompressedOut,
    CompressionBypassed,
    CompressedResponses,
    CacheLookups,
    CacheHits,

    /// <summary>
    /// The Http2 counters cover a frontend's clients: frames received, protocol errors, connections and streams.
    /// </summary>
    Http2Headers,
    Http2Data,
    Http2Settings,
    Http2Resets,
    Http2GoAways,
    Http2ConnectionErrors,
    Http2StreamErrors,
    Http2ConnectionsOpen,
    Http2StreamsOpen,
    Http2Connections,
    Http2Streams,
    Http3ConnectionsOpen,
    Http3Connections,
    Http3Streams,

    /// <summary>This and the next two count TLS handshakes, resumed sessions and failed handshakes.</summary>
    TlsSessions,
    TlsResumed,
    TlsFailed,
    OcspStapled,
    OcspFailed,

    /// <summary>Header rewrites that did not fit into the buffer.</summary>
    FailedRewrites,

    /// <summary>Streams that ended because their rules could not be carried out.</summary>
    InternalErrors,

    /// <summary>A listener of the frontend was paused because of the global maxconn.</summary>
    MaxConnReached,

    /// <summary>The sessions of a backend that were the cluster's own probes.</summary>
    ProbeSessions,

    /// <summary>Real clients that have passed a backend's rules, and found no server.</summary>
    FoundNoServer,

    /// <summary>Not a counter. It marks the end of the counters.</summary>
    End,

    /// <summary>
    /// Not a counter: how many there are, padded so that blocks of different shards share no cache line.
    /// </summary>
    Count = (End + 15) & ~15,
}

/// <summary>
/// All counters, as one block of <see cref="Counter.Count"/> 64-bit cells per entity and shard, in unmanaged memory.
/// Only the owning shard writes its blocks, with plain additions. Readers sum over the shards.
/// </summary>
public sealed unsafe class Counters : IDisposable
{
    /// <summary>A cache line and the one that is fetched with it.</summary>
    private const int Alignment = 128;
    private readonly void* _memory;
    private readonly long* _cells;
    private readonly int _entities;

    /// <summary>
    /// Allocates the counters. The entities are numbered in this order: two per proxy (frontend side, backend side),
    /// the servers, the listeners, and <see cref="Nowhere"/>. <paramref name="servers"/> is the number of server slots,
    /// including unused ones.
    /// </summary>
    public Counters(int shards, int proxies, int servers, int binds)
    {
        Shards = shards;
        Proxies = proxies;
        Servers = servers;
        _entities = (2 * proxies) + servers + binds + 1;
        nuint bytes = (nuint)shards * (nuint)_entities * (nuint)Counter.Count * sizeof(long);

        // The kernel zeroes the memory, so the pages of unused server slots are never touched.
        _memory = NativeMemory.AllocZeroed(bytes + Alignment);
        _cells = (long*)(((nuint)_memory + Alignment - 1) & ~(nuint)(Alignment - 1));
    }

    public int Shards { get; }

    /// <summary>How many entities there are.</summary>
    public int Entities => _entities;

    /// <summary>The entity for counts that belong to no row of the statistics.</summary>
    public int Nowhere => _entities - 1;

    private int Proxies { get; }

    private int Servers { get; }

    /// <summary>Entity number of a proxy's frontend side.</summary>
    public int Frontend(int proxy) => 2 * proxy;

    /// <summary>Entity number of a proxy's backend side.</summary>
    public int Backend(int proxy) => (2 * proxy) + 1;

    /// <summary>Entity number of a server.</summary>
    public int Server(int server) => (2 * Proxies) + server;

    /// <summary>Entity number of a listener.</summary>
    public int Bind(int bind) => (2 * Proxies) + Servers + bind;

    /// <summary>The block of an entity on a shard, indexed by <see cref="Counter"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long* Block(int shard, int entity) => _cells + ((((long)shard * _entities) + entity) * (int)Counter.Count);

    /// <summary>Sum over the shards. For the …Max counters of times use <see cref="Max"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long Sum(int entity, Counter counter)
    {
        SharedAccessCounter.Count(SharedAccess.ThreadRead, Shards - 1);
        long sum = 0;
        for (int s = 0; s < Shards; s++)
        {
            sum += Volatile.Read(ref Block(s, entity)[(int)counter]);
        }

        return sum;
    }

    /// <summary>A number that changes with any counter of the entity.</summary>
    public long Fingerprint(int entity)
    {
        const long Prime = 0x100000001b3;
        long hash = 0;
        for (int s = 0; s < Shards; s++)
        {
            foreach (long value in new ReadOnlySpan<long>(Block(s, entity), (int)Counter.Count))
            {
                hash = unchecked((hash + value) * Prime);
            }
        }

        return hash;
    }

    /// <summary>Largest over the shards.</summary>
    public long Max(int entity, Counter counter)
    {
        long max = 0;
        for (int s = 0; s < Shards; s++)
        {
            max = Math.Max(max, Volatile.Read(ref Block(s, entity)[(int)counter]));
        }

        return max;
    }

    /// <summary>Sets an entity's counter to 0 on all shards ("clear counters").</summary>
    public void Clear(int entity, Counter counter)
    {
        for (int s = 0; s < Shards; s++)
        {
            // A write would make the page of an unused server resident.
            ref long cell = ref Block(s, entity)[(int)counter];
            if (Volatile.Read(ref cell) != 0)
            {
                Volatile.Write(ref cell, 0);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => NativeMemory.Free(_memory);
}
