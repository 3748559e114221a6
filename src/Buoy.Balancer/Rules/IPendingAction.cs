namespace Buoy.Balancer.Rules;

/// <summary>
/// An action that suspends a stream in the middle of a rule. It must keep no pointer into the rule's sample scope or
/// its HTTP messages, because those belong to the shard (the worker thread) and not to the waiting stream.
/// </summary>
internal interface IPendingAction
{
    /// <summary>True if more of the message is read during the wait. Each read then resumes the action.</summary>
    bool WantsBytes => false;

    /// <summary>
    /// The letter for the log's termination state if the request was already refused before the wait, as in a tarpit,
    /// otherwise 0.
    /// </summary>
    char RefusalPhase => '\0';

    /// <summary>
    /// Continues after a wake-up, new bytes or the deadline. It may also be called spuriously. The rule's condition is
    /// not evaluated again.
    /// </summary>
    RuleResult Resume(RuleRun run);

    /// <summary>Called once if the stream ends during the wait.</summary>
    void Cancel()
    {
    }
}

/// <summary>Resumes the waiting streams of one shard.</summary>
internal interface IStreamWakeups
{
    /// <summary>The waker of the stream whose rules are running.</summary>
    StreamWaker Current { get; }

    void Wake(int index, int generation);
}

/// <summary>
/// Resumes a stream's pending action, from any thread. It does nothing once the stream is gone. The generation tells
/// the stream from a later one with the same index.
/// </summary>
internal readonly struct StreamWaker(IStreamWakeups shard, int index, int generation)
{
    public void Wake() => shard.Wake(index, generation);
}
