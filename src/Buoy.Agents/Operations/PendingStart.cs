using Buoy.Linux;
using Buoy.Network;

namespace Buoy.Agents.Operations;

/// <summary>A start that waits: for the verdict of a probe, or for duplicate address detection.</summary>
internal sealed class PendingStart(Action<Outcome> end) : IRunningOperation
{
    private bool _ended;

    public AddressProbeHost? Probe { get; set; }

    public EventLoop.LoopTimer? Timeout { get; set; }

    public Action? Poll { get; set; }

    public Action? Left { get; set; }

    /// <summary>Called when the start is abandoned, to undo what it has begun.</summary>
    public Action? GivenUp { get; set; }

    public void Abort() => GiveUp(new Outcome(Ocf.Error, "", OperationStatus.Cancelled));

    public void GiveUp(Outcome outcome)
    {
        if (!_ended)
        {
            GivenUp?.Invoke();
            End(outcome);
        }
    }

    public void End(Outcome outcome)
    {
        if (!_ended)
        {
            _ended = true;
            Probe?.Dispose();
            Timeout?.Cancel();
            Left?.Invoke();
            end(outcome);
        }
    }
}
