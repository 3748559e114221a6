using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.State;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Streams;

/// <content>
/// All the ways in which a stream ends. It leaves its server, whose slot goes to the queue, and its client is closed.
/// </content>
internal sealed unsafe partial class StreamFlow
{
    /// <summary>
    /// The backend whose queue is being served. A connection that is refused at once frees its slot while the serving
    /// loop runs. The loop notices that itself, so there is no recursion however long the queue is.
    /// </summary>
    private int _serving = -1;

    // The server's side.

    /// <summary>Separates client and server. The server's connection goes to the pool or is closed.</summary>
    private void DetachServer(Stream* c, bool keep)
    {
        _accounts.NoteParting(c);
        var s = c->ServerLink;
        c->ServerLink = null;
        if (s != null)
        {
            _streams.Of(c)?.ServerResetCode = s->Has(LinkFlags.Stream) ? _shard.Channels.StreamOf(s).ResetCode : null;
            s->Peer = null;
            if (keep)
            {
                _pool.Put(s, c);
            }
            else if (ServerClose.AwaitsServer(s))
            {
                _pool.AwaitClose(s);
            }
            else
            {
                if (c->Client.Mode is InMode.Raw or InMode.Drain && IsCutShort(c, s))
                {
                    Sockets.ResetAtClose(s->Fd);
                }
                else if (s->Has(LinkFlags.Stream) && c->Client.Has(LinkFlags.Stream))
                {
                    _shard.Channels.PassReset(&c->Client, s);
                }

                _wire.Close(s);
            }
        }

        LeaveServer(c);
    }

    /// <summary>Whether the server will miss some of the bytes that its client sent.</summary>
    private static bool IsCutShort(Stream* c, Link* s)
    {
        bool isOpenSocket = s->Has(LinkFlags.Connected) && !s->Has(LinkFlags.Stream) && !s->Has(LinkFlags.OutEnd);
        return isOpenSocket && (c->Client.Has(LinkFlags.Error) || s->OutLength > 0 || c->Client.PipeBytes > 0);
    }

    /// <summary>Releases the stream's slot at its server, and serves the queue.</summary>
    private void LeaveServer(Stream* c)
    {
        if (!c->Has(StreamFlags.HoldsServer))
        {
            return;
        }

        c->Flags &= ~StreamFlags.HoldsServer;
        _connector.Leave(c);
        c->ServerCounters[(int)Counter.SessionsCurrent]--;
        _plane.RemoveConnection(c->Server);
        if (Volatile.Read(ref _plane.Waiting[c->Backend]) > 0)
        {
            ServeQueue(c->Backend, afterEnd: true);
        }
    }

    /// <summary>Gives free server slots to queued streams, in their order across all shards.</summary>
    /// <param name="backend">The backend whose queue is served.</param>
    /// <param name="passed">
    /// A bit mask of the shards that have already been asked and had no stream that could be served.
    /// </param>
    /// <param name="afterEnd">True if a stream that is ending has freed the slot.</param>
    public void ServeQueue(int backend, ulong passed = 0, bool afterEnd = false)
    {
        if (_serving == backend || Volatile.Read(ref _plane.Shutdowns[backend]) > 0)
        {
            return;
        }

        int outer = _serving;
        _serving = backend;
        while (true)
        {
            int next = _plane.Queues.Next(backend, passed);
            if (next < 0)
            {
                break;
            }

            if (next != _id)
            {
                _plane.Mailboxes[next].Post(new Command(CommandKind.Serve, backend, Flag: afterEnd, Set: passed));
                break;
            }

            int served = ServeOne(backend);
            if (served == ServerPicker.None)
            {
                break;
            }

            if (served < 0)
            {
                passed |= 1UL << _id;
            }
        }

        _serving = outer;
    }

    /// <summary>
    /// Serves the first entry of this shard's queue that can be served, and returns its server. Returns
    /// <see cref="ServerPicker.None"/> if all servers are full, and another negative number if just the servers that
    /// this shard's entries wait for are.
    /// </summary>
    private int ServeOne(int backend)
    {
        // An entry that waits for one full server does not block later entries that wait for others.
        bool? hasRoom = null;
        var side = _queue.FirstSide(backend);
        for (var c = _queue.First(backend); c != null || side is not null;)
        {
            int server;
            if (side is not null && _queue.IsBefore(side, c))
            {
                server = _chooser.Choose(side);
                bool leavesQueue = server >= 0 ? _plane.TakePlace(server) : !_chooser.HasAny(backend);
                if (leavesQueue)
                {
                    _queue.Leave(side);
                    side.Assign(server);
                    return Math.Max(0, server);
                }

                side = side.Entry.Next?.Value;
            }
            else
            {
                server = _chooser.Choose(c);
                if (server >= 0 && _plane.TakePlace(server))
                {
                    _queue.Leave(c, served: true);
                    Follow(c, _connector.Assign(c, server, null, 0, taken: true));
                    return server;
                }

                c = ServerQueue.Behind(c);
            }

            if (server == ServerPicker.None)
            {
                hasRoom ??= _plane.CanServeWaiting(backend);
                if (!hasRoom.Value)
                {
                    return server;
                }
            }
        }

        return int.MinValue;
    }

    public void ServeQueues(int[] backends)
    {
        foreach (int i in backends)
        {
            while (true)
            {
                var c = _chooser.FirstStranded(_queue.First(i));
                if (c == null)
                {
                    break;
                }

                c->QueueAt = _shard.Now;
                c->BackendCounters[(int)Counter.ConnectErrors]++;
                Follow(c, Outcome.Fail(503, 'S', 'C'));
            }

            ServeQueue(i);
        }
    }

    // Ending a stream.

    /// <summary>
    /// Ends a failed stream. An HTTP client that has no response yet gets the status, unless that is 0, and then the
    /// connection is closed. Cause and phase are the manual's (8.5).
    /// </summary>
    private Outcome Fail(Stream* c, in Outcome why)
    {
        c->NoteEnd((char)why.Cause, (char)why.Phase);
        if (c->State == StreamState.Queued)
        {
            _queue.Leave(c);
        }

        DetachServer(c, keep: false);
        if (!c->Has(StreamFlags.Http) || c->Has(StreamFlags.Answered | StreamFlags.Tunnel) || why.Status == 0
            || _shard.Leaving.RepeatsElsewhere(c, why.Status))
        {
            // A TCP client is not read before it has a server. What it has sent counts, also for dontlognull.
            CountIn(c, c->Has(StreamFlags.Http) ? 0 : _wire.TakeUnread(&c->Client));
            _accounts.End(c);

            CloseClient(c);
            return Next.Wait;
        }

        if (_streams.Of(c) is { } ruled && c->RequestAt > 0)
        {
            return _replies.SendRuledError(c, ruled, why.Status);
        }

        if (c->EndPhase == 'R' && why.Status is 400 or 408 or 413 or 414 or 422 or 431)
        {
            return _replies.SendUnread(c, why.Status);
        }

        return _replies.SendError(c, why.Status);
    }

    /// <summary>Ends the stream without a response, as a rule demands.</summary>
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
            _multiplexer.Expel(c);
        }
        else if (!why.Silent)
        {
            _ = _wire.TakeUnread(&c->Client);
        }

        CloseClient(c);
    }

    /// <summary>Ends a stream that its client has aborted.</summary>
    private void Abort(Stream* c, char phase) => Follow(c, new Outcome(Next.Abort, phase: phase));

    /// <summary>
    /// Closes the connection once the pending bytes are sent. If the client may still be sending, reads until it
    /// closes.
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

    /// <summary>
    /// Closes the client, but first waits for a response posted in this event loop iteration, which may not fit into
    /// the socket.
    /// </summary>
    private void CloseAfterPosted(Stream* c)
    {
        if (c->Client.Parcel != 0)
        {
            CloseGracefully(c);
        }
        else
        {
            CloseClient(c);
        }
    }

    private void OnClosing(Stream* c)
    {
        switch (c->Client.OutLength > 0 ? _wire.Flush(&c->Client) : SendResult.Sent)
        {
            case SendResult.Gone:
                OnGone(&c->Client);
                return;
            case SendResult.Later:
                _deadlines.Arm(c);
                return;
        }

        if (c->Client.Has(LinkFlags.Stream))
        {
            // The rest of an upload is read and discarded: some clients drop the response if it is reset (curl 7.88).
            _wire.EndSending(&c->Client);
            if (!_shard.Channels.StreamOf(&c->Client).IsUploading)
            {
                CloseClient(c);
                return;
            }
        }
        else if (c->Has(StreamFlags.Complete) && !c->Client.Has(LinkFlags.ReadReady) && c->Client.Parcel == 0)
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

        for (int i = 0; i < Wire.FairReads && c->Client.Has(LinkFlags.ReadReady); i++)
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

    /// <summary>Ends a TCP stream or tunnel.</summary>
    private void EndStream(Stream* c)
    {
        DetachServer(c, keep: false);
        bool mayHaveUnread = !c->Client.Has(LinkFlags.InEnd | LinkFlags.Error) || c->EndCause == 'c';
        CountIn(c, mayHaveUnread ? _wire.TakeUnread(&c->Client) : 0);
        _accounts.End(c);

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

    /// <summary>Ends a stream at once, whatever its state.</summary>
    public void Kill(Stream* c, char cause)
    {
        if (c->State == StreamState.Spliced)
        {
            // The stream ends here once the daemon reports its close, with its final byte counts.
            c->NoteEnd(cause, '-');
            _spliced.Close(c);
            return;
        }

        Follow(c, HttpExchange.Killed(c, cause));
    }

    /// <summary>Closes a blocked client without a response. An HTTP/2 stream leaves its connection to others.</summary>
    public void Expel(Stream* c)
    {
        if (c->Client.Has(LinkFlags.Carrier))
        {
            AbortMultiplexed(&c->Client);
        }
        else if (c->State == StreamState.Spliced)
        {
            Kill(c, 'K');
        }
        else
        {
            Follow(c, Outcome.Fail(0, 'K', c->Has(StreamFlags.Http) ? 'D' : '-'));
        }
    }

    /// <summary>Handles the daemon's report about a stream that the kernel forwards.</summary>
    public void OnSpliced(Buoy.Splice.SpliceMessage message)
    {
        var c = _spliced.OnMessage(message, out var next);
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

    /// <summary>
    /// Called when the daemon is gone. Its streams continue in the kernel, and the balancer that adopts them logs them.
    /// </summary>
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

    /// <summary>Kills all streams of a server, and closes its idle connections.</summary>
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

    /// <summary>Starts a soft stop of HTTP clients: of all, or of those whose floating IPs have moved.</summary>
    public void DismissKeptClients()
    {
        _shard.Leaving.BeginDismissal();
        for (int i = 0; i < _clients.Capacity; i++)
        {
            var c = (Stream*)_clients[i];
            if (c->Client.Kind != LinkKind.Client || c->Client.Has(LinkFlags.Dead))
            {
                continue;
            }

            if (c->State == StreamState.Carrier && _shard.Draining)
            {
                _multiplexer.BeginLeaving(c);
            }
            else if (_shard.Leaving.Dismiss(c))
            {
                _deadlines.Arm(c);
            }
        }
    }

    /// <summary>
    /// Closes a connection after an internal error occurred while serving it. Other connections continue.
    /// </summary>
    public void Abandon(Link* link)
    {
        if (link->Has(LinkFlags.Carrier))
        {
            AbortMultiplexed(link);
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
