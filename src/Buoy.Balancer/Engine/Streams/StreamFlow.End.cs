using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.State;
using Buoy.Http;
using static Buoy.Balancer.Engine.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <content>
/// Two joined links, and every way in which a stream ends. A stream is over when both directions are: when the source
/// ended and all was sent, or the receiver cannot be written to any more.
/// </content>
internal sealed unsafe partial class StreamFlow<TPoller>
{
    /// <summary>
    /// Backend whose queue is being served. A connection that is refused at once gives its place back while the loop
    /// runs; the loop sees that itself, and the stack stays flat however long the queue is.
    /// </summary>
    private int _serving = -1;

    // Step 8: bytes between two links.

    /// <summary>A new connection to the server stands.</summary>
    private Outcome BeginRelay(Stream* c)
    {
        var s = c->ServerLink;
        if (!c->Has(StreamFlags.Http) && _tcpRules.Inspects(c))
        {
            s->Mode = InMode.Inspect;
            var next = _tcpRules.RunResponse(c, s);
            if (next.Next is not (Next.Wait or Next.Relay))
            {
                return next;
            }
        }

        _deadlines.Arm(c);
        return Next.Relay;
    }

    /// <summary>Goes on with whatever either side has for the other.</summary>
    private void PumpBoth(Stream* c, Link* s)
    {
        if (c->Client.Has(LinkFlags.ReadReady) && c->Client.Mode is InMode.Raw or InMode.Body)
        {
            Pump(&c->Client);
        }

        if (!s->Has(LinkFlags.Dead) && s->Peer == &c->Client && s->Has(LinkFlags.ReadReady))
        {
            OnServerReadable(s);
        }
    }

    /// <summary>Moves what a link has to its peer, and sees to what came of it.</summary>
    private void Pump(Link* src)
    {
        var dst = src->Peer;
        var c = (Stream*)(src->Kind == LinkKind.Client ? src : dst);
        switch (_relay.Move(src, c))
        {
            case Moved.Gone:
                OnGone(dst);
                return;
            case Moved.Blocked:
                if (src == &c->Client && src->Mode == InMode.Raw && src->Has(LinkFlags.Error))
                {
                    // A client that is gone is not waited for: its session ends, and the server's connection with it.
                    Blame(&c->Client, c);
                    EndStream(c);
                }

                return;
            case Moved.BadBody:
                Follow(c, RefuseBody(src, c));
                return;
            case Moved.Ended when src != &c->Client && _path.GoesOnElsewhere(c):
            case Moved.Ended when OnInEnd(src, dst, c):
                return;
        }

        if (src->PipeBytes == 0)
        {
            _wire.ReturnPipe(src);
        }

        if (c->Has(StreamFlags.Http))
        {
            TryFinish(c);
        }
    }

    /// <summary>The source ended and everything of it was sent. True when the stream is gone.</summary>
    private bool OnInEnd(Link* src, Link* dst, Stream* c)
    {
        if (src->Mode == InMode.Body)
        {
            if (c->BodyOf(src).Kind == BodyKind.Close && !src->Has(LinkFlags.Error))
            {
                _filters.End(src, c);
                src->Mode = InMode.Done;
                return false;
            }

            if (src == &c->Client)
            {
                Abort(c, 'D');
            }
            else
            {
                CountServerAbort(c);
                Follow(c, Outcome.Fail(0, 'S', 'D'));
            }

            return true;
        }

        if (src->Has(LinkFlags.Error))
        {
            Blame(src, c);
        }

        if (src->Has(LinkFlags.OutEnd) || (dst->Has(LinkFlags.InEnd) && src->OutLength == 0 && dst->PipeBytes == 0))
        {
            EndStream(c);
            return true;
        }

        if (!dst->Has(LinkFlags.OutEnd))
        {
            _wire.EndSending(dst);
            dst->LastActivity = _shard.Now;
            _deadlines.Arm(c);
        }

        return false;
    }

    private static Outcome RefuseBody(Link* src, Stream* c)
    {
        if (src == &c->Client)
        {
            c->FrontendCounters[(int)Counter.RequestErrors]++;
            return Outcome.Fail(400, 'P', 'D');
        }

        c->BackendCounters[(int)Counter.ResponseErrors]++;
        c->ServerCounters[(int)Counter.ResponseErrors]++;
        return Outcome.Fail(0, 'P', 'D');
    }

    /// <summary>
    /// A connection cannot be written to any more. What it sent before is still delivered: it is read to its end. The
    /// stream ends at once where nothing can come of that.
    /// </summary>
    public void OnGone(Link* dst)
    {
        if (dst->Has(LinkFlags.Carrier))
        {
            CutCarrier(dst);
            return;
        }

        var src = dst->Peer;
        var c = (Stream*)(dst->Kind == LinkKind.Client ? dst : src);

        if (dst->Has(LinkFlags.Unheard))
        {
            Follow(c, _path.AskAnother(c));
            return;
        }

        if (src == null
            || (dst->Kind == LinkKind.Client && (c->State != StreamState.Joined || src->Mode != InMode.Raw)))
        {
            // A client that waits for nothing but our bytes.
            if (c->State == StreamState.Closing)
            {
                CloseClient(c);
            }
            else
            {
                Abort(c, 'D');
            }

            return;
        }

        if (src->Mode == InMode.Raw)
        {
            dst->Flags |= LinkFlags.Error;
            Blame(dst, c);
            if (dst->Mode == InMode.Drain || (dst == &c->Client && dst->Has(LinkFlags.InEnd)))
            {
                EndStream(c);
                return;
            }
        }

        _wire.ReturnPipe(src);
        if (dst->Kind == LinkKind.Server)
        {
            dst->Flags |= LinkFlags.CloseAfter;
        }

        if (src->Mode == InMode.Body)
        {
            src->Flags |= LinkFlags.CloseAfter;
        }

        src->Mode = InMode.Drain;
        dst->Flags |= LinkFlags.ReadReady | LinkFlags.ReadHangUp;
        _runQueue.Add(dst);
    }

    /// <summary>A connection of many streams is gone: it is closed once each of them has seen that.</summary>
    private void CutCarrier(Link* c)
    {
        _http2.Fail(c);
        if (!_http2.IsOver(c))
        {
            return;
        }

        _http2.Forget(c);
        if (c->Kind == LinkKind.Client)
        {
            CloseClient((Stream*)c);
        }
        else
        {
            _wire.Close(c);
        }
    }

    // The end of an exchange.
    /// <summary>Step 8: ends the exchange where request and response are complete and sent.</summary>
    private void TryFinish(Stream* c)
    {
        var s = c->ServerLink;
        if (c->State != StreamState.Joined || s == null || c->Has(StreamFlags.Tunnel) || s->Mode != InMode.Done
            || c->Client.OutLength > 0 || s->PipeBytes > 0)
        {
            return;
        }

        bool requestDone = c->Client.Mode == InMode.Done && s->OutLength == 0 && c->Client.PipeBytes == 0;
        if (!requestDone)
        {
            if (c->Client.Mode != InMode.Drain && !s->Has(LinkFlags.ReadHangUp))
            {
                return;
            }

            // The server has answered and listens no more: the rest of the request is of no use to anyone.
            c->Client.Flags |= LinkFlags.CloseAfter;
            s->Flags |= LinkFlags.CloseAfter;
        }

        CountOut(c, -c->ResponseBody.TakeFraming());
        DetachServer(
            c, keep: !s->Has(LinkFlags.CloseAfter | LinkFlags.ReadHangUp) && s->Parcel == 0 && _pool.MayKeep(c));
        EndExchange(c);
    }

    /// <summary>An answer of ours is sent.</summary>
    private void AnswerSent(Stream* c)
    {
        c->NoteEnd('L', 'R');
        EndExchange(c);
    }

    private void EndExchange(Stream* c)
    {
        _accounts.End(c);
        if (c->Client.Has(LinkFlags.CloseAfter | LinkFlags.Stream))
        {
            CloseGracefully(c);
        }
        else
        {
            NextRequest(c);
        }
    }

    private void NextRequest(Stream* c)
    {
        c->Flags = (c->Flags | StreamFlags.NotFirst)
            & ~(StreamFlags.Answered | StreamFlags.Redispatched | StreamFlags.Complete | StreamFlags.HeadRequest);
        c->State = StreamState.Request;
        c->Client.Mode = InMode.Head;
        c->StateSince = c->IdleFrom = c->Begin = _shard.Now;
        c->HandshakeMs = 0;
        c->LastServer = c->Server + 1;
        c->Backend = c->Server = c->Avoid = c->Persist = -1;
        c->Retries = 0;
        c->QueuePosition = 0;
        c->Status = 0;
        c->EndCause = 0;
        c->RequestAt = c->QueueAt = c->ConnectAt = c->ResponseAt = 0;
        c->BytesIn = c->BytesOut = 0;
        if (_streams.Of(c) is { } st)
        {
            _streams.RestoreAddresses(c, st);
        }

        _deadlines.Arm(c);
        if (c->Client.Has(LinkFlags.InFresh | LinkFlags.ReadReady))
        {
            _runQueue.Add(&c->Client);
        }
    }

    // The server's side.

    /// <summary>Parts client and server; the server's connection goes to the pool or is closed.</summary>
    private void DetachServer(Stream* c, bool keep)
    {
        var s = c->ServerLink;
        c->ServerLink = null;
        if (s != null)
        {
            s->Peer = null;
            if (keep)
            {
                _pool.Put(s, c);
            }
            else
            {
                if (c->Client.Mode is InMode.Raw or InMode.Drain && IsCutShort(c, s))
                {
                    Sockets.ResetAtClose(s->Fd);
                }

                _wire.Close(s);
            }
        }

        LeaveServer(c);
    }

    /// <summary>A server does not get all that its client had for it.</summary>
    private static bool IsCutShort(Stream* c, Link* s) => s->Has(LinkFlags.Connected)
        && !s->Has(LinkFlags.Stream) && !s->Has(LinkFlags.OutEnd)
        && (c->Client.Has(LinkFlags.Error) || s->OutLength > 0 || c->Client.PipeBytes > 0);

    /// <summary>The stream no longer counts at its server; who waits for room is served.</summary>
    private void LeaveServer(Stream* c)
    {
        if (!c->Has(StreamFlags.HoldsServer))
        {
            return;
        }

        c->Flags &= ~StreamFlags.HoldsServer;
        _path.Leave(c);
        c->ServerCounters[(int)Counter.SessionsCurrent]--;
        _plane.RemoveConnection(c->Server);
        if (Volatile.Read(ref _plane.Waiting[c->Backend]) > 0)
        {
            ServeQueue(c->Backend);
        }
    }

    /// <summary>Gives places that are free to those who wait, in their order over all shards.</summary>
    /// <param name="backend">Whose queue.</param>
    /// <param name="passed">Shards, a bit each, that had nobody to serve when they were asked for this.</param>
    public void ServeQueue(int backend, ulong passed = 0)
    {
        if (_serving == backend)
        {
            return;
        }

        int outer = _serving;
        _serving = backend;
        while (_plane.Queues.Next(backend, passed) is >= 0 and var next)
        {
            if (next != _id)
            {
                _plane.Mailboxes[next].Post(new Command(CommandKind.Serve, backend, Set: passed));
                break;
            }

            int served = ServeOne(backend);
            if (served == ServerPicker.None)
            {
                break;
            }

            passed |= served < 0 ? 1UL << _id : 0;
        }

        _serving = outer;
    }

    /// <summary>
    /// Serves the first of this shard that can be; its server, None = all are full, another negative number = who waits
    /// here waits for servers that are.
    /// </summary>
    private int ServeOne(int backend)
    {
        // Who waits for one full server does not hold up those behind that wait for others.
        for (var c = _queue.First(backend); c != null; c = ServerQueue.Behind(c))
        {
            int server = _chooser.Choose(c);
            if (server >= 0 && _plane.TakePlace(server))
            {
                _queue.Leave(c, served: true);
                Follow(c, _path.Assign(c, server, null, 0, taken: true));
                return server;
            }

            if (server == ServerPicker.None)
            {
                return server;
            }
        }

        return int.MinValue;
    }

    public void ServeAllQueues()
    {
        for (int i = 0; i < _config.Proxies.Count; i++)
        {
            ServeQueue(i);
        }
    }

    // Ends.

    /// <summary>
    /// The stream failed: HTTP clients that have no response yet get the status (0 = nothing), then the
    /// connection ends. Cause and phase are the manual's (8.5).
    /// </summary>
    private Outcome Fail(Stream* c, in Outcome why)
    {
        c->NoteEnd((char)why.Cause, (char)why.Phase);
        if (c->State == StreamState.Queued)
        {
            _queue.Leave(c);
        }

        DetachServer(c, keep: false);
        if (!c->Has(StreamFlags.Http) || c->Has(StreamFlags.Answered | StreamFlags.Tunnel) || why.Status == 0)
        {
            _accounts.End(c);
            if (!c->Has(StreamFlags.Http))
            {
                _wire.TakeUnread(&c->Client);
            }

            CloseClient(c);
            return Next.Wait;
        }

        if (_streams.Of(c) is { } ruled && c->RequestAt > 0)
        {
            return _replies.SendRuledError(c, ruled, why.Status);
        }

        return c->EndPhase == 'R' && why.Status is 400 or 408 or 413 or 422
            ? _replies.SendUnread(c, why.Status) : _replies.SendError(c, why.Status);
    }

    /// <summary>A rule ends the stream without an answer.</summary>
    private void Drop(Stream* c, in Outcome why)
    {
        c->EndCause = why.Cause;
        c->EndPhase = why.Phase;
        if (c->Has(StreamFlags.Http))
        {
            c->RequestAt = c->QueueAt = c->ConnectAt = 0;
            c->FrontendCounters[(int)Counter.HttpOther]++;
        }

        DetachServer(c, keep: false);
        _accounts.End(c);
        if (why.Silent)
        {
            Sockets.DropSilently(c->Client.Fd);
        }

        if (c->Client.Has(LinkFlags.Stream))
        {
            _http2.Expel(c);
        }
        else if (!why.Silent)
        {
            _wire.TakeUnread(&c->Client);
        }

        CloseClient(c);
    }

    /// <summary>The client gave up.</summary>
    private void Abort(Stream* c, char phase) => Follow(c, new Outcome(Next.Abort, phase: phase));

    /// <summary>
    /// Closes once what is pending is sent; where the client may still be sending, reads on until it ends.
    /// </summary>
    private void CloseGracefully(Stream* c)
    {
        if (c->Client.Mode == InMode.Done && c->Client.InLength == 0)
        {
            c->Flags |= StreamFlags.Complete;
        }

        c->State = StreamState.Closing;
        c->Client.Mode = InMode.Drain;
        c->StateSince = _shard.Now;
        _wire.ReleaseIn(&c->Client);
        OnClosing(c);
    }

    private void OnClosing(Stream* c)
    {
        switch (c->Client.OutLength > 0 ? _wire.Flush(&c->Client) : Delivery.Sent)
        {
            case Delivery.Gone:
                OnGone(&c->Client);
                return;
            case Delivery.Later:
                _deadlines.Arm(c);
                return;
        }

        if (c->Client.Has(LinkFlags.Stream))
        {
            _wire.EndSending(&c->Client);
            CloseClient(c);
            return;
        }

        if (c->Has(StreamFlags.Complete) && !c->Client.Has(LinkFlags.ReadReady))
        {
            CloseClient(c);
            return;
        }

        if (c->Client.Parcel != 0)
        {
            if (_wire.Deliver(&c->Client, last: true))
            {
                OnClosing(c);
            }
            else
            {
                OnGone(&c->Client);
            }

            return;
        }

        if (!c->Client.Has(LinkFlags.OutEnd))
        {
            _wire.EndSending(&c->Client);
        }

        for (int i = 0; i < Wire<TPoller>.FairReads && c->Client.Has(LinkFlags.ReadReady); i++)
        {
            nint r = _wire.Receive(&c->Client, _scratch, _scratchSize);
            if (r > 0)
            {
                continue;
            }

            if (r == -EAGAIN)
            {
                c->Client.Flags &= ~LinkFlags.ReadReady;
                break;
            }

            CloseClient(c);
            return;
        }

        if (c->Client.Has(LinkFlags.ReadReady))
        {
            _runQueue.Add(&c->Client);
        }

        _deadlines.Arm(c);
    }

    /// <summary>A TCP stream or tunnel is over.</summary>
    private void EndStream(Stream* c)
    {
        DetachServer(c, keep: false);
        _accounts.End(c);
        if (!c->Client.Has(LinkFlags.InEnd | LinkFlags.Error))
        {
            _wire.TakeUnread(&c->Client);
        }

        CloseClient(c);
    }

    private void CloseClient(Stream* c)
    {
        _local.Forget(c);
        _streams.End(c);
        if (c->Has(StreamFlags.OwnsServers))
        {
            _pool.CloseOwned(c);
        }

        _wire.Close(&c->Client);
        if (!c->Client.Has(LinkFlags.Stream))
        {
            _acceptor.Leave(c);
        }
    }

    /// <summary>
    /// Ends a stream in the midst of whatever it does; who waits for a response gets an error instead.
    /// </summary>
    public void Kill(Stream* c, char cause)
    {
        if (c->State == StreamState.Spliced)
        {
            // It ends here when it has ended there, with all that it carried.
            c->NoteEnd(cause, '-');
            _spliced.Close(c);
            return;
        }

        if (c->State != StreamState.Joined)
        {
            Follow(c, Outcome.Fail(503, cause, 'C'));
        }
        else if (!c->Has(StreamFlags.Http))
        {
            Follow(c, Outcome.Fail(0, cause, '-'));
        }
        else if (c->Has(StreamFlags.Answered))
        {
            CountServerAbort(c);
            Follow(c, Outcome.Fail(0, cause, 'D'));
        }
        else
        {
            c->BackendCounters[(int)Counter.ResponseErrors]++;
            c->ServerCounters[(int)Counter.ResponseErrors]++;
            Follow(c, Outcome.Fail(502, cause, 'H'));
        }
    }

    /// <summary>What became of a stream that the kernel passed on.</summary>
    public void OnSpliced(Buoy.Splice.SpliceMessage message)
    {
        var c = _spliced.Told(message, out var next);
        if (c == null)
        {
            return;
        }

        if (message.End.Cause is Buoy.Splice.SpliceCause.ClientIdle or Buoy.Splice.SpliceCause.ServerIdle)
        {
            Follow(c, _exchange.TimedOut(c, message.End.Cause == Buoy.Splice.SpliceCause.ServerIdle));
        }
        else if (next is { } goesOn)
        {
            Follow(c, goesOn);
        }
        else
        {
            EndStream(c);
        }
    }

    /// <summary>The daemon is gone. Its streams go on in the kernel, and whoever adopts them logs them.</summary>
    public void EndSpliced()
    {
        _spliced.Forget();
        for (int i = 0; i < _clients.Capacity; i++)
        {
            var c = (Stream*)_clients[i];
            if (c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead) && c->State == StreamState.Spliced)
            {
                c->Flags |= StreamFlags.Logged;
                EndStream(c);
            }
        }
    }

    /// <summary>All streams of a server.</summary>
    public void KillAll(int server, char cause)
    {
        _pool.CloseOf(server);
        for (int i = 0; i < _clients.Capacity; i++)
        {
            var c = (Stream*)_clients[i];
            if (c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead) && c->Server == server
                && c->Has(StreamFlags.HoldsServer))
            {
                Kill(c, cause);
            }
        }
    }

    /// <summary>Soft stop: idle kept connections end now, the others after their response.</summary>
    public void EndKeptClients()
    {
        _shard.Draining = true;
        for (int i = 0; i < _clients.Capacity; i++)
        {
            var c = (Stream*)_clients[i];
            if (c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead)
                && c->State == StreamState.Carrier)
            {
                _http2.BeginLeaving(c);
            }
            else if (c->Client.Kind == LinkKind.Client && !c->Client.Has(LinkFlags.Dead | LinkFlags.ReadReady)
                && c->State == StreamState.Request && c->Has(StreamFlags.NotFirst) && c->Client.InLength == 0
                && !_config.Proxies[c->Frontend].IdleCloseOnResponse && !_config.Global.KeepsIdleClients)
            {
                CloseClient(c);
            }
        }
    }

    /// <summary>A fault of ours came up while a connection was served: it is closed, the others go on.</summary>
    public void Abandon(Link* link)
    {
        if (link->Has(LinkFlags.Carrier))
        {
            CutCarrier(link);
            return;
        }

        var c = (Stream*)(link->Kind == LinkKind.Client ? link : link->Peer);
        if (c == null)
        {
            _wire.Close(link);
            return;
        }

        if (c->Client.Has(LinkFlags.Dead))
        {
            return;
        }

        DetachServer(c, keep: false);
        _accounts.End(c);
        if (c->Has(StreamFlags.InBackend))
        {
            c->BackendCounters[(int)Counter.SessionsCurrent]--;
        }

        CloseClient(c);
    }
}
