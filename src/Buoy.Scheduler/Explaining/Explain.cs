using System.Xml.Linq;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Explaining;

/// <summary>Says why a resource is where it is, and what blocks it.</summary>
public static class Explain
{
    /// <summary>
    /// The attribute of a location constraint that is printed in place of its id. No constraint in the stored CIB has
    /// it.
    /// </summary>
    public const string ExplanationAttribute = "explanation";

    public static string? Text(IReadOnlyList<Explanation>? all)
    {
        if (all is null)
        {
            return null;
        }

        return string.Join('\n', all.Select(e => e.ToText())).TrimEnd('\n');
    }

    /// <summary>
    /// Returns one explanation for each primitive in the resource, or null if the CIB has no resource with that id.
    /// </summary>
    public static IReadOnlyList<Explanation>? Of(XElement cib, DateTimeOffset now, PatternMatcher patterns, string id)
    {
        Cluster cluster = Run.Unpack(cib, now, new SchedulerOptions { KeepNotes = true }).Decide(patterns).Cluster;
        Resource? resource = cluster.Find(id) ?? cluster.FindForConstraint(id);
        if (resource is null)
        {
            return null;
        }

        var explanations = new List<Explanation>();
        foreach (Resource leaf in resource.Leafs().Where(l => !l.Removed || l.ActiveOn.Count > 0))
        {
            bool idle = leaf.IsInClone && leaf.Assigned is null && leaf.ActiveOn.Count == 0;
            if (idle && resource.Leafs().Any(l => l.XmlId == leaf.XmlId && l.Assigned is not null))
            {
                // A surplus clone instance would only repeat the explanations of the others.
                continue;
            }

            explanations.Add(new LeafExplainer(cluster, leaf).Explain());
        }

        return explanations;
    }
}
