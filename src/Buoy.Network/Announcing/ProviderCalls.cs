namespace Buoy.Network.Announcing;

/// <summary>The first argument of an <c>announce_command</c>.</summary>
public enum ProviderCall
{
    /// <summary>Checks, on a standby, whether this node could claim the address.</summary>
    Prepare,

    /// <summary>Moves the address to this node, and waits until that is done.</summary>
    Claim,

    /// <summary>Checks, on the active node, whether the provider still routes the address here.</summary>
    Observe,
}

/// <summary>
/// Schedules the calls to a provider's API for a floating IP, one at a time and seldom. A call that fails or times out
/// proves nothing about the address, so the node keeps serving it. This class does no I/O.
/// </summary>
public sealed class ProviderCalls
{
    /// <summary>Exit status of <c>observe</c>: the provider has the address on another machine, or nowhere.</summary>
    public const int Elsewhere = 7;

    private const int CalmMs = 60_000, FirstRetryMs = 1000, LastRetryMs = 10_000, FailuresToReport = 3;

    /// <summary>
    /// The delay of the first observe call. It is short, because the provider may carry out the previous node's claim
    /// after this one's.
    /// </summary>
    private const int FirstObserveMs = 5000;

    private ProviderCall _next = ProviderCall.Prepare;
    private long _claimedAt, _pauseMs;
    private int _failures;

    /// <summary>
    /// The call in progress, or null. The caller must abort a running call once it is no longer named here.
    /// </summary>
    public ProviderCall? Running { get; private set; }

    /// <summary>The time from which <see cref="Begin"/> returns the next call.</summary>
    public long NextAt { get; private set; }

    public bool IsAnnounced { get; private set; }

    /// <summary>The reason why this node would be unable to claim the address, or null if none is known.</summary>
    public string? Obstacle { get; private set; }

    public void Claim(long now) => Change(ProviderCall.Claim, now);

    /// <summary>
    /// Stops claiming the address. No API call releases it, because the next node's claim takes it away.
    /// </summary>
    public void Withdraw(long now) => Change(ProviderCall.Prepare, now);

    /// <summary>Returns the call to make now, or null if none is due.</summary>
    public ProviderCall? Begin(long now)
    {
        if (Running is null && now >= NextAt)
        {
            Running = _next;
            return Running;
        }

        return null;
    }

    /// <param name="status">The call's exit status, or null if it timed out or could not be run.</param>
    /// <param name="reason">The error message, if the status is not 0.</param>
    public void End(int? status, string reason, long now)
    {
        switch (Running)
        {
            case ProviderCall.Prepare:
                Obstacle = status == 0 ? null : reason;
                _pauseMs = status == 0 ? CalmMs : LastRetryMs;
                break;
            case ProviderCall.Claim when status == 0:
                IsAnnounced = true;
                Obstacle = null;
                _failures = 0;
                _next = ProviderCall.Observe;
                _claimedAt = now;
                _pauseMs = FirstObserveMs;
                break;
            case ProviderCall.Claim:
                _pauseMs = Math.Min(LastRetryMs, FirstRetryMs << Math.Min(_failures++, 8));
                if (_failures >= FailuresToReport)
                {
                    Obstacle = reason;
                }

                break;
            case ProviderCall.Observe when status == Elsewhere:
                // In a split brain, two nodes keep taking the address from each other. Pause so that they do not use up
                // the API quota.
                IsAnnounced = false;
                _next = ProviderCall.Claim;
                _pauseMs = _claimedAt + LastRetryMs - now;
                break;
            default:
                _pauseMs = Math.Min(CalmMs, 2 * _pauseMs);
                break;
        }

        Running = null;
        NextAt = now + Math.Max(0, _pauseMs);
    }

    private void Change(ProviderCall next, long now)
    {
        _next = next;
        Running = null;
        NextAt = now;
        IsAnnounced = false;
        _failures = 0;
    }
}
