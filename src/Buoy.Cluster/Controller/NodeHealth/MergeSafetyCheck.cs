using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.NodeHealth;

/// <summary>
/// The resources that each of two configurations would run. Their merge must run them too: in a split brain, each side
/// may have put the other in standby. All members must get the same result, so it reads no clock and no status.
/// </summary>
/// <param name="at">Seconds since 1970, for rules with dates.</param>
internal sealed class MergeSafetyCheck(XElement first, XElement second, IReadOnlyList<string> members, long at)
{
    private List<string> Both => field ??= [.. Running(first).Intersect(Running(second))];

    /// <summary>Returns how many of those resources a merged CIB would not run.</summary>
    public long Stopped(XElement merged) => Both.Count == 0 ? 0 : Both.Except(Running(merged)).Count();

    private List<string> Running(XElement cib)
    {
        var trial = new XElement("cib", cib.Attributes("validate-with"), new XAttribute("have-quorum", 1),
            cib.Element("configuration"), new XElement("status",
                from node in cib.Elements("configuration").Elements("nodes").Elements("node")
                where members.Contains(node.NodeName)
                select new XElement("node_state", node.Attribute("id"), node.Attribute("uname"),
                    new XAttribute("in_ccm", true), new XAttribute("crmd", "online"), new XAttribute("join", "member"),
                    new XAttribute("expected", "member"))));

        // The attributes of checks are in the status, so a rule that needs one would ban every node.
        HashSet<string?> known = [.. trial.Descendants("nodes").Descendants("nvpair").Attributes("name")
            .Select(static name => name.Value)];
        trial.Descendants("rsc_location").Where(l => l.Descendants("expression").Attributes("attribute")
            .Any(a => !a.Value.StartsWith('#') && !known.Contains(a.Value))).Remove();
        try
        {
            return [.. new ClusterScheduler().Compute(trial, CibTime.FromUnix(at)).Synapses
                .Select(static s => s.Action).Where(static a => a is { Kind: ActionKind.Resource, Task: "start" })
                .Select(static a => ResourceIds.WithoutInstance(a.Resource!.Id))];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A CIB that the scheduler fails on starts nothing.
            return [];
        }
    }
}
