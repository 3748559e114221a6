namespace Buoy.Scheduler;

/// <summary>
/// Keeps two instances of a clone from changing places for nothing (scheduler.md, "Coming to rest"). Where a node takes
/// several, one may take the room of another that has not chosen yet, and the next transition would do so again.
/// </summary>
/// <param name="instances">Before they are assigned.</param>
internal sealed class InstanceSwapGuard(IEnumerable<Resource> instances)
{
    private readonly (Resource Instance, Node From, ScoreTable Wishes)[] _settled =
    [
        .. instances.Where(i => i.CurrentNode is { } node && i.Leafs().All(
                l => l is { Failed: false, Managed: true, ActiveOn: [var on] } && on == node && l.Scores[on] >= 0))
            .Select(i => (i, i.CurrentNode!, i.Leafs().First().Scores.Copy())),
    ];

    /// <summary>After they are assigned: gives such pairs their nodes back.</summary>
    public void Undo()
    {
        foreach ((Resource a, Node x, ScoreTable ofA) in _settled.Where(s => !GoesTo(s.Instance, s.From)))
        {
            foreach ((Resource b, Node y, ScoreTable ofB) in _settled)
            {
                if (x != y && GoesTo(a, y) && GoesTo(b, x) && ofA[x] + ofB[y] >= ofA[y] + ofB[x])
                {
                    Exchange(a, b);
                }
            }
        }
    }

    private static bool GoesTo(Resource instance, Node node) => instance.Leafs().All(l => l.Assigned == node);

    private static void Exchange(Resource a, Resource b)
    {
        (a.Assigned, b.Assigned) = (b.Assigned, a.Assigned);
        (a.Scores, b.Scores) = (b.Scores, a.Scores);
        foreach ((Resource ofA, Resource ofB) in a.Children.Zip(b.Children))
        {
            Exchange(ofA, ofB);
        }
    }
}
