using Buoy.Control;

namespace Buoy.Cluster.Probes;

/// <summary>When one probe is due on this node, and whether it counts as failing. Pure.</summary>
internal sealed class ProbeWatch(Probe probe)
{
    /// <summary>
    /// Three tries span 10 s, which outlasts a failover. An outage still shows within 25 s, even if each try hangs.
    /// </summary>
    private const int IntervalMs = 10_000, RetryMs = 5000;

    private long _lastBegan, _failsSince;
    private int _failures;

    /// <summary>Null: it has neither passed nor failed yet.</summary>
    public ProbeReport? Report { get; private set; }

    public bool Fails => Report is { Result.Passed: false };

    public long DueAt { get; private set; }

    public void OnBegin() => DueAt = long.MaxValue;

    /// <summary>A start or a move may have ended the outage, and the status must not report it any longer.</summary>
    public void OnClusterChanged()
    {
        if (Fails && DueAt != long.MaxValue)
        {
            DueAt = 0;
        }
    }

    /// <param name="requests">So many were sent at once.</param>
    /// <param name="began">By the loop's clock.</param>
    /// <param name="beganSeconds">Since 1970.</param>
    public void OnResult(ProbeResult result, int requests, long began, long beganSeconds)
    {
        // A request that hung from before an apply says nothing about the time after it.
        if (began < _lastBegan)
        {
            return;
        }

        _lastBegan = began;
        DueAt = began + (result.Passed ? IntervalMs : RetryMs);
        if (result.Passed)
        {
            (_failures, Report) = (0, new(probe, result, null));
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
