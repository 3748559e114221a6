using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Http.Http2;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// Reads, validates and forwards message headers, whether they come from HTTP/1 or a multiplexed stream, and determines
/// where bodies end.
/// </summary>
internal sealed unsafe class Http1(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, PersistenceCookies cookies,
    ServerChooser chooser,
    Deadlines deadlines, ForwardedHeaders heads, Wire wire, Relay relay)
{
    /// <summary>
    /// Enough bytes for the headers of most responses. Only this much is read at first if a long body is expected.
    /// </summary>
    private const int UsualHead = 2048;

    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly ChannelTable _channels = shard.Channels;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Workspace _work = work;
    private readonly HttpHead _head = work.Head;
    private readonly byte* _scratch = work.Scratch;
    private readonly byte* _headOut = work.HeadOut;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly PersistenceCookies _cookies = cookies;
    private readonly ServerChooser _chooser = chooser;
    private readonly Deadlines _deadlines = deadlines;
    private readonly ForwardedHeaders _heads = heads;
    private readonly Wire _wire = wire;
    private readonly Relay _relay = relay;

    // Requests.

    /// <summary>
    /// Reads until a request's headers are complete, and also its body if the configuration waits for that.
    /// </summary>
    public Outcome ReadRequest(Stream* c)
    {
        if (c->Client.OutLength > 0)
        {
            // Read no further request from a client that is not taking its responses.
            return Next.Wait;
        }

        while (true)
        {
            int have = c->Client.InLength;
            if (have > 0)
            {
                Buffer.MemoryCopy(c->Client.In, _scratch, _work.ScratchSize, have);
            }

            if (!c->Client.Has(LinkFlags.InFresh))
            {
                if (!c->Client.Has(LinkFlags.ReadReady) || (c->State == StreamState.Held && _streams.Of(c)!.IsParked))
                {
                    return Next.Wait;
                }

                nint r = _wire.Read(&c->Client, _scratch + have, Math.Max(_work.HeadLimit, have + 1) - have);
                if (r <= 0)
                {
                    if (r != IMessageChannel.EndOfBody)
                    {
                        return r == -EAGAIN ? Next.Wait : NoRequest(c, have, r);
                    }

                    r = 0;
                }

                if (have == 0)
                {
                    BeginRequest(c);
                }

                CountIn(c, r);
                have += (int)r;
            }
            else if (!c->Has(StreamFlags.InTransaction))
            {
                BeginRequest(c);
                c->BytesIn = have;
            }

            c->Client.Flags &= ~LinkFlags.InFresh;
            _head.Relaxed = _config.Proxies[c->Frontend].AcceptsInvalidRequests;
            _head.HasAddedFields = c->State == StreamState.Held;
            _head.IsForRules = _streams.Of(c) is not null;
            switch (_head.ReadRequest(_scratch, have, _channels.FramingOf(&c->Client)))
            {
                case ParseResult.Complete when _streams.Of(c)?.SwitchedTo == "h2":
                    return Outcome.Drop('P', 'R');
                case ParseResult.Complete when _work.IsTooLong():
                    return new Outcome(Next.BadRequest, status: _work.TooLongStatus(have));
                case ParseResult.Complete when c->State != StreamState.Held && _chooser.WantsBody(c):
                    if (!RespondToExpect(c, ref have))
                    {
                        return Next.ClientGone;
                    }

                    if (have >= _work.HeadLimit || _work.BodyIsHere(have))
                    {
                        _wire.ReleaseIn(&c->Client);
                        return new Outcome(Next.Request, have);
                    }

                    break;
                case ParseResult.Complete:
                    _wire.ReleaseIn(&c->Client);
                    return new Outcome(Next.Request, have);
                case ParseResult.Incomplete when have < _work.HeadLimit:
                    break;
                case ParseResult.Bad when MayBeHttp2(c, have):
                    if (have >= Http2Connection.Preface.Length)
                    {
                        _wire.ReleaseIn(&c->Client);
                        return new Outcome(Next.Multiplex, have);
                    }

                    break;
                case ParseResult.Incomplete:
                    NoteError(c, request: true, have);
                    return new Outcome(Next.BadRequest, status: _work.TooLongStatus(have));
                case ParseResult.Bad:
                default:
                    NoteError(c, request: true, have);
                    return new Outcome(Next.BadRequest, status: _head.ErrorStatus);
            }

            _wire.SaveIn(&c->Client, _scratch, have);
            _deadlines.Arm(c);
        }
    }

    /// <summary>
    /// Records a malformed message for <c>show errors</c>, which shows the bytes as they arrived. As in HAProxy, HTTP/2
    /// messages are not recorded.
    /// </summary>
    private void NoteError(Stream* c, bool request, int have)
    {
        if (!_head.IsPacked)
        {
            int backend = request ? -1 : c->Backend;
            int server = request ? -1 : c->Server;
            _plane.State.Errors.Add(
                request, c->Frontend, backend, server, Sockets.Read(&c->Address),
                new ReadOnlySpan<byte>(_scratch, have), _head.ErrorAt);
        }
    }

    /// <summary>
    /// Handles a read that ended without a request, because the client left or its HTTP/2 headers were invalid.
    /// </summary>
    private Outcome NoRequest(Stream* c, int have, nint result)
    {
        if (result is not (-EPROTO or -EMSGSIZE))
        {
            return new Outcome(Next.ClientLeft, have, silent: result < 0);
        }

        // The stream of a malformed request has already been reset, so it cannot get a response.
        BeginRequest(c);
        c->Flags |= result == -EPROTO ? StreamFlags.Refused : StreamFlags.None;
        return new Outcome(Next.BadRequest, status: result == -EPROTO ? 0 : 400);
    }

    /// <summary>
    /// Whether the connection begins with the HTTP/2 preface or a prefix of it, so that its client uses HTTP/2 with
    /// prior knowledge.
    /// </summary>
    private bool MayBeHttp2(Stream* c, int have)
    {
        if (c->Has(StreamFlags.NotFirst) || c->Client.Has(LinkFlags.Stream))
        {
            return false;
        }

        bool allowsHttp2 = !_config.Proxies[c->Frontend].RefusesHttp2 && _config.Binds[c->Bind].Protocol is null
            && _streams.Of(c)?.SwitchedTo != "h1";
        return allowsHttp2 && Http2Connection.Preface.StartsWith(
            new ReadOnlySpan<byte>(_scratch, Math.Min(have, Http2Connection.Preface.Length)));
    }

    /// <summary>
    /// Sends "100 Continue" to a client whose body the balancer waits for, and removes the Expect header so that the
    /// server is not asked again (RFC 9110, 10.1.1). Returns false if the client's connection failed.
    /// </summary>
    private bool RespondToExpect(Stream* c, ref int have)
    {
        for (int i = 0; i < _head.Count; i++)
        {
            ref readonly var f = ref _head.Fields[i];
            if (_head.Minor == 0 || !HttpHead.Name(_scratch, f).SequenceEqual("expect"u8)
                || !System.Text.Ascii.EqualsIgnoreCase(HttpHead.Value(_scratch, f), "100-continue"u8))
            {
                continue;
            }

            have = _head.Remove(_scratch, have, i);
            _ = _head.ReadRequest(_scratch, have, _head.Framing);
            fixed (byte* p = "HTTP/1.1 100 Continue\r\n\r\n"u8)
            {
                return _wire.Send(&c->Client, p, 25);
            }
        }

        return true;
    }

    /// <summary>
    /// Called for a request that never became complete. The log gets its request line if only the body was missing.
    /// </summary>
    public void KeepUnfinishedLine(Stream* c)
    {
        int have = c->Client.InLength;
        Buffer.MemoryCopy(c->Client.In, _scratch, _work.ScratchSize, have);
        _head.Relaxed = _config.Proxies[c->Frontend].AcceptsInvalidRequests;
        if (have > 0 && _head.ReadRequest(_scratch, have, _channels.FramingOf(&c->Client)) == ParseResult.Complete)
        {
            KeepRequestLine(c);
        }
        else
        {
            _accounts.KeepRequestLine(c, "<BADREQ>"u8);
        }
    }

    private void KeepRequestLine(Stream* c)
    {
        if (_plane.Logs.Wants(c->Frontend))
        {
            var version = c->Client.HttpMajor == 3 ? "HTTP/3.0"u8 : "HTTP/2.0"u8;
            var w = new HeaderWriter(_headOut);
            w.RequestLine(
                new(_scratch + _head.Method, _head.MethodLength), new(_scratch + _head.Target, _head.TargetLength),
                _head.IsPacked ? version : _head.VersionIn(_scratch));
            _accounts.KeepRequestLine(c, _headOut, w.Length - "\r\n"u8.Length);
        }
    }

    public void BeginRequest(Stream* c)
    {
        c->Flags |= StreamFlags.InTransaction;
        c->Begin = _shard.Now;
        c->StateSince = _shard.Now;
        _accounts.NumberRequest(c);

        // A malformed request never reaches the rules, and must not be logged with the previous method.
        _streams.Of(c)?.Line.Forget();
    }

    /// <summary>
    /// Counts a new request, whose headers are in the scratch buffer, and sets the stream's flags from them.
    /// </summary>
    public void TakeRequest(Stream* c)
    {
        c->RequestAt = _shard.Now;
        c->FrontendCounters[(int)Counter.Requests]++;
        CountRequestHead(c, _head);
        _accounts.Reach(c, Logging.LogStep.Accept);
        KeepRequestLine(c);
        _accounts.LogAccept(c);
        _accounts.Reach(c, Logging.LogStep.Request);
        var method = new ReadOnlySpan<byte>(_scratch + _head.Method, _head.MethodLength);
        bool http10 = _head.Minor == 0;
        bool close = _head.Close || (http10 && !_head.KeepAlive) || _shard.Draining
            || _config.Proxies[c->Frontend].HttpConnection == HttpConnectionMode.Close;
        c->Set(StreamFlags.Http10, http10);
        c->Client.Set(LinkFlags.CloseAfter, close);
        c->Set(StreamFlags.HeadRequest | StreamFlags.AskedHead, method.SequenceEqual("HEAD"u8));
        c->Set(StreamFlags.PostRequest, method.SequenceEqual("POST"u8));
        c->Set(StreamFlags.Repeatable, RequestMethod.IsIdempotent(method));
        c->Set(StreamFlags.CacheableMethod, Cacheability.OfMethod(method));
        c->Set(StreamFlags.ConnectRequest | StreamFlags.AskedConnect, method.SequenceEqual("CONNECT"u8));
        c->Set(StreamFlags.UpgradeRequest, _head.HasUpgrade && _head.UpgradeToken);
        c->Set(StreamFlags.WebSocketRequest, _head.IsWebSocket);
        c->Flags &= ~(StreamFlags.Answered | StreamFlags.Complete);
        c->Flags |= _head.AuthenticatesConnection ? StreamFlags.Authenticates : StreamFlags.None;
        c->RequestBody = _head.RequestBody;
        _shard.Leaving.OnRequest(c);
    }

    /// <summary>
    /// Writes a request's headers for its backend (-1 for none) in front of the part of the body that has arrived.
    /// Returns the length of both from <paramref name="start"/> on, or -1 if the body's framing is broken.
    /// </summary>
    public int PassRequest(Stream* c, int have, int backend, out byte* start)
    {
        start = null;
        int headLength = _head.Length;
        int body = _work.TakeBody(ref c->RequestBody, headLength, ref have);
        if (body < 0)
        {
            return -1;
        }

        int named = backend < 0 ? c->Frontend : backend;
        _chooser.TakeKey(c, named, have);
        _cookies.TakeCookie(c, named);
        if (_head.Framing >= Framing.Open)
        {
            c->Client.Set(LinkFlags.Unsized, _head.IsUnsized);
            CountTrailers(&c->Client, c, c->RequestBody.Done ? _channels.StreamOf(&c->Client).Trailers : default);
        }

        // Rewrite the headers and save the bytes after the body first, while everything is still in its original
        // position.
        int written = _heads.WriteRequest(c, _config.Proxies[c->Frontend], _config.Proxies[named]);
        if (headLength + body < have)
        {
            _wire.KeepBeyond(&c->Client, _scratch + headLength + body, have - headLength - body);
        }

        start = _scratch + headLength - written;
        Buffer.MemoryCopy(_headOut, start, written, written);
        c->Client.Mode = c->RequestBody.Done ? InMode.Done : InMode.Body;
        return written + (c->Client.Has(LinkFlags.Filtered) ? _relay.FilterFirst(c, headLength, body) : body);
    }

    // Responses.

    /// <summary>Reads until the final response's headers are complete. Interim responses are forwarded.</summary>
    public Outcome ReadResponse(Stream* c, Link* s)
    {
        while (true)
        {
            int have = s->InLength;
            if (have > 0)
            {
                Buffer.MemoryCopy(s->In, _scratch, _work.ScratchSize, have);
            }

            if (!s->Has(LinkFlags.InFresh))
            {
                if (!s->Has(LinkFlags.ReadReady) || (have > 0 && _streams.Of(c) is { IsParked: true }))
                {
                    return Next.Wait;
                }

                // Rules may make the headers longer, and the bytes after them must still fit then.
                nint want = _work.ScratchSize - have - (_streams.Of(c) is null ? 0 : _work.HeadLimit);
                if (s->Has(LinkFlags.Bulky))
                {
                    want = Math.Min(want, UsualHead);
                }

                want = _wire.Bounded(&c->Client, want);
                nint r = _wire.Read(s, _scratch + have, want);
                if (r == -EAGAIN)
                {
                    return Next.Wait;
                }

                if (r <= 0)
                {
                    if (_streams.Of(c) is not { IsWaiting: true } held)
                    {
                        bool malformed = s->Has(LinkFlags.Stream | LinkFlags.Gateway) ? r == -EPROTO
                            : r == 0 && have > 0;
                        return new Outcome(malformed ? Next.Junk : Next.ServerLeft, have);
                    }

                    held.HeldToTheEnd = true;
                    r = 0;
                }

                CountOut(c, r);
                have += (int)r;
            }

            s->Flags &= ~LinkFlags.InFresh;
            int empty = HttpHead.SkipEmptyLines(_scratch, have);
            if (empty > 0)
            {
                have -= empty;
                Buffer.MemoryCopy(_scratch + empty, _scratch, _work.ScratchSize, have);
                if (have == 0)
                {
                    _wire.ReleaseIn(s);
                    continue;
                }
            }

            _head.Relaxed = _config.Proxies[c->Backend].AcceptsInvalidResponses;
            _head.IsForRules = false;
            _head.HasAddedFields = _streams.Of(c) is { IsWaiting: true };
            switch (_head.ReadResponse(_scratch, have, _channels.FramingOf(s)))
            {
                case ParseResult.Complete when _head.Status < 200 && _head.Status != 101:
                    if (!ForwardInterim(c, s, have))
                    {
                        return Next.ClientGone;
                    }

                    break;
                case ParseResult.Complete when (_head.Status != 101 || c->Has(StreamFlags.UpgradeRequest))
                    && !_work.IsTooLong() && !IsFalseUpgrade(c):
                    _wire.ReleaseIn(s);
                    return new Outcome(Next.Response, have);
                case ParseResult.Incomplete when have < _work.HeadLimit:
                    _wire.SaveIn(s, _scratch, have);
                    break;
                case ParseResult.Incomplete:
                case ParseResult.Bad:
                default:
                    NoteError(c, request: false, have);
                    return new Outcome(Next.Junk, have);
            }
        }
    }

    /// <summary>
    /// Returns whether an HTTP/2 client would wrongly take this response for a successful upgrade. One case is a 2xx:
    /// the client takes it for the upgrade (RFC 8441, 5), but in HTTP/1.1 it is an ordinary response. The other is a
    /// 101 with a wrong Sec-WebSocket-Accept (RFC 6455, 4.1), which the client cannot check because the balancer
    /// generated the key.
    /// </summary>
    private bool IsFalseUpgrade(Stream* c)
    {
        if (!c->Has(StreamFlags.UpgradeRequest) || !c->Client.Has(LinkFlags.Stream))
        {
            return false;
        }

        if (_head.Status != 101 || _channels.StreamOf(&c->Client).WebSocketAccept is not { } expected)
        {
            return _head.Status is >= 200 and < 300;
        }

        for (int i = 0; i < _head.Count; i++)
        {
            if (HttpHead.Name(_scratch, _head.Fields[i]).SequenceEqual("sec-websocket-accept"u8))
            {
                return !HttpHead.Value(_scratch, _head.Fields[i]).SequenceEqual(expected);
            }
        }

        return true;
    }

    /// <summary>
    /// Forwards a 1xx response, which the final response will follow. Returns false if the client's connection failed.
    /// </summary>
    private bool ForwardInterim(Stream* c, Link* s, int have)
    {
        int length = _head.Length;
        CountResponseHead(c, _head);
        _head.DropFraming();
        var w = _heads.BeginResponse(c);
        w.Fields(_head, _scratch);
        w.End();
        _heads.AdjustCase(c, w.Length);
        if (!_wire.Send(&c->Client, _headOut, w.Length))
        {
            return false;
        }

        _wire.ReleaseIn(s);
        if (have > length)
        {
            _wire.SaveIn(s, _scratch + length, have - length);
            s->Flags |= LinkFlags.InFresh;
        }

        return true;
    }

    /// <summary>Whether the response starts a tunnel, because it is a 101 or accepts a CONNECT.</summary>
    public bool IsTunnel(Stream* c) =>
        (_head.Status == 101 && c->Has(StreamFlags.UpgradeRequest))
        || (c->Has(StreamFlags.ConnectRequest) && c->Has(StreamFlags.AskedConnect) && _head.Status is >= 200 and < 300);

    /// <summary>Whether the response has no body, whatever its headers announce.</summary>
    public bool IsBodiless(Stream* c) => c->Has(StreamFlags.AskedHead) || _head.Status is 204 or 304;

    /// <summary>
    /// Determines, from the response headers in the scratch buffer, where the body ends and which connections close
    /// after it.
    /// </summary>
    /// <param name="c">The stream.</param>
    /// <param name="s">Its server's connection.</param>
    /// <param name="held">Whether the response is being processed again, after rules waited for more of it.</param>
    public void TakeResponse(Stream* c, Link* s, bool held)
    {
        c->Flags |= _head.AuthenticatesConnection ? StreamFlags.Authenticates : StreamFlags.None;
        c->ResponseBody = IsTunnel(c) || IsBodiless(c) ? BodyTracker.None : _head.ResponseBody;
        if (_head.Status is 204 or < 200 && !held)
        {
            _head.DropFraming();
        }

        if (_head.Close || (_head.Minor == 0 && !_head.KeepAlive && !held))
        {
            s->Flags |= LinkFlags.CloseAfter;
        }

        s->Set(LinkFlags.SaidClose, s->Has(LinkFlags.CloseAfter));

        // If a rule changed the method, one of the two sides may take what follows for a tunnel. And HTTP/1.0 has no
        // chunks, so the next recipient may see the message end elsewhere (RFC 9112, 6.1).
        if (c->Has(StreamFlags.ConnectRequest) != c->Has(StreamFlags.AskedConnect)
            || (_head.Chunked && _head.Minor == 0))
        {
            c->Client.Flags |= LinkFlags.CloseAfter;
            s->Flags |= LinkFlags.CloseAfter;
        }
    }

    /// <summary>
    /// Rules may have changed the method on the way to the server, or the status on the way back, so that only one side
    /// expects a body. One that the client does not expect would be taken for its next answer.
    /// </summary>
    public void MatchBody(Stream* c, Link* s, bool bodiless)
    {
        bool expected = !c->Has(StreamFlags.HeadRequest) && _head.Status is >= 200 and not (204 or 304);
        if (!bodiless && !expected)
        {
            s->Flags |= LinkFlags.Unwanted;
        }
        else if (bodiless && expected)
        {
            _head.HasNoBody();
        }
    }

    /// <summary>Step 7: sends the response headers to the client, with the part of the body that has arrived.</summary>
    public Outcome PassResponse(Stream* c, Link* s, int have, bool tunnel)
    {
        int headLength = _head.Length;
        int body = tunnel ? have - headLength : _work.TakeBody(ref c->ResponseBody, headLength, ref have);
        if (body < 0)
        {
            // The client has nothing of it yet.
            c->ResponseAt = 0;
            c->BackendCounters[(int)Counter.ResponseErrors]++;
            c->ServerCounters[(int)Counter.ResponseErrors]++;
            return Outcome.Fail(502, 'P', 'H');
        }

        c->Status = (short)_head.Status;
        c->Flags |= StreamFlags.Answered;
        _accounts.LogEarly(c);
        _accounts.Reach(c, Logging.LogStep.Response);
        CountStatus(c, c->Status);
        if (c->ResponseBody.Kind == BodyKind.Close)
        {
            c->Client.Flags |= LinkFlags.CloseAfter;
        }
        else if (s->Has(LinkFlags.Stream) && !c->Client.Has(LinkFlags.Stream) && !tunnel)
        {
            FrameForHttp1(c, s);
        }

        if (c->ResponseBody.Kind == BodyKind.Close
            || _config.Proxies[c->Frontend].HttpConnection == HttpConnectionMode.ServerClose
            || _config.Proxies[c->Backend].HttpConnection != HttpConnectionMode.KeepAlive)
        {
            s->Flags |= LinkFlags.CloseAfter;
        }

        bool bulky = c->ResponseBody.Kind == BodyKind.Length && c->ResponseBody.Left > Relay.SpliceFrom;
        s->Set(LinkFlags.Bulky, bulky && !s->Has(LinkFlags.Filtered));
        if (headLength + body < have)
        {
            _wire.KeepBeyond(s, _scratch + headLength + body, have - headLength - body);
        }

        if (s->Has(LinkFlags.Unwanted))
        {
            CountOut(c, -body);
            _ = c->ResponseBody.TakeFraming();
            body = 0;
        }

        int written = _heads.WriteResponse(c, tunnel);
        var start = _scratch + headLength - written;
        Buffer.MemoryCopy(_headOut, start, written, written);
        if (tunnel)
        {
            return StartTunnel(c, s, start, written + body);
        }

        s->Mode = c->ResponseBody.Done ? InMode.Done : InMode.Body;
        bool sent = s->Has(LinkFlags.Filtered | LinkFlags.Stream)
            ? _relay.SendPart(c, s, start, written, body)
            : _wire.Send(&c->Client, start, written + body);
        if (!sent)
        {
            return Next.ClientGone;
        }

        if (s->Mode == InMode.Body && have == _work.ScratchSize && c->ResponseBody.Kind == BodyKind.Close)
        {
            // A body that fills the buffer is worth splicing from its second read on.
            s->FullReads = Relay.SpliceAfter;
        }

        return Next.Answering;
    }

    /// <summary>
    /// Chooses the framing for an HTTP/1 client of a body that only the end of the server's stream delimits.
    /// </summary>
    private void FrameForHttp1(Stream* c, Link* s)
    {
        if (_head.ContentLength >= 0 || _head.Chunked || c->Has(StreamFlags.HeadRequest)
            || _head.Status is < 200 or 204 or 304)
        {
            return;
        }

        if (c->ResponseBody.Kind == BodyKind.None)
        {
            _head.HasNoBody();
        }
        else if (c->Has(StreamFlags.Http10))
        {
            c->Client.Flags |= LinkFlags.CloseAfter;
        }
        else
        {
            s->Flags |= LinkFlags.Unsized;
        }
    }

    /// <summary>Turns the stream into a tunnel, which relays bytes without parsing them.</summary>
    private Outcome StartTunnel(Stream* c, Link* s, byte* data, int length)
    {
        c->Flags |= StreamFlags.Tunnel;
        s->Flags |= LinkFlags.Tunnel;
        s->Mode = InMode.Raw;
        c->Client.Mode = InMode.Raw;
        if (!_wire.Send(&c->Client, data, length))
        {
            return Next.ClientGone;
        }

        if (c->Client.InLength > 0)
        {
            c->Client.Flags &= ~LinkFlags.InFresh;
            bool sent = _wire.Send(s, c->Client.In, c->Client.InLength);
            _wire.ReleaseIn(&c->Client);
            if (!sent)
            {
                return Next.ServerGone;
            }
        }

        _deadlines.Arm(c);
        return Next.Relay;
    }
}
