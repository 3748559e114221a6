namespace Buoy.Balancer.Engine.Io;

/// <summary>Connections that used up their share of an event loop iteration and have more to do, in order.</summary>
internal sealed unsafe class RunQueue
{
    private List<nint> _waiting = [];
    private List<nint> _running = [];

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>
    /// Puts a connection behind the others that still have work in this event loop iteration or the next.
    /// </summary>
    public void Add(Link* c)
    {
        if (c->Has(LinkFlags.InRunQueue))
        {
            return;
        }

        c->Flags |= LinkFlags.InRunQueue;
        _waiting.Add((nint)c);
    }

    /// <summary>
    /// Takes all waiting connections. One that is added again while they run waits for the next event loop iteration.
    /// </summary>
    public List<nint> TakeAll()
    {
        (_waiting, _running) = (_running, _waiting);
        _waiting.Clear();
        return _running;
    }

    /// <summary>Removes a connection whose memory is about to be reused.</summary>
    public void Forget(Link* c)
    {
        if (c->Has(LinkFlags.InRunQueue))
        {
            _waiting.Remove((nint)c);
        }
    }
}
