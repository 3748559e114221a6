using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// The streams of this shard that wait for a free server slot (manual, server "maxconn"), in one queue per backend.
/// </summary>
internal sealed unsafe class ServerQueue(ShardContext shard, RuleStreams streams)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly Counters _counters = shard.Counters;
    private readonly int _id = shard.Id;
    private readonly RuleStreams _streams = streams;
    private readonly nint[] _first = new nint[shard.Config.Proxies.Count];
    private readonly nint[] _last = new nint[shard.Config.Proxies.Count];
    private readonly LinkedList<SideRequest>?[] _sides = new LinkedList<SideRequest>?[shard.Config.Proxies.Count];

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

        Count(c->Backend, c->WaitsFor, 1);
        c->QueuePosition = Volatile.Read(ref _plane.Served(c->Backend, c->WaitsFor));
    }

    /// <summary>Returns the stream's sort key: first the priorities that rules set, then the time of arrival.</summary>
    private long OrderOf(Stream* c)
    {
        var st = _streams.Of(c);
        return QueueOrder.Of(st?.PriorityClass ?? 0, c->StateSince + (st?.PriorityOffset ?? 0));
    }

    public void Join(SideRequest request, int waitsFor)
    {
        request.Wait = (QueueOrder.Of(0, _shard.Now), waitsFor);
        (_sides[request.Backend] ??= []).AddLast(request.Entry);
        Count(request.Backend, waitsFor, 1);
    }

    /// <summary>Removes the request from its queue. Does nothing if it is not queued.</summary>
    public void Leave(SideRequest request)
    {
        if (request.Entry.List is { } list)
        {
            list.Remove(request.Entry);
            Count(request.Backend, request.Wait.WaitsFor, -1);
        }
    }

    public SideRequest? FirstSide(int backend) => _sides[backend]?.First?.Value;

    /// <summary>Whether the request is served before the stream, which may be null.</summary>
    public bool IsBefore(SideRequest request, Stream* c) => c == null || request.Wait.Order < OrderOf(c);

    /// <summary>Publishes to the other shards and the statistics that an entry has joined or left the queue.</summary>
    private void Count(int backend, int waitsFor, int change)
    {
        var first = First(backend);
        long? firstOrder = null;
        if (FirstSide(backend) is { } side && IsBefore(side, first))
        {
            firstOrder = side.Wait.Order;
        }
        else if (first != null)
        {
            firstOrder = OrderOf(first);
        }

        _plane.Queues.Show(backend, _id, firstOrder);
        if (waitsFor < 0)
        {
            _plane.Queues.CountForAny(backend, change);
        }
        else
        {
            Interlocked.Add(ref _plane.ServerQueue(waitsFor), change);
            CountAt(_counters.Server(waitsFor), change);
        }

        CountAt(_counters.Backend(backend), change);
        Interlocked.Add(ref _plane.Waiting[backend], change);
    }

    private void CountAt(int entity, int change)
    {
        var own = _counters.Block(_id, entity);
        own[(int)Counter.QueueCurrent] += change;
        own[(int)Counter.QueueMax] = Math.Max(own[(int)Counter.QueueMax], own[(int)Counter.QueueCurrent]);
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
        Count(c->Backend, c->WaitsFor, -1);
        c->State = StreamState.Connecting;
    }

    /// <summary>
    /// Returns the first stream of the queue: the one with the highest priority that has waited longest.
    /// </summary>
    public Stream* First(int backend) => (Stream*)_first[backend];

    /// <summary>Returns the next stream in the queue, or null.</summary>
    public static Stream* Behind(Stream* c) => (Stream*)c->Client.ListNext;
}
