namespace Buoy.Network.Announcing;

/// <summary>The first argument of an <c>announce_command</c>.</summary>
public enum ProviderCall
{
    /// <summary>On a standby: could this node claim the address?</summary>
    Prepare,

    /// <summary>Move the address to this node, and wait for that.</summary>
    Claim,

    /// <summary>On the active node: does the provider have the address here?</summary>
    Observe,
}

/// <summary>
/// When a provider's API is called for a floating IP: one call at a time, and seldom. A call that fails or does not end
/// says nothing about the address, which is served on. Pure.
/// </summary>
public sealed class ProviderCalls
{
    /// <summary>Exit status of <c>observe</c>: the provider has the address on another machine, or nowhere.</summary>
    public const int Elsewhere = 7;

    private const int CalmMs = 60_000, FirstRetryMs = 1000, LastRetryMs = 10_000, FailuresToReport = 3;

    /// <summary>The previous node's claim may be carried out after this one's, so the first look comes soon.</summary>
    private const int FirstObserveMs = 5000;

    private ProviderCall _next = ProviderCall.Prepare;
    private long _claimedAt, _pauseMs;
    private int _failures;

    /// <summary>The call that runs. One that is no longer named here is to be aborted.</summary>
    public ProviderCall? Running { get; private set; }

    /// <summary>When <see cref="Begin"/> has a call.</summary>
    public long NextAt { get; private set; }

    public bool IsAnnounced { get; private set; }

    /// <summary>Why this node could not claim the address; null: it could, as far as is known.</summary>
    public string? Obstacle { get; private set; }

    public void Claim(long now) => Change(ProviderCall.Claim, now);

    /// <summary>No call gives the address up: the next claim takes it away.</summary>
    public void Withdraw(long now) => Change(ProviderCall.Prepare, now);

    /// <summary>The call to make now; null: none.</summary>
    public ProviderCall? Begin(long now)
    {
        if (Running is null && now >= NextAt)
        {
            return Running = _next;
        }

        return null;
    }

    /// <param name="status">Its exit status; null: it did not end in time, or could not be run.</param>
    /// <param name="reason">For people, where the status is not 0.</param>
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
                // In a split brain two nodes take it from each other. That must not use up the quota.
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
