namespace Buoy.Agents.Operations;

/// <summary>
/// Decides which operation runs next, and when a recurring one runs again. A resource's operations run one at a time,
/// in the order of their requests; different resources run concurrently. The caller supplies the time and runs the
/// operations.
/// </summary>
internal sealed class OperationQueues
{
    /// <summary>An interval of at least this length is shortened by up to a tenth the first time.</summary>
    private const int MinSplayedMs = 10_000, SplayPart = 10;

    private readonly Dictionary<string, ResourceQueue> _queues = [];

    /// <summary>The queues that may have an operation to start.</summary>
    private readonly Queue<ResourceQueue> _ready = new();

    private readonly PriorityQueue<Operation, (long At, long Order)> _later = new();
    private long _order;

    private sealed class ResourceQueue(string id)
    {
        public string Id { get; } = id;

        public Queue<Operation> Waiting { get; } = new();

        public Operation? Current { get; set; }

        /// <summary>The number of its operations that are not due yet.</summary>
        public int Later { get; set; }

        public Dictionary<(string Task, long Interval), Operation> Recurring { get; } = [];
    }

    /// <summary>When the next postponed operation is due, or null if there is none.</summary>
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

    /// <summary>Whether a non-recurring operation is running.</summary>
    public bool IsBusy => _queues.Values.Any(static q => q.Current is { Request.IntervalMs: 0 });

    /// <summary>Adds an operation. The caller has already cancelled any identical recurring one.</summary>
    /// <param name="delayMs">The delay before its first run.</param>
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

    /// <summary>
    /// Returns the next operation to start, or null if there is none. It is its resource's current operation until
    /// <see cref="End"/>.
    /// </summary>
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
                queue.Current = next;
                return next;
            }

            _ready.Dequeue();
            if (queue is { Current: null, Waiting.Count: 0, Recurring.Count: 0, Later: 0 }
                && _queues.GetValueOrDefault(queue.Id) == queue)
            {
                // Remove idle queues. Alerts and fencing actions get their own queues, which would otherwise
                // accumulate.
                _ = _queues.Remove(queue.Id);
            }
        }

        return null;
    }

    /// <summary>Whether this is the operation that its resource's queue is waiting for.</summary>
    public bool IsCurrent(Operation operation) =>
        _queues.TryGetValue(operation.Request.ResourceId, out var queue) && queue.Current == operation;

    /// <summary>
    /// Called when the current operation has finished. The next one may start, and a recurring one is scheduled again.
    /// </summary>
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
    /// Makes a resource's queue wait for an operation that a previous daemon started. Returns false if it already waits
    /// for another.
    /// </summary>
    public bool Occupy(Operation leftover)
    {
        var queue = Of(leftover.Request.ResourceId);
        queue.Current ??= leftover;
        return queue.Current == leftover;
    }

    /// <summary>
    /// Cancels a recurring operation and returns it, or returns null if there is none. The caller must abort it if it
    /// is running.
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

    /// <summary>Cancels all operations. Returns the running ones, which the caller must abort.</summary>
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
            queue = new ResourceQueue(resource);
            _queues[resource] = queue;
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
    /// Returns the time until the next run, which is normally one interval. An operation that began at a set time
    /// (interval-origin) keeps to multiples of its interval from there. A long interval is shortened the first time by
    /// a hash of the resource's name, to spread out the monitors of resources that started together.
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
