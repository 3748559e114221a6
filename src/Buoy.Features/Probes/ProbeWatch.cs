using Buoy.Control;

namespace Buoy.Features.Probes;

/// <summary>Tracks when one probe is due on this node, and whether it counts as failing. It does no I/O.</summary>
internal sealed class ProbeWatch(Probe probe)
{
    /// <summary>
    /// Three tries span 10 s, which outlasts a failover. An outage still shows within 25 s, even if each try hangs.
    /// </summary>
    private const int IntervalMs = 10_000, RetryMs = 5000;

    private long _lastBegan, _failsSince;
    private int _failures;

    /// <summary>The probe's state, or null if it has neither passed nor failed yet.</summary>
    public ProbeReport? Report { get; private set; }

    public bool Fails => Report is { Result.Passed: false };

    public long DueAt { get; private set; }

    public void OnBegin() => DueAt = long.MaxValue;

    /// <summary>The request that has begun says nothing.</summary>
    public void OnSkipped() => DueAt = 0;

    /// <summary>
    /// Makes a failing probe due at once: a start or a move may have ended the outage, and the status must not keep
    /// showing it.
    /// </summary>
    public void OnClusterChanged()
    {
        if (Fails && DueAt != long.MaxValue)
        {
            DueAt = 0;
        }
    }

    /// <param name="requests">The number of requests that were sent at once.</param>
    /// <param name="began">When they were sent, by the loop's clock.</param>
    /// <param name="beganSeconds">The same moment in seconds since 1970.</param>
    public void OnResult(ProbeResult result, int requests, long began, long beganSeconds)
    {
        // Ignore a result that a later request has overtaken. A request that hung since before an apply says nothing
        // about the time after it.
        if (began < _lastBegan)
        {
            return;
        }

        _lastBegan = began;
        DueAt = began + (result.Passed ? IntervalMs : RetryMs);
        if (result.Passed)
        {
            _failures = 0;
            Report = new(probe, result, null);
            return;
        }

        if (_failures == 0)
        {
            _failsSince = beganSeconds;
        }

        _failures += requests;
        if (_failures >= ProbeRequest.Tries)
        {
            Report = new(probe, result, _failsSince);
        }
    }
}
