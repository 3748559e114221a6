using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine;

/// <summary>Streams of this shard that wait for a server with room (manual, server "maxconn"), by backend.</summary>
internal sealed unsafe class ServerQueue(ShardContext shard, RuleStreams streams)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly Counters _counters = shard.Counters;
    private readonly int _id = shard.Id;
    private readonly RuleStreams _streams = streams;
    private readonly nint[] _first = new nint[shard.Config.Proxies.Count];
    private readonly nint[] _last = new nint[shard.Config.Proxies.Count];

    public void Join(Stream* c)
    {
        c->State = StreamState.Queued;
        c->StateSince = _shard.Now;
        var before = (Link*)_last[c->Backend];
        long order = OrderOf(c);
        while (before != null && order < OrderOf((Stream*)before))
        {
            before = before->ListPrevious;
        }

        c->Client.ListPrevious = before;
        c->Client.ListNext = before != null ? before->ListNext : (Link*)_first[c->Backend];
        if (before != null)
        {
            before->ListNext = &c->Client;
        }
        else
        {
            _first[c->Backend] = (nint)c;
        }

        if (c->Client.ListNext != null)
        {
            c->Client.ListNext->ListPrevious = &c->Client;
        }
        else
        {
            _last[c->Backend] = (nint)c;
        }

        ShowFirst(c->Backend);
        if (c->WaitsFor < 0)
        {
            _plane.Queues.CountForAny(c->Backend, 1);
        }
        else
        {
            Interlocked.Increment(ref _plane.ServerQueue(c->WaitsFor));
            var own = _counters.Block(_id, _counters.Server(c->WaitsFor));
            own[(int)Counter.QueueMax] = Math.Max(own[(int)Counter.QueueMax], ++own[(int)Counter.QueueCurrent]);
        }

        var b = c->BackendCounters;
        b[(int)Counter.QueueMax] = Math.Max(b[(int)Counter.QueueMax], ++b[(int)Counter.QueueCurrent]);
        Interlocked.Increment(ref _plane.Waiting[c->Backend]);
        c->QueuePosition = Volatile.Read(ref _plane.Served(c->Backend, c->WaitsFor));
    }

    /// <summary>By the priorities that rules set, then by time.</summary>
    private long OrderOf(Stream* c)
    {
        var st = _streams.Of(c);
        return QueueOrder.Of(st?.PriorityClass ?? 0, c->StateSince + (st?.PriorityOffset ?? 0));
    }

    private void ShowFirst(int backend)
    {
        var first = First(backend);
        _plane.Queues.Show(backend, _id, first == null ? null : OrderOf(first));
    }

    public void Leave(Stream* c, bool served = false)
    {
        ref int all = ref _plane.Served(c->Backend, c->WaitsFor);
        c->QueuePosition = (served ? Interlocked.Increment(ref all) : Volatile.Read(ref all) + 1) - c->QueuePosition;
        if (c->Client.ListPrevious != null)
        {
            c->Client.ListPrevious->ListNext = c->Client.ListNext;
        }
        else
        {
            _first[c->Backend] = (nint)c->Client.ListNext;
        }

        if (c->Client.ListNext != null)
        {
            c->Client.ListNext->ListPrevious = c->Client.ListPrevious;
        }
        else
        {
            _last[c->Backend] = (nint)c->Client.ListPrevious;
        }

        c->Client.ListNext = c->Client.ListPrevious = null;
        ShowFirst(c->Backend);
        if (c->WaitsFor < 0)
        {
            _plane.Queues.CountForAny(c->Backend, -1);
        }
        else
        {
            Interlocked.Decrement(ref _plane.ServerQueue(c->WaitsFor));
            _counters.Block(_id, _counters.Server(c->WaitsFor))[(int)Counter.QueueCurrent]--;
        }

        c->BackendCounters[(int)Counter.QueueCurrent]--;
        Interlocked.Decrement(ref _plane.Waiting[c->Backend]);
        c->State = StreamState.Connecting;
    }

    /// <summary>Who waits longest, or matters most.</summary>
    public Stream* First(int backend) => (Stream*)_first[backend];

    /// <summary>Who is behind it; null = nobody.</summary>
    public static Stream* Behind(Stream* c) => (Stream*)c->Client.ListNext;
}
