using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>
/// Content rules of TCP streams, both ways (manual 4.2, "tcp-request content", "tcp-response content"), and the upgrade
/// of a TCP stream to HTTP (manual 4, "Proxies"): by switch-mode, or by a backend in HTTP mode.
/// </summary>
internal sealed unsafe class TcpRules(
    ShardContext shard, Workspace work, RuleStreams streams, SessionAccounting accounts, StickPersistence sticks,
    Deadlines deadlines, RuleStage stage, Wire wire, RunQueue runQueue)
{
    /// <summary>
    /// After a client that had sent nothing at first, the early read is skipped for this many clients.
    /// </summary>
    private const int SilentClients = 15;

    /// <summary>A bound for the wait for bytes that are already in the socket.</summary>
    private const int DeliveryMs = 1000;

    private readonly ShardContext _shard = shard;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Workspace _work = work;
    private readonly byte* _scratch = work.Scratch;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly StickPersistence _sticks = sticks;
    private readonly Deadlines _deadlines = deadlines;
    private readonly RuleStage _stage = stage;
    private readonly Wire _wire = wire;
    private readonly RunQueue _runQueue = runQueue;

    /// <summary>A TCP stream begins; <paramref name="length"/> bytes of it are in the scratch buffer.</summary>
    public Outcome Begin(Stream* c, int length)
    {
        var frontend = _config.Proxies[c->Frontend];
        if (_streams.Of(c) is not { } st)
        {
            if (frontend.DefaultBackend is int backend && _config.Proxies[backend].Mode == ProxyMode.Http)
            {
                if (length > 0)
                {
                    _wire.SaveIn(&c->Client, _scratch, length);
                }

                return Upgrade(c, null, backend);
            }

            _accounts.LogAccept(c);
            int target = frontend.DefaultBackend ?? (frontend.HasBackend ? frontend.Index : -1);
            return new Outcome(Next.Forward, length == 0 ? ReadFirst(c) : length, target);
        }

        if (length > 0)
        {
            _wire.SaveIn(&c->Client, _scratch, length);
        }

        st.NextRequest();
        st.Phase = RulePhase.FrontendContent;
        st.Captures.Reset(frontend.Rules?.RequestCaptures.Length ?? 0, frontend.Rules?.ResponseCaptures.Length ?? 0);
        if (length > 0 || !HasUnread(c))
        {
            return Run(c, ended: false);
        }

        // Rules that do not wait, such as set-var, must see what has arrived. The poller delivers it in the next event
        // loop iteration.
        st.WaitUntil = _shard.Now + DeliveryMs;
        Hold(c, st);
        return Next.Wait;
    }

    private bool HasUnread(Stream* c)
    {
        byte first;
        return !c->Client.Has(LinkFlags.Channeled) && recv(c->Client.Fd, &first, 1, MSG_PEEK) > 0;
    }

    /// <summary>
    /// Reads what a TCP client sent right after connecting. With that data in hand, connecting to the server takes one
    /// packet less (<see cref="ServerSockets"/>). If clients wait for the server to send first, only one in every few
    /// is read early.
    /// </summary>
    private int ReadFirst(Stream* c)
    {
        if (c->ListenerContext->Silent > 0)
        {
            c->ListenerContext->Silent--;
            return 0;
        }

        nint r = _wire.Receive(&c->Client, _scratch, Wire.PostLimit);
        if (r > 0)
        {
            CountIn(c, r);
            return (int)r;
        }

        // An end of file is read again when the poller reports it, but a reset can be read only once, so it is
        // recorded.
        c->ListenerContext->Silent = r == -EAGAIN ? SilentClients : 0;
        c->Client.Flags |= r is 0 or -EAGAIN or -EINTR ? LinkFlags.None : LinkFlags.Error;
        return 0;
    }

    /// <summary>Called when a stream whose rules are waiting becomes readable.</summary>
    public Outcome Read(Stream* c)
    {
        if (c->Client.Has(LinkFlags.InFresh))
        {
            c->Client.Flags &= ~LinkFlags.InFresh;
            return Run(c, ended: false);
        }

        if (!c->Client.Has(LinkFlags.ReadReady) || _streams.Of(c)!.IsParked)
        {
            return Next.Wait;
        }

        int have = c->Client.InLength;
        if (have > 0)
        {
            Buffer.MemoryCopy(c->Client.In, _scratch, _work.ScratchSize, have);
        }

        nint r = _wire.Read(&c->Client, _scratch + have, _work.HeadLimit - have);
        if (r == -EAGAIN)
        {
            return Next.Wait;
        }

        if (r < 0)
        {
            c->EndCause = (byte)'C';
            c->EndPhase = (byte)'D';
            return Next.Close;
        }

        if (r > 0)
        {
            CountIn(c, r);
        }
        else if (!c->Client.Has(LinkFlags.ReadHangUp))
        {
            c->Client.Flags &= ~LinkFlags.ReadReady;
        }

        c->Client.LastActivity = _shard.Now;
        _wire.SaveIn(&c->Client, _scratch, have + (int)r);
        return Run(c, ended: r == 0);
    }

    /// <summary>Runs the rules on the stream's buffered data.</summary>
    private Outcome Run(Stream* c, bool ended)
    {
        var st = _streams.Of(c)!;
        int have = c->Client.InLength;
        if (have > 0)
        {
            Buffer.MemoryCopy(c->Client.In, _scratch, _work.ScratchSize, have);
        }

        var run = _streams.FillScope(c, st);

        // A wait for the first bytes is not one that a rule has to resume.
        if (st is { Pending: null, Cursor.InspectUntil: 0 })
        {
            st.WaitUntil = 0;
        }

        run.Scope.RequestBytes = _scratch;
        run.Scope.RequestLength = have;
        run.NothingMore = ended || have >= _work.HeadLimit;
        var result = _stage.RunRequest(c, run, st);
        int backend = result == RuleResult.LocalServer ? run.Scope.CurrentProxy : c->Backend;
        if (run.Scope.RequestBytes != _scratch)
        {
            // An action has replaced the bytes.
            have = run.Scope.RequestLength;
            Buffer.MemoryCopy(run.Scope.RequestBytes, _scratch, _work.ScratchSize, have);
            _wire.SaveIn(&c->Client, _scratch, have);
        }

        if (!Apply(c, run))
        {
            return Next.ClientGone;
        }

        if (result == RuleResult.Wait)
        {
            Hold(c, st);
            return Next.Wait;
        }

        if (result == RuleResult.Upgrade)
        {
            return Upgrade(c, st, backend >= 0 ? backend : StreamRules.OpenBackend);
        }

        if (result is RuleResult.Reject or RuleResult.SilentDrop)
        {
            CountAtEntrance(c, Counter.DeniedRequests);
            c->Backend = -1;
            if (st.Phase == RulePhase.BackendContent)
            {
                _accounts.EnterBackend(c, backend);
                c->BackendCounters[(int)Counter.DeniedRequests]++;
            }

            c->RequestAt = 0;
            return Outcome.Drop('P', 'R', result == RuleResult.SilentDrop);
        }

        _accounts.LogAccept(c);
        if (result == RuleResult.Continue)
        {
            _stage.PrepareChoice(run, st, backend);
        }

        if (run.Checked(result) is not (RuleResult.Continue or RuleResult.LocalServer))
        {
            _streams.Count(c, Counter.InternalErrors);
            c->Backend = -1;
            c->RequestAt = 0;
            return Outcome.Drop('I', 'R');
        }

        _wire.ReleaseIn(&c->Client);
        c->Client.Mode = InMode.Raw;
        c->Backend = -1;
        c->RequestAt = c->Begin; // The rules' wait counts as time spent waiting for a server.
        if (ended)
        {
            c->Client.Flags |= LinkFlags.InEnd;
        }

        return new Outcome(Next.Forward, have, backend);
    }

    /// <summary>
    /// Applies what actions have asked for on the client's connection. Returns false if the connection has failed.
    /// </summary>
    private bool Apply(Stream* c, RuleRun run)
    {
        _stage.ApplySettings(c, run);
        foreach (byte[] bytes in run.Hints)
        {
            CountOut(c, bytes.Length);
            fixed (byte* p = bytes)
            {
                if (!_wire.Send(&c->Client, p, bytes.Length))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private void Hold(Stream* c, StreamRules st)
    {
        _accounts.LogAccept(c);

        if (c->State != StreamState.Held)
        {
            c->State = StreamState.Held;
            c->StateSince = _shard.Now;
            c->Client.Mode = InMode.Head;
        }

        _deadlines.Arm(c);
        if (c->Client.Has(LinkFlags.ReadReady) && !st.IsParked)
        {
            _runQueue.Add(&c->Client);
        }
    }

    /// <summary>
    /// Upgrades a TCP stream to HTTP. The data received so far is the beginning of its first request. From here on, the
    /// frontend's HTTP rules and settings apply as if it had been an HTTP frontend, and each later request chooses its
    /// backend again.
    /// </summary>
    private Outcome Upgrade(Stream* c, StreamRules? st, int backend)
    {
        _accounts.LogAccept(c);
        c->Backend = -1;
        c->RequestAt = 0;
        if (_config.Binds[c->Bind].Protocol == "none")
        {
            return Outcome.Drop('P', 'R');
        }

        if (st is not null)
        {
            st.Upgraded = backend;
            st.Phase = RulePhase.None;
        }

        c->Flags = (c->Flags | StreamFlags.Http) & ~StreamFlags.InTransaction;
        c->State = StreamState.Request;
        c->Client.Mode = InMode.Head;
        c->IdleFrom = _shard.Now;
        c->StateSince = _shard.Now;
        c->Client.Set(LinkFlags.InFresh, c->Client.InLength > 0);
        _deadlines.Arm(c);
        if (c->Client.Has(LinkFlags.InFresh | LinkFlags.ReadReady))
        {
            _runQueue.Add(&c->Client);
        }

        return Next.Wait;
    }

    // tcp-response content.

    /// <summary>Whether the stream has rules or filters for the data that its server sends.</summary>
    public bool Inspects(Stream* c) => _streams.Of(c) is not null
        && (_config.Proxies[c->Backend].Rules is { ResponseContent.Length: > 0 }
            || _stage.Events.Has(c, RulePhase.ResponseContent));

    /// <summary>Called when a server whose first bytes are being inspected becomes readable.</summary>
    public Outcome ReadResponse(Stream* c, Link* s)
    {
        if (s->Has(LinkFlags.InFresh))
        {
            s->Flags &= ~LinkFlags.InFresh;
            if (RunResponse(c, s) is { Next: not Next.Wait } resumed)
            {
                return resumed;
            }
        }

        while (s->Has(LinkFlags.ReadReady) && !_streams.Of(c)!.IsParked)
        {
            int have = s->InLength;
            if (have > 0)
            {
                Buffer.MemoryCopy(s->In, _scratch, _work.ScratchSize, have);
            }

            nint r = _wire.Receive(s, _scratch + have, _work.HeadLimit - have);
            if (r > 0)
            {
                s->LastActivity = _shard.Now;
                CountOut(c, r);
                _wire.SaveIn(s, _scratch, have + (int)r);
            }
            else
            {
                Wire.NoteEnd(s, r);
                if (r is -EAGAIN or -EINTR)
                {
                    continue;
                }
            }

            var next = RunResponse(c, s);
            if (next.Next != Next.Wait)
            {
                return next;
            }
        }

        return Next.Wait;
    }

    /// <summary>
    /// Runs the rules on what the server sent so far; once they let it pass, it goes to the client and bytes go both
    /// ways.
    /// </summary>
    public Outcome RunResponse(Stream* c, Link* s)
    {
        var st = _streams.Of(c)!;
        var run = _streams.FillScope(c, st);
        run.Scope.CurrentProxy = c->Backend;
        run.Scope.IsResponse = true;
        run.Scope.ResponseBytes = s->In;
        run.Scope.ResponseLength = s->InLength;
        run.NothingMore = s->Has(LinkFlags.InEnd) || s->InLength >= _work.HeadLimit;
        run.Begin(run.Scope.Response, st);
        var result = _stage.RunResponse(c, run, st);
        if (run.Scope.ResponseBytes != s->In)
        {
            _wire.SaveIn(s, run.Scope.ResponseBytes, run.Scope.ResponseLength);
        }

        if (!Apply(c, run))
        {
            return Next.ClientGone;
        }

        switch (result)
        {
            case RuleResult.Wait:
                _deadlines.Arm(c);
                return Next.Wait;
            case RuleResult.Reject or RuleResult.SilentDrop:
                c->BackendCounters[(int)Counter.DeniedResponses]++;
                c->ServerCounters[(int)Counter.DeniedResponses]++;
                return Outcome.Drop('P', 'D', result == RuleResult.SilentDrop);
            case RuleResult.Continue when run.ClosesServer:
                s->Flags |= LinkFlags.InEnd | LinkFlags.OutEnd;
                break;
            case not RuleResult.Continue:
                _streams.Count(c, Counter.InternalErrors);
                return Outcome.Drop('I', 'D');
        }

        _sticks.StoreTcpResponse(c, run, st);
        s->Mode = InMode.Raw;
        int have = s->InLength;
        if (have > 0)
        {
            Buffer.MemoryCopy(s->In, _scratch, _work.ScratchSize, have);
            _wire.ReleaseIn(s);
            if (!_wire.Send(&c->Client, _scratch, have))
            {
                return Next.ClientGone;
            }
        }

        return Next.Relay;
    }
}
