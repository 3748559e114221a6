using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Shell.Levels;

/// <summary>crm node.</summary>
internal sealed class NodeLevel(Crm crm) : Level(crm)
{
    public override string Name => "node";

    public override IReadOnlyList<string> Commands { get; } =
    [
        "attribute", "clearstate", "delete", "fence", "maintenance", "online", "ready", "server", "show", "standby",
            "status-attr", "utilization",
    ];

    public override IReadOnlyDictionary<string, string> Deprecated { get; } = new Dictionary<string,
        string> { ["list"] = "show", ["status"] = "show" };

    private CibEdits Edits => new(Crm.Source, "cibadmin");

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "show":
                return Show(a);
            case "standby":
                return Standby(a);
            case "online":
                return OnNodes(command, a, n =>
                {
                    Edits.SetTransient(n, "standby", null);
                    Edits.SetNodeAttribute(n, "standby", "off");
                    Crm.Messages.Info($"online node {n}");
                });
            case "maintenance":
                return OnNodes(command, a, n => Edits.SetNodeAttribute(n, "maintenance", "on"));
            case "ready":
                return OnNodes(command, a, n => Edits.SetNodeAttribute(n, "maintenance", "off"));
            case "attribute":
                return Attribute(command, a, false, false);
            case "utilization":
                return Attribute(command, a, false, true);
            case "status-attr":
                return Attribute(command, a, true, false);
            case "delete":
                return Delete(a);
            case "server":
                foreach ((string _, string uname) in Crm.Source.Query().Nodes())
                {
                    Crm.Output.Write(uname + "\n");
                }

                return true;
            case "fence":
                return a.Count == 1 ? Fence(a[0]) : Usage(command, "node", a.Count);
            case "clearstate":
                return a.Count == 1 ? ClearState(a[0]) : Usage(command, "node", a.Count);
            default:
                return NotSupported(command);
        }
    }

    private bool Fence(string node)
    {
        if (!Tools.ToolTable.Create(Crm.Services).TryGetValue("stonith_admin", out ToolMain? admin))
        {
            return NotSupported("fence");
        }

        return Crm.Ask($"Fencing {node} will reset it at once. Do you want to fence it") != false
            && admin(["--reboot", node], Crm.Input, Crm.Output, Crm.Messages.ErrorOutput) == 0;
    }

    /// <summary>Records the operator's confirmation that a node is down.</summary>
    private bool ClearState(string node)
    {
        CibDocument cib = Crm.Source.Query();
        string id = CibEdits.Node(cib, node).Id!;
        if (Crm.Services.Status(cib, Crm.Services.Now()).Nodes.Any(n => n.Name == node && n.Online))
        {
            Crm.Messages.Error($"node.clearstate: {node} is online");
            return false;
        }

        if (!Crm.Force && Crm.Source.IsLive && Crm.Services.IsTerminal()
            && !Crm.AskAtTerminal($"If {node} is not off, its resources will run twice. Is it off"))
        {
            return false;
        }

        if (Crm.Source.IsLive)
        {
            Crm.Connection.Call(Control.FencingCommand.Confirm, null, ("node", node), ("client", "crm"));
            return true;
        }

        Crm.Source.Apply([new CibOperation(CibOperationKind.Modify, "status", AllowCreate: true,
            Xml: $"<node_state id=\"{id}\" uname=\"{node}\" ha=\"active\" in_ccm=\"false\" crmd=\"offline\" "
                + "join=\"member\" expected=\"down\" crm-debug-origin=\"manual_clear\" shutdown=\"0\"/>")], null,
            "cibadmin");
        return true;
    }

    private bool Standby(IReadOnlyList<string> a)
    {
        string? lifetime = a.FirstOrDefault(w => w is "reboot" or "forever" || w.StartsWith("lifetime=",
            StringComparison.Ordinal));
        List<string> words = [.. a.Where(w => w != lifetime)];
        if (words is [_, "on" or "off"] && Crm.Source.Query().Nodes().All(n => n.Uname != words[1]))
        {
            // Newer versions of crmsh also accept "on" or "off" after the node's name.
            if (words[1] == "off")
            {
                return Run("online", [words[0]]);
            }

            words.RemoveAt(1);
        }

        return OnNodes("standby", words, n =>
        {
            if (lifetime?.Split('=')[^1] == "reboot")
            {
                Edits.SetTransient(n, "standby", "on");
            }
            else
            {
                Edits.SetNodeAttribute(n, "standby", "on");
            }

            Crm.Messages.Info($"standby node {n}");
        });
    }

    /// <summary>Runs an action for each named node, or for this node if none is named.</summary>
    private bool OnNodes(string command, IReadOnlyList<string> a, Action<string> what)
    {
        CibDocument cib = Crm.Source.Query();
        IReadOnlyList<string> nodes = a switch
        {
            [] => [ThisNode()],
            ["--all"] => [.. cib.Nodes().Select(n => n.Uname)],
            _ => a,
        };
        foreach (string n in nodes)
        {
            if (cib.Nodes().All(x => x.Uname != n))
            {
                return NoNode(cib, command, n);
            }
        }

        foreach (string n in nodes)
        {
            what(n);
        }

        return true;
    }

    private string ThisNode() => Crm.Source.IsLive ? Crm.Connection.Membership().NodeName : HostName.Full;

    private bool Show(IReadOnlyList<string> a)
    {
        CibDocument cib = Crm.Source.Query();
        IStatusView view = Crm.Services.Status(cib, Crm.Services.Now());
        var nodes = cib.Section("nodes")?.Elements("node").ToList() ?? [];
        if (a.Count > 0 && nodes.All(n => n.NodeName != a[0]))
        {
            Crm.Messages.Error($"node.show: {a[0]}: no such node");
            return false;
        }

        foreach (XElement n in nodes.Where(n => a.Count == 0 || n.NodeName == a[0]))
        {
            string uname = n.NodeName ?? "";
            NodeView? v = view.Nodes.FirstOrDefault(x => x.Name == uname);
            bool seen = cib.Root.Element("status")?.Elements("node_state").Any(s =>
                s.NodeName == uname) ?? false;
            string offline = v is { Online: false } && seen && !v.Pending ? "(offline)" : "";
            Crm.Output.Write($"{uname}({n.Id}): "
                + $"{n.TypeAttribute ?? "member"}{offline}\n");
            foreach (XElement p in n.Elements("instance_attributes").Elements("nvpair"))
            {
                Crm.Output.Write($"\t{p.NameAttribute}={p.ValueAttribute}\n");
            }
        }

        return true;
    }

    private bool Attribute(string command, IReadOnlyList<string> a, bool transient, bool utilization)
    {
        if (a.Count < 3 || a[1] is not ("set" or "show" or "delete") || (a[1] == "set" && a.Count < 4))
        {
            return Usage(command, "node cmd attr [value]", a.Count);
        }

        string node = a[0];
        string name = a[2];
        string scope = transient ? "status" : "nodes";
        CibDocument cib = Crm.Source.Query();
        if (cib.Nodes().All(n => n.Uname != node))
        {
            return NoNode(cib, command, node);
        }

        switch (a[1])
        {
            case "set" when transient:
                Edits.SetTransient(node, name, a[3]);
                return true;
            case "set":
                Edits.SetNodeAttribute(node, name, a[3], utilization);
                return true;
            case "show":
                if (CibEdits.NodeAttribute(cib, node, name, transient, utilization) is { } value)
                {
                    Crm.Output.Write($"scope={scope}  name={name} value={value}\n");
                    return true;
                }

                Crm.Messages.ErrorOutput.Write("crm_attribute: Error performing operation: No such device or "
                    + "address\n");
                return false;
            default:
                if (transient)
                {
                    if (Edits.SetTransient(node, name, null))
                    {
                        Crm.Output.Write($"Deleted {scope} attribute: "
                            + $"id=status-{CibEdits.Node(cib, node).Id}-{name} name={name}\n");
                    }
                }
                else if (Edits.DeleteNodeAttribute(node, name, utilization) is { } id)
                {
                    Crm.Output.Write($"Deleted {scope} attribute: id={id} name={name}\n");
                }

                return true;
        }
    }

    /// <summary>Takes a node out of the configuration and the status.</summary>
    public static void Forget(Crm crm, NodeView node)
    {
        crm.Source.Apply(
            [
                new CibOperation(CibOperationKind.Delete, "nodes", Xml: $"<node id=\"{node.Id}\"/>"),
                new CibOperation(CibOperationKind.Delete, "status", Xml: $"<node_state id=\"{node.Id}\"/>"),
            ], null, "crm_node");
        crm.Messages.Info($"node {node.Name} deleted");
    }

    private bool Delete(IReadOnlyList<string> a)
    {
        bool force = Crm.Force || a.Contains("--force") || a.Contains("-f");
        List<string> names = [.. a.Where(w => !w.StartsWith('-'))];
        if (names.Count != 1)
        {
            return Usage("delete", "node", names.Count);
        }

        CibDocument cib = Crm.Source.Query();
        IStatusView view = Crm.Services.Status(cib, Crm.Services.Now());
        NodeView? node = view.Nodes.FirstOrDefault(n => n.Name == names[0]);
        if (node is null)
        {
            return NoNode(cib, "delete", names[0]);
        }

        if (node.Online && !force)
        {
            Crm.Messages.Error($"node.delete: node {node.Name} is online: stop the cluster on it first");
            return false;
        }

        Forget(Crm, node);
        if (ProtectionSection.Ask(Crm.Source, Crm.Connection)?.Members
            .FirstOrDefault(m => !m.Present && $"{m.NodeId}" == node.Id) is { } voter)
        {
            string remedy = Control.ControlPaths.IsPod
                ? "take it out of the manifest on all nodes"
                : $"crm cluster remove {voter.NameOrAddress}";
            Crm.Messages.Warning($"{node.Name} still has a vote in corosync.conf. If it is gone for good: {remedy}");
        }

        return true;
    }
}
