using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Keeps one node for each name. Without a node list an id comes from the address, so a node with a new address, or a
/// clone of its disk, has a known name and a new id.
/// </summary>
internal static class DuplicateNodeNames
{
    /// <summary>Returns the members that have the same name as one that joined before them.</summary>
    public static List<uint> Clones(ClusterView view, IReadOnlyDictionary<uint, StateMessage> states) =>
        [.. view.Members.OrderBy(static m => (m.Joined, m.NodeId))
            .GroupBy(m => states[m.NodeId].Name, static m => m.NodeId).SelectMany(static same => same.Skip(1))];

    /// <summary>
    /// Removes the entries of absent nodes that have a member's name. Returns true if there were any.
    /// </summary>
    /// <param name="section">The status, or the configuration's nodes.</param>
    /// <param name="inherits">
    /// Gives the removed entry's attributes to the member, unless it has some of its own.
    /// </param>
    public static bool RemoveAbsent(XElement section, IReadOnlyDictionary<uint, string> members, bool inherits)
    {
        var replaced = (from entry in section.Elements()
                        join member in members on entry.NodeName equals member.Value
                        where uint.TryParse(entry.Id, out uint id) && !members.ContainsKey(id)
                        select (entry, ControllerContext.NodeKey(member.Key))).ToList();
        foreach (var (entry, key) in replaced)
        {
            entry.Remove();
            var successor = section.Elements().First(e => e.Id == key);
            if (inherits && !successor.HasElements)
            {
                successor.Add(entry.Elements());
            }
        }

        return replaced.Count > 0;
    }
}
