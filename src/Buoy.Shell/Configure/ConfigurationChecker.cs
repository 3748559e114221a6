using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;
using Buoy.Shell.Agents;

namespace Buoy.Shell.Configure;

/// <summary>
/// The checks that crmsh and crm_verify make on a configuration beyond its structure. Warnings allow a commit, but
/// errors require force.
/// </summary>
internal sealed class ConfigurationChecker(CibDocument cib, IAgentMetadata agents, Messages messages)
{
    private static readonly HashSet<string> MetaAttributes =
    [
        "allow-migrate", "container-attribute-target", "failure-timeout", "is-managed", "local-files",
        "local-variables", "maintenance",
        "migration-threshold", "multiple-active", "priority", "requires", "resource-stickiness", "restart-type",
        "target-role", "remote-node", "remote-addr", "remote-port", "remote-connect-timeout", "remote-allow-migrate",
        "description", "provides", ServiceChecks.MetaAttribute, CheckKinds.Attribute, Preemption.Attribute,
    ];

    private static readonly HashSet<string> CloneAttributes =
    [
        "clone-max", "clone-node-max", "clone-min", "globally-unique", "interleave", "notify", "ordered", "promotable",
        "promoted-max", "promoted-node-max", "stateless",
    ];

    private static readonly HashSet<string> Roles = ["Started", "Stopped", "Master", "Slave", "Promoted", "Unpromoted"];

    /// <summary>
    /// The parameters that every fence device may have in addition to its own. The cluster itself reads them.
    /// </summary>
    private static readonly HashSet<string> FencerParameters =
        [.. ClusterOptions.All.Where(o => o.Source == "fenced").Select(o => o.Name), "priority", "stonith-timeout",
            "provides"];

    private static readonly HashSet<string> OnFail =
        ["ignore", "block", "stop", "restart", "standby", "fence", "restart-container", "demote"];

    private readonly Lazy<IdIndex> _ids = new(() =>
        new IdIndex(cib.Section("configuration") ?? new XElement("configuration"), changes: false));

    /// <summary>Runs crm_verify's checks on the whole configuration. Returns true if they find nothing.</summary>
    public bool CheckWhole()
    {
        IReadOnlyList<string> problems = new ClusterChecks(cib, withState: false).Find();
        foreach (string p in problems)
        {
            messages.Error(p);
        }

        if (problems.Count > 0)
        {
            messages.Error(ClusterChecks.Conclusion(problems.Any(p => p.Contains("\terror"))));
        }

        return problems.Count == 0;
    }

    /// <summary>crmsh's checks of single objects, in the order of their ids.</summary>
    public bool CheckObjects(IEnumerable<XElement> changed)
    {
        List<XElement> objects = [.. changed];
        bool good = true;
        foreach (XElement e in objects.OrderBy(ConfigureSession.IdOf, StringComparer.Ordinal))
        {
            good &= e.Name.LocalName switch
            {
                "primitive" or "template" => CheckPrimitive(e),
                "group" or "clone" or "master" => CheckMeta(e),
                "rsc_location" or "rsc_colocation" or "rsc_order" or "rsc_ticket" => CheckConstraint(e),
                "fencing-topology" => CheckTopology(e),
                "cluster_property_set" when Service.ProbeSettings.IsProbe(e) => CheckProbe(e),
                "cluster_property_set" => CheckOptions(e),
                _ => true,
            };
        }

        HashSet<string> ids = [.. objects.DescendantsAndSelf("primitive").Select(ConfigureSession.IdOf)];
        var resources = new CibResources(cib.Root);
        foreach (string warning in resources.Primitives.Where(p => ids.Contains(p.Id))
            .SelectMany(p => BuiltInWarnings.OfCheck(resources, p)))
        {
            messages.Warning(warning);
        }

        return good & CheckUnique(ids);
    }

    /// <summary>Whether a parameter is allowed for every agent.</summary>
    public static bool IsCommonParameter(string name) => name is "OCF_CHECK_LEVEL" or "trace_ra" or "trace_file";

    /// <summary>
    /// Checks that no two resources share the value of a parameter that the agent declares unique. The value may come
    /// from the resource or its template.
    /// </summary>
    /// <param name="checkedIds">
    /// The ids of the resources being checked. A duplicate is reported only if it involves one of them.
    /// </param>
    private bool CheckUnique(HashSet<string> checkedIds)
    {
        List<XElement> all = [.. cib.Section("resources")?.Descendants("primitive") ?? []];
        bool good = true;
        foreach (var alike in all.GroupBy(p => AgentOf(TemplateOf(p) ?? p)).Where(g => g.Count() > 1))
        {
            foreach (AgentDescription.Parameter p in
                AgentDescription.Parse(agents.MetaData(alike.Key))?.Parameters.Where(p => p.Unique) ?? [])
            {
                var users = alike.SelectMany(
                    r => Values(r, p.Name).Select(v => (Value: v, Id: ConfigureSession.IdOf(r))));
                foreach (var same in users.GroupBy(u => u.Value, u => u.Id).Where(g =>
                    g.Count() > 1 && g.Any(checkedIds.Contains)))
                {
                    messages.Warning($"{string.Join(", ", same.Order(StringComparer.Ordinal))} have "
                        + $"{p.Name}={same.Key}, but each resource needs its own");
                    good = false;
                }
            }
        }

        return good;
    }

    private IEnumerable<string> Values(XElement r, string name)
    {
        List<string> own = Of(r);
        if (own.Count > 0 || TemplateOf(r) is not { } template)
        {
            return own;
        }

        return Of(template);

        List<string> Of(XElement e) => [.. e.Elements("instance_attributes").Elements("nvpair")
            .Where(p => p.NameAttribute == name).Select(p => p.ValueAttribute)
            .OfType<string>().Distinct()];
    }

    private XElement? TemplateOf(XElement e) =>
        _ids.Value[e.TemplateRef].FirstOrDefault(x => x.Name == "template");

    private static string AgentOf(XElement e) => e.AgentClass + ":"
        + (e.Attribute("provider") is { } p ? p.Value + ":" : "") + e.TypeAttribute;

    private bool CheckPrimitive(XElement e)
    {
        string id = e.Id ?? "";
        XElement agent = e;
        XElement? template = null;
        if (e.Attribute("template") is { } t)
        {
            template = TemplateOf(e);
            if (template is null)
            {
                messages.Error($"{t.Value}: no such resource template");
                return false;
            }

            agent = template;
        }

        CheckMeta(e);
        string name = AgentOf(agent);
        foreach (XElement op in Operations(e, null))
        {
            foreach ((string attribute, HashSet<string> known) in (ReadOnlySpan<(string, HashSet<string>)>)
                [("role", Roles), ("on-fail", OnFail)])
            {
                if ((string?)op.Attribute(attribute) is { } value && !known.Contains(value))
                {
                    messages.Warning($"{id}: op '{op.NameAttribute}' attribute '{attribute}' value "
                        + $"'{value}' not recognized");
                }
            }
        }

        string cls = agent.AgentClass ?? "";
        if (cls is "upstart" or "nagios")
        {
            return true;
        }

        AgentDescription? d = AgentDescription.Parse(agents.MetaData(name));
        if (d is null)
        {
            messages.Error($"{name}: no such resource agent");
            return false;
        }

        CheckOperations(e, template, id, d);
        return CheckParameters(e, template, id, d);
    }

    private bool CheckParameters(XElement e, XElement? template, string id, AgentDescription d)
    {
        bool good = true;
        bool fences = (string?)(e.Attribute("class") ?? template?.Attribute("class")) == "stonith";
        var set = e.Elements("instance_attributes").Concat(template?.Elements("instance_attributes") ?? []).ToList();
        bool references = set.Any(s => s.Attribute("id-ref") is not null);
        var given = set.Elements("nvpair").Select(p => p.NameAttribute ?? "").ToHashSet();
        if (e.Name != "template" && !references)
        {
            foreach (AgentDescription.Parameter p in d.Parameters.Where(p => p.Required && !given.Contains(p.Name)
                && !(p.Name == "action" && e.AgentClass == "stonith")))
            {
                messages.Error($"{id}: required parameter \"{p.Name}\" not defined");
                good = false;
            }
        }

        foreach (string name in e.Elements("instance_attributes").Elements("nvpair").Attributes("name")
            .Select(a => a.Value))
        {
            if (d.Parameters.All(p => p.Name != name) && !IsCommonParameter(name)
                && !(fences && FencerParameters.Contains(name)))
            {
                messages.Error($"{id}: parameter \"{name}\" is not known");
                good = false;
            }
        }

        return good;
    }

    private void CheckOperations(XElement e, XElement? template, string id, AgentDescription d)
    {
        List<XElement> ops = [.. Operations(e, template)];
        string? standard = cib.Section("op_defaults")?.Elements("meta_attributes").Where(s =>
            s.Element("rule") is null)
            .Elements("nvpair").FirstOrDefault(p => p.NameAttribute == "timeout")?.ValueAttribute;
        var intervals = new HashSet<long?>();
        foreach (XElement op in ops)
        {
            string name = op.NameAttribute ?? "";
            var actions = d.Actions.Where(a => a.Name == name).ToList();
            if (actions.Count == 0)
            {
                messages.Warning($"{id}: its agent has no action '{name}'");
                continue;
            }

            string interval = op.Interval ?? "0";
            if (name is "start" or "stop" && CibTime.Milliseconds(interval) > 0)
            {
                messages.Warning($"{id}: {name} runs once, but has interval={interval}; expected 0");
            }

            if (name == "monitor")
            {
                string role = op.Role ?? "";
                string advised = (actions.Find(a => a.Role == role) ?? actions[0]).Interval ?? "10s";
                if (CibTime.Milliseconds(interval) == 0)
                {
                    messages.Warning($"{id}: a monitor without an interval does not repeat; try interval={advised}");
                }
                else if (!intervals.Add(CibTime.Milliseconds(interval)))
                {
                    messages.Warning($"{id}: two monitors have interval={interval}; give each its own");
                }
            }

            Timeout(id, name, (string?)op.Attribute("timeout"), standard, actions[0].Timeout);
        }

        foreach (string name in (string[])["start", "stop"])
        {
            if (ops.All(o => o.NameAttribute != name))
            {
                Timeout(id, name, null, standard, d.Actions.FirstOrDefault(a => a.Name == name)?.Timeout);
            }
        }
    }

    private void Timeout(string id, string op, string? given, string? standard, string? advised)
    {
        // A timeout that cannot be parsed counts as too short.
        if (CibTime.Milliseconds(advised) is not { } min || (given ?? standard) is not { } text
            || (CibTime.Milliseconds(text) ?? -1) >= min)
        {
            return;
        }

        string which = given is null ? "the default timeout" : "the timeout";
        messages.Warning($"{id}: {op} has {which} {text}, and its agent asks for {advised} at least");
    }

    private static IEnumerable<XElement> Operations(XElement e, XElement? template) =>
        e.Elements("operations").Elements("op").Concat(template?.Elements("operations").Elements("op") ?? []);

    private bool CheckOptions(XElement e)
    {
        foreach (string name in e.Elements("nvpair").Attributes("name").Select(a => a.Value))
        {
            if (name != "last-lrm-refresh"
                && ClusterOptions.Property(name) is null)
            {
                messages.Warning($"{e.Id}: unknown attribute '{name}'");
            }
        }

        return true;
    }

    private bool CheckProbe(XElement e)
    {
        string id = ConfigureSession.IdOf(e);
        if (new Service.ProbeSettings(cib.Root).Errors.TryGetValue(id, out string? error))
        {
            messages.Warning($"{id}: {error}");
        }

        return true;
    }

    private bool CheckMeta(XElement e)
    {
        foreach (string name in e.Elements("meta_attributes").Elements("nvpair").Attributes("name")
            .Select(a => a.Value))
        {
            if (!IsKnownMeta(e, name))
            {
                messages.Warning($"{e.Id}: unknown attribute '{name}'");
            }
        }

        return true;
    }

    private static bool IsKnownMeta(XElement e, string name)
    {
        if (MetaAttributes.Contains(name))
        {
            return true;
        }

        if (e.Name.LocalName is "clone" or "master" && CloneAttributes.Contains(name))
        {
            return true;
        }

        return (e.Name == "group" && name == "container")
            || (e.Name == "master" && name is "master-max" or "master-node-max");
    }

    private bool CheckConstraint(XElement e)
    {
        string id = e.Id ?? "";
        IEnumerable<string?> targets = e.Name.LocalName switch
        {
            "rsc_location" when e.Element("resource_set") is null => [e.ResourceRef ?? "None"],
            "rsc_colocation" when e.Attribute("rsc") is not null => [e.ResourceRef,
                e.WithResourceRef],
            "rsc_order" when e.Attribute("first") is not null => [(string?)e.Attribute("first"),
                (string?)e.Attribute("then")],
            "rsc_ticket" when e.Attribute("rsc") is not null => [e.ResourceRef],
            _ => e.Elements("resource_set").Elements("resource_ref").Select(r => r.Id),
        };
        if ((string?)e.Attribute("node") is { } node && cib.Nodes().All(n => n.Uname != node))
        {
            messages.Warning($"{id}: referenced node {node} does not exist");
        }

        foreach (string target in targets.OfType<string>())
        {
            XElement? r = Find(target);
            if (r is null)
            {
                messages.Warning($"{id}: resource {target} does not exist");
            }
            else if (r.Parent?.Name == "group" && e.Name == "rsc_colocation")
            {
                messages.Warning($"{id}: {target} is in the group {r.Parent.Id}; name that one");
            }
            else if (r.Parent?.Name.LocalName is "clone" or "master")
            {
                messages.Warning($"{id}: {target} is in the clone {r.Parent.Id}; name that one");
            }
        }

        return true;
    }

    private bool CheckTopology(XElement e)
    {
        if (!(cib.Section("resources")?.HasElements ?? false))
        {
            return true;
        }

        foreach (string target in e.Elements("fencing-level").Attributes("target").Select(t => t.Value))
        {
            if (cib.Nodes().All(n => n.Uname != target))
            {
                messages.Warning($"fencing_topology: expected a node as the target, found {target}");
            }
        }

        foreach (string device in e.Elements("fencing-level").SelectMany(l => ((string?)l.Attribute("devices")
            ?? "").Split(',')))
        {
            if (Find(device) is not { } r)
            {
                messages.Warning($"fencing_topology: resource {device} does not exist");
            }
            else if (r.AgentClass != "stonith")
            {
                messages.Warning($"fencing_topology: {device} is no fence device; expected the class stonith");
            }
        }

        return true;
    }

    private XElement? Find(string? id) => _ids.Value.Resource(id)
        ?? _ids.Value[id].FirstOrDefault(e => e.Name.LocalName == "tag");
}
