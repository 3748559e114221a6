using System.Runtime.CompilerServices;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Adds the node preferences of dependents to the scores of their primaries (scheduler.md, "Colocation").
/// </summary>
internal sealed class DependentMerger
{
    /// <summary>
    /// Marks a positive score that a dependent would make negative. Nothing more is added to it, and it ends as 1.
    /// </summary>
    private const int Frozen = -100 * Score.Infinity;

    /// <summary>Merges the scores of one dependent, and of its own dependents, into the primary's table.</summary>
    public void Merge(Resource primary, Colocation c, float factor, bool onlyNonNegative)
    {
        ScoreTable table = primary.Scores;
        MergeInto(ref table, c.Dependent, c, primary, factor, onlyNonNegative);
        primary.Scores = table;
    }

    /// <summary>Returns a copy of the resource's scores with the preferences of its primaries added.</summary>
    public ScoreTable WithPrimaries(Resource resource)
    {
        // A group's last member is colocated with the one before it, and so on, so it collects the preferences of all
        // members.
        Resource start = resource is { Kind: ResourceKind.Group, Children.Count: > 0 }
            ? resource.Children[^1] : resource;
        ScoreTable table = start.Scores.Copy();
        AddPrimaries(ref table, start, start, 1f);
        return table;
    }

    /// <summary>
    /// Returns how much the clone's primaries and dependents prefer an instance's current node. The instance's own
    /// score there is ignored, but a node that is offline or shutting down counts as -INFINITY (scheduler case
    /// clone-recover-no-shuffle-8).
    /// </summary>
    public int PreferenceFor(Cluster cluster, Resource clone, Resource instance, Node current)
    {
        bool leaves = current is { IsRemote: false } and ({ ShuttingDown: true } or { Online: false });
        var table = new ScoreTable(cluster.Nodes) { [current] = leaves ? -Score.Infinity : current.BaseScore };
        foreach (Colocation c in ColocationLists.With(clone))
        {
            Resource primary = c.Primary is { Kind: ResourceKind.Group, Children.Count: > 0 }
                ? c.Primary.Children[0] : c.Primary;
            AddBest(table, primary, c, instance, c.Score / (float)Score.Infinity, onlyNonNegative: false);
        }

        foreach (Colocation c in ColocationLists.WithThis(clone))
        {
            if (c.HasInfluence(c.Dependent))
            {
                MergeInto(ref table, c.Dependent, c, instance, c.Score / (float)Score.Infinity, onlyNonNegative: false);
            }
        }

        return table[current] ?? 0;
    }

    private void AddPrimaries(ref ScoreTable table, Resource resource, Resource start, float factor)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (resource.IsMerging)
        {
            return;
        }

        resource.IsMerging = true;
        foreach (Colocation c in ColocationLists.With(resource).Where(c => c.Primary != start))
        {
            ScoreTable work = table.Copy();
            float weight = factor * c.Score / Score.Infinity;
            Resource primary = c.Primary is { Kind: ResourceKind.Group, Children.Count: > 0 }
                ? c.Primary.Children[0] : c.Primary;
            AddBest(work, primary, c, start, weight, onlyNonNegative: false);
            if (work.AnyAvailable())
            {
                AddPrimaries(ref work, primary, start, weight);
                table = work;
            }
        }

        resource.IsMerging = false;
    }

    private void MergeInto(
        ref ScoreTable table, Resource dependent, Colocation c, Resource primary, float factor, bool onlyNonNegative)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (dependent.Kind == ResourceKind.Group)
        {
            if (dependent.Children.Count > 0)
            {
                MergeInto(ref table, dependent.Children[0], c, primary, factor, onlyNonNegative);
            }

            return;
        }

        // In a colocation loop the primary's own scores are added once more, except while its roles are being decided.
        if (dependent.IsMerging || (primary == dependent && primary.IsDecidingRoles))
        {
            return;
        }

        dependent.IsMerging = true;
        ScoreTable work = table.Copy();
        AddBest(work, dependent, c, primary, factor, onlyNonNegative);
        if (work.AnyAvailable())
        {
            foreach (Colocation next in ColocationLists.WithThis(dependent))
            {
                if (next.HasInfluence(next.Dependent))
                {
                    MergeInto(
                        ref work, next.Dependent, next, primary, factor * next.Score / Score.Infinity, onlyNonNegative);
                }
            }

            foreach ((Node node, int score) in work.Entries.ToArray())
            {
                if (score == Frozen)
                {
                    work[node] = 1;
                }
            }

            table = work;
        }

        dependent.IsMerging = false;
    }

    private static void AddBest(
        ScoreTable work, Resource dependent, Colocation c, Resource primary, float factor, bool onlyNonNegative)
    {
        ScoreTable table = PreferencesOf(dependent, c);
        foreach ((Node node, int old) in work.Entries.ToArray())
        {
            if (old == Frozen)
            {
                continue;
            }

            // A bundle's container that is offered a guest node would run on the guest itself, not on the guest's host.
            bool byHost = primary is not { InBundle: not null, IsInClone: false };
            int best = table.Best(c.NodeAttribute, (byHost ? node.Place : node).Attribute(c.NodeAttribute), byHost);
            if (factor < 0 && best < 0)
            {
                if (!(primary.Stickiness < -best && AllowedOnExactlyOne(c.Dependent) && c.HasInfluence(dependent)))
                {
                    continue;
                }
            }

            int delta = (int)Math.Round((double)(factor * best), MidpointRounding.AwayFromZero);
            if (delta == 0 && best != 0)
            {
                if (factor > 0)
                {
                    delta = 1;
                }
                else if (factor < 0)
                {
                    delta = -1;
                }
            }

            int sum = Score.Add(old, Math.Clamp(delta, -Score.Infinity, Score.Infinity));
            if (onlyNonNegative && sum < 0)
            {
                if (old > 0)
                {
                    work[node] = Frozen;
                }

                continue;
            }

            work[node] = sum;
        }
    }

    /// <summary>
    /// Returns the dependent's scores. For a group member other than the first that has a constraint of its own, the
    /// group's location scores are added.
    /// </summary>
    private static ScoreTable PreferencesOf(Resource dependent, Colocation c)
    {
        if (!dependent.InGroup || c.Dependent != dependent || c.Primary.Parent == dependent.Parent
            || dependent.Parent!.Children[0] == dependent)
        {
            return dependent.Scores;
        }

        ScoreTable table = dependent.Scores.Copy();
        foreach ((Node node, int score) in dependent.Parent.Scores.Entries)
        {
            table.Add(node, score);
        }

        return table;
    }

    private static bool AllowedOnExactlyOne(Resource resource) =>
        resource.Scores.Entries.Count(e => e.Score >= 0) == 1;
}
