using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Scheduler;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;
using Buoy.Shell.Agents;

namespace Buoy.Shell.Configure;

/// <summary>
/// The checks of crm_verify for a configuration that is structurally valid but makes no sense. Each line starts with
/// its origin in parentheses, and is an error or a warning.
/// </summary>
/// <param name="cib">The configuration.</param>
/// <param name="withState">
/// Whether to include the checks that need the cluster's status: operations, and nodes to be fenced. crmsh passes
/// configurations without a status.
/// </param>
internal sealed class ClusterChecks(CibDocument cib, bool withState)
{
    private static readonly HashSet<string> Roles =
        ["started", "stopped", "master", "slave", "promoted", "unpromoted"];

    private readonly List<string> _found = [];

    /// <summary>The cluster's status. If the CIB has none, no node is online.</summary>
    private readonly Lazy<ClusterStatus> _status = new(() => ClusterStatus.Unpack(cib.Root, DateTimeOffset.Now));

    private readonly Lazy<IdIndex> _ids = new(() =>
        new IdIndex(cib.Section("configuration") ?? new XElement("configuration"), changes: false));

    private bool Fencing => ClusterProperties.Fences(cib.Root);

    /// <summary>Returns the last line of a check that has found something.</summary>
    public static string Conclusion(bool hasErrors) =>
        hasErrors ? "crm_verify: the configuration has errors" : "crm_verify: the configuration has warnings";

    public IReadOnlyList<string> Find()
    {
        Options();
        Deprecated();
        Devices();
        Unclean();
        Orphans();
        Unfencing();
        foreach (XElement r in cib.Section("resources")?.Descendants() ?? [])
        {
            Resource(r);
        }

        foreach (XElement c in cib.Section("constraints")?.Elements() ?? [])
        {
            Constraint(c);
        }

        return _found;
    }

    private void Error(string from, string text) => _found.Add($"({from}) \terror: {text}");

    private void Warning(string from, string text) => _found.Add($"({from}) \twarning: {text}");

    private void Options()
    {
        foreach (ClusterOption o in ClusterOptions.Properties.Where(o => o.Source == "schedulerd"))
        {
            if (ClusterProperties.Find(cib.Root, o.Name) is not { } property)
            {
                continue;
            }

            (string name, string value) = property;
            if (!IsValid(o, value))
            {
                Error("options", $"{name}={value}: expected {Expected(o)}; the default applies");
            }
        }
    }

    private void Deprecated()
    {
        if (CibBoolean.IsTrue(cib.Property("remove-after-stop")))
        {
            Warning("options", "the cluster option 'remove-after-stop' is deprecated and has no effect");
        }

        if (ClusterProperties.Find(cib.Root, "fencing-action") is (var action, "poweroff"))
        {
            Warning("options", $"{action} 'poweroff' is deprecated: use 'off'");
        }

        if (!Fencing && cib.Property("no-quorum-policy") == "suicide")
        {
            Error("options", "no-quorum-policy=suicide needs stonith-enabled=true; stop applies");
        }
    }

    private static bool IsValid(ClusterOption o, string value) => o.Type switch
    {
        "boolean" => CibBoolean.IsTrue(value) || CibBoolean.IsFalse(value),
        "select" => o.Values.Contains(value, StringComparer.OrdinalIgnoreCase) || (o.Name == "no-quorum-policy"
            && value == "fence"),
        "integer" => CibDocument.IsScore(value),
        "time" => CibTime.Milliseconds(value) is not null
            || long.TryParse(value, NumberStyles.Integer, CultureInfo.InvariantCulture, out _),
        _ => true,
    };

    private static string Expected(ClusterOption o) => o.Type switch
    {
        "boolean" => "true or false",
        "select" => "one of " + string.Join(", ", o.Values),
        "integer" => "a number",
        _ => "a time, such as 30s",
    };

    private void Devices()
    {
        bool any = cib.Section("resources")?.HasElements ?? false;
        if (any && Fencing && !cib.Section("resources")!.Descendants("primitive")
            .Any(p => p.AgentClass == "stonith"))
        {
            Error("fencing", "nothing can start, because fencing is on and there is no fence device. Add one, or set "
                + "stonith-enabled=false if the nodes share no data");
        }
    }

    /// <summary>
    /// Reports nodes that are lost or were never seen. With fencing on, the cluster must fence them before anything
    /// else.
    /// </summary>
    private void Unclean()
    {
        if (!withState || !Fencing || cib.Section("resources") is not { HasElements: true })
        {
            return;
        }

        var fenced = Scheduler.Scheduler.Compute(cib.Root, DateTimeOffset.Now, PosixRegex.Match).Synapses
            .Where(s => s.Action.Task == "stonith"
                && s.Action.Attributes.GetValueOrDefault("CRM_meta_stonith_action") != "on")
            .Select(s => s.Action.Node).ToHashSet();
        foreach (NodeStatus n in _status.Value.Nodes.Where(n => n.Kind != "guest"))
        {
            if (fenced.Contains(n.Name))
            {
                Warning("fencing", $"{n.Name} will be fenced");
            }
            else if (n is { Unclean: true, Kind: "cluster" })
            {
                Warning("fencing", $"{n.Name} must be fenced, and the cluster cannot do that now");
            }
        }
    }

    /// <summary>Reports resources that run although they are not configured.</summary>
    private void Orphans()
    {
        if (withState)
        {
            foreach (ResourceStatus r in _status.Value.Resources.Where(r => r.Removed))
            {
                foreach (string node in r.ActiveOn)
                {
                    Warning("resources", $"{r.Id} runs on {node}, and is not in the configuration");
                }
            }
        }
    }

    /// <summary>Warns if a device provides unfencing although fencing is disabled.</summary>
    private void Unfencing()
    {
        List<XElement> all = [.. cib.Section("resources")?.Descendants("primitive") ?? []];
        if (Fencing || !all.Exists(p => Meta(p, "provides") == "unfencing"))
        {
            return;
        }

        foreach (XElement r in all.Where(p => p.AgentClass != "stonith"
            && (Meta(p, "requires") ?? Default("requires")) is null))
        {
            Warning("resources", $"{r.Id}: unfencing needs stonith-enabled=true; requires=quorum applies");
        }
    }

    private void Resource(XElement r)
    {
        string id = r.Id ?? "";
        if (withState && r.Name == "primitive")
        {
            foreach (string text in OperationChecks.Find(r, _status.Value, Fencing))
            {
                Error("operations", text);
            }
        }

        if (r.Name == "group")
        {
            foreach (string old in (string[])["ordered", "collocated"])
            {
                if (CibBoolean.IsFalse(Meta(r, old)))
                {
                    Warning("groups", $"the '{old}' attribute of group '{id}' is deprecated: use a resource set");
                }
            }
        }

        if (r.Name.LocalName is "clone" or "master" && CibBoolean.IsTrue(Meta(r, "globally-unique"))
            && r.Descendants("primitive").FirstOrDefault(p =>
                p.AgentClass is not ("ocf" or "stonith" or null)) is { } plain)
        {
            Warning("resources", $"{id}: globally-unique has no effect, because {plain.Id} has the class "
                + $"{plain.AgentClass}; expected ocf or stonith");
        }

        if (r.Name.LocalName is "primitive" or "group" or "clone" or "master" && TargetRole(r) is { } role
            && role != "#default")
        {
            if (!Roles.Contains(role.ToLowerInvariant()))
            {
                Error("resources", $"{id}: target-role={role}: expected Started, Stopped, Promoted or Unpromoted");
            }
            else if (role.ToLowerInvariant() is not ("started" or "stopped") && !IsPromotable(r))
            {
                Error("resources", $"{id}: target-role={role} needs a clone with promotable=true");
            }
        }

        if (r.Name.LocalName is "clone" or "master" && long.TryParse(Meta(r, "clone-node-max"), out long max)
            && max > 1
            && !CibBoolean.IsTrue(Meta(r, "globally-unique")))
        {
            Error("resources", $"{id}: clone-node-max={max} needs globally-unique=true; 1 applies");
        }

        if (r.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle")
        {
            string? requires = Meta(r, "requires") ?? Default("requires");
            if (requires is not null
                && requires.ToLowerInvariant() is not ("nothing" or "quorum" or "fencing" or "unfencing"))
            {
                Error("resources", $"{id}: requires={requires}: expected nothing, quorum, fencing or unfencing");
            }

            if (!Fencing && r.AgentClass != "stonith"
                && requires?.ToLowerInvariant() is "fencing" or "unfencing")
            {
                Warning("resources", $"{id} requires {requires} but fencing is disabled");
            }

            if ((Meta(r, "container") ?? Default("container")) is { } container
                && !_ids.Value[container].Any(x => x.Ancestors("resources").Any()))
            {
                Error("resources", $"{id}: container={container}: expected the id of a resource");
            }

            if ((Meta(r, "restart-type") ?? Default("restart-type")) == "restart")
            {
                Warning("resources", $"{id}: restart-type is deprecated");
            }

            if ((Meta(r, "multiple-active") ?? Default("multiple-active")) is { } active
                && active.ToLowerInvariant() is not ("stop_only" or "stop_start" or "stop_unexpected" or "block"))
            {
                Warning("resources",
                    $"{id}: multiple-active={active}: expected stop_start, stop_only, stop_unexpected or block");
            }
        }
    }

    /// <summary>Returns a resource's own target-role, or else its template's, or else the default.</summary>
    private string? TargetRole(XElement r) => Meta(r, "target-role") ?? TemplateTargetRole(r) ?? Default("target-role");

    private string? TemplateTargetRole(XElement r)
    {
        XElement? template = _ids.Value[r.TemplateRef].FirstOrDefault(x => x.Name == "template");
        return template is null ? null : Meta(template, "target-role");
    }

    private string? Default(string name) => cib.Section("rsc_defaults")?.Elements("meta_attributes")
        .Where(s => s.Element("rule") is null).Elements("nvpair")
        .FirstOrDefault(p => p.NameAttribute == name)?.ValueAttribute;

    private static bool IsPromotable(XElement r) =>
        r.AncestorsAndSelf().Any(a => a.Name.LocalName is "master" or "bundle"
        || (a.Name == "clone" && CibBoolean.IsTrue(Meta(a, "promotable"))));

    private void Constraint(XElement c)
    {
        string id = c.Id ?? "";
        switch (c.Name.LocalName)
        {
            case "rsc_ticket" when (string?)c.Attribute("loss-policy") == "fence" && !Fencing:
                Error("tickets", $"'{id}': loss-policy=fence needs stonith-enabled=true");
                break;
            case "rsc_location" when c.Attribute("score-attribute") is { } s && c.Element("rule") is null:
                Error("constraints", $"location '{id}': '{s.Value}' is not a score");
                break;
            case "rsc_order" when HasScoreWithoutKind(c):
                Warning("constraints", $"order '{id}': a score is deprecated: use kind");
                break;
            case "rsc_order" when c.Attribute("require-all") is not null && IsClone((string?)c.Attribute("first")):
                Warning("constraints", $"order '{id}': require-all is deprecated: use clone-min of the clone");
                break;
            case "rsc_colocation" when (string?)c.Attribute("influence") is { } influence && !IsBoolean(influence):
                Error("constraints", $"colocation '{id}': influence={influence}: expected true or false");
                break;
            case "rsc_order" when IsSymmetricalSerialize(c):
                Error("constraints", $"order '{id}': what is serialized has no order that could be symmetrical");
                break;
        }

        foreach (XAttribute side in c.Attributes().Where(a => a.Name.LocalName is "rsc" or "with-rsc" or "first"
            or "then"))
        {
            if (Inside(side.Value) is { } whole)
            {
                Error("constraints", $"{c.Name.LocalName["rsc_".Length..]} '{id}': '{side.Value}' is inside '{whole}'; "
                    + "name that one");
            }
        }
    }

    private static bool IsBoolean(string text) => CibBoolean.IsTrue(text) || CibBoolean.IsFalse(text);

    private static bool HasScoreWithoutKind(XElement order) =>
        order.Attribute("score") is not null && order.Attribute("kind") is null;

    private static bool IsSymmetricalSerialize(XElement order) =>
        (string?)order.Attribute("kind") == "Serialize" && CibBoolean.IsTrue((string?)order.Attribute("symmetrical"));

    private bool IsClone(string? id) => _ids.Value[id].Any(x => x.Name.LocalName is "clone" or "master");

    /// <summary>The clone or bundle that a resource is in.</summary>
    private string? Inside(string? id) => _ids.Value[id]
        .FirstOrDefault(x => x.Name.LocalName is "primitive" or "group")?.Ancestors().FirstOrDefault(x =>
            x.Name.LocalName is "clone" or "master" or "bundle")?.Id;

    private static string? Meta(XElement e, string name) => e.Elements("meta_attributes").Elements("nvpair")
        .FirstOrDefault(p => p.NameAttribute == name)?.ValueAttribute;
}
