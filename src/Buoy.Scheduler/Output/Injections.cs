using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Output;

/// <summary>
/// Events that a simulation begins with: options <c>-q -w -u -d -f -g -r -b -e -i</c> of crm_simulate.
/// </summary>
public sealed record Injections
{
    /// <summary>The new value of have-quorum as text, or null to leave it unchanged.</summary>
    public string? Quorum { get; init; }
    public string? Watchdog { get; init; }
    public IReadOnlyList<string> NodesUp { get; init; } = [];
    public IReadOnlyList<string> NodesDown { get; init; } = [];
    public IReadOnlyList<string> NodesFailing { get; init; } = [];
    public IReadOnlyList<string> TicketsGranted { get; init; } = [];
    public IReadOnlyList<string> TicketsRevoked { get; init; } = [];
    public IReadOnlyList<string> TicketsStandby { get; init; } = [];
    public IReadOnlyList<string> TicketsActivated { get; init; } = [];

    /// <summary>Results as <c>RSC_TASK_INTERVALMS@NODE=RC</c>.</summary>
    public IReadOnlyList<string> Operations { get; init; } = [];

    public bool Any => Quorum is not null || Watchdog is not null || new[]
    {
        NodesUp, NodesDown, NodesFailing, TicketsGranted, TicketsRevoked, TicketsStandby, TicketsActivated, Operations,
    }.Any(l => l.Count > 0);

    /// <summary>
    /// Changes the CIB and returns a line for each change; a line without bullet says what could not be done.
    /// </summary>
    internal IReadOnlyList<string> Apply(XElement cib, DateTimeOffset now)
    {
        var lines = new List<string>();
        var writer = new StatusWriter(cib, now);
        if (Quorum is { } quorum)
        {
            lines.Add($"* Setting quorum: {quorum}");
            cib.SetAttributeValue("have-quorum", CibBoolean.Parse(quorum) == true ? "1" : "0");
        }

        if (Watchdog is { } watchdog)
        {
            lines.Add($"* Setting watchdog: {watchdog}");
            SetOption(cib, "have-watchdog", watchdog);
        }

        foreach (string node in NodesUp)
        {
            lines.Add($"* Bringing node {node} online");
            writer.EnsureNode(node);
            writer.SetMembership(writer.NodeState(node), "true", "online", "member", "member");
        }

        foreach (string node in NodesDown)
        {
            lines.Add($"* Taking node {node} offline");
            writer.EnsureNode(node);
            writer.TakeDown(writer.NodeState(node));
        }

        foreach (string node in NodesFailing)
        {
            lines.Add($"* Failing node {node}");
            writer.EnsureNode(node);
            writer.SetMembership(writer.NodeState(node), "false", "online", "member", "member");
        }

        void Tickets(IEnumerable<string> ids, string line, string attribute, string value)
        {
            foreach (string id in ids)
            {
                lines.Add("* " + string.Format(System.Globalization.CultureInfo.InvariantCulture, line, id));
                writer.Ticket(id).SetAttributeValue(attribute, value);
            }
        }

        Tickets(TicketsGranted, "Granting ticket {0}", "granted", "true");
        Tickets(TicketsRevoked, "Revoking ticket {0}", "granted", "false");
        Tickets(TicketsStandby, "Making ticket {0} standby", "standby", "true");
        Tickets(TicketsActivated, "Activating ticket {0}", "standby", "false");
        foreach (string operation in Operations)
        {
            lines.Add($"* Injecting {operation} into the configuration");
            Inject(cib, now, writer, operation, lines);
        }

        return lines;
    }

    private static void Inject(XElement cib, DateTimeOffset now, StatusWriter writer, string text, List<string> lines)
    {
        if (OperationSpec.Parse(text, out string error) is not { } operation)
        {
            lines.Add(error);
            return;
        }

        Cluster cluster = Run.Unpack(cib, now, null).Cluster;
        if (cluster.NodeByName(operation.Node) is not { } node)
        {
            lines.Add($"Invalid node name: {operation.Node}");
            return;
        }

        Resource? leaf = cluster.Find(operation.Resource) ?? cluster.Find(operation.Resource + ":0");
        if (leaf is not { IsLeaf: true })
        {
            lines.Add($"Invalid resource name: {operation.Resource}");
            return;
        }

        bool failed = operation.Rc != 0 && operation is not { Task: "monitor", IntervalMs: 0, Rc: 7 };
        XElement state = writer.NodeState(node.Name, node.Id);
        if (failed)
        {
            lines.AddRange(
                writer.CountFailure(state, operation.Resource, operation.Task, operation.IntervalMs, fatal: false)
                .Select(l => "* " + l));
        }

        string id = leaf.IsInClone && !leaf.IsLeafOfUnique ? leaf.XmlId : leaf.Id;
        XElement history = writer.History(state, new GraphResource(id, null, leaf.Class, leaf.Provider, leaf.Type));
        OperationDigests digests = OperationDigest.All(
            leaf.Parameters.On(node), leaf.Operations.Parameters(operation.Task, operation.IntervalMs),
            operation.IntervalMs,
            leaf.Operations.TimeoutMs(operation.Task, operation.IntervalMs));
        writer.Record(
            history, new StatusResult(
                operation.Task, operation.IntervalMs, operation.Rc, 0, node.Name, digests.All, 0) { Failed = failed });
    }

    private static void SetOption(XElement cib, string name, string value)
    {
        XElement options = StatusWriter.Child(
            StatusWriter.Child(StatusWriter.Child(cib, "configuration"), "crm_config"), "cluster_property_set",
            "cib-bootstrap-options");
        XElement? pair = options.Elements("nvpair").FirstOrDefault(p => p.NameAttribute == name);
        if (pair is null)
        {
            pair = new XElement(
                "nvpair", new XAttribute("id", $"cib-bootstrap-options-{name}"), new XAttribute("name", name));
            options.Add(pair);
        }

        pair.SetAttributeValue("value", value);
    }
}
