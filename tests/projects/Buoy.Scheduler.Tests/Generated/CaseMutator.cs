using System.Globalization;
using System.Xml.Linq;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// Changes a CIB as administrators, failures and time change one, and leaves it valid: constraints come and go, options
/// and roles change, nodes leave, operations fail, resources are taken out while they run.
/// </summary>
internal sealed partial class CaseMutator
{
    private static readonly string[] Scores = ["INFINITY", "-INFINITY", "100", "-100", "1", "5000"];

    private readonly XElement _cib;
    private readonly Random _random;
    private readonly Action[] _changes;
    private readonly XElement _constraints;
    private int _ids;

    private CaseMutator(XElement cib, Random random)
    {
        (_cib, _random) = (cib, random);
        _constraints = cib.Element("configuration")!.Element("constraints")!;
        _changes =
        [
            AddLocation, AddLocation, AddColocation, AddColocation, AddOrder, AddOrder, ChangeConstraint,
            ChangeConstraint, RemoveConstraint,
            SetMeta, SetMeta, SetMeta, SetCloneMeta, SetCloneMeta, SetTargetRole, SetTargetRole, SetOption, SetOption,
            SetNodeAttribute,
            ChangeNodeState, ChangeNodeState, ForgetHistory, ForgetHistory, FailOperation, FailOperation, FailOperation,
            CountFailure,
            LeaveOperationPending, RemoveResource, ChangeParameter, ChangeOperation, SetOnFail, ChangeTicket,
            LoseQuorum, ChangeBundle,
            CopyPrimitive, AddTicket, SetUtilization, RemoveMeta, .. Features(),
        ];
    }

    /// <summary>A changed copy; the same seed changes the same CIB in the same way.</summary>
    public static XElement Mutate(XElement cib, int seed)
    {
        var copy = new XElement(cib);
        var mutator = new CaseMutator(copy, new Random(seed));
        for (int i = mutator._random.Next(1, 4); i > 0; i--)
        {
            mutator.Pick(mutator._changes)();
        }

        return copy;
    }

    private T Pick<T>(IReadOnlyList<T> all) => all[_random.Next(all.Count)];

    private T? Maybe<T>(IReadOnlyList<T> all)
        where T : class => all.Count == 0 ? null : Pick(all);

    private bool Chance(int percent) => _random.Next(100) < percent;

    private string Id(string prefix) => string.Create(CultureInfo.InvariantCulture, $"{prefix}-mutant-{_ids++}");

    private static string IdOf(XElement e) => (string?)e.Attribute("id") ?? "";

    private XElement Section(string name) => _cib.Element("configuration")!.Element(name)!;

    private List<XElement> Primitives =>
        [.. Section("resources").Descendants("primitive").Where(p => (string?)p.Attribute("class") != "stonith")];

    /// <summary>What constraints may name: outermost resources, and now and then a member of a group.</summary>
    private XElement? Named()
    {
        List<XElement> top = [.. Section("resources").Elements()
            .Where(e => e.Name.LocalName != "template" && (string?)e.Attribute("class") != "stonith")];
        XElement? chosen = Maybe(top);
        return chosen is { Name.LocalName: "group" } && Chance(25) ? Maybe([.. chosen.Elements("primitive")]) : chosen;
    }

    private static bool IsPromotable(XElement e) =>
        e.Name.LocalName == "master" || e.Elements("meta_attributes").Elements("nvpair").Any(
            p => (string?)p.Attribute("name") == "promotable" && (string?)p.Attribute("value") == "true");

    private string? NodeName() => (string?)Maybe([.. Section("nodes").Elements("node")])?.Attribute("uname");

    private void AddLocation()
    {
        if (Named() is { } resource && NodeName() is { } node)
        {
            _constraints.Add(new XElement(
                "rsc_location", new XAttribute("id", Id("location")), new XAttribute("rsc", IdOf(resource)),
                new XAttribute("score", Pick(Scores)),
                new XAttribute("node", node),
                IsPromotable(resource) && Chance(50) ? new XAttribute("role", "Master") : null,
                Chance(8) ? new XAttribute("resource-discovery", Pick(["never", "exclusive"])) : null));
        }
    }

    /// <summary>
    /// Scores on which the installed release decides as the newest does: 2.1 passes finite wishes neither between
    /// clones nor through groups that keep away (scheduler cases coloc-optional-promoted-dependent-moves-1,
    /// group-anticolocation).
    /// </summary>
    private string ColocationScore(params IEnumerable<XElement> resources) =>
        resources.Any(r => r.Name.LocalName != "primitive")
        ? Pick(["INFINITY", "INFINITY", "INFINITY", "-INFINITY"]) : Pick(Scores);

    private void AddColocation()
    {
        if (Named() is { } dependent && Named() is { } primary && dependent != primary)
        {
            XAttribute? Role(XElement e, string name) =>
                IsPromotable(e) && Chance(60) ? new XAttribute(name, Pick(["Master", "Master", "Slave"])) : null;
            _constraints.Add(new XElement(
                "rsc_colocation", new XAttribute("id", Id("colocation")), new XAttribute("rsc", IdOf(dependent)),
                new XAttribute("with-rsc", IdOf(primary)), new XAttribute("score", ColocationScore(dependent, primary)),
                Role(dependent, "rsc-role"), Role(primary, "with-rsc-role")));
        }
    }

    private void AddOrder()
    {
        if (Named() is { } first && Named() is { } then && first != then)
        {
            _constraints.Add(new XElement(
                "rsc_order", new XAttribute("id", Id("order")), new XAttribute("first", IdOf(first)),
                new XAttribute("then", IdOf(then)),
                IsPromotable(first) && Chance(50) ? new XAttribute("first-action", "promote") : null,
                IsPromotable(first) || Chance(10)
                ? new XAttribute("then-action", IsPromotable(then) && Chance(30) ? "promote" : "start") : null,
                Chance(40) ? new XAttribute("kind", Pick(["Optional", "Serialize", "Mandatory"])) : null,
                Chance(15) ? new XAttribute("symmetrical", "false") : null));
        }
    }

    private void ChangeConstraint()
    {
        if (Maybe([.. _constraints.Elements()]) is not { } constraint)
        {
            return;
        }

        if (constraint.Attribute("score") is { } score)
        {
            score.Value = constraint.Name.LocalName switch
            {
                "rsc_order" => Pick(["0", "INFINITY"]),
                "rsc_colocation" => Pick(["INFINITY", "-INFINITY"]),
                _ => Pick(Scores),
            };
        }
        else if (constraint.Name.LocalName == "rsc_order")
        {
            constraint.SetAttributeValue("kind", Pick(["Optional", "Serialize", "Mandatory"]));
        }
        else if (constraint.Element("rule")?.Attribute("score") is { } ruled)
        {
            ruled.Value = Pick(Scores);
        }
    }

    private void RemoveConstraint() => Maybe([.. _constraints.Elements()])?.Remove();

    private void Set(XElement owner, string block, string name, string value)
    {
        XElement? pair = owner.Elements(block).Elements("nvpair")
            .FirstOrDefault(p => (string?)p.Attribute("name") == name);
        if (pair?.Attribute("value") is { } old)
        {
            old.Value = value;
            return;
        }

        XElement? there = owner.Elements(block)
            .FirstOrDefault(b => b.Attribute("id-ref") is null && b.Element("rule") is null);
        if (there is null)
        {
            there = new XElement(block, new XAttribute("id", Id(IdOf(owner) + "-" + block)));
            owner.AddFirst(there);
        }

        there.Add(new XElement(
            "nvpair", new XAttribute("id", Id("pair")), new XAttribute("name", name), new XAttribute("value", value)));
    }

    private void SetMeta()
    {
        if (Maybe([.. Section("resources").Descendants()
            .Where(e => e.Name.LocalName is "primitive" or "group" or "clone" or "bundle")]) is not { } resource)
        {
            return;
        }

        (string name, string[] values) = Pick<(string, string[])>(
        [
            ("is-managed", ["false", "true"]), ("maintenance", ["true"]), ("priority", ["5", "-1", "100"]),
            ("resource-stickiness", ["0", "1", "100", "INFINITY"]), ("migration-threshold", ["1", "3"]),
            ("failure-timeout", ["60", "1000000"]),
            ("allow-migrate", ["true", "false"]), ("critical", ["false"]),
            ("multiple-active", ["stop_only", "block", "stop_unexpected"]),
            ("requires", ["nothing", "quorum", "fencing"]),
        ]);
        Set(resource, "meta_attributes", name, Pick(values));
    }

    private void SetCloneMeta()
    {
        if (Maybe([.. Section("resources").Elements()
            .Where(e => e.Name.LocalName is "clone" or "master" or "group")]) is not { } resource)
        {
            return;
        }

        (string name, string[] values) = resource.Name.LocalName == "group"
            ? ("ordered", ["false"])
            : Pick<(string, string[])>(
            [
                ("interleave", ["true", "false"]), ("interleave", ["true", "false"]), ("ordered", ["true"]),
                ("notify", ["true", "false"]),
                ("clone-max", ["1", "2", "3"]), ("clone-min", ["1", "2"]), ("promoted-max", ["1", "2"]),
                ("globally-unique", ["true", "false"]),
            ]);
        Set(resource, "meta_attributes", name, Pick(values));
    }

    private void RemoveMeta() => Maybe([.. Section("resources").Descendants("meta_attributes").Elements("nvpair")
        .Where(
            p => (string?)p.Attribute("name") is not ("promotable" or "remote-node" or "globally-unique"))])?.Remove();

    private void SetTargetRole()
    {
        if (Maybe([.. Section("resources").Descendants()
            .Where(e => e.Name.LocalName is "primitive" or "group" or "clone" or "bundle")]) is { } resource)
        {
            Set(resource, "meta_attributes", "target-role", IsPromotable(
                resource) ? Pick(["Stopped", "Slave", "Started"]) : Pick(["Stopped", "Stopped", "Started"]));
        }
    }

    private void SetOption()
    {
        (string name, string[] values) = Pick<(string, string[])>(
        [
            ("fencing-enabled", ["false", "true"]), ("symmetric-cluster", ["false"]), ("maintenance-mode", ["true"]),
            ("stop-all-resources", ["true"]),
            ("enable-startup-probes", ["false"]), ("start-failure-is-fatal", ["false"]), ("startup-fencing", ["false"]),
            ("no-quorum-policy", ["stop", "ignore", "freeze", "demote"]),
            ("placement-strategy", ["utilization", "balanced", "minimal", "default"]),
            ("fencing-action", ["off", "reboot"]), ("stop-removed-resources", ["false"]),
            ("cancel-removed-actions", ["false"]),
        ]);
        Set(Section("crm_config"), "cluster_property_set", name, Pick(values));
    }

    private void SetNodeAttribute()
    {
        if (Maybe([.. Section("nodes").Elements("node")]) is { } node)
        {
            Set(node, "instance_attributes", Pick(["standby", "standby", "maintenance"]),
                Pick(["true", "true", "false"]));
        }
    }

    private XElement? State() =>
        Maybe([.. _cib.Elements("status").Elements("node_state").Where(s => s.Attribute("in_ccm") is not null)]);

    private void ChangeNodeState()
    {
        if (State() is not { } state)
        {
            return;
        }

        void Become(string member, string peer, string join, string expected)
        {
            state.SetAttributeValue("in_ccm", member);
            state.SetAttributeValue("crmd", peer);
            state.SetAttributeValue("join", join);
            state.SetAttributeValue("expected", expected);
        }

        switch (_random.Next(7))
        {
            case 0:
                Become("false", "offline", "down", "down");
                break;
            case 1 or 2:
                Become("false", "offline", "down", "member");
                break;
            case 3:
                Become("true", "offline", "down", "member");
                break;
            case 4:
                Become("true", "online", "pending", "member");
                break;
            case 5:
                SetTransient(state, "shutdown", "1200000000");
                break;
            default:
                Become("true", "online", "member", "member");
                break;
        }
    }

    private void SetTransient(XElement state, string name, string value)
    {
        XElement? block = state.Element("transient_attributes");
        if (block is null)
        {
            state.Add(block = new XElement("transient_attributes", new XAttribute("id", IdOf(state))));
        }

        Set(block, "instance_attributes", name, value);
    }

    private XElement? History() =>
        Maybe(
            [.. _cib.Elements("status").Elements("node_state").Descendants("lrm_resource").Where(r => r.HasElements)]);

    private void ForgetHistory()
    {
        if (Chance(30))
        {
            State()?.Element("lrm")?.Element("lrm_resources")?.RemoveNodes();
        }
        else
        {
            History()?.Remove();
        }
    }

    private static XElement? Last(XElement history) => history.Elements("lrm_rsc_op")
        .OrderBy(o => int.TryParse((string?)o.Attribute("call-id"), out int call) ? call : 0).LastOrDefault();

    private static string Transition(XElement operation, int? target = null)
    {
        string[] key = ((string?)operation.Attribute("transition-key") ?? "1:1:0:00000000-0000-0000-0000-000000000000")
            .Split(':', 4);
        return key.Length < 4 ? "1:1:0:00000000-0000-0000-0000-000000000000"
            : string.Join(':', key[0], key[1], target?.ToString(CultureInfo.InvariantCulture) ?? key[2], key[3]);
    }

    private static void SetResult(XElement operation, int rc, int status)
    {
        if (operation.Attribute("operation_key") is null && operation.Parent is { } history)
        {
            // Without it 2.1 looks for the operation by the entry's id.
            operation.SetAttributeValue(
                "operation_key", $"{IdOf(history)}_{operation.Attribute("operation")?.Value}_"
                + (operation.Attribute("interval")?.Value ?? "0"));
        }

        operation.SetAttributeValue("transition-key", Transition(operation));
        operation.SetAttributeValue(
            "transition-magic", string.Create(CultureInfo.InvariantCulture, $"{status}:{rc};{Transition(operation)}"));
        operation.SetAttributeValue("rc-code", rc);
        operation.SetAttributeValue("op-status", status);
    }

    private void FailOperation()
    {
        if (History() is { } history && Last(history) is { } operation)
        {
            int rc = Pick([1, 1, 1, 7, 7, 2, 5, 6, 8, 9, 0, 198]);
            SetResult(operation, rc, Pick([0, 4, 4, 2]));
        }
    }

    private void LeaveOperationPending()
    {
        if (History() is { } history && Last(history) is { } last)
        {
            string task = Pick(["start", "stop", "monitor", "promote", "demote"]);
            if (Chance(50))
            {
                last.SetAttributeValue("operation", task);
                last.SetAttributeValue("interval", "0");
                last.SetAttributeValue("operation_key", $"{IdOf(history)}_{task}_0");
            }

            SetResult(last, 193, -1);
            last.SetAttributeValue("call-id", "-1");
        }
    }

    private void CountFailure()
    {
        if (History() is { } history && history.Ancestors("node_state").FirstOrDefault() is { } state)
        {
            string operation = $"{IdOf(history)}#{Pick(["monitor_10000", "start_0"])}";
            SetTransient(state, "fail-count-" + operation, Pick(["1", "3", "INFINITY"]));
            SetTransient(state, "last-failure-" + operation, "1200000000");
        }
    }

    private void RemoveResource()
    {
        if (Maybe([.. Section("resources").Elements().Where(e => e.Name.LocalName != "template")]) is not { } resource)
        {
            return;
        }

        if (resource.Name.LocalName == "group" && resource.Elements("primitive").Count() > 1 && Chance(60))
        {
            resource = Pick([.. resource.Elements("primitive")]);
        }

        HashSet<string> gone = [.. resource.DescendantsAndSelf()
            .Where(e => e.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle").Select(IdOf)];
        resource.Remove();
        bool Names(XElement e) => e.Attributes()
            .Any(a => a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then" && gone.Contains(a.Value));
        _constraints.Descendants("resource_ref").Where(r => gone.Contains(IdOf(r))).Remove();
        _constraints.Descendants("resource_set").Where(s => !s.HasElements).Remove();
        _constraints.Elements().Where(
            c => Names(c) || (!c.HasElements && c.Attribute("rsc") is null && c.Attribute("first") is null
                && c.Attribute("rsc-pattern") is null)).Remove();
        _cib.Descendants("obj_ref").Where(r => gone.Contains(IdOf(r))).Remove();
        _cib.Descendants("tag").Where(t => !t.HasElements).Remove();
    }

    private void ChangeParameter()
    {
        if (Maybe(Primitives) is { } primitive)
        {
            Set(primitive, "instance_attributes", "mutant", "1");
        }
    }

    private void ChangeOperation()
    {
        if (Maybe([.. Section("resources").Descendants("op")]) is not { } op)
        {
            return;
        }

        switch (_random.Next(4))
        {
            case 0:
                op.Remove();
                break;
            case 1:
                op.SetAttributeValue("enabled", "false");
                break;
            case 2:
                op.SetAttributeValue("timeout", "77s");
                break;
            default:
                op.SetAttributeValue("interval", "77s");
                break;
        }
    }

    private void SetOnFail() => Maybe([.. Section("resources").Descendants("op")])?.SetAttributeValue(
        "on-fail", Pick(["ignore", "block", "stop", "restart", "standby", "fence"]));

    private void ChangeTicket()
    {
        if (Maybe([.. _cib.Elements("status").Elements("tickets").Elements("ticket_state")]) is { } ticket)
        {
            ticket.SetAttributeValue(Pick(["granted", "standby"]), Pick(["true", "false"]));
        }
    }

    private void AddTicket()
    {
        if (Chance(30) && Named() is { } resource)
        {
            _constraints.Add(new XElement(
                "rsc_ticket", new XAttribute("id", Id("ticket")), new XAttribute("rsc", IdOf(resource)),
                new XAttribute("ticket", "mutant"),
                IsPromotable(resource) && Chance(60) ? new XAttribute("rsc-role", "Master") : null,
                new XAttribute("loss-policy", Pick(["stop", "demote", "freeze", "fence"]))));
        }
    }

    private void LoseQuorum()
    {
        _cib.SetAttributeValue("have-quorum", "0");
        if (Chance(60))
        {
            Set(Section("crm_config"), "cluster_property_set", "no-quorum-policy",
                Pick(["stop", "freeze", "demote", "ignore"]));
        }
    }

    private void ChangeBundle()
    {
        if (Maybe([.. Section("resources").Elements("bundle").Elements()
            .Where(e => e.Name.LocalName is "docker" or "podman")]) is { } launcher)
        {
            launcher.SetAttributeValue(Pick(["replicas", "replicas", "promoted-max"]), Pick(["1", "2", "3"]));
        }
    }

    /// <summary>One more resource of a kind that is there, which nobody has started yet.</summary>
    private void CopyPrimitive()
    {
        if (Maybe([.. Section("resources").Elements("primitive")]) is { } primitive)
        {
            var copy = new XElement(primitive);
            foreach (XAttribute id in copy.DescendantsAndSelf().Attributes("id"))
            {
                id.Value += "-copy";
            }

            if (!Section("resources").Elements("primitive").Any(p => IdOf(p) == IdOf(copy)))
            {
                primitive.Parent!.Add(copy);
            }
        }
    }

    private void SetUtilization()
    {
        if (Chance(40) && Maybe(Primitives) is { } primitive
            && Maybe([.. Section("nodes").Elements("node")]) is { } node)
        {
            Set(Section("crm_config"), "cluster_property_set", "placement-strategy",
                Pick(["utilization", "balanced", "minimal"]));
            Set(primitive, "utilization", "mutant", "2");
            Set(node, "utilization", "mutant", Pick(["1", "2", "5"]));
        }
    }
}
