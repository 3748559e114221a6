namespace Buoy.Balancer.Rules;

/// <summary>
/// What a stream waits for in the middle of a rule. The scope and its messages belong to the shard, so nothing here may
/// point into them.
/// </summary>
internal interface IPendingAction
{
    /// <summary>More of the message is read meanwhile, and each read resumes the action.</summary>
    bool WantsBytes => false;

    /// <summary>The log's letter if the wait has already refused the request; 0 otherwise.</summary>
    char RefusalPhase => '\0';

    /// <summary>
    /// Continues after a wake-up, new bytes or the deadline, or without any reason. The rule's condition is not
    /// evaluated again.
    /// </summary>
    RuleResult Resume(RuleRun run);

    /// <summary>The stream ended first. Called once.</summary>
    void Cancel()
    {
    }
}

/// <summary>Resumes the waiting streams of one shard.</summary>
internal interface IStreamWakeups
{
    /// <summary>For the stream whose rules run now.</summary>
    StreamWaker Current { get; }

    void Wake(int index, int generation);
}

/// <summary>Resumes a stream's pending action, from any thread. It does nothing once the stream is gone.</summary>
internal readonly struct StreamWaker(IStreamWakeups shard, int index, int generation)
{
    public void Wake() => shard.Wake(index, generation);
}
