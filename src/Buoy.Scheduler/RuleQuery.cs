using System.Xml.Linq;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler;

/// <summary>Evaluates rules outside a scheduler run, for tools that show whether they apply.</summary>
public static class RuleQuery
{
    /// <summary>Whether a set of attributes applies at a time: it has no rule, or its rule holds.</summary>
    public static bool Applies(XElement cib, XElement set, DateTimeOffset now) => set.Element("rule") is null
        || new ConfigReader(cib).Passes(set, new RuleContext(ClusterStatus.Unpack(cib, now).Cluster));

    /// <summary>Whether a rule holds at the time of a status, for a node's attributes where one is given.</summary>
    /// <param name="cib">The document that the rule stands in; its references are followed.</param>
    public static bool Holds(XElement cib, ClusterStatus status, XElement rule, NodeStatus? node = null) =>
        Rules.Evaluate(
            new ConfigReader(cib), rule, new RuleContext(status.Cluster) { NodeAttributes = node?.Attributes });
}
