namespace Buoy.Network.Floating;

/// <summary>
/// Spreads the work of many floating IPs or connections over iterations of the event loop, so that heartbeats, probes
/// and leases stay on time. While there is little to do, everything runs at once.
/// </summary>
public sealed class WorkSlices(IAddressClock clock)
{
    private const int SliceMs = 8;
    private readonly Queue<Action> _waiting = new();
    private long _spentMs;
    private int _depth;

    /// <summary>Whether this iteration of the event loop has used up its time slice.</summary>
    public bool IsSpent => _spentMs >= SliceMs;

    /// <summary>
    /// Runs the work now or, if the time slice is used up, in a later iteration after the work that is already queued.
    /// </summary>
    public void Run(Action work)
    {
        if (IsSpent)
        {
            _waiting.Enqueue(work);
        }
        else
        {
            Charge(work);
        }
    }

    /// <summary>Runs work that cannot wait, and counts its time against the slice.</summary>
    public void Charge(Action work)
    {
        long began = clock.Now;
        _depth++;
        try
        {
            work();
        }
        finally
        {
            _depth--;
            long ms = _depth == 0 ? clock.Now - began : 0;
            if (ms > 0)
            {
                if (_spentMs == 0)
                {
                    clock.After(0, Resume);
                }

                _spentMs += ms;
            }
        }
    }

    private void Resume()
    {
        _spentMs = 0;
        while (!IsSpent && _waiting.TryDequeue(out var work))
        {
            Charge(work);
        }
    }
}
