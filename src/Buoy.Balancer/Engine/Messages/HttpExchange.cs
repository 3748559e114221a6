using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Engine.Trials;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// The steps of an HTTP exchange: a request and its response, or the failures that replace either. Each step returns
/// how the stream continues.
/// </summary>
internal sealed unsafe class HttpExchange(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, StickPersistence sticks,
    LocalPages pages, RequestSampler sampler,
    Wire wire, ServerConnector path, Http1 http, HttpRules rules,
    PauseResponder pauses)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly HttpHead _head = work.Head;
    private readonly byte* _scratch = work.Scratch;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly StickPersistence _sticks = sticks;
    private readonly LocalPages _pages = pages;
    private readonly RequestSampler _sampler = sampler;
    private readonly Wire _wire = wire;
    private readonly ServerConnector _path = path;
    private readonly Http1 _http = http;
    private readonly HttpRules _rules = rules;
    private readonly PauseResponder _pauses = pauses;

    /// <summary>
    /// Step 3: handles a request whose complete headers are in the scratch buffer, perhaps followed by more bytes.
    /// </summary>
    public Outcome TakeRequest(Stream* c, int have)
    {
        var ruled = _streams.Of(c);
        if (ruled is not { IsWaiting: true })
        {
            _sampler.OnRequest(c);
            _accounts.Traffic?.OnRequest(c);
            _http.TakeRequest(c);
            if (_shard.Gate.Paused is { } paused && _pauses.Find(c, paused) is { } pause)
            {
                ruled?.NextRequest();
                return _pauses.Respond(c, have, pause);
            }
        }

        if (ruled is not null)
        {
            return _rules.RunRequest(c, have, ruled);
        }

        var frontend = _config.Proxies[c->Frontend];
        int backend = frontend.DefaultBackend ?? (frontend.HasBackend ? frontend.Index : -1);
        var method = new ReadOnlySpan<byte>(_scratch + _head.Method, _head.MethodLength);
        var target = new ReadOnlySpan<byte>(_scratch + _head.Target, _head.TargetLength);
        int page = _pages.Asked(c, method, target, backend);
        if (page >= 0)
        {
            return new Outcome(Next.Serve, have, page);
        }

        return new Outcome(Next.Forward, have, backend);
    }

    /// <summary>
    /// Forwards the content of the scratch buffer to a backend. With -1 there is no backend, which results in an error
    /// response.
    /// </summary>
    public Outcome Forward(Stream* c, int have, int backend)
    {
        if (!c->Has(StreamFlags.Http))
        {
            _sampler.OnConnection(c, have);
            return _path.Enter(c, backend, _scratch, have);
        }

        int length = _http.PassRequest(c, have, backend, out byte* start);
        if (length < 0)
        {
            return new Outcome(Next.BadRequest, status: 400);
        }

        return _path.Enter(c, backend, start, length);
    }

    public Outcome ClientLeft(Stream* c, int have, bool reset)
    {
        bool first = !c->Has(StreamFlags.NotFirst);
        if (have == 0 && _config.Proxies[c->Frontend].IgnoreProbes)
        {
            return Next.Close;
        }

        if (have == 0 && first && !reset)
        {
            // A connection that sent nothing is counted and logged as a bad request.
            _http.BeginRequest(c);
            c->FrontendCounters[(int)Counter.Requests]++;
        }

        if (have > 0 || reset || first)
        {
            CountAtEntrance(c, Counter.RequestErrors);
        }

        if (have > 0 || first)
        {
            CountBadRequest(c);
        }

        if ((have > 0 || first) && !reset)
        {
            // The client may still be reading, so an incomplete request gets a response.
            _http.KeepUnfinishedLine(c);
            return Outcome.Fail(400, _streams.Of(c) is { Upgraded: not null } ? 'P' : 'C', 'R');
        }

        if (reset)
        {
            c->EndCause = (byte)'C';
            c->EndPhase = (byte)'R';
        }

        return Next.Close;
    }

    /// <summary>Counts a malformed or missing request in the stick table entries that the stream tracks.</summary>
    private void CountBadRequest(Stream* c)
    {
        if (_streams.Of(c) is { } st)
        {
            st.CountRequest(_shard.Now);
            st.Count(StickEvents.Error, _shard.Now);
        }
    }

    public Outcome RefuseRequest(Stream* c, int status)
    {
        CountBadRequest(c);
        CountAtEntrance(c, Counter.RequestErrors);
        c->FrontendCounters[(int)Counter.Requests]++;
        _accounts.KeepRequestLine(c, "<BADREQ>"u8);
        c->RequestAt = 0;
        return Outcome.Fail(status, 'P', 'R');
    }

    /// <summary>No request came in time.</summary>
    public Outcome RequestTimedOut(Stream* c)
    {
        if (c->Client.InLength == 0 && (c->Has(StreamFlags.NotFirst) || _config.Proxies[c->Frontend].IgnoreProbes))
        {
            return Next.Close;
        }

        c->Flags |= StreamFlags.InTransaction;
        CountAtEntrance(c, Counter.RequestErrors);
        _streams.Of(c)?.CountRequest(_shard.Now);
        _http.KeepUnfinishedLine(c);
        return Outcome.Fail(408, 'c', 'R');
    }

    /// <summary>Step 7: handles a response whose headers are in the scratch buffer.</summary>
    public Outcome TakeResponse(Stream* c, Link* s, int have)
    {
        int status = _head.Status;
        var ruled = _streams.Of(c);
        bool held = ruled is { IsWaiting: true };
        if (!held)
        {
            CountResponseHead(c, _head);
            _plane.State.Observer?.OnResponse(c->Server, status);
        }

        if (c->HoldLength > 0)
        {
            if (status >= 400 && _path.Replay(c, RetryParser.OfStatus(status), out var next))
            {
                return next;
            }

            _wire.ReleaseHold(c);
        }

        if (!held)
        {
            c->ResponseAt = _shard.Now;
        }

        bool tunnel = _http.IsTunnel(c);
        bool bodiless = _http.IsBodiless(c);
        _http.TakeResponse(c, s, held);
        if (ruled is null)
        {
            _sticks.Store(c);
            return _http.PassResponse(c, s, have, tunnel);
        }

        ruled.Count(held ? StickEvents.None : _shard.Config.Global.Faults[status], _shard.Now);
        if (!_rules.RunResponse(c, ruled, ref have, out var refused))
        {
            return refused;
        }

        if (c->ResponseBody.Kind == BodyKind.Length && _head.ContentLength < 0 && !_head.Chunked)
        {
            // A rule has removed the length, so only the close shows the client where the body ends.
            c->Client.Flags |= LinkFlags.CloseAfter;
        }

        if (!tunnel)
        {
            _http.MatchBody(c, s, bodiless);
        }

        return _http.PassResponse(c, s, have, tunnel);
    }

    /// <summary>Called when the server's connection has closed before the response headers were complete.</summary>
    public Outcome ServerLeft(Stream* c, int have)
    {
        var failure = have == 0 ? RetryOn.EmptyResponse : RetryOn.JunkResponse;
        if (_path.ResendRefused(c, out var next) || _path.Replay(c, failure, out next))
        {
            return next;
        }

        if (c->Has(StreamFlags.NotFirst) && _path.IsRefused(c))
        {
            // The client gets the refusal, and may try again itself. A 502 would say that it may have been processed.
            CountResponseError(c);
            return Outcome.Fail(0, 'S', 'H');
        }

        if (have == 0 && MayHaveMetIdleClose(c))
        {
            // A close, or REFUSED_STREAM, makes the client repeat the request. As in HAProxy, an idempotent one is not
            // logged. Any other is, since a second run of it would have to be explained.
            CountServerAbort(c);
            c->Flags |= c->Has(StreamFlags.Repeatable) ? StreamFlags.Logged : StreamFlags.Repeatable;
            return Outcome.Fail(0, 'S', 'H');
        }

        _plane.State.Observer?.OnNoResponse(c->Server, "Close from server (http)");
        CountResponseError(c);
        return Outcome.Fail(502, 'S', 'H');
    }

    /// <summary>
    /// Whether the server may have closed an idle connection just as the request arrived. On a new connection, the
    /// server has failed while handling the request instead, and that request must not be repeated. An HTTP/1 client
    /// also does not repeat its first request.
    /// </summary>
    private bool MayHaveMetIdleClose(Stream* c)
    {
        var s = c->ServerLink;
        bool isStreamReset = s->Has(LinkFlags.Stream) && _shard.Channels.StreamOf(s).ResetCode is not null;

        // An HTTP/2 connection that had other streams was not idle. One of those may have made it fail.
        bool isBlameless = s->Has(LinkFlags.Reused) || (s->Uses > 0 && c->Has(StreamFlags.Repeatable));
        bool clientCanRetry = c->Has(StreamFlags.NotFirst) && c->Retries == 0;
        return isBlameless && !isStreamReset && clientCanRetry
            && (c->Has(StreamFlags.Repeatable) || HasCrossedClose(c, s));
    }

    private bool HasCrossedClose(Stream* c, Link* s)
    {
        // Bytes that are still here count as sent. That errs on the side of a 502.
        var session = s->Has(LinkFlags.Stream) ? ((Http2Channel)_shard.Channels.StreamOf(s)).Session : null;
        long sent = session?.SentSinceIdle ?? c->BytesIn + c->AddedBytes;
        var connection = session is null ? s : session.MuxLink;
        if (connection->Has(LinkFlags.Channeled) && _shard.Channels[connection].HidesPeersClose)
        {
            return false;
        }

        return IdleClose.HasCrossed(s->Fd, sent, connection->Has(LinkFlags.Error), hasStreams: session is not null);
    }

    /// <summary>Called when a stream is killed, by an operator or because its server went down.</summary>
    public static Outcome Killed(Stream* c, char cause)
    {
        // An operator wants the client's connection closed, and an error page would keep it alive.
        if (cause == 'K' && c->Has(StreamFlags.Http))
        {
            c->Client.Flags |= LinkFlags.CloseAfter;
        }

        if (c->State != StreamState.Joined)
        {
            return Outcome.Fail(503, cause, 'C');
        }

        if (!c->Has(StreamFlags.Http))
        {
            return Outcome.Fail(0, cause, '-');
        }

        if (c->Has(StreamFlags.Answered))
        {
            CountServerAbort(c);
            return Outcome.Fail(0, cause, 'D');
        }

        // Without a response the client repeats the request, and another server can take it.
        c->BackendCounters[(int)Counter.ResponseErrors]++;
        c->ServerCounters[(int)Counter.ResponseErrors]++;
        bool hasLength = c->RequestBody.Kind != BodyKind.Chunked && !c->Client.Has(LinkFlags.Unsized);
        bool isIncomplete = hasLength && c->Client.Mode == InMode.Body;
        c->Flags |= isIncomplete ? StreamFlags.Repeatable : StreamFlags.None;
        return Outcome.Fail(c->MayBeRepeated && c->Has(StreamFlags.NotFirst) ? 0 : 502, cause, 'H');
    }

    public Outcome RefuseResponse(Stream* c, int have)
    {
        _plane.State.Observer?.OnNoResponse(c->Server, "Invalid http response (headers)");
        CountOut(c, -have); // The bytes of an invalid response are not counted.
        if (_path.Replay(c, RetryOn.JunkResponse, out var next))
        {
            return next;
        }

        CountResponseError(c);
        return Outcome.Fail(502, 'P', 'H');
    }

    private void CountResponseError(Stream* c)
    {
        c->BackendCounters[(int)Counter.ResponseErrors]++;
        c->ServerCounters[(int)Counter.ResponseErrors]++;
        _streams.Of(c)?.Count(StickEvents.Failure, _shard.Now);
    }

    /// <summary>Called when the client or the server has timed out while the two were connected.</summary>
    public Outcome TimedOut(Stream* c, bool server)
    {
        bool http = c->Has(StreamFlags.Http) && !c->Has(StreamFlags.Tunnel);
        if (server && http && _path.Replay(c, RetryOn.ResponseTimeout, out var next))
        {
            return next;
        }

        if (!http || c->Has(StreamFlags.Answered))
        {
            // The other side of a tunnel may have timed out before, and was counted then.
            bool isFirst = c->EndCause is not ((byte)'c' or (byte)'s');
            if (isFirst && server)
            {
                CountServerAbort(c);
            }
            else if (isFirst)
            {
                CountClientAbort(c);
            }

            return Outcome.Fail(0, server ? 's' : 'c', 'D');
        }

        if (!server)
        {
            CountClientAbort(c);
            return Outcome.Fail(408, 'c', 'D');
        }

        _plane.State.Observer?.OnNoResponse(c->Server, "Read timeout (http)");
        CountResponseError(c);
        return Outcome.Fail(504, 's', 'H');
    }
}
