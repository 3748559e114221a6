using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>
/// Computes when a stream times out. The client's entry in the timer wheel represents the whole stream. The deadline is
/// computed from the state and the last activity when that entry fires, so that traffic costs no timer operations.
/// differences.md, "Which timer runs when" has the table that <see cref="Of"/> follows.
/// </summary>
internal sealed unsafe class Deadlines
{
    private readonly ShardContext _shard;
    private readonly BalancerConfig _config;
    private readonly RuleStreams _streams;
    private readonly TimerWheel _wheel;

    public const long Never = long.MaxValue;

    /// <summary>How long (ms) a client may keep its side open after our last byte if no timeout is set.</summary>
    private const int LingerDefault = 10_000;

    /// <summary>How long (ms) an idle HTTP/2 client may take to read that its connection is being closed.</summary>
    private const int FarewellMs = 1000;

    /// <summary>The longest pause (ms) before the handover of a stream that was busy is tried again.</summary>
    private const int LeaveAgainMs = 1000;

    /// <summary>
    /// The pause (ms) between two connection attempts, capped by the connect timeout (manual, "retries").
    /// </summary>
    private const int RetryDelay = 1000;

    /// <summary>
    /// The interval (ms) at which a send queue is polled, because no event signals that it has become empty.
    /// </summary>
    private const int SendQueueMs = 1000;

    /// <summary>The interval (ms) at which a connect from a floating IP is checked.</summary>
    private const int SourceMs = 50;

    /// <summary>The interval (ms) at which a server that has not responded to a TLS ClientHello is checked.</summary>
    public const int HelloMs = 500;

    public Deadlines(ShardContext shard, RuleStreams streams, TimerWheel wheel)
    {
        _shard = shard;
        _config = shard.Config;
        _streams = streams;
        _wheel = wheel;
    }

    private static long After(long from, int? timeout) => timeout is int t ? from + t : Never;

    /// <summary>Whether the stream still holds its TLS ClientHello, because the server has sent nothing yet.</summary>
    public static bool AwaitsHello(Stream* c) =>
        !c->Has(StreamFlags.Http) && c->State == StreamState.Joined && c->BytesOut == 0 && c->HoldLength > 0;

    public void Arm(Stream* c)
    {
        long due = NextCheck(c, Of(c, out _));
        if (due != Never)
        {
            _wheel.FileNoLaterThan(&c->Client, due);
        }
    }

    /// <summary>Schedules the stream's timer again after it fired before the deadline.</summary>
    public void File(Stream* c, long due)
    {
        due = NextCheck(c, due);
        if (due != Never)
        {
            _wheel.FileNoLaterThan(&c->Client, due);
        }
        else
        {
            // This state has no deadline. A later state arms the timer itself.
            _wheel.Remove(&c->Client);
        }
    }

    /// <summary>
    /// Returns the time at which the timer must fire next. Traffic changes which side is waited for without updating
    /// the timer wheel, so the timer fires after the shorter of the two timeouts.
    /// </summary>
    private long NextCheck(Stream* c, long due)
    {
        if (c->State != StreamState.Joined)
        {
            if (c->Has(StreamFlags.MayLeave) && c->State == StreamState.Connecting)
            {
                return Math.Min(due, _shard.Now + SourceMs);
            }

            return due;
        }

        if (AwaitsHello(c))
        {
            due = Math.Min(due, _shard.Now + HelloMs);
        }

        int? client = ClientTimeout(c);
        int? server = _streams.Of(c)?.ServerTimeout ?? _config.Proxies[c->Backend].Timeouts.Server;
        due = Math.Min(due, Math.Min(After(_shard.Now, client), After(_shard.Now, server)));
        if (_streams.Of(c) is { } st)
        {
            due = Math.Min(due, Math.Min(st.RequestFilters?.RetryAt ?? Never, st.ResponseFilters?.RetryAt ?? Never));
        }

        if (!c->Has(StreamFlags.MayLeave))
        {
            return due;
        }

        // A stream that could not be handed over so far is checked less and less often.
        long again = _shard.Now + Math.Min((_shard.Now - c->StateSince) / 4, LeaveAgainMs) + 1;
        return Math.Min(due, Math.Max(again, SpliceSources.DueOf(c)));
    }

    public static int RetryPause(int? connectTimeout) => Math.Min(RetryDelay, connectTimeout ?? RetryDelay);

    private int? ClientTimeout(Stream* c) =>
        _streams.Of(c)?.ClientTimeout ?? _config.Proxies[c->Frontend].Timeouts.Client;

    /// <summary>In these states the last bytes of a response may still wait, although its exchange is over.</summary>
    private static bool MayHaveTail(Stream* c) =>
        c->State is StreamState.Request or StreamState.Carrier or StreamState.Closing;

    /// <summary>
    /// Records that bytes of an earlier response were sent at that time, so the client was not idle before it.
    /// </summary>
    public static void NoteProgress(Stream* c, long at)
    {
        c->Client.LastActivity = Math.Max(c->Client.LastActivity, at);
        if (c->State == StreamState.Request)
        {
            c->StateSince = Math.Max(c->StateSince, at);
        }
        else if (c->State == StreamState.Carrier && c->IdleFrom > 0)
        {
            c->IdleFrom = Math.Max(c->IdleFrom, at);
        }
    }

    /// <summary>
    /// As <see cref="Of"/>, for a timer that has fired. A client is not idle while the kernel has bytes for it either:
    /// after a close, anything that it sends, such as a WINDOW_UPDATE, would reset the connection and discard them.
    /// </summary>
    public long AtTimer(Stream* c, out bool server)
    {
        long due = Of(c, out server);
        if (due > _shard.Now)
        {
            return due;
        }

        if (c->State is StreamState.Joined or StreamState.Local)
        {
            // A socket becomes writable when a third of its buffer is free. A slow reader may need longer for that
            // than its time-out. The progress of an HTTP/2 connection counts for a client's stream that waits for it.
            if (!c->Client.Has(LinkFlags.Stream) || c->Client.OutLength > 0)
            {
                c->Client.LastActivity = Math.Max(c->Client.LastActivity, LastTaken(&c->Client) ?? 0);
            }

            if (c->State == StreamState.Joined && !c->ServerLink->Has(LinkFlags.Stream))
            {
                c->ServerLink->LastActivity = Math.Max(c->ServerLink->LastActivity, LastTaken(c->ServerLink) ?? 0);
            }

            return Of(c, out server);
        }

        if (!MayHaveTail(c) || c->Client.Has(LinkFlags.Stream) || LastTaken(&c->Client) is not { } progress)
        {
            return due;
        }

        NoteProgress(c, progress);
        return Math.Min(After(progress, ClientTimeout(c)), _shard.Now + SendQueueMs);
    }

    /// <summary>When the peer last took bytes from the kernel's send queue; null if that is empty.</summary>
    private long? LastTaken(Link* link)
    {
        int fin = link->Has(LinkFlags.OutEnd) ? 1 : 0;
        if (link->Has(LinkFlags.Error) || TcpSequenceState.Unacknowledged(link->Fd) <= fin
            || !TcpSequenceState.Info(link->Fd, out var info))
        {
            return null;
        }

        // A peer that does not read is sent no data, and one that is gone acknowledges none.
        return _shard.Now - Math.Max(info.SinceDataSent, info.SinceAckReceived);
    }

    /// <summary>
    /// Called when one side of a tunnel has timed out. Returns true if that side was only idle and the other side has a
    /// longer timeout, within which it may still send.
    /// </summary>
    public bool IsOneSided(Stream* c, bool server)
    {
        var terms = SettingsOf(c);
        var (silent, other) = server ? (terms.Server, terms.Client) : (terms.Client, terms.Server);
        if (!IsOpenAndEmpty(&c->Client) || !IsOpenAndEmpty(c->ServerLink))
        {
            return false;
        }

        if (!server && _config.Proxies[c->Frontend].NoLinger)
        {
            return false;
        }

        return other.TimeoutMs == 0 || other.TimeoutMs > silent.TimeoutMs;

        static bool IsOpenAndEmpty(Link* side) => side->Mode == InMode.Raw && side->OutLength == 0
            && side->PipeBytes == 0 && !side->Has(LinkFlags.InEnd | LinkFlags.OutEnd);
    }

    /// <summary>Returns the client's and the server's timeouts for a stream that only forwards bytes.</summary>
    public (Splice.SplicePeerSettings Client, Splice.SplicePeerSettings Server) SettingsOf(Stream* c)
    {
        var frontend = _config.Proxies[c->Frontend].Timeouts;
        var backend = _config.Proxies[c->Backend].Timeouts;
        var ruled = _streams.Of(c);
        int? tunnel = ruled?.TunnelTimeout ?? backend.Tunnel;
        return (Of(tunnel ?? ruled?.ClientTimeout ?? frontend.Client, frontend.ClientFin),
            Of(tunnel ?? ruled?.ServerTimeout ?? backend.Server, backend.ServerFin));

        static Splice.SplicePeerSettings Of(int? open, int? halfClosed) =>
            new((uint)(open ?? 0), (uint)(halfClosed ?? 0));
    }

    /// <summary>Returns the time at which the stream times out, and whether that is the server's timeout.</summary>
    public long Of(Stream* c, out bool server)
    {
        server = false;
        var client = _config.Proxies[c->Frontend].Timeouts;
        var backend = c->Backend >= 0 ? _config.Proxies[c->Backend].Timeouts : client;
        if (_streams.Of(c)?.ClientTimeout is { } set)
        {
            client = client with { Client = set };
        }

        if (_streams.Of(c) is { } ruled && (ruled.ServerTimeout ?? ruled.TunnelTimeout) is not null)
        {
            backend = backend with
            {
                Server = ruled.ServerTimeout ?? backend.Server, Tunnel = ruled.TunnelTimeout ?? backend.Tunnel,
            };
        }

        switch (c->State)
        {
            case var _ when c->Client.OutLength > 0 && MayHaveTail(c):
                return After(c->Client.LastActivity, client.Client);
            case StreamState.Request when c->Has(StreamFlags.NotFirst) && c->Client.InLength == 0:
                return OfKeptClient(c, client);
            case StreamState.Request:
                if (client.HttpRequest is { } whole)
                {
                    return c->StateSince + whole;
                }

                return After(Math.Max(c->StateSince, c->Client.LastActivity), client.Client);
            case StreamState.Handshake:
                return After(c->StateSince, client.ClientHandshake ?? client.Client);
            case StreamState.Carrier:
                return OfMultiplexed(c, client);
            case StreamState.Queued:
                return After(c->StateSince, _streams.Of(c)?.QueueTimeout ?? backend.Queue ?? backend.Connect);
            case StreamState.Connecting:
                return After(c->StateSince, _streams.Of(c)?.ConnectTimeout ?? backend.Connect);
            case StreamState.RetryWait:
                return c->StateSince + RetryPause(_streams.Of(c)?.ConnectTimeout ?? backend.Connect);
            case StreamState.SourceWait:
                return c->StateSince + 1;
            case StreamState.Held:
                return _streams.Of(c)!.WaitUntil;
            case StreamState.Closing:
                return c->Client.LastActivity + Math.Min(client.ClientFin ?? client.Client
                    ?? LingerDefault, LingerDefault);
            case StreamState.Joined when _streams.Of(c) is { IsWaiting: true, WaitUntil: var until }:
                return Math.Min(until, c->Has(StreamFlags.Http) ? OfHttp(c, client, backend, out server)
                    : OfTunnel(c, client, backend, out server));
            case StreamState.Joined when c->Has(StreamFlags.Http) && !c->Has(StreamFlags.Tunnel):
                return OfHttp(c, client, backend, out server);
            case StreamState.Joined:
                return OfTunnel(c, client, backend, out server);
            case StreamState.Local:
                if (c->Client.OutLength > 0 || c->Client.Mode == InMode.Collect)
                {
                    return After(c->Client.LastActivity, client.Client);
                }

                return Never;
            default:
                return Never;
        }
    }

    private static long OfKeptClient(Stream* c, TimeoutsConfig client)
    {
        long due = After(c->StateSince, client.HttpKeepAlive ?? client.HttpRequest ?? client.Client);
        if (!c->Client.Has(LinkFlags.CloseAfter))
        {
            return due;
        }

        long idleSince = Math.Max(c->StateSince, c->Client.LastActivity);
        return Math.Min(due, idleSince + DrainingClients.MaxIdleMs);
    }

    /// <summary>
    /// Returns the idle deadline of an HTTP/2 connection. While it has streams, only their own deadlines apply.
    /// </summary>
    private static long OfMultiplexed(Stream* c, TimeoutsConfig client)
    {
        int? idle = client.HttpRequest ?? client.Client;
        if (c->Client.Has(LinkFlags.CloseAfter))
        {
            idle = FarewellMs;
        }
        else if (c->Has(StreamFlags.NotFirst))
        {
            idle = client.HttpKeepAlive ?? idle;
        }

        return c->IdleFrom > 0 ? After(c->IdleFrom, idle) : Never;
    }

    private static long OfTunnel(Stream* c, TimeoutsConfig client, TimeoutsConfig backend, out bool server)
    {
        var s = c->ServerLink;
        bool toServer = s->OutLength > 0 || c->Client.PipeBytes > 0;
        bool toClient = c->Client.OutLength > 0 || s->PipeBytes > 0;
        long clientDue = SideDue(
            &c->Client, takes: toClient, speaks: !toServer, backend.Tunnel ?? client.Client, client.ClientFin);

        // As in HAProxy, server-fin does not cut what a server still sends on an upgraded connection.
        int? serverFin = c->Has(StreamFlags.Http) ? null : backend.ServerFin;
        long serverDue = SideDue(s, takes: toServer, speaks: !toClient, backend.Tunnel ?? backend.Server, serverFin);
        server = serverDue < clientDue;
        return Math.Min(clientDue, serverDue);
    }

    /// <summary>
    /// A side's timeout runs only while it is expected to receive pending bytes or to send. A side that is not being
    /// read, because the other side is slow, does not time out.
    /// </summary>
    private static long SideDue(Link* side, bool takes, bool speaks, int? timeout, int? halfClosed)
    {
        if (takes)
        {
            return After(side->LastActivity, timeout);
        }

        if (speaks && !side->Has(LinkFlags.InEnd))
        {
            return After(side->LastActivity, side->Has(LinkFlags.OutEnd) ? halfClosed ?? timeout : timeout);
        }

        return Never;
    }

    private static long OfHttp(Stream* c, TimeoutsConfig client, TimeoutsConfig backend, out bool server)
    {
        var s = c->ServerLink;
        bool toServer = s->OutLength > 0 || c->Client.PipeBytes > 0;
        bool toClient = c->Client.OutLength > 0 || s->PipeBytes > 0;
        bool requestDone = c->Client.Mode != InMode.Body;

        // The server's timeout does not run while the request is incomplete: an upload may pause, and a two-way stream
        // may be idle.
        server = !toClient && (toServer || requestDone);
        if (server)
        {
            return After(s->LastActivity, backend.Server);
        }

        return After(c->Client.LastActivity, client.Client);
    }
}
