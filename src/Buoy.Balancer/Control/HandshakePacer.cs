using Buoy.Linux;

namespace Buoy.Balancer.Control;

/// <summary>
/// Keeps the TLS handshakes of health checks from saturating the control loop. Each takes milliseconds, so one loop
/// iteration does only a few. While some are pending no new check starts, because its timeout would run while it waits
/// for this thread.
/// </summary>
internal sealed class HandshakePacer(EventLoop loop)
{
    private const int MicrosPerTurn = 4000, BeginsPerTurn = 4;

    private readonly Queue<Action> _due = new(), _urgent = new();

    /// <summary>When the first handshake of this loop iteration began, in microseconds.</summary>
    private long? _busySince;
    private bool _isBehind, _isScheduled;

    /// <summary>Begins a check when the loop has time for it, and in the order of these calls.</summary>
    /// <param name="isUrgent">Whether it starts before the checks that are not urgent.</param>
    public void Admit(Action begin, bool isUrgent = false)
    {
        (isUrgent ? _urgent : _due).Enqueue(begin);
        AwaitEndOfTurn();
    }

    /// <summary>
    /// Returns whether a handshake may continue in this loop iteration. If not, its socket stays ready and is reported
    /// again in the next one.
    /// </summary>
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
