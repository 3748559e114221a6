using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Output;

/// <summary>An operation's result to be recorded.</summary>
internal sealed record StatusResult(
    string Task, long IntervalMs, int Rc, int Expected, string Node, string Digest, int Action)
{
    public bool Failed { get; init; }
    public IEnumerable<XAttribute> More { get; init; } = [];
}

/// <summary>
/// Writes into the status section what a simulated cluster would: node states, results, fail counts (scheduler.md,
/// "Simulation").
/// </summary>
/// <param name="brief">Whether to leave out what only people read, because nobody will see this CIB.</param>
internal sealed class StatusWriter(XElement cib, DateTimeOffset now, bool brief = false)
{
    private const string Origin = "crm_simulate";

    private static readonly XName Op = "lrm_rsc_op", Id = "id", OperationKey = "operation_key", Operation = "operation",
        TransitionKey = "transition-key", CallId = "call-id", RcCode = "rc-code", OpStatus = "op-status",
        Interval = "interval",
        LastRcChange = "last-rc-change", OpDigest = "op-digest";

    private readonly string _time = now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);

    /// <summary>Node states by node name; the section may have thousands of results, but few nodes.</summary>
    private readonly Dictionary<string, XElement> _states = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Histories by node and id: filled as they are asked for.</summary>
    private readonly Dictionary<XElement, Dictionary<string, XElement?>> _histories = [];

    private XElement Status => Child(cib, "status");

    /// <summary>Returns a node's <c>node_state</c> element, and creates it if there is none.</summary>
    public XElement NodeState(string name, string? id = null)
    {
        if (_states.TryGetValue(name, out XElement? known))
        {
            return known;
        }

        XElement? configured = cib.Element("configuration")?.Element("nodes")?.Elements("node")
            .FirstOrDefault(
                n => string.Equals(n.NodeName, name, StringComparison.OrdinalIgnoreCase));
        id ??= configured?.Id ?? name;
        XElement status = Status;
        XElement? state = status.Elements("node_state").FirstOrDefault(s => s.NodeName == name)
            ?? status.Elements("node_state").FirstOrDefault(s => s.Id == id);
        if (state is null)
        {
            state = new XElement("node_state", new XAttribute("id", id), new XAttribute("uname", name));
            status.Add(state);
        }

        return _states[name] = state;
    }

    /// <summary>Adds a cluster node to the configuration where it is missing.</summary>
    public void EnsureNode(string name)
    {
        XElement nodes = Child(Child(cib, "configuration"), "nodes");
        if (!nodes.Elements("node")
            .Any(n => string.Equals(n.NodeName, name, StringComparison.OrdinalIgnoreCase)))
        {
            nodes.Add(new XElement("node", new XAttribute("id", name), new XAttribute("uname", name)));
        }
    }

    public void SetMembership(XElement state, string member, string peer, string join, string expected)
    {
        state.SetAttributeValue("in_ccm", member);
        state.SetAttributeValue("crmd", peer);
        state.SetAttributeValue("join", join);
        state.SetAttributeValue("expected", expected);
        state.SetAttributeValue("crm-debug-origin", Origin);
    }

    /// <summary>Marks a node as down, and removes its operation history and transient attributes.</summary>
    public void TakeDown(XElement state)
    {
        SetMembership(state, "false", "offline", "down", "down");
        state.Elements("lrm").Remove();
        state.Elements("transient_attributes").Remove();
        _histories.Remove(state);
    }

    /// <summary>
    /// Returns the history of a resource on a node, found by its long id or else by its id. If there is none, one is
    /// created with the id.
    /// </summary>
    public XElement History(XElement state, GraphResource resource)
    {
        Dictionary<string, XElement?> known = Histories(state);

        if ((known.GetValueOrDefault(resource.LongId ?? resource.Id)
            ?? known.GetValueOrDefault(resource.Id)) is { } history)
        {
            return history;
        }

        history = new XElement(
            "lrm_resource", new XAttribute("id", resource.Id), new XAttribute("class", resource.Class),
            resource.Provider is null ? null : new XAttribute("provider", resource.Provider),
            new XAttribute("type", resource.Type));
        Resources(state).Add(history);
        return known[resource.Id] = history;
    }

    public bool HasHistory(XElement state, string id) => Histories(state).ContainsKey(id);

    private Dictionary<string, XElement?> Histories(XElement state)
    {
        if (!_histories.TryGetValue(state, out Dictionary<string, XElement?>? known))
        {
            // A history that appears twice is treated as missing, so a new one is made.
            IEnumerable<XElement> all = Resources(state).Elements("lrm_resource");
            known = new Dictionary<string, XElement?>(all.Count());
            _histories[state] = known;
            foreach (XElement e in all)
            {
                string id = (string?)e.Attribute(Id) ?? "";
                known[id] = known.ContainsKey(id) ? null : e;
            }
        }

        return known;
    }

    /// <summary>Records a result. A failure is also recorded as the resource's <c>last_failure</c> entry.</summary>
    public void Record(XElement history, StatusResult result)
    {
        (string task, long intervalMs, int rc, int expected, string node, string digest, int action) = result;
        bool failed = result.Failed;
        string reason = failed ? "User-injected result" : "";
        string name = history.Id!;
        string key = string.Create(CultureInfo.InvariantCulture, $"{name}_{task}_{intervalMs}");
        bool own = intervalMs > 0 || task is "migrate_to" or "migrate_from" or "notify";
        int call = 0;
        foreach (XElement o in history.Elements(Op))
        {
            call = Math.Max(call, (int)(Values.Number((string?)o.Attribute(CallId)) ?? 0));
        }

        RecordedOperations? beside = history.Annotation<RecordedOperations>();
        foreach (HistoryEntry entry in beside?.Entries ?? [])
        {
            call = Math.Max(call, entry.CallId);
        }

        call++;
        string[] ids;
        if (failed)
        {
            ids = intervalMs > 0 ? [$"{name}_last_failure_0"] : [$"{name}_last_0", $"{name}_last_failure_0"];
        }
        else
        {
            ids = [own ? key : $"{name}_last_0"];
        }

        string transition = string.Create(
            CultureInfo.InvariantCulture, $"{action}:-1:{expected}:00000000-0000-0000-0000-000000000000");
        string? End(string name) => result.More.FirstOrDefault(a => a.Name.LocalName == name)?.Value;
        string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
        foreach (string id in ids)
        {
            beside?.Forget(id);
            if (brief)
            {
                history.Elements(Op).Where(o => (string?)o.Attribute(Id) == id).Remove();
                if (!RecordedFields.IsState(task))
                {
                    continue;
                }

                beside ??= RecordedOperations.Beside(history);
                beside.Add(new HistoryEntry
                {
                    Id = id, Task = task, Key = key, IntervalMs = intervalMs, Rc = rc, ExpectedRc = expected,
                    CallId = call,
                    LastRcChange = now.ToUnixTimeSeconds(), TransitionKey = transition, Digest = digest,
                    MigrateSource = End("migrate_source"), MigrateTarget = End("migrate_target"),
                });
                continue;
            }

            XElement? op = history.Elements(Op).FirstOrDefault(o => (string?)o.Attribute(Id) == id);
            if (op is null)
            {
                op = new XElement(Op);
                history.Add(op);
            }

            op.ReplaceAttributes(
                new XAttribute(Id, id), new XAttribute(OperationKey, key), new XAttribute(Operation, task),
                new XAttribute(TransitionKey, transition), new XAttribute(CallId, Text(call)),
                new XAttribute(RcCode, Text(rc)),
                new XAttribute(OpStatus, "0"), new XAttribute(Interval, Text(intervalMs)),
                new XAttribute(LastRcChange, _time),
                new XAttribute(OpDigest, digest));
            op.Add(result.More);
            op.Add(
                new XAttribute("crm-debug-origin", Origin),
                new XAttribute("transition-magic", string.Create(CultureInfo.InvariantCulture, $"0:{rc};{transition}")),
                new XAttribute("exit-reason", reason), new XAttribute("on_node", node), new XAttribute("exec-time", 0),
                new XAttribute("queue-time", 0));
        }
    }

    /// <summary>Raises the fail count. Returns the lines that report that.</summary>
    public IReadOnlyList<string> CountFailure(XElement state, string resource, string task, long intervalMs, bool fatal)
    {
        string id = state.Id ?? "";
        XElement block = Child(Child(state, "transient_attributes", id), "instance_attributes", $"status-{id}");
        string operation = string.Create(CultureInfo.InvariantCulture, $"{resource}#{task}_{intervalMs}");
        XElement count = Pair(block, "fail-count-" + operation), last = Pair(block, "last-failure-" + operation);
        int before = Score.Parse(count.ValueAttribute) ?? 0;
        count.SetAttributeValue("value", Score.Format(fatal ? Score.Infinity : Score.Add(before, 1)));
        last.SetAttributeValue("value", _time);
        return
        [
            $"Injecting attribute fail-count-{operation}={(fatal ? "INFINITY" : "value++")} into /node_state '{id}'",
            $"Injecting attribute last-failure-{operation}={_time} into /node_state '{id}'",
        ];
    }

    /// <summary>The state of a ticket, made where there is none.</summary>
    public XElement Ticket(string id)
    {
        XElement tickets = Child(Status, "tickets");
        XElement? ticket = tickets.Elements("ticket_state").FirstOrDefault(t => t.Id == id);
        if (ticket is null)
        {
            ticket = new XElement("ticket_state", new XAttribute("id", id));
            tickets.Add(ticket);
        }

        return ticket;
    }

    public static XElement Child(XElement parent, string name, string? id = null)
    {
        XElement? child = parent.Element(name);
        if (child is null)
        {
            child = new XElement(name, id is null ? null : new XAttribute("id", id));
            parent.Add(child);
        }

        return child;
    }

    private static XElement Resources(XElement state) =>
        Child(Child(state, "lrm", state.Id), "lrm_resources");

    private static XElement Pair(XElement block, string name)
    {
        XElement? pair = block.Elements("nvpair").FirstOrDefault(p => p.NameAttribute == name);
        if (pair is null)
        {
            pair = new XElement(
                "nvpair", new XAttribute("id", $"{block.Id}-{name.Replace('#', '.')}"),
                new XAttribute("name", name));
            block.Add(pair);
        }

        return pair;
    }
}
