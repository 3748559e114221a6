namespace Buoy.Agents.Operations;

/// <summary>
/// What runs next, and when a recurring operation runs again: one operation of a resource at a time, in the order they
/// were asked for; resources side by side. It is told the time, and whoever has it carries out what it says.
/// </summary>
internal sealed class OperationQueues
{
    /// <summary>From this interval on the first one is shorter, by up to a tenth.</summary>
    private const int MinSplayedMs = 10_000, SplayPart = 10;

    private readonly Dictionary<string, ResourceQueue> _queues = [];

    /// <summary>Those that may have something to begin.</summary>
    private readonly Queue<ResourceQueue> _ready = new();

    private readonly PriorityQueue<Operation, (long At, long Order)> _later = new();
    private long _order;

    private sealed class ResourceQueue(string id)
    {
        public string Id { get; } = id;

        public Queue<Operation> Waiting { get; } = new();

        public Operation? Current { get; set; }

        /// <summary>Operations whose time has not come.</summary>
        public int Later { get; set; }

        public Dictionary<(string Task, long Interval), Operation> Recurring { get; } = [];
    }

    /// <summary>When the next operation's time comes; null: none waits for it.</summary>
    public long? NextAt
    {
        get
        {
            while (_later.TryPeek(out var operation, out var key))
            {
                if (operation.IsLater)
                {
                    return key.At;
                }

                _later.Dequeue();
            }

            return null;
        }
    }

    /// <summary>Something that runs once is being done.</summary>
    public bool IsBusy => _queues.Values.Any(static q => q.Current is { Request.IntervalMs: 0 });

    /// <summary>An operation is asked for; the same recurring one before it was cancelled.</summary>
    /// <param name="delayMs">Its first run comes so much later.</param>
    public void Add(Operation operation, long delayMs, long now)
    {
        var queue = Of(operation.Request.ResourceId);
        if (operation.Request.IntervalMs > 0)
        {
            queue.Recurring[(operation.Request.Task, operation.Request.IntervalMs)] = operation;
        }

        if (delayMs > 0)
        {
            operation.IsDelayed = true;
            Postpone(queue, operation, now + delayMs);
        }
        else
        {
            Enqueue(queue, operation, now);
        }
    }

    /// <summary>What is to begin now; null: nothing more. It is current until <see cref="End"/>.</summary>
    public Operation? Begin(long now)
    {
        while (NextAt <= now)
        {
            var operation = _later.Dequeue();
            var queue = _queues[operation.Request.ResourceId];
            operation.IsLater = false;
            queue.Later--;
            if (operation.IsDelayed)
            {
                operation.IsDelayed = false;
                operation.Origin = operation.Request.IntervalMs > 0 ? now : null;
            }

            Enqueue(queue, operation, now);
        }

        while (_ready.TryPeek(out var queue))
        {
            if (queue.Current is null && queue.Waiting.TryDequeue(out var next))
            {
                if (next.Cancelled)
                {
                    continue;
                }

                next.QueueMs = Math.Max(0, now - next.QueuedAt);
                return queue.Current = next;
            }

            _ready.Dequeue();
            if (queue is { Current: null, Waiting.Count: 0, Recurring.Count: 0, Later: 0 }
                && _queues.GetValueOrDefault(queue.Id) == queue)
            {
                // Alerts and fencings have queues of their own, which would else become ever more.
                _ = _queues.Remove(queue.Id);
            }
        }

        return null;
    }

    /// <summary>It is the one that its resource's queue waits for.</summary>
    public bool IsCurrent(Operation operation) =>
        _queues.TryGetValue(operation.Request.ResourceId, out var queue) && queue.Current == operation;

    /// <summary>The current operation has ended: the next may begin, and a recurring one comes again.</summary>
    public void End(Operation operation, long now)
    {
        var queue = _queues[operation.Request.ResourceId];
        queue.Current = null;
        _ready.Enqueue(queue);
        if (operation is { Cancelled: false, Request.IntervalMs: > 0 })
        {
            Postpone(queue, operation, now + UntilNext(operation, now));
        }
    }

    /// <summary>
    /// A resource's queue waits for something that a daemon before this one began; false: it waits for another already.
    /// </summary>
    public bool Occupy(Operation leftover)
    {
        var queue = Of(leftover.Request.ResourceId);
        queue.Current ??= leftover;
        return queue.Current == leftover;
    }

    /// <summary>
    /// Ends a recurring operation. Null: there is none. Where it runs just now it is to be aborted.
    /// </summary>
    public Operation? Cancel(string resource, string task, long intervalMs)
    {
        if (!_queues.TryGetValue(resource, out var queue)
            || !queue.Recurring.Remove((task, intervalMs), out var operation))
        {
            return null;
        }

        operation.Cancelled = true;
        if (operation.IsLater)
        {
            operation.IsLater = false;
            queue.Later--;
        }

        _ready.Enqueue(queue);
        return operation;
    }

    /// <summary>A resource's recurring operations.</summary>
    public IReadOnlyList<Operation> Recurring(string resource)
    {
        if (!_queues.TryGetValue(resource, out var queue))
        {
            return [];
        }

        return [.. queue.Recurring.Values];
    }

    /// <summary>Ends everything; what runs now is to be aborted.</summary>
    public IReadOnlyList<Operation> Clear()
    {
        Operation[] running = [.. _queues.Values.Select(static q => q.Current).OfType<Operation>()];
        foreach (var queue in _queues.Values)
        {
            queue.Waiting.Clear();
            foreach (var operation in queue.Recurring.Values)
            {
                operation.Cancelled = true;
                operation.IsLater = false;
            }
        }

        return running;
    }

    private ResourceQueue Of(string resource)
    {
        if (!_queues.TryGetValue(resource, out var queue))
        {
            _queues[resource] = queue = new ResourceQueue(resource);
        }

        return queue;
    }

    private void Enqueue(ResourceQueue queue, Operation operation, long now)
    {
        operation.QueuedAt = now;
        queue.Waiting.Enqueue(operation);
        _ready.Enqueue(queue);
    }

    private void Postpone(ResourceQueue queue, Operation operation, long at)
    {
        operation.IsLater = true;
        queue.Later++;
        _later.Enqueue(operation, (at, _order++));
    }

    /// <summary>
    /// An interval after each end. One that began at a time of its own (interval-origin) keeps to multiples of its
    /// interval from there. The first interval of long ones is a little shorter, by the resource's name: monitors of
    /// resources that started together do not stay together.
    /// </summary>
    private static long UntilNext(Operation operation, long now)
    {
        long interval = operation.Request.IntervalMs;
        if (operation.Origin is { } origin)
        {
            return interval - ((now - origin) % interval);
        }

        if (operation.Repeated || interval < MinSplayedMs)
        {
            return interval;
        }

        operation.Repeated = true;
        uint hash = 2166136261;
        foreach (char c in operation.Request.ResourceId)
        {
            hash = (hash ^ c) * 16777619;
        }

        return interval - (hash % (interval / SplayPart));
    }
}
