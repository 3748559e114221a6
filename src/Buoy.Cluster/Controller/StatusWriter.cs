using System.Globalization;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Writes the status section as Pacemaker does (Pacemaker Explained, "Status"): node states, operation history and
/// transient attributes. The methods that write return whether anything changed. The caller must update the version
/// numbers.
/// </summary>
internal static class StatusWriter
{
    public const string FeatureSetAttribute = "#feature-set";
    public const string Infinity = "INFINITY";

    /// <summary>
    /// The attribute of a resource's history that says since when it is locked to this node, in seconds since 1970.
    /// </summary>
    public const string ShutdownLock = "shutdown-lock";

    public static XElement? FindNode(XElement status, string id) =>
        status.Elements("node_state").FirstOrDefault(n => n.Id == id);

    public static XElement? FindNodeByName(XElement status, string uname) =>
        status.Elements("node_state").FirstOrDefault(n => n.NodeName == uname);

    /// <summary>Marks a node as a member of the view, and creates its <c>node_state</c> if needed.</summary>
    public static bool Member(XElement status, string id, string uname)
    {
        var n = FindNode(status, id);
        if (n is null)
        {
            n = new XElement("node_state", new XAttribute("id", id), new XAttribute("uname", uname),
                new XAttribute("in_ccm", "true"), new XAttribute("crmd", "online"),
                new XAttribute("crm-debug-origin", "do_state_transition"),
                new XAttribute("join", "member"), new XAttribute("expected", "member"));
            status.Add(n);
            return true;
        }

        return NodeState.Change(n, ("uname", uname), ("in_ccm", "true"), ("crmd", "online"), ("join", "member"),
            ("expected", "member"));
    }

    /// <summary>
    /// Marks a fenced node as down and removes its operation history, since nothing runs there any more.
    /// </summary>
    public static bool Fenced(XElement node)
    {
        bool changed = NodeState.Gone(node) | NodeState.Change(node, ("expected", "down"));
        var history = node.Element("lrm");
        history?.Remove();
        return changed || history is not null;
    }

    /// <summary>Records that the node was ordered to leave, so that its absence does not count as a failure.</summary>
    public static bool ExpectDown(XElement status, string uname) =>
        FindNodeByName(status, uname) is { } n && NodeState.Change(n, ("expected", "down"));

    /// <summary>Replaces a node's history and transient attributes with those that the node itself reported.</summary>
    public static bool Adopt(XElement node, XElement? own)
    {
        bool changed = false;
        foreach (string part in (string[])["lrm", "transient_attributes"])
        {
            var old = node.Element(part);
            var now = own?.Element(part);
            if (part == "lrm")
            {
                now = now is null
                    ? new XElement("lrm", new XAttribute("id", node.Id!), new XElement("lrm_resources"))
                    : new XElement(now);
                KeepLocks(old, now);
            }

            if (old is not null && now is not null && XNode.DeepEquals(old, now))
            {
                continue;
            }

            changed |= old is not null || now is not null;
            if (old is not null && now is not null)
            {
                old.ReplaceWith(new XElement(now));
            }
            else if (now is not null)
            {
                node.Add(new XElement(now));
            }
            else
            {
                old?.Remove();
            }
        }

        return changed;
    }

    /// <summary>
    /// Copies the shutdown locks into the new history. A lock lasts until the resource runs on its node again, and a
    /// returning node does not know its locks. The operations are not copied, because probes find out what runs.
    /// </summary>
    private static void KeepLocks(XElement? old, XElement now)
    {
        foreach (var r in old?.Elements("lrm_resources").Elements("lrm_resource") ?? [])
        {
            if (r.Attribute(ShutdownLock) is not null && now.Element("lrm_resources") is { } list
                && list.Elements("lrm_resource").All(x => x.Id != r.Id))
            {
                list.Add(new XElement("lrm_resource", r.Attributes()));
            }
        }
    }

    public static string? Attribute(XElement node, string name) =>
        node.Element("transient_attributes")?.Elements("instance_attributes").Elements("nvpair")
            .FirstOrDefault(p => p.NameAttribute == name)?.ValueAttribute;

    /// <summary>
    /// Whether a result counts as failed: it did not run to its end, or not to the expected result. The result of a
    /// notification is ignored, as Pacemaker does.
    /// </summary>
    public static bool Failed(ResultMessage r) =>
        r.Task != "notify" && r.Status is not OperationStatus.Pending and not OperationStatus.Cancelled
        && (r.Status != OperationStatus.Done || Whole(r.Rc) != r.TargetRc);

    /// <summary>
    /// Maps the degraded codes of OCF 1.1 to running (190) and promoted (191). They are reported, but need no recovery.
    /// </summary>
    private static int Whole(int rc) => rc switch { 190 => 0, 191 => 8, _ => rc };

    /// <summary>
    /// Records a result. A failed recurring operation writes only RSC_last_failure_0, and keeps its last good entry. A
    /// failed non-recurring one writes both. Notifications and meta-data are not recorded.
    /// </summary>
    public static void Record(XElement node, ResultMessage r, string origin)
    {
        if (r.Task is "notify" or "meta-data" or "validate-all" || r.Status == OperationStatus.Cancelled)
        {
            return;
        }

        var resource = Resource(node, r);
        bool failed = Failed(r);
        if (!failed || r.IntervalMs == 0)
        {
            Entry(resource, OperationId(r), r);
        }

        if (failed)
        {
            Entry(resource, $"{r.Resource.Id}_last_failure_0", r);
        }

        node.SetAttributeValue("crm-debug-origin", origin);
    }

    /// <summary>
    /// Updates the fail count for a failed result, as Pacemaker's controller does. Recurring operations, promote and
    /// demote add 1. A stop sets INFINITY, and so does a start unless start-failure-is-fatal is false. Probes do not
    /// count.
    /// </summary>
    public static bool CountFailure(XElement node, ResultMessage r, bool startFailureIsFatal)
    {
        string? step = r.Task switch
        {
            "stop" => Infinity,
            "start" => startFailureIsFatal ? Infinity : "1",
            _ when r.IntervalMs > 0 || r.Task is "promote" or "demote" => "1",
            _ => null,
        };
        if (step is null)
        {
            return false;
        }

        string op = $"{r.Resource.Id}#{r.Task}_{r.IntervalMs.ToString(CultureInfo.InvariantCulture)}";
        string? before = Attribute(node, $"fail-count-{op}");
        string count = Infinity;
        if (step != Infinity && before != Infinity)
        {
            long failures = long.TryParse(before, out long n) ? n : 0;
            count = (failures + 1).ToString(CultureInfo.InvariantCulture);
        }

        NodeState.Set(node, $"last-failure-{op}", r.At.ToString(CultureInfo.InvariantCulture));
        NodeState.Set(node, $"fail-count-{op}", count);
        return true;
    }

    /// <summary>Clears a resource's fail counts and last-failure times, or only those of the given operation.</summary>
    public static bool ClearFailCounts(XElement node, string resource, string? operation = null)
    {
        var pairs = node.Element("transient_attributes")?.Element("instance_attributes");
        if (pairs is null)
        {
            return false;
        }

        var gone = pairs.Elements("nvpair").Where(p => Counts(p.NameAttribute, resource, operation))
            .ToList();
        gone.ForEach(p => p.Remove());
        return gone.Count > 0;
    }

    /// <summary>Whether a failure of the resource is on record.</summary>
    public static bool HasFailed(XElement node, string resource) =>
        Operation(node, resource, "last_failure_0") is not null
        || Attributes(node).Any(p => Counts(p.NameAttribute, resource, null));

    /// <summary>
    /// Returns whether a stop of the resource failed. An operator must then check what it left behind.
    /// </summary>
    public static bool CannotStop(XElement node, string resource) =>
        Attributes(node).Any(p => p.NameAttribute == $"fail-count-{resource}#stop_0"
            && p.ValueAttribute != "0");

    /// <summary>
    /// Returns whether a non-recurring operation succeeded after the last failure, so that the resource's state is
    /// known.
    /// </summary>
    public static bool IsKnownSinceFailure(XElement node, string resource)
    {
        if (Operation(node, resource, "last_0") is not { } last || (string?)last.Attribute("op-status") != "0")
        {
            return false;
        }

        string? rc = (string?)last.Attribute("rc-code");
        bool succeeded = rc == "0" || (last.Operation == "monitor" && rc == "7");
        if (!succeeded)
        {
            return false;
        }

        return Operation(node, resource, "last_failure_0") is not { } failure
            || (long?)failure.Attribute("call-id") < (long?)last.Attribute("call-id");
    }

    private static XElement? Operation(XElement node, string resource, string which) =>
        FindResource(node, resource)?.Elements("lrm_rsc_op")
            .FirstOrDefault(o => o.Id == $"{resource}_{which}");

    /// <summary>A node's transient attributes.</summary>
    public static IEnumerable<XElement> Attributes(XElement node) =>
        node.Elements("transient_attributes").Elements("instance_attributes").Elements("nvpair");

    /// <summary>Forgets the last failure of a resource in its history.</summary>
    public static bool ClearLastFailure(XElement node, string resource)
    {
        var entry = FindResource(node, resource)?.Elements("lrm_rsc_op")
            .FirstOrDefault(o => o.Id == $"{resource}_last_failure_0");
        entry?.Remove();
        return entry is not null;
    }

    /// <summary>Forgets the history entry of a recurring operation.</summary>
    public static bool RemoveOperation(XElement node, string resource, string key)
    {
        var entry = FindResource(node, resource)?.Elements("lrm_rsc_op").FirstOrDefault(o =>
            o.Id == key);
        entry?.Remove();
        return entry is not null;
    }

    public static XElement? FindResource(XElement node, string resource) =>
        node.Element("lrm")?.Element("lrm_resources")?.Elements("lrm_resource")
            .FirstOrDefault(x => x.Id == resource);

    /// <summary>
    /// Returns whether the resource's last non-recurring operation on the node promoted it, or found it promoted.
    /// </summary>
    public static bool IsPromoted(XElement node, string resource) => Operation(node, resource, "last_0") is { } last
        && (last.Operation, (string?)last.Attribute("rc-code"))
            is ("promote", "0") or ("monitor", "8" or "191");

    /// <summary>Whether the history of a resource holds a result of the operation with this transition key.</summary>
    public static bool KnowsTransition(XElement node, string resource, string transitionKey) =>
        FindResource(node, resource)?.Elements("lrm_rsc_op")
            .Any(o => (string?)o.Attribute("transition-key") == transitionKey) == true;

    /// <summary>
    /// Replaces the characters that XML cannot hold, and limits the length, because agents can print anything.
    /// </summary>
    public static string XmlText(string text)
    {
        const int MaxLength = 1024;
        var b = new StringBuilder(Math.Min(text.Length, MaxLength));
        foreach (char c in text)
        {
            if (b.Length == MaxLength)
            {
                break;
            }

            b.Append(XmlConvert.IsXmlChar(c) ? c : '?');
        }

        return b.ToString();
    }

    private static bool Counts(string? name, string resource, string? operation)
    {
        foreach (string prefix in (string[])["fail-count-", "last-failure-"])
        {
            if (name is null || !name.StartsWith(prefix, StringComparison.Ordinal))
            {
                continue;
            }

            string rest = name[prefix.Length..];
            if (operation is null)
            {
                return rest == resource || rest.StartsWith(resource + "#", StringComparison.Ordinal);
            }

            return rest == $"{resource}#{operation}";
        }

        return false;
    }

    private static string OperationId(ResultMessage r)
    {
        if (r.IntervalMs > 0 || r.Task is "migrate_to" or "migrate_from")
        {
            return r.Key;
        }

        return $"{r.Resource.Id}_last_0";
    }

    private static XElement Resource(XElement node, ResultMessage r)
    {
        var lrm = node.Element("lrm");
        if (lrm is null)
        {
            lrm = new XElement("lrm", new XAttribute("id", node.Id!));
            node.Add(lrm);
        }

        var list = lrm.Element("lrm_resources");
        if (list is null)
        {
            list = new XElement("lrm_resources");
            lrm.Add(list);
        }

        var resource = FindResource(node, r.Resource.Id);
        if (resource is null)
        {
            resource = new XElement("lrm_resource", new XAttribute("id", r.Resource.Id));
            list.Add(resource);
        }

        resource.SetAttributeValue("type", r.Resource.Type);
        resource.SetAttributeValue("class", r.Resource.Class);
        resource.SetAttributeValue("provider", r.Resource.Provider);
        return resource;
    }

    /// <summary>
    /// Returns the value for last-rc-change. Results of one recurring operation share a call id, so only this time
    /// shows which is newer. A later result within the same second is dated one second later. Otherwise a failure right
    /// after the first success would be ignored.
    /// </summary>
    private static long Changed(XElement resource, string id, ResultMessage r)
    {
        var others = resource.Elements("lrm_rsc_op")
            .Where(o => r.IntervalMs > 0 && o.Id != id
                && (long?)o.Attribute("call-id") == r.CallId)
            .Select(o => (long?)o.Attribute("last-rc-change") + 1 ?? 0);
        return others.Append(r.Started).Max();
    }

    private static void Entry(XElement resource, string id, ResultMessage r)
    {
        int status = (int)r.Status;
        long changed = Changed(resource, id, r);
        var e = new XElement("lrm_rsc_op",
            new XAttribute("id", id),
            new XAttribute("operation_key", r.Key),
            new XAttribute("operation", r.Task),
            new XAttribute("crm-debug-origin", "do_update_resource"),
            new XAttribute("crm_feature_set", CibDocument.FeatureSet),
            new XAttribute("transition-key", r.TransitionKey),
            new XAttribute("transition-magic", $"{status}:{r.Rc};{r.TransitionKey}"),
            new XAttribute("exit-reason", r.ExitReason),
            new XAttribute("on_node", r.Node),
            new XAttribute("call-id", r.CallId),
            new XAttribute("rc-code", r.Rc),
            new XAttribute("op-status", status),
            new XAttribute("interval", r.IntervalMs),
            new XAttribute("last-rc-change", changed),
            new XAttribute("exec-time", r.ExecMs),
            new XAttribute("queue-time", r.QueueMs));
        if (r.MigrateSource is not null)
        {
            e.SetAttributeValue("migrate_source", r.MigrateSource);
        }

        if (r.MigrateTarget is not null)
        {
            e.SetAttributeValue("migrate_target", r.MigrateTarget);
        }

        e.SetAttributeValue("op-digest", r.Digest);
        e.SetAttributeValue("op-force-restart", r.ForceRestart);
        e.SetAttributeValue("op-restart-digest", r.RestartDigest);
        e.SetAttributeValue("op-secure-params", r.SecureParams);
        e.SetAttributeValue("op-secure-digest", r.SecureDigest);
        var old = resource.Elements("lrm_rsc_op").FirstOrDefault(o => o.Id == id);
        if (old is null)
        {
            resource.Add(e);
        }
        else
        {
            old.ReplaceWith(e);
        }
    }
}
