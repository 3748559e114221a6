using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>Writes what the members of a view have reported into the status. The same on every member.</summary>
internal sealed class NodeStates(ControllerContext context, ShutdownLocks locks)
{
    /// <summary>Writes the node states, each node's own history, the DC and the DC's quorum into the CIB.</summary>
    public void Integrate(SortedDictionary<uint, StateMessage> states, uint dc)
    {
        bool changed = false;
        var status = context.Cib.Status;
        foreach (var (id, s) in states)
        {
            string key = ControllerContext.NodeKey(id);
            changed |= StatusWriter.Member(status, key, s.Name);
            var node = StatusWriter.FindNode(status, key)!;
            changed |= StatusWriter.Adopt(node, s.NodeState is null ? null : Read(s.NodeState));
            changed |= NodeState.Set(node, StatusWriter.FeatureSetAttribute, s.FeatureSet);
        }

        changed |= DuplicateNodeNames.RemoveAbsent(status, context.Names, inherits: false);
        foreach (var node in status.Elements("node_state").ToList())
        {
            if (!uint.TryParse(node.Id, out uint id) || !states.ContainsKey(id))
            {
                changed |= NodeState.Gone(node) | locks.ForgetUnlocked(node);
            }
        }

        if (changed | SetQuorum(states[dc].Quorate) | SetRoot("dc-uuid", ControllerContext.NodeKey(dc)))
        {
            context.Cib.BumpUpdates();
        }
    }

    /// <summary>Sets have-quorum. Returns true if it changed.</summary>
    public bool SetQuorum(bool quorate) => SetRoot("have-quorum", quorate ? "1" : "0");

    private XElement? Read(string text)
    {
        try
        {
            return XElement.Parse(text);
        }
        catch (XmlException e)
        {
            context.Log(new LogEvent.HistoryUnreadable(e.Message));
            return null;
        }
    }

    private bool SetRoot(string name, string value)
    {
        if ((string?)context.Cib.Root.Attribute(name) == value)
        {
            return false;
        }

        context.Cib.Root.SetAttributeValue(name, value);
        return true;
    }
}
