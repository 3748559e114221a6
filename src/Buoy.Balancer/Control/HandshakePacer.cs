using Buoy.Linux;

namespace Buoy.Balancer.Control;

/// <summary>
/// Keeps the TLS handshakes of health checks from filling the control loop. Each takes milliseconds, so a turn does
/// only a few. While some are left over no new check begins: its time-out would run while it waits for this thread.
/// </summary>
internal sealed class HandshakePacer(EventLoop loop)
{
    private const int MicrosPerTurn = 4000, BeginsPerTurn = 4;

    private readonly Queue<Action> _due = new(), _urgent = new();

    /// <summary>When this turn's first handshake began, in microseconds.</summary>
    private long? _busySince;
    private bool _isBehind, _isScheduled;

    /// <summary>Begins a check when the loop has time for it, and in the order of these calls.</summary>
    /// <param name="isUrgent">It goes ahead of the others.</param>
    public void Admit(Action begin, bool isUrgent = false)
    {
        (isUrgent ? _urgent : _due).Enqueue(begin);
        AwaitEndOfTurn();
    }

    /// <summary>False: the socket stays ready, so the next turn reports it again.</summary>
    public bool MayGoOn()
    {
        AwaitEndOfTurn();
        long now = EventLoop.NowMicros;
        _busySince ??= now;
        _isBehind = now - _busySince >= MicrosPerTurn;
        return !_isBehind;
    }

    private void AwaitEndOfTurn()
    {
        if (!_isScheduled)
        {
            _isScheduled = true;
            loop.Schedule(0, EndTurn);
        }
    }

    private void EndTurn()
    {
        int begins = _isBehind ? 0 : BeginsPerTurn;
        _busySince = null;
        _isBehind = false;
        _isScheduled = false;
        if (_urgent.Count + _due.Count > begins)
        {
            AwaitEndOfTurn();
        }

        while (begins-- > 0 && (_urgent.TryDequeue(out var begin) || _due.TryDequeue(out begin)))
        {
            begin();
        }
    }
}
