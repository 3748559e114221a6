using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>Makes the CIB that the scheduler would get after the loss of a node.</summary>
internal static class FailureScenario
{
    private const int AboveAnyPreference = 250_000;

    public static CibDocument Without(CibDocument present, ServiceModel model, string node, bool isQuorate)
    {
        var cib = present.Clone();
        var scores = KeepOffImpairedNodes(cib, model).ToList();
        cib.Edit(root =>
        {
            root.SetAttributeValue("have-quorum", isQuorate ? "1" : "0");
            root.Element("configuration")?.Element("constraints")?.Add(scores);
            foreach (var state in States(root).Where(s => (string?)s.Attribute("uname") == node))
            {
                state.SetAttributeValue("in_ccm", "false");
                state.SetAttributeValue("crmd", "offline");
                state.SetAttributeValue("join", "down");
                state.SetAttributeValue("expected", "member");
            }
        });
        return cib;
    }

    /// <summary>The same after the service has promoted another node, so that these checks pass there.</summary>
    public static CibDocument Passing(CibDocument scenario, IReadOnlyList<string> checks)
    {
        var cib = scenario.Clone();
        cib.Edit(root => States(root).Elements("transient_attributes").Descendants("nvpair")
            .Where(pair => checks.Contains((string?)pair.Attribute("name"))).ToList()
            .ForEach(static pair => pair.SetAttributeValue("value", ServiceChecks.Passed)));
        return cib;
    }

    private static IEnumerable<XElement> States(XElement root) => root.Elements("status").Elements("node_state");

    /// <summary>Each node has its own floating IP. The scheduler alone would give an impaired one its own back.
    /// </summary>
    private static IEnumerable<XElement> KeepOffImpairedNodes(CibDocument cib, ServiceModel model)
    {
        var impaired = model.Lacks.Where(static l => l.PreventsTakeover).Select(static l => l.Node).ToList();
        return from address in impaired.Count > 0 ? model.Layout?.Single ?? [] : []
               from node in cib.Nodes()
               where !impaired.Contains(node.Uname)
               select new XElement("rsc_location", new XAttribute("id", $"can-serve-{address.Id}-{node.Id}"),
                   new XAttribute("rsc", address.Id), new XAttribute("node", node.Uname),
                   new XAttribute("score", AboveAnyPreference));
    }
}
