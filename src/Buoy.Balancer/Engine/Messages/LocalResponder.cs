using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// Handles requests that the balancer answers itself. It collects the body, has the response built outside the shard's
/// thread, and receives it through the mailbox.
/// </summary>
internal sealed unsafe class LocalResponder(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, Deadlines deadlines,
    RuleStage stage, ResponseFilterStage filters, Wire wire)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Workspace _work = work;
    private readonly HttpHead _head = work.Head;
    private readonly byte* _scratch = work.Scratch;
    private readonly byte* _headOut = work.HeadOut;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly Deadlines _deadlines = deadlines;
    private readonly RuleStage _stage = stage;
    private readonly ResponseFilterStage _filters = filters;
    private readonly Wire _wire = wire;

    /// <summary>The requests in progress, by the index of the client's connection.</summary>
    private readonly Dictionary<int, Pending> _pending = [];

    private sealed record Pending(LocalRequest Request)
    {
        public int Filled { get; set; }

        /// <summary>The response has begun, and further parts follow.</summary>
        public bool HasMore { get; set; }

        /// <summary>It is called when the client has taken the last part.</summary>
        public Action? AskForMore { get; set; }

        /// <summary>Null unless the response is compressed.</summary>
        public BodyFilters? Filters { get; set; }

        public bool IsChunked { get; set; }
    }

    /// <summary>Starts on a request whose headers are in the scratch buffer.</summary>
    /// <param name="c">The stream.</param>
    /// <param name="have">The number of bytes in the scratch buffer.</param>
    /// <param name="proxy">The proxy whose page is requested.</param>
    public Outcome Begin(Stream* c, int have, int proxy)
    {
        if (proxy != c->Frontend)
        {
            _accounts.EnterBackend(c, proxy);
        }

        var headers = new List<KeyValuePair<string, string>>(_head.Count);
        for (int i = 0; i < _head.Count; i++)
        {
            headers.Add(new(
                Encoding.Latin1.GetString(HttpHead.Name(_scratch, _head.Fields[i])),
                Encoding.Latin1.GetString(HttpHead.Value(_scratch, _head.Fields[i]))));
        }

        if (proxy == c->Frontend)
        {
            c->FrontendCounters[(int)Counter.Intercepted]++;
        }

        c->State = StreamState.Local;
        if (_head.Chunked || _head.IsUnsized || _head.ContentLength > _work.HeadLimit)
        {
            return Outcome.Fail(413, 'P', 'R');
        }

        int length = (int)Math.Max(0, _head.ContentLength);
        var request = new LocalRequest(
            proxy,
            Encoding.Latin1.GetString(_scratch + _head.Method, _head.MethodLength),
            Encoding.Latin1.GetString(_scratch + _head.Target, _head.TargetLength),
            headers,
            new byte[length],
            Sockets.Read(&c->Address))
        {
            Admin = _streams.Of(c) is { StatsAdmin: true }, IsHttp10 = c->Has(StreamFlags.Http10),
        };
        int behind = have - _head.Length;
        int body = Math.Min(length, behind);
        new ReadOnlySpan<byte>(_scratch + _head.Length, body).CopyTo(request.Body);
        if (behind > body)
        {
            _wire.KeepBeyond(&c->Client, _scratch + _head.Length + body, behind - body);
        }

        _pending[c->Client.Index] = new Pending(request) { Filled = body };
        c->Client.Mode = body < length ? InMode.Collect : InMode.Done;
        var next = OnEvent(c);
        if (next.Next == Next.Wait && body == length)
        {
            Ask(c, request);
        }

        return next;
    }

    /// <summary>A client whose request is answered here is readable or writable.</summary>
    public Outcome OnEvent(Stream* c)
    {
        if (c->Client.OutLength > 0)
        {
            return _wire.Flush(&c->Client) switch
            {
                SendResult.Sent => AfterPart(c),
                SendResult.Gone => Next.ClientGone,
                _ => Next.Wait,
            };
        }

        if (c->Client.Has(LinkFlags.Error))
        {
            return new Outcome(Next.Abort, phase: 'D');
        }

        while (c->Client.Mode == InMode.Collect && c->Client.Has(LinkFlags.ReadReady))
        {
            var pending = _pending[c->Client.Index];
            nint r = _wire.Read(&c->Client, _scratch, pending.Request.Body.Length - pending.Filled);
            if (r == -EAGAIN)
            {
                break;
            }

            if (r <= 0)
            {
                return new Outcome(Next.Abort, phase: 'R');
            }

            CountIn(c, r);
            new ReadOnlySpan<byte>(_scratch, (int)r).CopyTo(pending.Request.Body.AsSpan(pending.Filled));
            pending.Filled += (int)r;
            if (pending.Filled == pending.Request.Body.Length)
            {
                c->Client.Mode = InMode.Done;
                Ask(c, pending.Request);
                return Next.Wait;
            }
        }

        _deadlines.Arm(c);
        return Next.Wait;
    }

    private void Ask(Stream* c, LocalRequest request)
    {
        int index = c->Client.Index;
        int generation = c->Client.Generation;
        var mailbox = _plane.Mailboxes[_shard.Id];
        _plane.Local!.Respond(
            request, reply => mailbox.Post(new Command(CommandKind.Reply, index, generation, Payload: reply)));
    }

    /// <summary>Returns the stream that still waits for its response, or null if it is gone.</summary>
    public Stream* Asker(int index, int generation)
    {
        var c = (Stream*)_shard.Clients[index];
        bool isSameClient =
            c->Client.Kind == LinkKind.Client && c->Client.Generation == generation && !c->Client.Has(LinkFlags.Dead);
        bool awaitsResponse =
            c->State == StreamState.Local && _pending.ContainsKey(index) && c->Client.Mode != InMode.Collect;
        if (!isSameClient || !awaitsResponse)
        {
            return null;
        }

        return c;
    }

    /// <summary>Sends the response, or its next part.</summary>
    public Outcome Send(Stream* c, LocalReply reply)
    {
        var pending = _pending[c->Client.Index];
        bool isFirst = !pending.HasMore;
        pending.HasMore = reply.AskForMore is not null;
        pending.AskForMore = reply.AskForMore;
        if (!pending.HasMore)
        {
            _pending.Remove(c->Client.Index);
        }

        var bytes = reply.Bytes.Span;
        if (!isFirst)
        {
            bytes = Encode(c, pending, bytes);
            CountOut(c, bytes.Length);
        }
        else if (!BeginResponse(c, pending, reply.Close, ref bytes))
        {
            _pending.Remove(c->Client.Index);
            return Outcome.Fail(500, 'P', 'R');
        }

        fixed (byte* p = bytes)
        {
            return _wire.Send(&c->Client, p, bytes.Length) ? AfterPart(c) : Next.ClientGone;
        }
    }

    /// <summary>Asks for the next part once the client has taken the last, so a slow client costs no memory.</summary>
    private Next AfterPart(Stream* c)
    {
        if (!_pending.TryGetValue(c->Client.Index, out var pending))
        {
            return Next.Answered;
        }

        if (c->Client.OutLength == 0)
        {
            pending.AskForMore?.Invoke();
            pending.AskForMore = null;
        }

        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>Counts the response, and lets the rules change its first part. Returns false if one fails.</summary>
    private bool BeginResponse(Stream* c, Pending pending, bool close, ref ReadOnlySpan<byte> reply)
    {
        if (_streams.Of(c) is { } st && !RunAfter(c, st, pending, ref reply))
        {
            return false;
        }

        if (reply.Length > 12 && int.TryParse(reply.Slice(9, 3), out int status))
        {
            c->Status = (short)status;
            CountStatus(c, status);
        }

        bool isLeaving = _shard.Draining || _shard.Leaving.Contains(c);
        if (isLeaving && !close && c->Client.Has(LinkFlags.CloseAfter) && !c->Client.Has(LinkFlags.Stream))
        {
            reply = WithCloseField(reply);
        }

        c->Flags |= StreamFlags.Answered;
        c->Client.Flags |= close ? LinkFlags.CloseAfter : LinkFlags.None;
        c->ConnectAt = c->RequestAt;
        c->QueueAt = c->RequestAt;
        c->ResponseAt = _shard.Now;
        CountOwn(c, reply);
        return true;
    }

    private static ReadOnlySpan<byte> Encode(Stream* c, Pending pending, ReadOnlySpan<byte> body)
    {
        if (pending.Filters is not { Encoder: { } encoder } filters)
        {
            return body;
        }

        var output = filters.Take(body, last: !pending.HasMore, pending.IsChunked);
        if (!pending.HasMore)
        {
            CountCompression(c->FrontendCounters, encoder.Algorithm, encoder.Taken, encoder.Given);
        }

        return output;
    }

    /// <summary>
    /// Adds "connection: close". Without it, the client would send its next request into the closing connection.
    /// </summary>
    private static ReadOnlySpan<byte> WithCloseField(ReadOnlySpan<byte> reply)
    {
        int end = reply.IndexOf("\r\n\r\n"u8);
        if (end < 0 || reply[..end].IndexOf("connection: close"u8) >= 0)
        {
            return reply;
        }

        return (byte[])[.. reply[..end], .. "\r\nconnection: close"u8, .. reply[end..]];
    }

    /// <summary>
    /// Applies <c>http-after-response</c> rules and compression to a built-in page. Returns false if a rule fails.
    /// </summary>
    private bool RunAfter(Stream* c, StreamRules st, Pending pending, ref ReadOnlySpan<byte> reply)
    {
        bool wanted = st.Compression != Filters.CompressionAlgorithm.None
            || _config.Proxies[c->Frontend].Rules is { AfterResponse.Length: > 0 }
            || (c->Backend >= 0 && _config.Proxies[c->Backend].Rules is { AfterResponse.Length: > 0 });
        int length = reply.IndexOf("\r\n\r\n"u8) + 4;
        if (!wanted || length < 4 || length > _work.HeadLimit)
        {
            return true;
        }

        reply[..length].CopyTo(new Span<byte>(_scratch, _work.ScratchSize));
        if (_head.ParseResponse(_scratch, length) != ParseResult.Complete)
        {
            return true;
        }

        var run = _streams.FillScope(c, st);
        run.Scope.Response.LoadResponse(_head, _scratch);
        if (!_stage.RunAfterResponse(c, run, st)
            || run.Scope.Response.HeadSize() + HeaderRewriter.Reserve > _work.ScratchSize)
        {
            return false;
        }

        pending.IsChunked = run.Scope.Response.Find("transfer-encoding"u8) >= 0;
        pending.Filters = reply.Length > length ? _filters.BeginPage(run, st) : null;
        var body = Encode(c, pending, reply[length..]);
        var w = new HeaderWriter(_headOut);
        HeaderRewriter.WriteResponse(ref w, run.Scope.Response, hopByHop: true);
        w.End();
        reply = (byte[])[.. new ReadOnlySpan<byte>(_headOut, w.Length), .. body];
        return true;
    }

    /// <summary>A client left.</summary>
    public void Forget(Stream* c)
    {
        if (_pending.Count > 0)
        {
            _pending.Remove(c->Client.Index);
        }
    }
}
