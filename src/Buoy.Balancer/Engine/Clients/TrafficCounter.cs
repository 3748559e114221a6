using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Metrics.Traffic;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>Counts what a shard's requests and TCP connections have got, for <c>buoy traffic</c>.</summary>
internal sealed unsafe class TrafficCounter(ShardContext shard, Workspace work, TrafficTallies tallies)
{
    /// <summary>A client that leaves sooner, while it has no server yet, was not failed by anybody.</summary>
    private const int PatienceMs = 1000;

    private readonly ShardTally _tally = tallies.Shards[shard.Id];
    private readonly long _begun = shard.Plane.State.Begun;

    /// <summary>Returns null without a cluster.</summary>
    public static TrafficCounter? For(ShardContext shard, Workspace work) =>
        shard.Plane.State.Traffic is { } tallies ? new(shard, work, tallies) : null;

    /// <summary>Called before any rule, with the request's headers in the scratch buffer.</summary>
    public void OnRequest(Stream* c)
    {
        var head = work.Head;
        var target = new TargetParts(new(work.Scratch + head.Target, head.TargetLength));
        int site = tallies.Sites.Find(work.HostOf(target));
        var method = new ReadOnlySpan<byte>(work.Scratch + head.Method, head.MethodLength);
        c->Mark.Set(site < 0 ? c->Frontend : site, method, target.PathAndQuery);
    }

    /// <summary>Counts a request for a paused site. Without its mark, its end counts for nothing.</summary>
    public void OnPaused(Stream* c)
    {
        int site = c->TakeMark().Site;
        if (!c->ListenerContext->IsForProbes)
        {
            _tally.CountPaused(site);
        }
    }

    /// <summary>Called when a request or a TCP stream ends.</summary>
    public void OnEnd(Stream* c)
    {
        bool isHttp = c->Has(StreamFlags.Http);
        var mark = c->TakeMark();
        if (c->ListenerContext->IsForProbes)
        {
            return;
        }

        int site = mark.IsSet ? mark.Site : c->Frontend;
        if ((isHttp ? OfRequest(c, mark) : OfConnection(c)) is not { } outcome)
        {
            return;
        }

        // What a block does to its clients is meant, and must not count against a site or a commit.
        if (outcome != RequestOutcome.Served && shard.Gate.Blocks(c->Address))
        {
            return;
        }

        int backend = c->Has(StreamFlags.InBackend) ? c->Backend : -1;
        short status = isHttp ? Math.Max(c->Status, (short)0) : (short)0;
        var end = new EndIndexes(site, backend, backend < 0 ? -1 : c->Server, outcome, status);

        // A protected connection may be older than this process.
        _tally.Count(end, isHttp, WaitOf(c, isHttp), ClientCensus.NetworkOf(c), mark, judges: c->Begin >= _begun);
    }

    /// <summary>Called when a connection fails before its first request.</summary>
    public void OnRefused(Stream* c, ConnectionError error)
    {
        bool hasTried = error is >= ConnectionError.TlsAuthority or ConnectionError.ProxyNotHeader
            or ConnectionError.TlsTimeout;
        if (hasTried && !c->ListenerContext->IsForProbes)
        {
            _tally.Sample(new(c->Frontend, -1, -1, RequestOutcome.HandshakeFailed, 0), ClientCensus.NetworkOf(c));
        }
    }

    /// <summary>The time of a download or of a TCP session depends on its client, so only the wait counts.</summary>
    private long WaitOf(Stream* c, bool isHttp)
    {
        long servedAt = isHttp ? c->ResponseAt : c->ConnectAt;
        if (servedAt == 0 && !isHttp && c->EndPhase is not ((byte)'C' or (byte)'Q'))
        {
            return 0;
        }

        long askedAt = c->RequestAt > 0 ? c->RequestAt : shard.Now;
        return Math.Max(0, (servedAt > 0 ? servedAt : shard.Now) - askedAt);
    }

    /// <summary>Returns null for what is not counted. The letters are those of the manual, 8.5.</summary>
    private RequestOutcome? OfRequest(Stream* c, in RequestMark mark)
    {
        char cause = (char)c->EndCause;
        if (!mark.IsSet)
        {
            // A connection without a request is a port check, or one that a browser has opened in advance.
            return cause switch
            {
                'P' => RequestOutcome.Denied,
                'c' when c->Client.InLength > 0 => RequestOutcome.ClientTimeout,
                _ => null,
            };
        }

        // The client gets no response but a close, which makes it repeat the request.
        if (cause != 0 && c->EndPhase == 'H' && c->Status <= 0 && c->Has(StreamFlags.Repeatable) && cause != 'C')
        {
            return null;
        }

        bool isFromServer = c->ResponseAt > 0 && cause != 'P';
        return (cause, (char)c->EndPhase) switch
        {
            ('S', 'C') when c->Server < 0 => WithoutServer(c, mark.Site),
            ('S', 'D') when !c->Has(StreamFlags.Tunnel) => RequestOutcome.ResponseCut,
            ('S', 'H') => RequestOutcome.NoResponse,
            ('s', 'H') => RequestOutcome.ResponseTimeout,
            ('P', 'H') when c->Status == 502 => RequestOutcome.InvalidResponse,
            ('P', 'T') => RequestOutcome.Denied,
            ('P', _) when c->Status < 500 => RequestOutcome.Denied,
            _ when OfAnyStream(c) is { } outcome => outcome,
            _ when c->Status >= 500 => isFromServer ? RequestOutcome.ServerError : RequestOutcome.RuleError,
            _ when c->Status >= 400 && isFromServer => RequestOutcome.ClientError,
            _ when c->Status >= 400 && cause != 'C' => RequestOutcome.Denied,
            _ => RequestOutcome.Served,
        };
    }

    private RequestOutcome OfConnection(Stream* c)
    {
        if (c->EndCause == 'S' && c->EndPhase == 'C' && c->Server < 0)
        {
            return WithoutServer(c, c->Frontend);
        }

        if (c->EndCause == 'P')
        {
            return RequestOutcome.Denied;
        }

        // That is normal for a one-way protocol, but it is also how a server refuses a PROXY header or TLS.
        bool gotNothing = c->BytesIn > 0 && c->BytesOut == 0;
        return OfAnyStream(c) ?? (gotNothing ? RequestOutcome.Cut : RequestOutcome.Served);
    }

    private RequestOutcome? OfAnyStream(Stream* c)
    {
        bool hasWaited = shard.Now - Math.Max(c->Begin, c->RequestAt) >= PatienceMs;
        bool isSession = !c->Has(StreamFlags.Http) || c->Has(StreamFlags.Tunnel);
        return ((char)c->EndCause, (char)c->EndPhase) switch
        {
            ('S' or 's', 'Q') => RequestOutcome.QueueTimeout,
            ('C', 'Q') when hasWaited => RequestOutcome.QueueTimeout,
            ('S', 'C') => RequestOutcome.ConnectFailed,
            ('s', 'C') => RequestOutcome.ConnectTimeout,
            ('C', 'C') when hasWaited => RequestOutcome.ConnectTimeout,
            ('C', _) when c->ResponseAt == 0 => RequestOutcome.Served,
            ('S' or 's', _) => RequestOutcome.Cut,
            ('c', _) => RequestOutcome.ClientTimeout,
            ('D' or 'K' or 'U', _) => isSession ? RequestOutcome.Cut : RequestOutcome.Killed,
            ('R' or 'I', _) => RequestOutcome.BalancerError,
            _ => null,
        };
    }

    /// <summary>Scanners ask for names and ports that no backend serves.</summary>
    private RequestOutcome WithoutServer(Stream* c, int site)
    {
        if (c->Backend >= 0 && shard.Config.Proxies[c->Backend].Servers.Count > 0)
        {
            return RequestOutcome.NoServer;
        }

        return tallies.Sites.IsOneHost(site) ? RequestOutcome.NoBackend : RequestOutcome.Denied;
    }
}
