using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Keeps two instances of a clone from swapping nodes needlessly (scheduler.md, "Coming to rest"). If a node can run
/// several instances, one may take the slot of another that is not assigned yet, and the next transition would swap
/// them again.
/// </summary>
/// <param name="instances">The clone's instances, before they are assigned.</param>
internal sealed class InstanceSwapGuard(IEnumerable<Resource> instances)
{
    private readonly (Resource Instance, Node From, ScoreTable Wishes)[] _settled =
    [
        .. instances.Where(i => i.CurrentNode is { } node && i.Leafs().All(
                l => l is { Failed: false, Managed: true, ActiveOn: [var on] } && on == node && l.Scores[on] >= 0))
            .Select(i => (i, i.CurrentNode!, i.Leafs().First().Scores.Copy())),
    ];

    /// <summary>Called after assignment. Moves each needlessly swapped pair back to its original nodes.</summary>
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
