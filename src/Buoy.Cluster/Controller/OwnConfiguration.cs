using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Writes the parts of the configuration that the controller maintains itself, as Pacemaker's controller does: the
/// nodes and cib-bootstrap-options.
/// </summary>
internal sealed class OwnConfiguration(ControllerContext context)
{
    private const string Bootstrap = "cib-bootstrap-options";
    private StateMessage? _dc;
    private bool _hasSentStandby;

    /// <summary>
    /// Called when the members of a view have agreed. All use the DC's values, since their own could differ.
    /// </summary>
    public void OnView(StateMessage dc) => _dc = dc;

    /// <summary>
    /// Brings the nodes and the bootstrap options up to date. Returns true if the configuration changed.
    /// </summary>
    public bool Ensure()
    {
        bool changed = false;
        var nodes = context.Cib.Configuration.Element("nodes")!;
        foreach (var (id, name) in context.Names)
        {
            string key = ControllerContext.NodeKey(id);
            var node = nodes.Elements("node").FirstOrDefault(n => n.Id == key);
            if (node is null)
            {
                nodes.Add(new XElement("node", new XAttribute("id", key), new XAttribute("uname", name)));
                changed = true;
            }
            else if (node.NodeName != name)
            {
                node.SetAttributeValue("uname", name);
                changed = true;
            }
        }

        if (DuplicateNodeNames.RemoveAbsent(nodes, context.Names, inherits: true))
        {
            context.Log(new LogEvent.NodeReplaced());
            changed = true;
        }

        return SetOptions(_dc!.Fencing.Watchdog, _dc.DcVersion, _dc.ClusterName) | changed;
    }

    /// <summary>Sets the bootstrap options. Returns true if one changed.</summary>
    public bool SetOptions(bool watchdog, string version, string cluster) =>
        SetOption("have-watchdog", watchdog ? "true" : "false") | SetOption("dc-version", version)
        | SetOption("cluster-infrastructure", "corosync") | (cluster.Length > 0 && SetOption("cluster-name", cluster));

    /// <summary>
    /// Turns the transient standby attribute with which this node joined into a permanent one, which tools can clear.
    /// </summary>
    public void SendStandby()
    {
        string key = ControllerContext.NodeKey(context.NodeId);
        var node = context.Cib.Configuration.Elements("nodes").Elements().FirstOrDefault(n => Id(n) == key);
        if (!context.Options.StartsInStandby || _hasSentStandby || node is null
            || Standby(StatusWriter.FindNode(context.Cib.Status, key)) is not { } transient)
        {
            return;
        }

        _hasSentStandby = true;
        string change = $"""
            <node id="{key}"><instance_attributes id="{Id(Standby(node)?.Parent) ?? $"nodes-{key}"}">
              <nvpair id="{Id(Standby(node)) ?? $"nodes-{key}-standby"}" name="standby" value="on"/>
            </instance_attributes></node>
            """;
        context.Send(new ApplyMessage(context.NodeId, ClusterController.Nobody,
            [
                new(CibOperationKind.Modify, "nodes", Xml: change),
                new(CibOperationKind.Delete, "status", Xml: $"{transient}"),
            ], null, CibReplica.OwnClient, "root", context.WallSeconds));

        static string? Id(XElement? e) => e?.Id;
        static XElement? Standby(XElement? e) =>
            e?.Descendants("nvpair").FirstOrDefault(static p => p.NameAttribute == "standby");
    }

    private bool SetOption(string name, string value)
    {
        var config = context.Cib.Configuration.Element("crm_config")!;
        var set = config.Elements("cluster_property_set").FirstOrDefault(s => s.Id == Bootstrap);
        if (set is null)
        {
            set = new XElement("cluster_property_set", new XAttribute("id", Bootstrap));
            config.AddFirst(set);
        }

        var pair = set.Elements("nvpair").FirstOrDefault(p => p.NameAttribute == name);
        if (pair is null)
        {
            set.Add(new XElement("nvpair", new XAttribute("id", $"{Bootstrap}-{name}"),
                new XAttribute("name", name), new XAttribute("value", value)));
            return true;
        }

        if (pair.ValueAttribute == value)
        {
            return false;
        }

        pair.SetAttributeValue("value", value);
        return true;
    }
}
