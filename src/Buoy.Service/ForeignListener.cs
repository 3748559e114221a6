using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>
/// Reports that another process listens on a balancer's ports. It is stored as a node attribute and causes no failover.
/// </summary>
public sealed record ForeignListener(string Node, string Resource, string Text)
{
    public const string Prefix = "#foreign-listener-";

    public const string Advice = "It takes a share of the clients. Stop that process.";

    public static IEnumerable<ForeignListener> All(XElement cib) =>
        from state in cib.Elements("status").Elements("node_state")
        from attribute in NodeImpairment.AttributesOf(state)
        where attribute.Key.StartsWith(Prefix, StringComparison.Ordinal)
        select new ForeignListener(
            state.NodeName ?? "", attribute.Key[Prefix.Length..], attribute.Value);
}
