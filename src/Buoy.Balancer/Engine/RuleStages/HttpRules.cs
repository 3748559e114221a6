using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>
/// Step 4: runs the HTTP rules between a request's headers and its backend, and between a response's headers and the
/// client, for frontends that have rules. Their decision is returned as an outcome. While a rule waits, the headers are
/// kept as the rules left them, and the stream remembers where to resume.
/// </summary>
internal sealed unsafe class HttpRules(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, StickPersistence sticks,
    PersistenceCookies cookies,
    Deadlines deadlines, ResponseFilterStage filters, RuleStage stage,
    Wire wire, RunQueue runQueue)
{
    private readonly ShardContext _shard = shard;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Workspace _work = work;
    private readonly HttpHead _head = work.Head;
    private readonly byte* _scratch = work.Scratch;
    private readonly byte* _headOut = work.HeadOut;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly StickPersistence _sticks = sticks;
    private readonly PersistenceCookies _cookies = cookies;
    private readonly Deadlines _deadlines = deadlines;
    private readonly ResponseFilterStage _filters = filters;
    private readonly RuleStage _stage = stage;
    private readonly Wire _wire = wire;
    private readonly RunQueue _runQueue = runQueue;

    // Requests.

    /// <summary>
    /// Runs the rules on a request whose complete, parsed headers are in the scratch buffer, for the first time or
    /// again after a wait.
    /// </summary>
    public Outcome RunRequest(Stream* c, int have, StreamRules st)
    {
        if (st.Phase > RulePhase.Last)
        {
            return RespondFromCache(c, st, have, c->Backend);
        }

        bool again = st.IsWaiting;
        int headLength = _head.Length;
        c->RequestBody = _head.RequestBody;
        int body = _work.ReadBody(ref c->RequestBody, headLength, have, out byte* content, out int contentLength);
        if (body < 0)
        {
            return new Outcome(Next.BadRequest, status: 400);
        }

        var run = _streams.FillScope(c, st);
        var m = run.Scope.Request;
        m.LoadRequest(_head, _scratch);
        if (!RuleStage.AddRootPath(run.Scope, m) || (!again && !RuleStage.AddHost(run.Scope, m))
            || !RuleStage.LoadBody(run.Scope, m, content, contentLength, c->RequestBody.Done, _head.Chunked))
        {
            return InternalError(c, 'R');
        }

        if (!again)
        {
            if (st.Upgraded is null)
            {
                st.NextRequest();
            }

            _stage.BeginCaptures(c, st, m);
            st.Line.Keep(m, c->Client.HttpMajor);
            st.Phase = st.Upgraded is null ? RulePhase.FrontendContent : RulePhase.Frontend;
        }

        // An action that waits and then refuses the request is counted when the wait begins.
        char refusedIn = st.Pending?.RefusalPhase ?? '\0';
        run.NothingMore = have >= _work.HeadLimit;
        var result = _stage.RunRequest(c, run, st);
        bool replies = refusedIn == 0 && (result == RuleResult.Reply || st.Pending?.RefusalPhase > 0);
        if (st.Page >= 0 && _config.Proxies[st.Page].Rules is { } page)
        {
            c->Client.Flags |= result == RuleResult.Continue ? LinkFlags.None : LinkFlags.CloseAfter;
            st.StatsAdmin = AnyHolds(page.StatsAdmin, run.Scope);
        }

        if ((run.SendsContinue || run.Hints.Count > 0) && !SendInterim(c, run))
        {
            return Next.ClientGone;
        }

        _stage.ApplySettings(c, run);
        bool hasSeparateBackend = st.Phase >= RulePhase.BackendBody && c->Backend >= 0 && c->Backend != c->Frontend;
        bool isEnded = replies || result is RuleResult.Reject or RuleResult.SilentDrop or RuleResult.Error;
        if (hasSeparateBackend && !c->Has(StreamFlags.InBackend) && isEnded)
        {
            // The backend's rules ended the request, so it is counted for that backend.
            _accounts.EnterBackend(c, c->Backend);
            if (result != RuleResult.Error && (run.ReplyCause == 'P' || !replies))
            {
                c->BackendCounters[(int)Counter.DeniedRequests]++;
            }
        }

        if (replies && run.ReplyCause == 'P')
        {
            CountAtEntrance(c, Counter.DeniedRequests);
        }

        if (replies && (run.ReplyCause == 'P' || run.ReplyHeader is not null))
        {
            // Denied, or asked to authenticate.
            st.Count(StickEvents.Error, _shard.Now);
        }

        switch (result)
        {
            case RuleResult.Continue:
                _stage.PrepareChoice(run, st, c->Backend);
                return Forward(c, run, m, have, c->Backend);
            case RuleResult.LocalServer:
                if (run.Scope.CurrentProxy == c->Frontend)
                {
                    c->FrontendCounters[(int)Counter.Intercepted]++;
                }

                if (st.UsesExporter)
                {
                    c->NoteEnd('L', 'R');
                }

                return Forward(c, run, m, have, run.Scope.CurrentProxy);
            case RuleResult.Monitor:
                st.CountRequest(_shard.Now);
                return Respond(c, have, headLength + body, 'L', 'R', silent: true);
            case RuleResult.Wait:
                return WaitForMore(c, run, st, m, have, headLength);
            case RuleResult.Reject or RuleResult.SilentDrop:
                CountAtEntrance(c, Counter.DeniedRequests);
                if (st.Phase == RulePhase.FrontendContent)
                {
                    _accounts.KeepRequestLine(c, "<BADREQ>"u8); // The HTTP rules never saw this request.
                }

                return Outcome.Drop('P', 'R', result == RuleResult.SilentDrop);
            case RuleResult.Reply:
                if (!BuildReply(c, run))
                {
                    return InternalError(c, 'R');
                }

                // For the log, a client that did not send its body in time has not made a request yet.
                if (run.ReplyCause == 'c')
                {
                    c->RequestAt = 0;
                }

                return Respond(c, have, headLength + body, run.ReplyCause, refusedIn > 0 ? refusedIn : 'R');
            case RuleResult.Upgrade:
                return Outcome.Drop('I', 'R');
            case RuleResult.Error:
            case RuleResult.Stop:
            default:
                return InternalError(c, 'R');
        }
    }

    private Outcome InternalError(Stream* c, char phase, int status = 500)
    {
        _streams.Count(c, Counter.InternalErrors);
        return Outcome.Fail(status, 'P', phase);
    }

    // A method of its own: a lambda's captures are allocated on entry, whether it is reached or not.
    private static bool AnyHolds(Condition[] conditions, SampleScope scope) =>
        Array.Exists(conditions, condition => condition.Evaluate(scope) == AclResult.True);

    private bool BuildReply(Stream* c, RuleRun run) =>
        run.ReplyWritten || run.BuildReply(run.Reply ?? _stage.ErrorPage(c, run.ReplyStatus));

    /// <summary>Forwards a request that the rules have let pass.</summary>
    private Outcome Forward(Stream* c, RuleRun run, HttpMessage m, int have, int backend)
    {
        var st = run.Stream;
        st.Phase = RulePhase.None;
        c->Backend = -1;
        if (_config.Proxies[c->Frontend].Rules?.Cookie is { } cookie)
        {
            _stage.CaptureCookie(cookie, m, "cookie"u8, st.RequestCookie ??= new());
        }

        _filters.ChooseCompression(c, st, m, backend);
        if (st.Cached is not null && run.Scope.Failure is null)
        {
            return RespondFromCache(c, st, have, backend);
        }

        if ((backend >= 0 && _config.Proxies[backend].Forwarded?.Run(run) == RuleResult.Error)
            || !_stage.KeepFraming(run, m) || !RewriteRequest(c, run, backend, ref have)
            || run.Scope.Failure is not null)
        {
            return InternalError(c, 'R');
        }

        var method = new ReadOnlySpan<byte>(_scratch + _head.Method, _head.MethodLength);
        c->Set(StreamFlags.AskedHead, method.SequenceEqual("HEAD"u8));
        c->Set(StreamFlags.AskedConnect, method.SequenceEqual("CONNECT"u8));
        c->Set(
            StreamFlags.UpgradeRequest, c->Has(StreamFlags.UpgradeRequest) && _head.HasUpgrade && _head.UpgradeToken);
        if (st.Page >= 0)
        {
            return new Outcome(Next.Serve, have, st.Page);
        }

        c->State = StreamState.Request;
        return new Outcome(Next.Forward, have, backend);
    }

    /// <summary>The body is read as the client frames it, whatever filters announce to the server.</summary>
    private bool RewriteRequest(Stream* c, RuleRun run, int backend, ref int have)
    {
        c->RequestBody = _head.RequestBody;
        _filters.StartRequest(c, run, backend);
        return _stage.RewriteHead(run.Scope.Request, response: false, ref have);
    }

    /// <summary>
    /// Responds with the reply in the scope's response. The first <paramref name="used"/> bytes of the scratch buffer
    /// belong to this request.
    /// </summary>
    private Outcome Respond(Stream* c, int have, int used, char cause, char phase, bool silent = false)
    {
        TakeBodySoFar(c, have, used);
        return Outcome.Reply(cause, phase, silent);
    }

    private void TakeBodySoFar(Stream* c, int have, int used)
    {
        if (used < have)
        {
            _wire.KeepBeyond(&c->Client, _scratch + used, have - used);
        }

        c->Client.Mode = c->RequestBody.Done ? InMode.Done : InMode.Body;
    }

    /// <summary>
    /// Sends the interim responses (100, 103) that rules have asked for, before any other response. Returns false if
    /// the client's connection failed.
    /// </summary>
    private bool SendInterim(Stream* c, RuleRun run)
    {
        var w = new HeaderWriter(_headOut);
        w.Raw(run.SendsContinue ? "HTTP/1.1 100 Continue\r\n\r\n"u8 : default);
        run.SendsContinue = false;
        foreach (byte[] line in run.Hints)
        {
            if (w.Length + line.Length > _work.ScratchSize)
            {
                break;
            }

            w.Raw("HTTP/1.1 103 Early Hints\r\n"u8);
            w.Raw(line);
            w.End();
        }

        run.Hints.Clear();
        CountOut(c, w.Length);
        return _wire.Send(&c->Client, _headOut, w.Length);
    }

    /// <summary>
    /// Called when a rule waits for more of the request, or for a name to resolve. The headers as the rules left them
    /// and the body received so far are kept, and parsed again together with the next data.
    /// </summary>
    private Outcome WaitForMore(Stream* c, RuleRun run, StreamRules st, HttpMessage m, int have, int headLength)
    {
        int size = m.HeadSize() + HeaderRewriter.Reserve;
        if (!_stage.KeepFraming(run, m) || size + have - headLength > _work.ScratchSize)
        {
            return InternalError(c, 'R');
        }

        var w = new HeaderWriter(_headOut, _head.IsPacked);
        HeaderRewriter.WriteAsReceived(ref w, m);
        w.Raw(_scratch + headLength, have - headLength);
        return Hold(c, st, &c->Client, _headOut, w.Length);
    }

    /// <summary>Keeps a link's message while its rules wait.</summary>
    private Outcome Hold(Stream* c, StreamRules st, Link* from, byte* message, int length)
    {
        _wire.SaveIn(from, message, length);
        if (from == &c->Client)
        {
            c->State = StreamState.Held;
        }

        from->Mode = InMode.Head;
        _deadlines.Arm(c);
        if (from->Has(LinkFlags.ReadReady) && !st.IsParked)
        {
            _runQueue.Add(from);
        }

        return Next.Wait;
    }

    /// <summary>Responds with a cached response. The response rules run on it as on a server's (manual 6).</summary>
    private Outcome RespondFromCache(Stream* c, StreamRules st, int have, int backend)
    {
        c->RequestBody = _head.RequestBody;
        int used = _head.Length + Math.Max(0, _work.ReadBody(ref c->RequestBody, _head.Length, have, out _, out _));
        if (!st.IsWaiting)
        {
            _accounts.EnterBackend(c, backend, withBytes: false);
            c->ConnectAt = c->RequestAt;
            c->QueueAt = c->RequestAt;
            c->ResponseAt = _shard.Now;
        }

        var run = _streams.FillScope(c, st);
        if (!ResponseFilterStage.LoadCached(run, st))
        {
            return InternalError(c, 'R');
        }

        run.Scope.IsResponse = true;
        run.Begin(run.Scope.Response, st);
        run.NothingMore = true;
        var result = _stage.RunResponse(c, run, st);
        if (result == RuleResult.Wait && run.Message.HeadSize() + HeaderRewriter.Reserve <= _work.ScratchSize)
        {
            var w = new HeaderWriter(_headOut);
            HeaderRewriter.WriteResponse(ref w, run.Message, hopByHop: true);
            w.End();
            st.CachedHeaders = Reply.FromFile(new ReadOnlySpan<byte>(_headOut, w.Length).ToArray());
            if (st.CachedHeaders is null)
            {
                return Outcome.Fail(502, 'P', 'H');
            }

            return Hold(c, st, &c->Client, _scratch, have);
        }

        if (result is RuleResult.Reply && BuildReply(c, run))
        {
            return Respond(c, have, used, run.ReplyCause, 'H');
        }

        if (result is RuleResult.Continue or RuleResult.Stop)
        {
            return Respond(c, have, used, 'L', 'R');
        }

        if (result == RuleResult.Error)
        {
            return InternalError(c, 'H');
        }

        return Outcome.Fail(502, 'P', 'H');
    }

    // Responses.

    /// <summary>
    /// Runs the rules on a response whose headers were just parsed. Returns true if the headers in the scratch buffer
    /// are ready to be sent to the client.
    /// </summary>
    public bool RunResponse(Stream* c, StreamRules st, ref int have, out Outcome next)
    {
        next = Next.Wait;
        bool again = st.IsWaiting;
        if (!again)
        {
            st.Request.Clear();
        }

        var run = _streams.FillScope(c, st);
        var m = run.Scope.Response;
        run.Scope.IsResponse = true;
        LoadResponse(c, run, have);
        st.ResponseMinor = _head.Minor;
        if (!again)
        {
            st.ServerStatus = _head.Status;
        }

        var frontend = _config.Proxies[c->Frontend].Rules;
        if (frontend is { ResponseCaptures.Length: > 0 } && !again)
        {
            RuleStage.CaptureHeaders(frontend.ResponseCaptures, m, st.Captures.Response);
        }

        run.Begin(m, st);
        if (!again)
        {
            _sticks.NoteResponse(c, run, st);
            _sticks.Store(c);
        }

        run.NothingMore = st.HeldToTheEnd || have >= _work.HeadLimit;
        var result = _stage.RunResponse(c, run, st);
        _stage.ApplySettings(c, run);
        c->ServerLink->Flags |= run.ClosesServer ? LinkFlags.CloseAfter : LinkFlags.None;

        if (result == RuleResult.Wait)
        {
            next = HoldResponse(c, run, st, m, have);
            return false;
        }

        if ((st.ClientTimeout ?? st.ServerTimeout ?? st.TunnelTimeout) is not null)
        {
            _deadlines.Arm(c);
        }

        if (result != RuleResult.Continue)
        {
            next = Refuse(c, run, result);
            return false;
        }

        if (frontend?.Cookie is { } cookie)
        {
            _stage.CaptureCookie(cookie, m, "set-cookie"u8, st.ResponseCookie ??= new());
        }

        // http-after-response comes last: it sees the persistence cookie, and checkcache does not see its changes.
        bool cookiesFirst = (_cookies.Has(c->Backend) || _config.Proxies[c->Backend].CheckCache)
            && _stage.HasAfterResponse(c);
        if (cookiesFirst && !ApplyCookies(c, run, st, ref have, out next))
        {
            return false;
        }

        bool good = _stage.RunAfterResponse(c, run, st);
        c->Client.Flags |= m.HasClose ? LinkFlags.CloseAfter : LinkFlags.None;
        if (good)
        {
            _ = _stage.KeepFraming(run, m, response: true);
            _filters.Start(c, run, st);
        }

        if (!good || !_stage.RewriteHead(m, response: true, ref have))
        {
            return Fail(c, good ? 502 : 500, out next);
        }

        return cookiesFirst || PassesCacheCheck(c, out next);
    }

    private void LoadResponse(Stream* c, RuleRun run, int have)
    {
        run.Scope.Response.LoadResponse(_head, _scratch);
        var body = c->ResponseBody;
        if (_work.ReadBody(ref body, _head.Length, have, out byte* data, out int length) >= 0)
        {
            _ = RuleStage.LoadBody(run.Scope, run.Scope.Response, data, length, body.Done, _head.Chunked);
        }
    }

    /// <summary>
    /// Cookie handling works on parsed headers, so the rules' message is written out and loaded again.
    /// </summary>
    private bool ApplyCookies(Stream* c, RuleRun run, StreamRules st, ref int have, out Outcome next)
    {
        var m = run.Scope.Response;
        c->Client.Flags |= m.HasClose ? LinkFlags.CloseAfter : LinkFlags.None;
        _ = _stage.KeepFraming(run, m, response: true);
        if (!_stage.RewriteHead(m, response: true, ref have))
        {
            return Fail(c, 502, out next);
        }

        if (!PassesCacheCheck(c, out next))
        {
            return false;
        }

        var w = new HeaderWriter(_headOut, _head.IsPacked);
        w.StatusLine(_head.VersionIn(_scratch), _head.Status, new(_scratch + _head.Target, _head.TargetLength));
        _cookies.WriteFields(ref w, c);
        w.End();
        st.IsCookieApplied = true;
        if (!_stage.ReplaceHead(w.Length, response: true, ref have))
        {
            return Fail(c, 502, out next);
        }

        LoadResponse(c, run, have);
        return true;
    }

    private bool PassesCacheCheck(Stream* c, out Outcome next)
    {
        next = Next.Wait;
        if (!_cookies.IsCacheableCookie(c))
        {
            return true;
        }

        c->BackendCounters[(int)Counter.DeniedResponses]++;
        next = Outcome.Fail(502, 'P', 'H');
        return false;
    }

    private bool Fail(Stream* c, int status, out Outcome next)
    {
        c->ResponseAt = 0;
        next = InternalError(c, 'H', status);
        return false;
    }

    /// <summary>Handles a response that the rules keep from the client.</summary>
    private Outcome Refuse(Stream* c, RuleRun run, RuleResult result)
    {
        switch (result)
        {
            case RuleResult.Reject or RuleResult.SilentDrop:
                c->BackendCounters[(int)Counter.DeniedResponses]++;
                return Outcome.Drop('P', 'H', result == RuleResult.SilentDrop);
            case RuleResult.Reply when BuildReply(c, run):
                if (run.ReplyCause == 'P')
                {
                    CountAtEntrance(c, Counter.DeniedResponses);
                    c->BackendCounters[(int)Counter.DeniedResponses]++;
                    c->ServerCounters[(int)Counter.DeniedResponses]++;
                }

                c->ServerCounters[(int)CounterOf(_head.Status)]++;
                c->ResponseAt = 0;
                return Outcome.Reply(run.ReplyCause, run.ReplyCause == 's' ? 'R' : 'H');
            default:
                return InternalError(c, 'H', run.Checked(result) == RuleResult.Error ? 500 : 502);
        }
    }

    /// <summary>
    /// Called when a rule waits for more of the response's body. The body received so far is kept, with the headers as
    /// the rules left them.
    /// </summary>
    private Outcome HoldResponse(Stream* c, RuleRun run, StreamRules st, HttpMessage m, int have)
    {
        int behind = have - _head.Length;
        _ = _stage.KeepFraming(run, m, response: true);
        if (m.HeadSize() + HeaderRewriter.Reserve + behind > _work.ScratchSize)
        {
            return Outcome.Fail(502, 'P', 'H');
        }

        var w = new HeaderWriter(_headOut, _head.IsPacked);
        HeaderRewriter.WriteResponse(ref w, m, hopByHop: true);
        w.End();
        w.Raw(_scratch + _head.Length, behind);
        return Hold(c, st, c->ServerLink, _headOut, w.Length);
    }
}
