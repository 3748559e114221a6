using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// The responses that the balancer generates itself: errors, replies of rules, and redirects. Each is written, counted,
/// logged and sent here.
/// </summary>
internal sealed unsafe class Replies(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, ServerQueue queue,
    ResponseFilterStage filters,
    RuleStage stage, ForwardedHeaders heads, Wire wire)
{
    private readonly ShardContext _shard = shard;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Workspace _work = work;
    private readonly HttpHead _head = work.Head;
    private readonly byte* _headOut = work.HeadOut;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly ServerQueue _queue = queue;
    private readonly ResponseFilterStage _filters = filters;
    private readonly RuleStage _stage = stage;
    private readonly ForwardedHeaders _heads = heads;
    private readonly Wire _wire = wire;

    /// <summary>
    /// Sends an error for a request that was parsed. The connection stays open, unless the error page, the client or an
    /// unread rest of the request requires a close.
    /// </summary>
    public Outcome SendError(Stream* c, int status) => SendPage(c, status, ErrorReplies.Get(
        _config.Proxies[c->Backend >= 0 ? c->Backend : c->Frontend], _config.Proxies[c->Frontend], status));

    /// <inheritdoc cref="SendError"/>
    public Outcome SendPage(Stream* c, int status, ErrorPage page)
    {
        c->Status = (short)status;
        c->Flags |= StreamFlags.Answered;
        CountStatus(c, status, own: true);
        if (page.Head.Length == 0 || page.Head.Length > _work.ScratchSize)
        {
            // An empty errorfile: the connection ends without an answer.
            return Next.Close;
        }

        bool close = page.Closes || c->Client.Has(LinkFlags.CloseAfter) || c->Client.Mode != InMode.Done
            || _shard.Draining;
        c->Client.Set(LinkFlags.CloseAfter, close);
        var w = new HeaderWriter(_headOut);
        w.Raw(page.Head);
        if (!page.Old && close)
        {
            w.Raw("connection: close\r\n"u8);
        }
        else if (!page.Old && c->Has(StreamFlags.Http10))
        {
            w.Raw("connection: keep-alive\r\n"u8);
        }

        w.End();
        _heads.AdjustCase(c, w.Length);
        ReadOnlySpan<byte> body = c->Has(StreamFlags.HeadRequest) ? [] : page.Body;
        int apart = body.Length > _work.ScratchSize ? body.Length : 0;
        w.Raw(body[apart..]);
        CountOwn(c, new ReadOnlySpan<byte>(_headOut, w.Length), apart);
        _wire.ReleaseOut(&c->Client);
        fixed (byte* p = body)
        {
            return Send(c, _headOut, w.Length, p, apart);
        }
    }

    /// <summary>
    /// Sends an error for input that never became a request, and closes the connection. No bytes are counted, because
    /// in HAProxy such input never reaches a stream.
    /// </summary>
    public Outcome SendUnread(Stream* c, int status)
    {
        c->Status = (short)status;
        c->Flags |= StreamFlags.Answered;
        CountStatus(c, status, own: true);
        byte[] reply = ErrorReplies.Unread(_config.Proxies[c->Backend >= 0 ? c->Backend : c->Frontend], status);
        CountIn(c, (nint)(-c->BytesIn));
        _accounts.End(c);
        _wire.ReleaseOut(&c->Client);
        c->State = StreamState.Closing;
        fixed (byte* p = reply)
        {
            return _wire.Send(&c->Client, p, reply.Length) ? Next.HangUp : Next.ClientGone;
        }
    }

    /// <summary>
    /// For <c>option abortonclose</c>: as in HAProxy, the log shows a response that the client no longer waits for.
    /// </summary>
    public void NoteUnsent(Stream* c, int status)
    {
        var page = ErrorReplies.Get(_config.Proxies[c->Backend], _config.Proxies[c->Frontend], status);
        CountOwn(c, [.. page.Head, .. "\r\n"u8, .. page.Body], ClosingField);
        c->Status = (short)status;
    }

    /// <summary>
    /// Redirects the client of a stream that was given a server with <c>redir</c>. The request is in the stream's hold
    /// buffer.
    /// </summary>
    public Outcome Redirect(Stream* c)
    {
        var path = new TargetParts(new StoredHeaders(new(c->Hold, c->HoldLength)).Second).OriginForm;

        var w = new HeaderWriter(_headOut);
        w.Raw("HTTP/1.1 302 Found\r\ncache-control: no-cache\r\ncontent-length: 0\r\nlocation: "u8);
        w.Raw(Encoding.Latin1.GetBytes(_config.Servers[c->Server].Redirect!));
        w.Raw(path);
        w.Raw("\r\nconnection: close\r\n"u8);
        w.End();
        _heads.AdjustCase(c, w.Length);
        c->Status = 302;
        c->Flags |= StreamFlags.Answered;
        c->Client.Flags |= LinkFlags.CloseAfter;
        c->EndCause = (byte)'L';
        c->EndPhase = (byte)'C';
        CountStatus(c, c->Status);
        CountOwn(c, new ReadOnlySpan<byte>(_headOut, w.Length));
        _wire.ReleaseHold(c);
        return Send(c, _headOut, w.Length);
    }

    /// <summary>
    /// Sends the error response for a stream with rules, so that its error pages and after-response rules apply.
    /// </summary>
    public Outcome SendRuledError(Stream* c, StreamRules st, int status)
    {
        var run = _streams.FillScope(c, st);
        _head.Trusted = true;
        if (c->HoldLength > 0 && c->Has(StreamFlags.Http)
            && _head.ReadStoredRequest(c->Hold, c->HoldLength) == ParseResult.Complete)
        {
            // The request has not been sent yet, so the error page can use samples from it.
            run.Scope.Request.LoadRequest(_head, c->Hold);
        }

        _head.Trusted = false;
        run.Begin(run.Scope.Response, st);
        run.ReplyStatus = status;
        WriteError(c, run, status);
        return SendWithRules(c, st, (char)c->EndCause, (char)c->EndPhase);
    }

    /// <summary>A page with samples can itself fail. The client then gets the built-in one.</summary>
    private void WriteError(Stream* c, RuleRun run, int status)
    {
        if (!_stage.ErrorPage(c, status).Write(run))
        {
            run.Scope.Temporary.Reset();
            _ = StatusTexts.Page(status).Write(run);
        }
    }

    /// <summary>Runs the after-response rules on the response in the scope, and then sends it.</summary>
    /// <param name="c">The stream.</param>
    /// <param name="st">Its rules.</param>
    /// <param name="cause">The first letter of the log's termination state.</param>
    /// <param name="phase">The second letter of the log's termination state.</param>
    /// <param name="silent">Whether to leave the request out of the log.</param>
    public Outcome SendWithRules(Stream* c, StreamRules st, char cause, char phase, bool silent = false)
    {
        var run = _streams.Run!;
        var m = run.Scope.Response;
        st.Phase = RulePhase.None;
        if (m.Status == 0)
        {
            // An empty page (errorfile 503 /dev/null): the connection ends without an answer.
            c->NoteEnd(cause, phase);
            return Next.Close;
        }

        // The requested status is logged and counted, even if the page has another (an errorfile, or a redirect by
        // errorloc).
        int status = run.ReplyStatus > 0 ? run.ReplyStatus : m.Status;
        if (!_stage.RunAfterResponse(c, run, st))
        {
            _streams.Count(c, Counter.InternalErrors);
            run.Scope.Temporary.Reset();
            WriteError(c, run, 500);
            cause = 'P';
            status = 500;
        }

        c->NoteEnd(cause, phase);
        if (cause == 'L' && phase == 'R')
        {
            c->FrontendCounters[(int)Counter.Intercepted]++;
        }

        var body = _filters.OwnBody(c, run, st);
        int bodyLength = body.Length;
        bool framed = m.Find("content-length"u8) >= 0 || m.Find("transfer-encoding"u8) >= 0
            || m.Status is 204 or 304 or < 200;
        bool responseCloses = m.Closes || m.HasClose || !framed;
        bool clientCloses = c->Client.Has(LinkFlags.CloseAfter) || c->Client.Mode != InMode.Done;
        bool close = responseCloses || clientCloses || _shard.Draining;
        c->Client.Set(LinkFlags.CloseAfter, close);
        if (m.HeadSize() + HeaderRewriter.Reserve > _work.ScratchSize)
        {
            _ = run.Scope.Fail("the headers of a response are far longer than tune.bufsize");
            return Outcome.Fail(0, cause, phase);
        }

        var w = new HeaderWriter(_headOut);
        HeaderRewriter.WriteResponse(ref w, m);
        if (close && m.Minor == 1)
        {
            w.Raw("connection: close\r\n"u8);
        }
        else if (!close && c->Has(StreamFlags.Http10))
        {
            w.Raw("connection: keep-alive\r\n"u8);
        }

        w.End();
        _heads.AdjustCase(c, w.Length);
        bool apart = w.Length + bodyLength > _work.ScratchSize;
        if (bodyLength > 0 && !apart)
        {
            w.Raw(body);
        }

        c->Status = (short)status;
        c->Flags |= StreamFlags.Answered;
        CountStatus(c, status, own: true, isMonitor: silent);
        bool redirects = cause == 'L' && phase == 'R' && m.Find("location"u8) >= 0
            && c->RequestBody.Kind != BodyKind.None;
        int separateBodyLength = apart ? bodyLength : 0;
        int closingFieldLength = redirects ? ClosingField : 0;
        CountOwn(c, new ReadOnlySpan<byte>(_headOut, w.Length), separateBodyLength + closingFieldLength);
        if (silent)
        {
            st.EndStream(c->BytesIn, c->BytesOut, _shard.Now);
            c->Flags &= ~StreamFlags.InTransaction;
        }

        fixed (byte* p = body)
        {
            return Send(c, _headOut, w.Length, p, separateBodyLength);
        }
    }

    /// <summary>Sends a complete answer of ours; the transaction is over, the connection perhaps not.</summary>
    private Outcome Send(Stream* c, byte* data, int length, byte* body = null, int bodyLength = 0)
    {
        if (c->State == StreamState.Queued)
        {
            _queue.Leave(c);
        }

        _accounts.End(c);
        c->State = StreamState.Local;
        if (_wire.Send(&c->Client, data, length) && _wire.Send(&c->Client, body, bodyLength))
        {
            return Next.Answered;
        }

        return Next.ClientGone;
    }
}
