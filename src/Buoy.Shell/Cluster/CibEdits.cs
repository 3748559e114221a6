using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Cluster;

/// <summary>Which members a change of a meta attribute covers.</summary>
public enum MemberRule
{
    All,

    /// <summary>Only the direct members, as in crm_resource.</summary>
    CrmResource,

    /// <summary>All members, except that members of a group keep their target-role, as in crmsh.</summary>
    Crmsh,
}

/// <summary>The small changes that crm_resource, crm_attribute and the shell's resource and node levels make, with
/// Pacemaker's ids.</summary>
public sealed class CibEdits(ICibSource source, string client)
{
    /// <summary>The set element of each kind of attribute.</summary>
    public static string SetName(string kind) => kind switch
    {
        "meta" => "meta_attributes",
        "utilization" => "utilization",
        _ => "instance_attributes",
    };

    /// <summary>A resource's element, or null.</summary>
    public static XElement? Resource(CibDocument cib, string id) => cib.Section("resources")?.Descendants()
        .FirstOrDefault(e => e.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle"
            && e.Id == id);

    /// <summary>The nvpair of a resource's attribute, or null.</summary>
    public static XElement? Attribute(CibDocument cib, string rsc, string kind, string name) =>
        Resource(cib, rsc)?.Elements(SetName(kind)).OwnPair(name);

    /// <summary>
    /// Returns the members whose own meta attribute would override the resource's, so that a change must include them.
    /// </summary>
    public static List<string> Overriding(CibDocument cib, string rsc, string name, MemberRule rule) =>
    [
        .. from member in Resource(cib, rsc)?.Descendants() ?? []
           let id = member.Id
           where member.Name.LocalName is "primitive" or "group" && Attribute(cib, id, "meta", name) is not null
           where Covers(rule, member, rsc, name)
           select id,
    ];

    private static bool Covers(MemberRule rule, XElement member, string rsc, string name) => rule switch
    {
        MemberRule.CrmResource => member.Parent!.Id == rsc,
        MemberRule.Crmsh => name != "target-role" || member.Parent!.Name != "group",
        _ => true,
    };

    /// <summary>
    /// Sets an attribute of a resource. Returns the ids of the nvpair and its set. The set's id is null if the nvpair
    /// already existed.
    /// </summary>
    /// <param name="ids">Ids to use for the set and the nvpair instead of the default ones.</param>
    public (string Pair, string? Set) SetAttribute(
        string rsc, string kind, string name, string value, (string? Set, string? Pair) ids = default)
    {
        CibDocument cib = source.Query();
        XElement r = Resource(cib, rsc) ?? throw new CibException(105, $"Resource not found: {rsc}");
        if (Attribute(cib, rsc, kind, name) is { } pair
            && (ids.Set is null || pair.Parent!.Id == ids.Set)
            && (ids.Pair is null || pair.Id == ids.Pair))
        {
            string pairId = pair.Id!;
            Apply(new CibOperation(CibOperationKind.Modify, "resources", Xml: Pair(pairId, name, value)));
            return (pairId, null);
        }

        string set = ids.Set ?? r.Elements(SetName(kind)).FirstOrDefault()?.Id
            ?? $"{rsc}-{SetName(kind)}";
        string id = ids.Pair ?? $"{set}-{CibDocument.SafeId(name)}";
        var change = new XElement(r.Name, new XAttribute("id", rsc),
            new XElement(SetName(kind), new XAttribute("id", set), XElement.Parse(Pair(id, name, value))));
        Apply(new CibOperation(CibOperationKind.Modify, "resources", Xml: CibText.Compact(change), AllowCreate: true));
        return (id, set);
    }

    /// <summary>Removes an attribute of a resource. Returns the nvpair's id, or null if it was not set.</summary>
    public string? DeleteAttribute(string rsc, string kind, string name)
    {
        CibDocument cib = source.Query();
        if (Resource(cib, rsc) is null)
        {
            throw new CibException(105, $"Resource not found: {rsc}");
        }

        if (Attribute(cib, rsc, kind, name) is not { } pair)
        {
            return null;
        }

        Apply(new CibOperation(CibOperationKind.Delete, "resources",
            Xml: $"<nvpair id=\"{pair.Id}\"/>"));
        return pair.Id;
    }

    /// <summary>Sets a permanent node attribute (or utilization): <c>nodes-ID-NAME</c>.</summary>
    public void SetNodeAttribute(string node, string name, string value, bool utilization = false)
    {
        CibDocument cib = source.Query();
        XElement n = Node(cib, node);
        string nodeId = n.Id!;
        string tag = utilization ? "utilization" : "instance_attributes";
        XElement? pair = n.Elements(tag).OwnPair(name);
        string set = (pair?.Parent ?? n.Elements(tag).FirstOrDefault())?.Id
            ?? $"nodes-{nodeId}{(utilization ? "-utilization" : "")}";
        string id = pair?.Id ?? $"{set}-{CibDocument.SafeId(name)}";
        var change = new XElement("node", new XAttribute("id", nodeId),
            new XElement(tag, new XAttribute("id", set), XElement.Parse(Pair(id, name, value))));
        Apply(new CibOperation(CibOperationKind.Modify, "nodes", Xml: CibText.Compact(change), AllowCreate: true));
    }

    /// <summary>Removes a permanent node attribute. Returns the nvpair's id, or null if it was not set.</summary>
    public string? DeleteNodeAttribute(string node, string name, bool utilization = false)
    {
        CibDocument cib = source.Query();
        XElement? pair = Node(cib, node).Elements(utilization ? "utilization" : "instance_attributes").OwnPair(name);
        if (pair is null)
        {
            return null;
        }

        Apply(new CibOperation(CibOperationKind.Delete, "nodes",
            Xml: $"<nvpair id=\"{pair.Id}\"/>"));
        return pair.Id;
    }

    /// <summary>A permanent or transient attribute's value, or null.</summary>
    public static string? NodeAttribute(CibDocument cib, string node, string name, bool transient, bool utilization =
        false)
    {
        XElement n = Node(cib, node);
        IEnumerable<XElement> sets;
        if (transient)
        {
            sets = State(cib, n.Id!)?.Elements("transient_attributes").Elements("instance_attributes") ?? [];
        }
        else
        {
            sets = n.Elements(utilization ? "utilization" : "instance_attributes");
        }

        return sets.ValueOf(name);
    }

    /// <summary>
    /// Sets a transient node attribute (<c>status-ID-NAME</c>), or removes it if the value is null. Returns false only
    /// if there was nothing to remove.
    /// </summary>
    public bool SetTransient(string node, string name, string? value)
    {
        CibDocument cib = source.Query();
        XElement n = Node(cib, node);
        string id = n.Id!;
        var pairs = (State(cib, id)?.Elements("transient_attributes").Elements("instance_attributes").Elements("nvpair")
            ?? [])
            .ToList();
        if (value is not null && name.StartsWith("fail-count-", StringComparison.Ordinal) && !name.Contains('#')
            && pairs.Select(static p => p.NameAttribute ?? "")
                .Where(p => p.StartsWith(name + "#", StringComparison.Ordinal)).ToList() is { Count: > 0 } operations)
        {
            // Failures are counted per operation, so setting the resource's count sets the sum of those counts.
            for (int i = 0; i < operations.Count; i++)
            {
                SetTransient(node, operations[i], i == 0 ? value : "0");
            }

            return true;
        }

        XElement? pair = pairs.FirstOrDefault(p => p.NameAttribute == name);
        if (value is null)
        {
            if (pair is null)
            {
                return false;
            }

            Apply(new CibOperation(CibOperationKind.Delete, "status",
                Xml: $"<nvpair id=\"{pair.Id}\"/>"));
            return true;
        }

        string pairId = pair?.Id ?? $"status-{id}-{CibDocument.SafeId(name)}";
        string set = pair?.Parent?.Id ?? $"status-{id}";
        var change = new XElement("node_state", new XAttribute("id", id), new XAttribute("uname",
            n.NodeName!),
            new XElement("transient_attributes", new XAttribute("id", id),
                new XElement("instance_attributes", new XAttribute("id", set), XElement.Parse(Pair(pairId, name,
                    value)))));
        Apply(new CibOperation(CibOperationKind.Modify, "status", Xml: CibText.Compact(change), AllowCreate: true));
        return true;
    }

    /// <summary>Sets a cluster property in the set whose value counts, else in cib-bootstrap-options.</summary>
    /// <param name="wanted">The id of another set to put it in.</param>
    public void SetProperty(string name, string? value, string section = "crm_config", string? wanted = null)
    {
        CibDocument cib = source.Query();
        string tag = section == "crm_config" ? "cluster_property_set" : "meta_attributes";
        string standard = section switch { "rsc_defaults" => "rsc-options", "op_defaults" => "op-options", _ =>
            "cib-bootstrap-options" };
        XElement? pair = cib.Section(section)?.Elements(tag).Where(s => wanted is null || s.Id == wanted).OwnPair(name);
        if (value is null)
        {
            if (pair is not null)
            {
                Apply(new CibOperation(CibOperationKind.Delete, section,
                    Xml: $"<nvpair id=\"{pair.Id}\"/>"));
            }

            return;
        }

        string set = pair?.Parent?.Id ?? wanted ?? standard;
        string id = pair?.Id ?? $"{set}-{CibDocument.SafeId(name)}";
        var change = new XElement(tag, new XAttribute("id", set), XElement.Parse(Pair(id, name, value)));
        Apply(new CibOperation(CibOperationKind.Modify, section, Xml: CibText.Compact(change), AllowCreate: true));
    }

    /// <summary>
    /// Creates the constraint of crm_resource --move, cli-prefer-RSC, and removes a ban of the same node.
    /// </summary>
    /// <param name="promoted">Whether the constraint applies only to the Promoted role.</param>
    public void Prefer(string rsc, string node, DateTimeOffset? until, bool promoted = false)
    {
        string id = $"cli-prefer-{rsc}";
        source.Apply([Drop(id), Drop($"cli-ban-{rsc}-on-{node}"), Place(
            id, (rsc, node, "INFINITY", promoted), until,
            ($"cli-prefer-rule-{rsc}", $"cli-prefer-expr-{rsc}", $"cli-prefer-lifetime-end-{rsc}"))], null, client);
    }

    /// <summary>Creates the constraint of crm_resource --ban, cli-ban-RSC-on-NODE.</summary>
    /// <param name="promoted">Whether the constraint applies only to the Promoted role.</param>
    public void Ban(string rsc, string node, DateTimeOffset? until, bool promoted = false)
    {
        string id = $"cli-ban-{rsc}-on-{node}";
        source.Apply([Drop(id), Place(
            id, (rsc, node, "-INFINITY", promoted), until, (id + "-rule", id + "-expr", id + "-lifetime"))], null,
                client);
    }

    public void Unban(string rsc, string node) => source.Apply([Drop($"cli-ban-{rsc}-on-{node}")], null, client);

    /// <summary>Removes the constraints created by move and ban, and returns their ids.</summary>
    /// <param name="rsc">The resource whose constraints are removed, or null for all resources.</param>
    /// <param name="node">The node whose constraints are removed, or null for all nodes.</param>
    /// <param name="force">Whether cli-prefer-RSC is removed even if it names another node.</param>
    /// <param name="expired">If set, only constraints whose lifetime had ended by this time are removed.</param>
    public IReadOnlyList<string> Clear(string? rsc, string? node, bool force = false, DateTimeOffset? expired = null)
    {
        CibDocument cib = source.Query();
        List<string> ids = [];
        foreach (XElement l in cib.Section("constraints")?.Elements("rsc_location") ?? [])
        {
            string id = l.Id ?? "";
            string of = rsc ?? l.ResourceRef ?? "";
            bool prefers = id == $"cli-prefer-{of}" && (node is null || force || Mentions(l, node));
            bool bans = node is null ? id.StartsWith($"cli-ban-{of}-on-", StringComparison.Ordinal)
                : id == $"cli-ban-{of}-on-{node}";
            if ((prefers || bans) && (expired is not { } at || HasEnded(l, at)))
            {
                ids.Add(id);
            }
        }

        if (ids.Count > 0)
        {
            source.Apply([.. ids.Select(Drop)], null, client);
        }

        return ids;
    }

    private static bool Mentions(XElement l, string node) => (string?)l.Attribute("node") == node
        || l.Descendants("expression").Any(x => x.ValueAttribute == node);

    private static bool HasEnded(XElement l, DateTimeOffset at) => l.Descendants("date_expression").Any(d =>
        IsoDateTime.Parse((string?)d.Attribute("end"), at.ToLocalTime()) <= at);

    private static CibOperation Place(
        string id, (string Rsc, string Node, string Score, bool Promoted) what, DateTimeOffset? until,
        (string Rule, string Expression, string Date) ids)
    {
        var e = new XElement("rsc_location", new XAttribute("id", id), new XAttribute("rsc", what.Rsc),
            new XAttribute("role", what.Promoted ? "Promoted" : "Started"));
        if (until is { } end)
        {
            e.Add(new XElement("rule", new XAttribute("id", ids.Rule), new XAttribute("score", what.Score),
                new XAttribute("boolean-op", "and"),
                new XElement("expression", new XAttribute("id", ids.Expression), new XAttribute("attribute", "#uname"),
                    new XAttribute("operation", "eq"), new XAttribute("value", what.Node),
                    new XAttribute("type", "string")),
                new XElement("date_expression", new XAttribute("id", ids.Date), new XAttribute("operation", "lt"),
                    new XAttribute("end", end.UtcDateTime.ToString(
                        "yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture)))));
        }
        else
        {
            e.SetAttributeValue("node", what.Node);
            e.SetAttributeValue("score", what.Score);
        }

        return new CibOperation(CibOperationKind.Create, "constraints", Xml: CibText.Compact(e));
    }

    /// <summary>
    /// Returns the element of the node with this name or id. If there is none, throws with exit code 105, as
    /// Pacemaker's tools do.
    /// </summary>
    public static XElement Node(CibDocument cib, string name) =>
        cib.Section("nodes")?.Elements("node").FirstOrDefault(n => n.NodeName == name
            || n.Id == name)
            ?? cib.Section("nodes")?.Elements("node").FirstOrDefault(n =>
                name.Equals(n.NodeName, StringComparison.OrdinalIgnoreCase))
            ?? throw new CibException(105, $"the cluster has no node '{name}'") { Fault = CibFault.UnknownNode };

    /// <summary>
    /// Adds an ISO 8601 duration (P1DT2H, PT5M) to a time. Returns null if the text is not a duration.
    /// </summary>
    public static DateTimeOffset? After(DateTimeOffset now, string duration)
    {
        try
        {
            return now + System.Xml.XmlConvert.ToTimeSpan(duration);
        }
        catch (FormatException)
        {
            if (CibTime.Milliseconds(duration) is not { } ms)
            {
                return null;
            }

            return CibTime.Add(now, ms / 1000.0);
        }
    }

    private static CibOperation Drop(string id) => new(CibOperationKind.Delete, "constraints",
        Xml: $"<rsc_location id=\"{id}\"/>");

    private static XElement? State(CibDocument cib, string id) =>
        cib.Root.Element("status")?.Elements("node_state").FirstOrDefault(s => s.Id == id);

    private static string Pair(string id, string name, string value) =>
        CibText.Compact(new XElement("nvpair", new XAttribute("id", id), new XAttribute("name", name),
            new XAttribute("value", value)));

    private void Apply(CibOperation operation) => source.Apply([operation], null, client);
}
