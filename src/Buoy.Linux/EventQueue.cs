namespace Buoy.Linux;

/// <summary>
/// Feeds events to a state machine one at a time. If carrying out an effect causes another event, that event waits
/// until all effects of the first are done. Not thread-safe.
/// </summary>
/// <param name="handle">Passes an event to the state machine, and carries out the resulting effects.</param>
public sealed class EventQueue<T>(Action<T> handle)
{
    private readonly Queue<T> _events = new();
    private bool _handling;

    /// <summary>Whether the queue has stopped handling events.</summary>
    public bool Ended { get; private set; }

    /// <summary>
    /// Handles an event and any that it causes. Returns false if nothing was handled, either because an outer call will
    /// do it or because the queue has <see cref="Ended"/>.
    /// </summary>
    public bool Feed(T e)
    {
        _events.Enqueue(e);
        if (_handling || Ended)
        {
            return false;
        }

        _handling = true;
        try
        {
            while (!Ended && _events.TryDequeue(out var next))
            {
                handle(next);
            }
        }
        finally
        {
            _handling = false;
        }

        return true;
    }

    /// <summary>Stops handling events. If one is being handled, its effects are still carried out.</summary>
    public void End() => Ended = true;
}
