using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.State;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>
/// Drives a stream through its steps. The other parts of the engine work on a stream and return what happens next
/// (<see cref="Outcome"/>). Only this class acts on that, and only it ends a stream. These are the steps of one
/// request, from its client to the server and back:
/// <list type="number">
/// <item><see cref="Acceptor"/> takes a client's connection; <see cref="Begin"/>.</item>
/// <item><see cref="Wire"/> reads.</item>
/// <item><see cref="Http1"/> parses a request's headers.</item>
/// <item><see cref="HttpRules"/> lets it pass, responds to it, or waits; for TCP
/// <see cref="TcpRules"/>.</item>
/// <item><see cref="ServerConnector"/> enters a backend and chooses a server, or a place in the queue.</item>
/// <item>It reuses an idle connection (<see cref="ConnectionPool"/>), or opens one
/// (<see cref="ServerSockets"/>).</item>
/// <item>The request goes to the server. The response's headers come back through steps 2 to 4, and go to the
/// client.</item>
/// <item><see cref="Relay"/> forwards both bodies. Then the exchange is counted and logged
/// (<see cref="SessionAccounting"/>), and the server's connection is kept or closed.</item>
/// </list>
/// </summary>
internal sealed unsafe partial class StreamFlow(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, ServerChooser chooser,
    ServerQueue queue,
    Deadlines deadlines, ResponseFilterStage filters, Wire wire, RunQueue runQueue,
    ConnectionPool pool,
    HedgedConnects hedges, Relay relay, ServerConnector path, Http1 http,
    IMultiplexer carriers, TcpRules tcpRules,
    HttpExchange exchange,
    SessionStart start, Replies replies, LocalResponder local,
    SplicedStreams spliced,
    Acceptor acceptor)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly int _id = shard.Id;
    private readonly LinkSlab _clients = shard.Clients;
    private readonly byte* _scratch = work.Scratch;
    private readonly int _scratchSize = work.ScratchSize;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly ServerChooser _chooser = chooser;
    private readonly ServerQueue _queue = queue;
    private readonly Deadlines _deadlines = deadlines;
    private readonly ResponseFilterStage _filters = filters;
    private readonly Wire _wire = wire;
    private readonly RunQueue _runQueue = runQueue;
    private readonly ConnectionPool _pool = pool;
    private readonly HedgedConnects _hedges = hedges;
    private readonly Relay _relay = relay;
    private readonly ServerConnector _connector = path;
    private readonly Http1 _http = http;
    private readonly IMultiplexer _multiplexer = carriers;
    private readonly TcpRules _tcpRules = tcpRules;
    private readonly HttpExchange _exchange = exchange;
    private readonly SessionStart _start = start;
    private readonly Replies _replies = replies;
    private readonly LocalResponder _local = local;
    private readonly SplicedStreams _spliced = spliced;
    private readonly Acceptor _acceptor = acceptor;

    /// <summary>Acts on an outcome, and on each further outcome that this leads to.</summary>
    private void Follow(Stream* c, Outcome outcome)
    {
        while (true)
        {
            switch (outcome.Next)
            {
                case Next.Wait:
                    return;
                case Next.Multiplex:
                    _multiplexer.Begin(c, outcome.Have);
                    OnMultiplexed(c);
                    return;
                case Next.Request: // Steps 3 and 4: the request's headers and their rules.
                    outcome = _exchange.TakeRequest(c, outcome.Have);
                    break;
                case Next.Forward: // Steps 5 and 6: a backend, a server, a connection to it.
                    outcome = _exchange.Forward(c, outcome.Have, outcome.Proxy);
                    break;
                case Next.Serve:
                    outcome = _local.Begin(c, outcome.Have, outcome.Proxy);
                    break;
                case Next.Queued:
                    // Another shard may have freed a server slot between the check and the entry into the queue.
                    ServeQueue(c->Backend);
                    return;
                case Next.Redispatch:
                    c->Avoid = c->Server;
                    c->ServerCounters[(int)Counter.BytesIn] -= c->BytesIn;
                    LeaveServer(c);
                    outcome = _connector.Dispatch(c, null, 0);
                    break;
                case Next.Redirect:
                    LeaveServer(c);
                    outcome = _replies.Redirect(c);
                    break;
                case Next.Joined:
                    if (c->Client.Mode == InMode.Body && c->Client.Has(LinkFlags.ReadReady))
                    {
                        Pump(&c->Client);
                    }

                    return;
                case Next.Connected:
                    outcome = BeginRelay(c);
                    break;
                case Next.Relay:
                    PumpBoth(c, c->ServerLink);
                    return;
                case Next.Response: // Step 7: the response's headers and their rules.
                    outcome = _exchange.TakeResponse(c, c->ServerLink, outcome.Have);
                    break;
                case Next.Answering: // Step 8: bodies, until both are complete.
                    if (c->ServerLink->Mode != InMode.Body)
                    {
                        TryFinish(c);
                    }
                    else if (c->ServerLink->Has(LinkFlags.ReadReady))
                    {
                        Pump(c->ServerLink);
                    }

                    return;
                case Next.Reply:
                    DetachServer(c, keep: false);
                    outcome = _replies.SendWithRules(
                        c, _streams.Of(c)!, (char)outcome.Cause, (char)outcome.Phase, outcome.Silent);
                    break;
                case Next.Answered when c->Client.OutLength > 0:
                    _deadlines.Arm(c);
                    return;
                case Next.Answered:
                    ResponseSent(c);
                    return;
                case Next.Close:
                    _accounts.End(c);
                    CloseAfterPosted(c);
                    return;
                case Next.HangUp:
                    CloseGracefully(c);
                    return;
                case Next.Drop:
                    Drop(c, outcome);
                    return;
                case Next.Abort:
                    if (c->State == StreamState.Queued)
                    {
                        c->QueueAt = _shard.Now;
                    }

                    CountClientAbort(c);
                    outcome = Outcome.Fail(0, 'C', (char)outcome.Phase);
                    break;
                case Next.Fail:
                    outcome = Fail(c, outcome);
                    break;
                case Next.BadRequest:
                    outcome = _exchange.RefuseRequest(c, outcome.Status);
                    break;
                case Next.ClientLeft:
                    outcome = _exchange.ClientLeft(c, outcome.Have, reset: outcome.Silent);
                    break;
                case Next.ServerLeft:
                    outcome = _exchange.ServerLeft(c, outcome.Have);
                    break;
                case Next.Junk:
                    outcome = _exchange.RefuseResponse(c, outcome.Have);
                    break;
                case Next.ClientGone:
                    OnGone(&c->Client);
                    return;
                case Next.ServerGone:
                    OnGone(c->ServerLink);
                    return;
                default:
                    throw new InvalidOperationException($"unknown step {outcome.Next}");
            }
        }
    }

    /// <summary>Step 1: a client's connection was accepted.</summary>
    public void Begin(Stream* c) => Follow(c, _start.Begin(c));

    // Events.

    public void OnClient(Stream* c, uint events)
    {
        if (c->Client.Has(LinkFlags.Woken) && !ResumeRules(c))
        {
            return;
        }

        if (c->Client.OutLength > 0 && (events & EPOLLOUT) != 0
            && c->State is not (StreamState.Joined or StreamState.Local or StreamState.Closing))
        {
            // Send the rest of an earlier response. Idle timers start once it has been sent.
            var delivery = _wire.Flush(&c->Client);
            if (delivery == SendResult.Sent)
            {
                Deadlines.NoteProgress(c, _shard.Now);
                _deadlines.Arm(c);
            }
            else if (delivery == SendResult.Gone)
            {
                OnGone(&c->Client);
                if (c->Client.Has(LinkFlags.Dead))
                {
                    return;
                }
            }
        }

        switch (c->State)
        {
            case StreamState.Request when c->Client.Has(LinkFlags.Unwanted):
                Follow(c, _relay.DiscardRequest(c) ?? _http.ReadRequest(c));
                break;
            case StreamState.Request: // Step 2: read the request.
                Follow(c, _http.ReadRequest(c));
                break;
            case StreamState.Handshake:
                Follow(c, _start.GoOn(c));
                break;
            case StreamState.Queued:
            case StreamState.Connecting:
            case StreamState.RetryWait or StreamState.SourceWait:
                if (c->Client.Has(LinkFlags.Error) || (events & EPOLLHUP) != 0
                    || (c->Client.Has(LinkFlags.ReadHangUp) && _config.Proxies[c->Backend].AbortOnClose))
                {
                    Abort(c, c->State == StreamState.Queued ? 'Q' : 'C');
                }

                break;
            case StreamState.Joined:
                OnJoinedClient(c, events);
                break;
            case StreamState.Local:
                Follow(c, _local.OnEvent(c));
                break;
            case StreamState.Held:
                OnHeld(c, events);
                break;
            case StreamState.Closing:
                OnClosing(c);
                break;
            case StreamState.Carrier:
                OnMultiplexed(c);
                break;
            case StreamState.Spliced:
                break;
            default:
                throw new InvalidOperationException($"unknown state {c->State}");
        }
    }

    /// <summary>Called when a client's HTTP/2 connection is readable, writable or closed.</summary>
    private void OnMultiplexed(Stream* c)
    {
        if (ReadMultiplexed(&c->Client))
        {
            CloseGracefully(c);
        }
    }

    /// <summary>Called when an HTTP/2 connection to a server is readable, writable or closed.</summary>
    private void OnServerMultiplexed(Link* s, uint events)
    {
        if ((events & EPOLLOUT) != 0 && s->OutLength > 0 && _wire.Flush(s) == SendResult.Gone)
        {
            OnGone(s);
            return;
        }

        if (ReadMultiplexed(s))
        {
            _wire.Close(s);
        }
    }

    /// <summary>Reads an HTTP/2 connection. Returns true if it is finished and the caller must close it.</summary>
    private bool ReadMultiplexed(Link* carrier)
    {
        _multiplexer.Read(carrier);
        if (!_multiplexer.IsOver(carrier))
        {
            return false;
        }

        // Send the frames written in this event loop iteration, which the peer must get before the close.
        Link* gone;
        while ((gone = _multiplexer.SendAll()) != null)
        {
            OnGone(gone);
        }

        if (carrier->Has(LinkFlags.Dead))
        {
            return false;
        }

        _multiplexer.Forget(carrier);
        return true;
    }

    private void OnJoinedClient(Stream* c, uint events)
    {
        var s = c->ServerLink;
        if ((events & EPOLLOUT) != 0 && (c->Client.OutLength > 0 || s->PipeBytes > 0))
        {
            Pump(s);
            if (c->Client.Has(LinkFlags.Dead) || c->ServerLink != s)
            {
                return;
            }
        }

        if (!c->Client.Has(LinkFlags.ReadReady))
        {
            return;
        }

        // An HTTP/2 stream that was reset has no more body. It is aborted below, because it would not be read while the
        // server accepts no bytes.
        bool cancelled = c->Client.Mode == InMode.Body && c->Client.Has(LinkFlags.Stream) && (events & EPOLLERR) != 0;
        if (c->Client.Mode is InMode.Raw or InMode.Body && !c->Client.Has(LinkFlags.InEnd) && !cancelled)
        {
            Pump(&c->Client);
            return;
        }

        if ((events & EPOLLERR) != 0
            || (c->Client.Mode == InMode.Done && ((events & EPOLLHUP) != 0 || AbortsOnClose(c))))
        {
            if ((events & EPOLLERR) == 0 && AbortsOnClose(c))
            {
                _replies.NoteUnsent(c, 400);
            }

            Abort(c, c->Has(StreamFlags.Answered) || !c->Has(StreamFlags.Http) ? 'D' : 'H');
        }
    }

    private bool AbortsOnClose(Stream* c) =>
        c->Client.Has(LinkFlags.ReadHangUp) && !c->Has(StreamFlags.Answered)
        && _config.Proxies[c->Backend].AbortOnClose;

    /// <summary>Called when the client of a stream whose rules are waiting becomes readable.</summary>
    private void OnHeld(Stream* c, uint events)
    {
        if (_streams.Of(c)!.Pending is { WantsBytes: false, RefusalPhase: var phase }
            && (c->Client.Has(LinkFlags.Error) || (events & EPOLLHUP) != 0))
        {
            Follow(c, phase > 0 ? Outcome.Drop('P', phase) : Outcome.Fail(0, 'C', 'R'));
            return;
        }

        Follow(c, c->Has(StreamFlags.Http) ? _http.ReadRequest(c) : _tcpRules.Read(c));
    }

    /// <summary>Resumes waiting rules with the buffered bytes. Returns false if that ended the stream.</summary>
    private bool ResumeRules(Stream* c)
    {
        c->Client.Flags &= ~LinkFlags.Woken;
        if (c->State == StreamState.Held)
        {
            c->Client.Flags |= LinkFlags.InFresh;
            OnHeld(c, 0);
        }
        else if (c->State == StreamState.Joined && _streams.Of(c) is { IsWaiting: true })
        {
            c->ServerLink->Flags |= LinkFlags.InFresh;
            OnServerReadable(c->ServerLink);
        }

        return !c->Client.Has(LinkFlags.Dead);
    }

    public void OnServer(Link* s, uint events)
    {
        if (s->Has(LinkFlags.Idle | LinkFlags.Carrier))
        {
            if (s->Has(LinkFlags.Carrier))
            {
                OnServerMultiplexed(s, events);
            }
            else
            {
                _pool.OnEvent(s, events);
            }

            return;
        }

        var c = (Stream*)s->Peer;
        if (!s->Has(LinkFlags.Connected))
        {
            if ((c == null || c->ServerLink != s) && !_hedges.Takes(s, events))
            {
                return;
            }

            if ((events & (EPOLLERR | EPOLLHUP)) != 0)
            {
                Follow(c, _connector.ConnectFailed(c, timedOut: false, resources: false));
            }
            else if ((events & EPOLLOUT) != 0 || s->Mode == InMode.Socks || s->Has(LinkFlags.Channeled))
            {
                bool asks = _config.Servers[s->Server].Socks4 is not null && !s->Has(LinkFlags.Channeled);
                Follow(c, (asks ? _connector.AskSocksProxy(s) : null) ?? _connector.Reached(s));
            }

            return;
        }

        if ((events & EPOLLOUT) != 0 && (s->OutLength > 0 || c->Client.PipeBytes > 0))
        {
            Pump(&c->Client);
            if (s->Has(LinkFlags.Dead) || s->Peer != &c->Client)
            {
                return;
            }
        }

        if (s->Has(LinkFlags.ReadReady))
        {
            OnServerReadable(s);
        }
    }

    private void OnServerReadable(Link* s)
    {
        switch (s->Mode)
        {
            case InMode.Raw:
            case InMode.Body:
                Pump(s);
                break;
            case InMode.Head:
                Follow((Stream*)s->Peer, _http.ReadResponse((Stream*)s->Peer, s));
                break;
            case InMode.Done:
                TryFinish((Stream*)s->Peer);
                break;
            case InMode.Inspect:
                Follow((Stream*)s->Peer, _tcpRules.ReadResponse((Stream*)s->Peer, s));
                break;
            case InMode.Drain:
            case InMode.Collect:
            case InMode.Socks:
            default:
                break;
        }
    }

    /// <summary>Called when a response that the balancer generates itself is ready.</summary>
    public void OnLocalReply(int index, int generation, LocalReply reply)
    {
        var c = _local.Asker(index, generation);
        if (c != null)
        {
            Follow(c, _local.Send(c, reply));
        }
    }

    /// <summary>Called when another shard has replied to a request for an idle server connection.</summary>
    public void OnLent(BorrowRequest loan)
    {
        var c = (Stream*)_clients[loan.Stream];
        var s = _pool.Borrowed(loan);
        bool isSameStream = c->Client.Kind == LinkKind.Client && c->Client.Generation == loan.Generation
            && !c->Client.Has(LinkFlags.Dead);
        if (isSameStream && c->State == StreamState.Connecting && c->ServerLink == null && c->Server == loan.Server)
        {
            Follow(c, _connector.GoOnWith(c, s));
        }
        else if (s != null)
        {
            _pool.KeepBorrowed(s);
        }
    }

    // Timers.

    public void OnTimer(Stream* c)
    {
        if (c->Has(StreamFlags.MayLeave) && c->State == StreamState.Joined && _spliced.Leave(c))
        {
            return;
        }

        var delayed = _relay.TakeDelayed(c);
        if (delayed != null)
        {
            _deadlines.Arm(c);
            Pump(delayed);
            return;
        }

        long due = _deadlines.AtTimer(c, out bool server);
        if (due > _shard.Now)
        {
            _deadlines.File(c, due);
            if (_connector.OnEarlyTimer(c) is { } next)
            {
                Follow(c, next);
            }

            return;
        }

        switch (c->State)
        {
            case StreamState.Request:
                Follow(c, _exchange.RequestTimedOut(c));
                break;
            case StreamState.Handshake:
                Follow(c, _start.TimedOut(c));
                break;
            case StreamState.Carrier when c->Client.OutLength > 0:
                OnGone(&c->Client);
                break;
            case StreamState.Carrier:
                _multiplexer.Expire(c);
                OnMultiplexed(c);
                break;
            case StreamState.Queued:
                c->QueueAt = _shard.Now;
                c->BackendCounters[(int)Counter.ConnectErrors]++;
                Follow(c, Outcome.Fail(503, 's', 'Q'));
                break;
            case StreamState.Connecting:
                Follow(c, _connector.ConnectFailed(c, timedOut: true, resources: false));
                break;
            case StreamState.RetryWait or StreamState.SourceWait:
                Follow(c, _connector.Connect(c));
                break;
            case StreamState.Held:
            case StreamState.Joined when _streams.Of(c) is { IsWaiting: true } st && st.WaitUntil <= _shard.Now:
                if (ResumeRules(c))
                {
                    _deadlines.Arm(c);
                }

                break;
            case StreamState.Joined when _deadlines.IsOneSided(c, server):
                Pump(Relay.EndTimedOutSide(c, server));
                break;
            case StreamState.Joined:
                Follow(c, _exchange.TimedOut(c, server));
                break;
            case StreamState.Local:
            case StreamState.Closing:
                Follow(c, Next.Close);
                break;
            default:
                throw new InvalidOperationException($"unknown state {c->State}");
        }
    }
}
