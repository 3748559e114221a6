using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>The state as <c>crm_mon --output-as=xml</c> prints it.</summary>
public static class StatusXml
{
    /// <summary>Returns the children of the XML output's root element.</summary>
    public static IEnumerable<XElement> Parts(
        CibDocument cib, IStatusView view, StatusOptions options, DateTimeOffset now)
    {
        var report = new StatusReport(cib, view, options, now);
        if (options.Live)
        {
            yield return E("pacemakerd", ("sys_from", "pacemakerd"), ("state", "running"),
                ("last_updated", now.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture)));
        }

        if (options.Has(StatusParts.Summary))
        {
            yield return Summary(cib, view, now);
        }

        List<NodeView> nodes = [.. view.Nodes.Where(n => options.Node is null || n.Name == options.Node)];
        if (options.Has(StatusParts.Nodes))
        {
            yield return new XElement("nodes", nodes.Select(n =>
            {
                XElement e = Node(n, view);
                if (options.GroupByNode)
                {
                    e.Add(view.Resources.SelectMany(r => r.Primitives())
                        .Where(p => p.On.Any(o => o.Node == n)).Select(Resource));
                }

                return e;
            }));
        }

        if (options.Has(StatusParts.Resources) && (!options.GroupByNode || options.Inactive)
            && Resources(view, options) is { HasElements: true } resources)
        {
            if (options.GroupByNode)
            {
                HashSet<string> whole = [.. view.Resources.Where(r => r.IsFullyActive).Select(r => r.Id)];
                resources.Elements().Where(r => whole.Contains(r.Id ?? "")).Remove();
            }

            yield return resources;
        }

        if (options.Has(StatusParts.Attributes))
        {
            var attributes = new XElement("node_attributes", nodes.Where(n => n.Online && report.Shown(n).Any())
                .Select(n => new XElement("node", new XAttribute("name", n.Name), report.Shown(n).Select(a =>
                    E("attribute", ("name", a.Name), ("value", a.Value),
                        ("expected", a.Expected?.ToString(CultureInfo.InvariantCulture)))))));
            if (attributes.HasElements)
            {
                yield return attributes;
            }
        }

        if (options.Has(StatusParts.Operations) && History(cib, view, nodes, report) is { HasElements: true } history)
        {
            yield return history;
        }

        List<OperationView> failures = [.. report.ShownFailures()];
        if (options.Has(StatusParts.Failures) && failures.Count > 0)
        {
            yield return new XElement("failures", failures.Select(Failure));
        }

        if (options.Has(StatusParts.Fencing) && options is { FencingLevel: > 0, Fencings.Count: > 0 })
        {
            yield return new XElement("fence_history", new XAttribute("status", 0),
                options.Fencings.Select(FencingText.Event));
        }

        foreach (XElement e in TicketsAndBans(cib, report, options))
        {
            yield return e;
        }
    }

    private static IEnumerable<XElement> TicketsAndBans(CibDocument cib, StatusReport report, StatusOptions options)
    {
        var tickets = new XElement("tickets");
        foreach (var t in StatusReport.TicketStates(cib))
        {
            string status = t.Granted ? "granted" : "revoked";
            string? lastGranted = t.Last is { } at ? CibDocument.CTime(at) : null;
            tickets.Add(E("ticket",
                ("id", t.Id), ("status", status), ("standby", B(t.Standby)), ("last-granted", lastGranted)));
        }

        if (options.Has(StatusParts.Tickets) && tickets.HasElements)
        {
            yield return tickets;
        }

        var bans = new XElement("bans", report.Bans().Select(b => E("ban", ("id", b.Id), ("resource", b.Resource),
            ("node", b.Node), ("weight", "-1000000"), ("promoted-only", B(b.Promoted)),
                ("master_only", B(b.Promoted)))));
        if (options.Has(StatusParts.Bans) && bans.HasElements)
        {
            yield return bans;
        }
    }

    /// <summary>
    /// Builds the <c>resources</c> element from the resources that pass the filters, with their children.
    /// </summary>
    public static XElement Resources(IStatusView view, StatusOptions? options = null)
    {
        return new XElement("resources", view.Resources.Select(r => Below(r)).OfType<XElement>());

        XElement? Below(ResourceView r)
        {
            bool named = options?.Resource is null || r.Id == options.Resource;
            if (r.Kind == "primitive")
            {
                bool here = options?.Node is null || r.On.Count == 0 || r.On.Any(o => o.Node.Name == options.Node);
                return named && here ? Resource(r) : null;
            }

            XElement whole = Resource(r with { Children = [] });
            if (r.Kind == "group")
            {
                whole.SetAttributeValue("number_resources", N(r.Children.Count));
            }

            if (named && options?.Resource is not null)
            {
                StatusOptions inner = options with { Resource = null };
                whole.Add(r.Children.Select(c =>
                    Resources(new SingleResourceView(view, c), inner).Elements().FirstOrDefault()));
            }
            else
            {
                whole.Add(r.Children.Select(Below));
            }

            if (whole.HasElements || r.Children.Count == 0)
            {
                return whole;
            }

            return null;
        }
    }

    /// <summary>A view of one resource alone.</summary>
    private sealed class SingleResourceView(IStatusView whole, ResourceView resource) : IStatusView
    {
        public Scheduler.ClusterStatus Status => whole.Status;

        public IReadOnlyList<NodeView> Nodes => whole.Nodes;

        public IReadOnlyList<ResourceView> Resources { get; } = [resource];

        public IReadOnlyList<OperationView> Failures => whole.Failures;

        public IReadOnlyList<OperationView> Operations => whole.Operations;
    }

    private static XElement Summary(CibDocument cib, IStatusView view, DateTimeOffset now)
    {
        NodeView? dc = view.Nodes.FirstOrDefault(n => n.IsDc);
        bool quorum = CibBoolean.IsTrue((string?)cib.Root.Attribute("have-quorum"));
        var change = E("last_change",
            ("time", (string?)cib.Root.Attribute("cib-last-written")),
            ("user", (string?)cib.Root.Attribute("update-user")),
            ("client", (string?)cib.Root.Attribute("update-client")),
            ("origin", (string?)cib.Root.Attribute("update-origin")));
        return new XElement("summary",
            E("stack", ("type", cib.Property("cluster-infrastructure") ?? "unknown")),
            CurrentDc(cib, dc, quorum),
            E("last_update", ("time", CibDocument.CTime(now))),
            change,
            E("nodes_configured", ("number", view.Nodes.Count.ToString(CultureInfo.InvariantCulture))),
            E("resources_configured", ("number", view.Status.InstanceCount.ToString(CultureInfo.InvariantCulture)),
                ("disabled", view.Status.DisabledCount.ToString(CultureInfo.InvariantCulture)),
                ("blocked", view.Status.BlockedCount.ToString(CultureInfo.InvariantCulture))),
            ClusterOptionsElement(cib));
    }

    private static XElement CurrentDc(CibDocument cib, NodeView? dc, bool quorum)
    {
        if (dc is null)
        {
            return E("current_dc", ("present", "false"));
        }

        return E("current_dc", ("present", "true"), ("version", cib.Property("dc-version")),
            ("name", dc.Name), ("id", dc.Id), ("with_quorum", B(quorum)), ("mixed_version", "false"));
    }

    private static XElement ClusterOptionsElement(CibDocument cib)
    {
        var fencingTimeoutMs = CibTime.Milliseconds(cib.Property("stonith-timeout")) ?? 60000;
        var fencingDelayMs = CibTime.Milliseconds(cib.Property("priority-fencing-delay")) ?? 0;
        return E("cluster_options",
            ("stonith-enabled", Flag(cib, "stonith-enabled", true)),
            ("symmetric-cluster", Flag(cib, "symmetric-cluster", true)),
            ("no-quorum-policy", cib.Property("no-quorum-policy") ?? "stop"),
            ("maintenance-mode", Flag(cib, "maintenance-mode", false)),
            ("stop-all-resources", Flag(cib, "stop-all-resources", false)),
            ("stonith-timeout-ms", fencingTimeoutMs.ToString(CultureInfo.InvariantCulture)),
            ("priority-fencing-delay-ms", fencingDelayMs.ToString(CultureInfo.InvariantCulture)));
    }

    private static XElement Node(NodeView n, IStatusView view) => E("node", ("name", n.Name), ("id", n.Id), ("online",
        B(n.Online)),
        ("standby", B(n.Standby)), ("standby_onfail", "false"), ("maintenance", B(n.Maintenance)), ("pending",
            B(n.Pending)),
        ("unclean", B(n.Unclean)), ("health", "green"), ("feature_set", n.FeatureSet), ("shutdown", B(n.Shutdown)),
        ("expected_up", B(n.ExpectedUp)), ("is_dc", B(n.IsDc)),
        ("resources_running", view.Resources.SelectMany(r => r.Primitives()).Count(p => p.On.Any(o =>
            o.Node == n)).ToString(CultureInfo.InvariantCulture)),
        ("type", "member"));

    /// <summary>Builds the element of one resource, with its children.</summary>
    public static XElement Resource(ResourceView r)
    {
        if (r.Kind != "primitive")
        {
            XElement e;
            if (r.Kind == "group")
            {
                e = E("group", ("id", r.Id), ("number_resources", N(r.Children.Count)),
                    ("managed", B(r.Managed)), ("disabled", B(r.Disabled)));
            }
            else
            {
                e = E(r.Kind, ("id", r.Id), ("multi_state", B(r.Promotable)), ("unique", B(r.Unique)),
                    ("managed", B(r.Managed)), ("disabled", B(r.Disabled)),
                    ("failed", B(r.Failed)), ("failure_ignored", B(r.FailureIgnored)), ("target_role", r.TargetRole));
            }

            e.Add(r.Children.Select(Resource));
            e.AddAnnotation(r);
            return e;
        }

        XElement p = E("resource", ("id", r.Id), ("resource_agent", r.Agent), ("role", r.Role),
            ("target_role", r.TargetRole), ("active", B(r.On.Count > 0)), ("orphaned", B(r.Removed)),
            ("blocked", B(r.Blocked)), ("managed", B(r.Managed)),
            ("failed", B(r.Failed)), ("failure_ignored", B(r.FailureIgnored)), ("nodes_running_on", N(r.On.Count)),
            ("pending", r.PendingTask is { } task ? StatusPrinter.PendingLabel(task) : null));
        p.Add(r.On.Select(o => E("node", ("name", o.Node.Name), ("id", o.Node.Id), ("cached", B(o.Node.Online)))));
        p.AddAnnotation(r);
        return p;
    }

    private static XElement History(CibDocument cib, IStatusView view, List<NodeView> nodes, StatusReport report)
    {
        var history = new XElement("node_history");
        foreach (IGrouping<string, OperationView> node in view.Operations.Where(StatusPrinter.IsShown)
            .Where(o => nodes.Any(n => n.Name == o.Node && n.Online) && report.IsAsked(o.Resource)).GroupBy(o =>
                o.Node))
        {
            var e = E("node", ("name", node.Key));
            history.Add(e);
            foreach (IGrouping<string, OperationView> rsc in node.GroupBy(o => o.Resource))
            {
                (string count, DateTimeOffset? last) = StatusPrinter.FailCount(cib, node.Key, rsc.Key);
                string? failCount = count == "0" ? null : count;
                string? lastFailure = last is { } t ? CibDocument.CTime(t) : null;
                var r = E("resource_history", ("id", rsc.Key), ("orphan", "false"),
                    ("migration-threshold", StatusPrinter.Threshold(cib, rsc.Key)),
                    ("fail-count", failCount), ("last-failure", lastFailure));
                e.Add(r);
                r.Add(rsc.Select(o => E("operation_history", ("call", o.CallId.ToString(CultureInfo.InvariantCulture)),
                    ("task", o.Task),
                    ("rc", o.Rc.ToString(CultureInfo.InvariantCulture)), ("rc_text", StatusPrinter.ReturnCode(o.Rc)),
                    ("interval", o.Interval > 0 ? $"{o.Interval}ms" : null), ("last-rc-change",
                        CibDocument.CTime(o.LastChange)),
                    ("exec-time", $"{o.ExecTime}ms"), ("queue-time", $"{o.QueueTime}ms"))));
            }
        }

        return history;
    }

    private static XElement Failure(OperationView f) => E("failure", ("op_key", f.Key), ("node", f.Node),
        ("exitstatus", StatusPrinter.ReturnCode(f.Rc)), ("exitreason", f.ExitReason), ("exitcode",
            f.Rc.ToString(CultureInfo.InvariantCulture)),
        ("call", f.CallId.ToString(CultureInfo.InvariantCulture)), ("status", StatusPrinter.OpStatus(f.OpStatus)),
        ("last-rc-change", Iso(f.LastChange)),
        ("queued", f.QueueTime.ToString(CultureInfo.InvariantCulture)), ("exec",
            f.ExecTime.ToString(CultureInfo.InvariantCulture)),
        ("interval", f.Interval.ToString(CultureInfo.InvariantCulture)), ("task", f.Task));

    private static string Iso(DateTimeOffset at)
    {
        DateTimeOffset l = at.ToLocalTime();
        return l.ToString(l.Offset == TimeSpan.Zero ? "yyyy-MM-dd HH:mm:ss'Z'" : "yyyy-MM-dd HH:mm:ss zzz",
            CultureInfo.InvariantCulture);
    }

    private static string Flag(CibDocument cib, string name, bool standard) =>
        B(cib.Property(name) is { } v
            ? CibBoolean.IsTrue(v) || (standard && !CibBoolean.IsFalse(v)) : standard);

    private static string N(int n) => n.ToString(CultureInfo.InvariantCulture);

    private static string B(bool b) => b ? "true" : "false";

    private static XElement E(string name, params (string Name, string? Value)[] attributes)
    {
        var e = new XElement(name);
        foreach ((string n, string? v) in attributes)
        {
            e.SetAttributeValue(n, v);
        }

        return e;
    }
}
