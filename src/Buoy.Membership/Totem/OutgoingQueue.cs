namespace Buoy.Membership.Totem;

/// <summary>Where the core takes new messages from when it holds the token.</summary>
public abstract class OutgoingQueue
{
    /// <summary>
    /// The approximate amount of queued data, in units of <see cref="TotemLimits.FlowUnit"/>. It is 0 if nothing is
    /// queued.
    /// </summary>
    public abstract int Count { get; }

    /// <summary>Takes the contents of the next message. Returns false if nothing is queued.</summary>
    public abstract bool TryTake(out byte[] contents, out bool safe);

    /// <summary>A regular configuration was installed; called before any message is originated on it.</summary>
    public virtual void OnInstalled()
    {
    }
}

/// <summary>A queue that sends each entry as one message, for tests and simple uses.</summary>
public sealed class SimpleOutgoingQueue : OutgoingQueue
{
    private readonly Queue<(byte[] Contents, bool Safe)> _queue = new();

    /// <inheritdoc/>
    public override int Count => _queue.Count;

    /// <summary>Queues a message. Call <see cref="TotemCore.OnMessageQueued"/> afterwards.</summary>
    public void Add(byte[] contents, bool safe = false) => _queue.Enqueue((contents, safe));

    /// <inheritdoc/>
    public override bool TryTake(out byte[] contents, out bool safe)
    {
        bool any = _queue.TryDequeue(out var entry);
        (contents, safe) = any ? entry : ([], false);
        return any;
    }
}
