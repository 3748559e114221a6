using Buoy.Linux;

namespace Buoy.Agents.Systemd;

/// <summary>
/// Repeats a query while its result reveals nothing about the unit, until the operation's timeout. The last result is
/// then reported.
/// </summary>
/// <param name="query">Starts one query with the given timeout in milliseconds.</param>
internal sealed class RepeatedQuery(
    EventLoop loop, int timeoutMs, Func<int, Action<Outcome>, IRunningOperation?> query, Action<Outcome> end)
    : IRunningOperation
{
    private const int PauseMs = 200;
    private readonly long _until = EventLoop.Now + timeoutMs;
    private IRunningOperation? _running;
    private EventLoop.LoopTimer? _pause;
    private bool _isAborted, _hasEnded;

    /// <summary>Returns null if the operation has already finished.</summary>
    public IRunningOperation? Start()
    {
        Ask();
        return _hasEnded ? null : this;
    }

    public void Abort()
    {
        _isAborted = true;
        if (_pause is { } pause)
        {
            _pause = null;
            pause.Cancel();
            loop.Post(() => end(new Outcome(Ocf.Error, "", OperationStatus.Cancelled)));
        }
        else
        {
            _running?.Abort();
        }
    }

    private void Ask()
    {
        _pause = null;
        _running = query((int)Math.Max(1, _until - EventLoop.Now), OnResult);
    }

    private void OnResult(Outcome outcome)
    {
        _running = null;
        bool isUndecided = outcome is { Rc: Ocf.Error, Status: OperationStatus.Done or OperationStatus.Error };
        if (isUndecided && !_isAborted && EventLoop.Now + (2 * PauseMs) < _until)
        {
            _pause = loop.Schedule(PauseMs, Ask);
            return;
        }

        _hasEnded = true;
        end(outcome);
    }
}
