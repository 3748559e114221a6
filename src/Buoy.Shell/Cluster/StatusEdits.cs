using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Cluster;

/// <summary>
/// Edits a copy of the cluster's status, to simulate what the cluster would do (crm help cibstatus). The real cluster
/// is not affected.
/// </summary>
/// <param name="cib">The copy that is changed.</param>
internal sealed class StatusEdits(CibDocument cib)
{
    private static readonly string[] Codes =
    [
        "success", "generic", "args", "unimplemented", "perm", "installed", "configured", "not_running", "master",
        "failed_master",
    ];

    private static readonly string[] States = ["done", "cancelled", "timeout", "notsupported", "error"];

    private XElement Status => cib.Section("status")!;

    /// <summary>Sets a node to online, offline or unclean. Returns the error message, or null on success.</summary>
    public string? Node(string name, string state)
    {
        if (cib.Nodes().All(n => n.Uname != name))
        {
            return $"there is no node '{name}'";
        }

        if (state is not ("online" or "offline" or "unclean"))
        {
            return $"'{state}' is none of online, offline, unclean";
        }

        bool online = state == "online";
        XElement node = Of(name);
        node.SetAttributeValue("in_ccm", online ? "true" : "false");
        node.SetAttributeValue("crmd", online ? "online" : "offline");
        node.SetAttributeValue("join", online ? "member" : "down");
        node.SetAttributeValue("expected", state == "offline" ? "down" : "member");
        return null;
    }

    /// <summary>Sets whether the partition has quorum.</summary>
    public void Quorum(bool has) => cib.Edit(root => root.SetAttributeValue("have-quorum", has ? "1" : "0"));

    /// <summary>
    /// Grants, revokes or activates a ticket, or puts it in standby. Returns the error message, or null on success.
    /// </summary>
    public string? Ticket(string id, string command)
    {
        (string Name, string Value)? to = command switch
        {
            "grant" => ("granted", "true"), "revoke" => ("granted", "false"), "activate" => ("standby", "false"),
            "standby" => ("standby", "true"), _ => null,
        };
        if (to is not { } change)
        {
            return $"'{command}' is none of grant, revoke, activate, standby";
        }

        XElement tickets = Status.Element("tickets") ?? Added(Status, new XElement("tickets"));
        XElement ticket = tickets.Elements("ticket_state").FirstOrDefault(t => t.Id == id)
            ?? Added(tickets,
                new XElement("ticket_state", new XAttribute("id", id), new XAttribute("granted", "false")));
        ticket.SetAttributeValue(change.Name, change.Value);
        return null;
    }

    /// <summary>
    /// Sets an operation's result. The further arguments are the exit code, state and node, in any order. Returns the
    /// error message, or null on success.
    /// </summary>
    public string? Operation(string operation, string rsc, IEnumerable<string> more)
    {
        int? code = null;
        int state = 0;
        string? node = null;
        foreach (string word in more)
        {
            if (int.TryParse(word, out int number))
            {
                code = number;
            }
            else if (Codes.Contains(word))
            {
                code = Array.IndexOf(Codes, word);
            }
            else if (word == "pending" || Array.IndexOf(States, word) >= 0)
            {
                state = word == "pending" ? -1 : Array.IndexOf(States, word);
            }
            else if (cib.Nodes().Any(n => n.Uname == word))
            {
                node = word;
            }
            else
            {
                return $"'{word}' is no exit code ({string.Join(", ", Codes)}), state (pending, "
                    + $"{string.Join(", ", States)}) or node";
            }
        }

        if (code is null)
        {
            return "an exit code is missing";
        }

        string[] name = operation.Split(':');
        string task = name[0] == "probe" ? "monitor" : name[0];
        long? interval = 0;
        if (name[0] == "monitor")
        {
            interval = name.Length > 1 ? CibTime.Milliseconds(name[1]) : null;
        }

        XElement? resource = Status.Elements("node_state")
            .Where(n => node is null || n.NodeName == node).Descendants("lrm_resource")
            .Where(r => r.Id?.Split(':')[0] == rsc)
            .OrderByDescending(r => Find(r, task, interval) is not null).FirstOrDefault();
        if (resource is null)
        {
            return $"nothing is known of resource '{rsc}'{(node is null ? "" : $" on {node}")}";
        }

        XElement? op = Find(resource, task, interval);
        if (op is null)
        {
            int last = Status.Descendants("lrm_rsc_op").Max(o => (int?)o.Attribute("call-id")) ?? 0;
            string key = $"{resource.Id}_{task}_{interval ?? 0}";
            op = Added(resource,
                new XElement("lrm_rsc_op", new XAttribute("id", key), new XAttribute("operation", task),
                new XAttribute("operation_key", key), new XAttribute("interval", interval ?? 0),
                new XAttribute("call-id", last + 1),
                new XAttribute("transition-key", "0:0:0:00000000-0000-0000-0000-000000000000")));
        }

        op.SetAttributeValue("rc-code", code.Value.ToString(CultureInfo.InvariantCulture));
        op.SetAttributeValue("op-status", state.ToString(CultureInfo.InvariantCulture));
        op.SetAttributeValue("transition-magic", $"{state}:{code};{(string?)op.Attribute("transition-key")}");
        return null;
    }

    private static XElement? Find(XElement resource, string task, long? interval) => resource.Elements("lrm_rsc_op")
        .Where(o => o.Operation == task
            && (interval is null ? (long?)o.Attribute("interval") > 0 : (long?)o.Attribute("interval") == interval))
        .MaxBy(o => (int?)o.Attribute("call-id"));

    private XElement Of(string node) => Status.Elements("node_state")
        .FirstOrDefault(n => n.NodeName == node) ?? Added(Status, new XElement("node_state",
            new XAttribute("id", cib.Nodes().First(n => n.Uname == node).Id), new XAttribute("uname", node)));

    private static XElement Added(XElement parent, XElement child)
    {
        parent.Add(child);
        return child;
    }
}
