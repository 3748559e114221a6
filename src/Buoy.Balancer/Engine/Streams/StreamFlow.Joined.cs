using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Streams;

/// <content>
/// Step 8: forwarding between two joined links until their exchange is complete. A direction is finished when its
/// source has closed and all bytes were sent, or when its receiver can no longer be written to.
/// </content>
internal sealed unsafe partial class StreamFlow
{
    /// <summary>Called when a new connection to the server is established.</summary>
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

    /// <summary>Forwards whatever either side has for the other.</summary>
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

    /// <summary>Forwards a link's bytes to its peer, and handles the result.</summary>
    private void Pump(Link* src)
    {
        var dst = src->Peer;
        var c = (Stream*)(src->Kind == LinkKind.Client ? src : dst);
        switch (_relay.Move(src, c))
        {
            case RelayResult.Gone:
                OnGone(dst);
                return;
            case RelayResult.Blocked:
                if (src == &c->Client && src->Mode == InMode.Raw && src->Has(LinkFlags.Error))
                {
                    // A client that is gone is not waited for: its session ends, and the server's connection with it.
                    Blame(&c->Client, c);
                    EndStream(c);
                }

                return;
            case RelayResult.BadBody:
                Follow(c, RefuseBody(src, c));
                return;
            case RelayResult.Ended when src != &c->Client && c->EndCause == 0 && _connector.GoesOnElsewhere(c):
            case RelayResult.Ended when OnInEnd(src, dst, c):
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

    /// <summary>
    /// Called when the source has closed and all its bytes were sent. Returns true if that ended the stream.
    /// </summary>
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
                c->BackendCounters[(int)Counter.ResponseErrors]++;
                c->ServerCounters[(int)Counter.ResponseErrors]++;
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
            if (dst->Has(LinkFlags.Stream) && !src->Has(LinkFlags.Error))
            {
                // Closing a socket ends it gracefully, but closing an HTTP/2 stream resets it, so the stream is ended
                // first.
                _wire.EndSending(dst);
            }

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
            CountAtEntrance(c, Counter.RequestErrors);
            return Outcome.Fail(400, 'P', 'D');
        }

        c->BackendCounters[(int)Counter.ResponseErrors]++;
        c->ServerCounters[(int)Counter.ResponseErrors]++;
        return Outcome.Fail(0, 'P', 'D');
    }

    /// <summary>
    /// Called when a connection can no longer be written to. What it sent before is still read and delivered. If that
    /// would be useless, the stream ends at once.
    /// </summary>
    public void OnGone(Link* dst)
    {
        if (dst->Has(LinkFlags.Carrier))
        {
            if (dst->Kind == LinkKind.Server)
            {
                // Read the server's last responses, and which requests it did not process.
                dst->Flags |= LinkFlags.ReadReady;
                _multiplexer.Read(dst);
            }

            AbortMultiplexed(dst);
            return;
        }

        var src = dst->Peer;
        var c = (Stream*)(dst->Kind == LinkKind.Client ? dst : src);

        if (dst->Has(LinkFlags.Unheard))
        {
            Follow(c, _connector.AskAnother(c));
            return;
        }

        if (dst == c->ServerLink && _connector.ResendRefused(c, out var next))
        {
            Follow(c, next);
            return;
        }

        if (src == null
            || (dst->Kind == LinkKind.Client && (c->State != StreamState.Joined || src->Mode != InMode.Raw)))
        {
            // The client was only waiting for our bytes, so there is nothing left to deliver.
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

        if (src->Mode == InMode.Body && !dst->Has(LinkFlags.Stream))
        {
            src->Flags |= LinkFlags.CloseAfter;
        }

        src->Mode = InMode.Drain;
        dst->Flags |= LinkFlags.ReadReady | LinkFlags.ReadHangUp;
        _runQueue.Add(dst);
    }

    /// <summary>Fails all streams of a broken HTTP/2 connection, and closes it once each of them has noticed.</summary>
    private void AbortMultiplexed(Link* c)
    {
        _multiplexer.Fail(c);
        if (!_multiplexer.IsOver(c))
        {
            return;
        }

        _multiplexer.Forget(c);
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

    /// <summary>Step 8: ends the exchange if request and response are complete and sent.</summary>
    private void TryFinish(Stream* c)
    {
        var s = c->ServerLink;
        if (c->State != StreamState.Joined || s == null || c->Has(StreamFlags.Tunnel))
        {
            return;
        }

        bool responseDone = s->Mode == InMode.Done && c->Client.OutLength <= 0 && s->PipeBytes <= 0;
        if (!responseDone)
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

            // The server has responded and stopped reading, so the rest of the request is useless. HTTP/2 servers do
            // that for any body that they do not need, so it must not cost the client's connection.
            c->Client.Flags |= s->Has(LinkFlags.Stream) ? LinkFlags.Unwanted : LinkFlags.CloseAfter;
            s->Flags |= LinkFlags.CloseAfter;
        }

        CountOut(c, -c->ResponseBody.TakeFraming());
        DetachServer(
            c, keep: !s->Has(LinkFlags.CloseAfter | LinkFlags.ReadHangUp) && s->Parcel == 0 && _pool.MayKeep(c));
        EndExchange(c);
    }

    /// <summary>Called when a response of the balancer's own has been sent.</summary>
    private void ResponseSent(Stream* c)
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
        _shard.Leaving.OnIdle(c);
        c->State = StreamState.Request;
        c->Client.Mode = InMode.Head;
        c->StateSince = c->IdleFrom = c->Begin = _shard.Now;
        c->HandshakeMs = 0;
        c->Client.Flags &= ~LinkFlags.Filtered;
        c->LastServer = c->Server + 1;
        c->Backend = c->Server = c->Avoid = c->Persist = -1;
        c->Retries = c->Hedged = 0;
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
}
