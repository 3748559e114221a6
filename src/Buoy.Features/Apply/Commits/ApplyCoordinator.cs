namespace Buoy.Features.Apply.Commits;

/// <summary>
/// One node's part in the commits of one resource. It is pure: an event, the facts and the time go in, and effects come
/// out. <see cref="ApplyQueue"/> brings this node's requests to their commit, and <see cref="ApplyJudge"/> brings any
/// node's commit to its verdict. Only the journal links the two, so a crash or a partition loses nothing but requests
/// that have changed no file. pair.md, "Files", has the steps.
/// </summary>
internal sealed class ApplyCoordinator(uint self)
{
    private readonly HeldResults _results = new();
    private readonly ApplyJudge _judge = new(self);

    public bool HasRequests => Queue.Count > 0 || _results.Count > 0;

    private ApplyQueue Queue => field ??= new(self, _results);

    /// <summary>After effects that change the journal, the host must send an <see cref="ApplyTick"/>.</summary>
    public List<ApplyEffect> Handle(ApplyEvent e, ApplyFacts facts, long now)
    {
        List<ApplyEffect> effects = [];
        _results.Handle(e, now, effects);
        _judge.Handle(e, facts, now, effects);

        // The queue must not act on facts that the judge has just outdated.
        bool isOutdated = effects.Exists(static effect => effect is CommitFiles or PublishVerdict);
        Queue.Receive(e, facts, effects);
        if (!isOutdated && !facts.IsCatchingUp)
        {
            Queue.Advance(facts, now, effects);
        }

        return effects;
    }
}
