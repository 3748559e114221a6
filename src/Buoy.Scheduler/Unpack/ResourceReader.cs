using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Reads the configured resources into a tree, including the instances of clones (scheduler.md, "Resources").
/// </summary>
internal sealed partial class ResourceReader(Cluster cluster, ConfigReader reader)
{
    private HashSet<string> InterleavedByDefault =>
        field ??= SharedClones.Of(reader.Section("resources").AncestorsAndSelf().Last());

    public void ReadAll()
    {
        XElement section = reader.Section("resources");
        cluster.HasFenceDevice = cluster.Options.HasWatchdog
            || section.Descendants("primitive").Any(p => p.AgentClass == "stonith");
        cluster.NeedsUnfencing = section.Descendants("nvpair").Any(
            n => n.NameAttribute is "requires" or "provides"
                && string.Equals(n.ValueAttribute, "unfencing", StringComparison.OrdinalIgnoreCase));
        ReadTags();
        var resources = new List<Resource>();
        foreach (XElement e in section.Elements())
        {
            if (e.Name.LocalName == "template")
            {
                cluster.Templates.TryAdd(e.Id ?? "", []);
            }
            else if (Read(e, null, [], null) is { } resource)
            {
                resources.Add(resource);
            }
        }

        resources.AddRange(_guestConnections);
        cluster.Resources.AddRange(resources.OrderByDescending(r => r.Priority));
        foreach (Resource resource in cluster.Resources)
        {
            cluster.Register(resource);
        }

        PutIntoContainers();
    }

    /// <summary>Adds a resource that appears in the operation history but not in the configuration.</summary>
    public Resource AddRemoved(XElement history)
    {
        string id = history.Id ?? "";
        Resource resource = ReadLeaf(
            new XElement(
                "primitive",
                history.Attributes().Where(a => a.Name.LocalName is "id" or "class" or "provider" or "type")),
            null, [], null);
        resource.Removed = true;
        cluster.HasFenceDevice |= resource.IsFenceDevice;
        if (cluster.Options.StopRemoved)
        {
            foreach (Node node in cluster.Nodes)
            {
                resource.Scores[node] = -Score.Infinity;
            }
        }
        else
        {
            resource.Managed = false;
        }

        cluster.Resources.Add(resource);
        if (cluster.Find(id) is null)
        {
            cluster.Register(resource);
        }

        ContainRemoved(resource, (string?)history.Attribute("container"));
        return resource;
    }

    /// <summary>Adds an instance to a clone, for a history that fits none of the existing instances.</summary>
    public Resource AddInstance(Resource clone)
    {
        int number = clone.Children.Count;
        Resource instance = Read(_childElement[clone], clone, _parents[clone], number)!;
        clone.Children.Add(instance);
        cluster.Register(instance);
        if (number >= clone.Clone!.Max)
        {
            foreach (Resource part in instance.Leafs().Append(instance))
            {
                part.Removed = true;
            }
        }

        return instance;
    }

    private const int MaxInstances = 1000, UsualMetaCount = 7;
    private readonly Dictionary<Resource, XElement> _childElement = [];
    private readonly Dictionary<Resource, IReadOnlyList<XElement>> _parents = [];

    private Resource? Read(XElement e, Resource? parent, IReadOnlyList<XElement> parents, int? instance) =>
        e.Name.LocalName switch
        {
            "primitive" => ReadLeaf(e, parent, parents, instance),
            "group" => ReadGroup(e, parent, parents, instance),
            "clone" or "master" when parent is null => ReadClone(e, null, []),
            "bundle" when parent is null => ReadBundle(e),
            _ => null,
        };

    private Resource ReadLeaf(XElement configured, Resource? parent, IReadOnlyList<XElement> parents, int? instance)
    {
        XElement e = Expand(configured);
        string xmlId = e.Id ?? "";
        string type = e.TypeAttribute ?? "";
        string provider = e.AgentProvider ?? "";
        var context = new RuleContext(cluster)
        {
            Class = e.AgentClass ?? "",
            Provider = provider.Length == 0 ? null : provider,
            Type = type,
        };
        Dictionary<string, string> meta = ReadMeta(e, parent, parents, context);
        IReadOnlyList<XElement> sources = [e, .. parents];
        RuleContext withTables = context with { Meta = meta };
        var parameters = new ParameterSource(reader, withTables, sources);
        var resource = new Resource(Number(xmlId, instance), xmlId, ResourceKind.Leaf, parent)
        {
            Class = context.Class,
            Provider = context.Class == "ocf" || provider.Length > 0 ? context.Provider : null,
            Type = type,
            Meta = meta,
            Parameters = parameters,
            Operations = new OperationTable(
                reader, withTables with { Params = parameters.On(null) },
                e.Elements("operations").Select(reader.Resolve).SelectMany(o => reader.Children(o, "op"))),
            Stickiness = Score.Parse(meta.GetValueOrDefault("resource-stickiness")) ?? 0,
            Critical = Bool(meta, "critical", true),
            Unique = parent is { Kind: ResourceKind.Clone, Unique: true } || parent?.IsLeafOfUnique == true
                || parent?.IsInClone != true,
            AllowUnhealthy = Bool(meta, "allow-unhealthy-nodes", false),
            AllowMigrate = Bool(meta, "allow-migrate", IsRemote(e)),
            Requires = ReadRequirement(meta, context.Class == "stonith"),
            MigrationThreshold = Score.Parse(meta.GetValueOrDefault("migration-threshold")) is >= 0 and int t
                ? t : Score.Infinity,
            FailureTimeout = (CibTime.Signed(
                (IsRemote(e) ? parameters.On(null).GetValueOrDefault("reconnect_interval") : null)
                ?? meta.GetValueOrDefault("failure-timeout")) ?? 0) / 1000,
            ReconnectInterval = IsRemote(e)
                && CibTime.Signed(parameters.On(null).GetValueOrDefault("reconnect_interval")) > 0,
            MultipleActive = meta.GetValueOrDefault("multiple-active") switch
            {
                "block" => MultipleActive.Block,
                "stop_only" => MultipleActive.StopOnly,
                "stop_unexpected" => MultipleActive.StopUnexpected,
                _ => MultipleActive.StopStart,
            },
            Utilization = e.Element("utilization") is null ? [] : ReadUtilization(e, context),
        };
        if (IsRemote(e) && cluster.NodeByName(xmlId) is { Kind: not NodeKind.Cluster } connected)
        {
            resource.Connects = connected;
            connected.Connection = resource;
        }

        Finish(resource);
        if (meta.GetValueOrDefault("remote-node") is { Length: > 0 } guest && !IsRemote(e))
        {
            AddGuestConnection(resource, guest);
        }

        return resource;
    }

    private Resource ReadGroup(XElement e, Resource? parent, IReadOnlyList<XElement> parents, int? instance)
    {
        string xmlId = e.Id ?? "";
        Dictionary<string, string> meta = ReadMeta(e, parent, parents, new RuleContext(cluster));
        var group = new Resource(Number(xmlId, instance), xmlId, ResourceKind.Group, parent)
        {
            Meta = meta,
            Ordered = Bool(meta, "ordered", true),
            Collocated = Bool(meta, "collocated", true),
            Critical = Bool(meta, "critical", true),
            Unique = parent?.Unique ?? true,
            Stickiness = Score.Parse(meta.GetValueOrDefault("resource-stickiness")) ?? 0,
            AllowUnhealthy = Bool(meta, "allow-unhealthy-nodes", false),
        };
        Finish(group);
        foreach (XElement child in e.Elements("primitive"))
        {
            group.Children.Add(ReadLeaf(child, group, [e, .. parents], instance));
        }

        return group;
    }

    private Resource ReadClone(XElement e, Resource? parent, IReadOnlyList<XElement> parents)
    {
        string id = e.Id ?? "";
        Dictionary<string, string> meta = ReadMeta(e, parent, parents, new RuleContext(cluster));
        XElement? child = e.Elements().FirstOrDefault(c => c.Name.LocalName is "primitive" or "group");
        bool promotable = e.Name.LocalName == "master" || Bool(meta, "promotable", false);
        int promotedNodeMax = Int(meta, 1, "promoted-node-max", "master-node-max");
        int nodeMax = Int(meta, promotable ? promotedNodeMax : 1, "clone-node-max");
        bool unique = Bool(meta, "globally-unique", nodeMax > 1);
        if (!unique || child is null)
        {
            nodeMax = Math.Min(nodeMax, 1);
        }

        int max = meta.GetValueOrDefault("clone-max") is { } text ? InstancesIn(text) : Math.Max(1, NodesKnown);
        if (unique && child is not null && !CanBeUnique(child))
        {
            unique = false;
            max = Math.Min(max, NodesKnown);
            nodeMax = Math.Min(nodeMax, 1);
        }

        meta.TryAdd("resource-stickiness", "1");
        meta["promotable"] = promotable ? "true" : "false";
        var clone = new Resource(id, id, ResourceKind.Clone, parent)
        {
            Meta = meta,
            Unique = unique,
            Critical = Bool(meta, "critical", true),
            Stickiness = Score.Parse(meta["resource-stickiness"]) ?? 1,
            AllowUnhealthy = Bool(meta, "allow-unhealthy-nodes", false),
            Clone = new CloneOptions
            {
                Max = max,
                NodeMax = nodeMax,
                Min = Int(meta, 0, "clone-min"),
                Ordered = Bool(meta, "ordered", false),
                Interleave = Bool(meta, "interleave", InterleavedByDefault.Contains(id)),
                Notify = Bool(meta, "notify", false),
                Promotable = promotable,
                PromotedMax = Int(meta, 1, "promoted-max", "master-max"),
                PromotedNodeMax = promotedNodeMax,
            },
        };
        Finish(clone);
        if (child is not null)
        {
            _childElement[clone] = child;
            _parents[clone] = [e, .. parents];
            for (int i = 0; i < Math.Max(1, clone.Clone.Max); i++)
            {
                clone.Children.Add(Read(child, clone, _parents[clone], i)!);
            }

            if (clone.Clone.Max <= 0)
            {
                foreach (Resource part in clone.Leafs().Append(clone.Children[0]))
                {
                    part.Removed = true;
                }
            }
        }

        return clone;
    }

    private static bool CanBeUnique(XElement child) =>
        child.DescendantsAndSelf("primitive").All(p => p.AgentClass is "ocf" or "stonith" or null);

    /// <summary>Applies the meta attributes that all kinds of resources have.</summary>
    private void Finish(Resource resource)
    {
        Dictionary<string, string> meta = resource.Meta;
        resource.ConfiguredPriority = Score.Parse(meta.GetValueOrDefault("priority")) ?? 0;
        resource.Priority = resource.ConfiguredPriority;
        resource.Maintenance = Bool(meta, "maintenance", false) || cluster.Options.MaintenanceMode;
        resource.Managed = !resource.Maintenance && Bool(meta, "is-managed", true);
        resource.Scores = FirstScores(resource);
        resource.TargetRole = Roles.Parse(meta.GetValueOrDefault("target-role"));
        LimitByTargetRole(resource);
    }

    /// <summary>
    /// Returns a resource's initial scores. A listed guest of a bundle that has not been read yet looks like any other
    /// node, but gets -INFINITY because nothing else may run there.
    /// </summary>
    private ScoreTable FirstScores(Resource resource)
    {
        var scores = new ScoreTable(cluster.Nodes);
        if (cluster.Options.Symmetric || resource.Connects is { Kind: NodeKind.Guest })
        {
            foreach (Node node in cluster.Nodes.Where(n => !n.OnlyInStatus))
            {
                if (!node.InBundle)
                {
                    scores[node] = node.BaseScore;
                }
                else if (node is { IsListed: true, Connection: null })
                {
                    scores[node] = -Score.Infinity;
                }
            }
        }

        return scores;
    }

    /// <summary>Applies target-role as an upper limit on the next role.</summary>
    public static void LimitByTargetRole(Resource resource)
    {
        ResourceRole limit = resource.TargetRole switch
        {
            ResourceRole.Stopped => ResourceRole.Stopped,
            ResourceRole.Unpromoted when resource.IsPromotable => ResourceRole.Unpromoted,
            _ => ResourceRole.Unknown,
        };
        if (limit != ResourceRole.Unknown
            && (resource.NextRole == ResourceRole.Unknown || limit < resource.NextRole))
        {
            resource.NextRole = limit;
        }
    }

    private Dictionary<string, string> ReadMeta(
        XElement e, Resource? parent, IReadOnlyList<XElement> parents, RuleContext context)
    {
        var meta = new Dictionary<string, string>(UsualMetaCount);
        foreach (XAttribute a in e.Attributes())
        {
            meta.TryAdd(a.Name.LocalName, a.Value);
        }

        reader.Fill(meta, e, "meta_attributes", context);
        foreach (XElement p in parents)
        {
            reader.Fill(meta, p, "meta_attributes", context);
        }

        reader.Fill(meta, reader.Section("rsc_defaults"), "meta_attributes", context);
        foreach ((string key, string value) in parent?.Meta ?? [])
        {
            meta.TryAdd(key, value);
        }

        ConfigReader.RemoveUnset(meta);

        return meta;
    }

    private Requirement ReadRequirement(Dictionary<string, string> meta, bool fenceDevice)
    {
        string? value = meta.GetValueOrDefault("requires")?.ToLowerInvariant();
        bool remote = meta.GetValueOrDefault("class") == "ocf" && meta.GetValueOrDefault("provider") == "pacemaker"
            && meta.GetValueOrDefault("type") == "remote";
        return value switch
        {
            "nothing" => Requirement.Nothing,
            "quorum" => Requirement.Quorum,
            "unfencing" when fenceDevice => Requirement.Quorum,
            "unfencing" when cluster.FencingOn => Requirement.Unfencing,
            "fencing" when cluster.FencingOn => Requirement.Fencing,
            "unfencing" or "fencing" => Requirement.Quorum,
            _ when fenceDevice || remote => Requirement.Quorum,
            _ when cluster.NeedsUnfencing && cluster.FencingOn => Requirement.Unfencing,
            _ when cluster.FencingOn => Requirement.Fencing,
            _ when cluster.Options.Quorum == QuorumPolicy.Ignore => Requirement.Nothing,
            _ => Requirement.Quorum,
        };
    }

    private Dictionary<string, int> ReadUtilization(XElement e, RuleContext context)
    {
        var table = new Dictionary<string, string>(StringComparer.Ordinal);
        reader.Fill(table, e, "utilization", context);
        return table.ToDictionary(p => p.Key, p => Score.Parse(p.Value) ?? 0);
    }

    /// <summary>
    /// Merges a primitive with its template. The primitive's own operations replace matching ones of the template.
    /// </summary>
    private XElement Expand(XElement e)
    {
        if (e.TemplateRef is not { } name)
        {
            return e;
        }

        XElement? template = reader.Section("resources").Elements("template")
            .FirstOrDefault(t => t.Id == name);
        if (template is null)
        {
            cluster.Problems.Add($"error: No template '{name}' for resource '{e.Id}'");
            return e;
        }

        if (!cluster.Templates.TryGetValue(name, out List<string>? users))
        {
            users = [];
            cluster.Templates[name] = users;
        }

        string id = e.Id ?? "";
        if (!users.Contains(id))
        {
            users.Add(id);
        }

        var merged = new XElement(
            "primitive", e.Attributes(), template.Attributes().Where(a => e.Attribute(a.Name) is null));

        // Own operations come first and own blocks last, so that they win over the template's.
        XElement[] own = [.. e.Elements("operations").Select(reader.Resolve).SelectMany(o => reader.Children(o, "op"))];
        IEnumerable<XElement> inherited = template.Elements("operations").Select(reader.Resolve)
            .SelectMany(o => reader.Children(o, "op"))
            .Where(t => !own.Any(o => SameOperation(o, t)));
        merged.Add(new XElement("operations", own.Concat(inherited).Select(o => new XElement(o))));
        merged.Add(template.Elements().Where(c => c.Name.LocalName != "operations").Select(c => new XElement(c)));
        merged.Add(e.Elements().Where(c => c.Name.LocalName != "operations").Select(c => new XElement(c)));
        return merged;
    }

    private static bool SameOperation(XElement a, XElement b) =>
        a.NameAttribute == b.NameAttribute && NormalRole(a) == NormalRole(b);

    private static string NormalRole(XElement op) => op.Role?.ToLowerInvariant() switch
    {
        null or "started" or "slave" or "unpromoted" => "started",
        "master" => "promoted",
        string role => role,
    };

    private void ReadTags()
    {
        foreach (XElement tag in reader.Section("tags").Elements("tag"))
        {
            cluster.Tags[tag.Id ?? ""] =
                [.. tag.Elements("obj_ref").Select(o => o.Id ?? "")];
        }
    }

    private static string Number(string id, int? instance)
    {
        if (instance is int n)
        {
            return string.Create(CultureInfo.InvariantCulture, $"{id}:{n}");
        }

        return id;
    }

    private static bool Bool(Dictionary<string, string> meta, string name, bool otherwise) =>
        CibBoolean.Parse(meta.GetValueOrDefault(name)) ?? otherwise;

    /// <summary>
    /// Parses clone-max as Pacemaker does: the leading digits count, and text without any gives 0 (even INFINITY, which
    /// is a score). The result is capped at <see cref="MaxInstances"/>, because more would only keep the daemon waiting
    /// for the scheduler.
    /// </summary>
    private static int InstancesIn(string text)
    {
        string digits = string.Concat(text.Trim().TakeWhile(char.IsAsciiDigit));
        if (digits.Length == 0)
        {
            return 0;
        }

        if (digits.Length > 9)
        {
            return MaxInstances;
        }

        return Math.Min(int.Parse(digits, CultureInfo.InvariantCulture), MaxInstances);
    }

    private static int Int(Dictionary<string, string> meta, int otherwise, params ReadOnlySpan<string> names)
    {
        foreach (string name in names)
        {
            if (Score.Parse(meta.GetValueOrDefault(name)) is int n)
            {
                return n;
            }
        }

        return otherwise;
    }
}
