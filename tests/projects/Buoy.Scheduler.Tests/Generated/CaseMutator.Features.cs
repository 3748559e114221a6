using System.Globalization;
using System.Xml.Linq;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// Changes that bring in what few cases have: sets, rules, remote and guest nodes, bundles, locks, health.
/// </summary>
internal sealed partial class CaseMutator
{
    private IReadOnlyList<Action> Features() =>
    [
        AddOrderSets, AddColocationSets, AddLocationRule, AddLocationRule, AddMetaRule, SetPromotionScore,
        SetPromotionScore,
        AddRoleMonitor, SetHealth, LockAtShutdown, MakeGuest, MakeRemote, MigrateHalfway, MigrateHalfway,
        AskForUnfencing,
        FailAs, FailAs, FailAs, FailNode, FailConnection, FailConnection, ChangeBundleNetwork, AllowMigration,
        AllowMigration,
        SetDefaults, SetUtilizationAll, UseNodeAttribute, RequireAny,
    ];

    private XElement[] Tops(int most)
    {
        XElement[] all = [.. Section("resources").Elements()
            .Where(e => e.Name.LocalName != "template" && (string?)e.Attribute("class") != "stonith")];
        _random.Shuffle(all);
        return all[..Math.Min(all.Length, most)];
    }

    private XElement ResourceSet(IEnumerable<XElement> members, params object?[] more) => new(
        "resource_set", new XAttribute("id", Id("set")), more,
        members.Select(m => new XElement("resource_ref", new XAttribute("id", IdOf(m)))));

    private void AddOrderSets()
    {
        XElement[] tops = Tops(4);
        if (tops.Length < 2)
        {
            return;
        }

        int cut = _random.Next(1, tops.Length);
        XElement Part(XElement[] members, bool first) => ResourceSet(
            members, Chance(50) ? new XAttribute("sequential", Pick(["true", "false"])) : null,
            first && Chance(40) ? new XAttribute("require-all", "false") : null);
        _constraints.Add(new XElement(
            "rsc_order", new XAttribute("id", Id("order")),
            Chance(40) ? new XAttribute("kind", Pick(["Optional", "Serialize", "Mandatory"])) : null,
            Chance(20) ? new XAttribute("symmetrical", "false") : null, Part(tops[..cut], true),
            Part(tops[cut..], false)));
    }

    private void AddColocationSets()
    {
        XElement[] tops = Tops(4);
        if (tops.Length < 2)
        {
            return;
        }

        int cut = _random.Next(1, tops.Length);
        XElement Part(XElement[] members) => ResourceSet(
            members, Chance(50) ? new XAttribute("sequential", Pick(["true", "false"])) : null,
            members.All(IsPromotable) && Chance(50) ? new XAttribute("role", "Master") : null);
        _constraints.Add(new XElement(
            "rsc_colocation", new XAttribute("id", Id("colocation")), new XAttribute("score", ColocationScore(tops)),
            Part(tops[..cut]), Part(tops[cut..])));
    }

    private XElement Rule(object score, params object[] expressions) => new(
        "rule", new XAttribute("id", Id("rule")), score,
        Chance(30) ? new XAttribute("boolean-op", Pick(["and", "or"])) : null, expressions);

    private XElement Expression(string attribute, string operation, string? value, string? type = null) => new(
        "expression", new XAttribute("id", Id("expression")), new XAttribute("attribute", attribute),
        new XAttribute("operation", operation),
        value is null ? null : new XAttribute("value", value), type is null ? null : new XAttribute("type", type));

    private XElement DateExpression()
    {
        bool after = Chance(50);
        return new XElement(
            "date_expression", new XAttribute("id", Id("date")), new XAttribute("operation", after ? "gt" : "lt"),
            new XAttribute(after ? "start" : "end", Pick(["2005-01-01", "2031-01-01"])));
    }

    private void AddLocationRule()
    {
        if (Named() is not { } resource || NodeName() is not { } node)
        {
            return;
        }

        object one = _random.Next(5) switch
        {
            0 => Expression("#uname", Pick(["eq", "ne"]), node),
            1 => Expression("mutant", Pick(["defined", "not_defined"]), null),
            2 => Expression(
                "mutant", Pick(["lt", "gt", "gte", "lte"]), "3", Pick([null, "integer", "number", "string"])),
            3 => DateExpression(),
            _ => Expression("#kind", "eq", Pick(["cluster", "remote", "container"])),
        };
        bool scored = Chance(15);
        foreach (XElement e in Section("nodes").Elements("node")
            .Where(n => scored || (Chance(50) && (string?)n.Attribute("uname") == node)))
        {
            Set(e, "instance_attributes", "mutant", Pick(["1", "3", "5"]));
        }

        _constraints.Add(new XElement(
            "rsc_location", new XAttribute("id", Id("location")), new XAttribute("rsc", IdOf(resource)),
            Rule(
                scored ? new XAttribute("score-attribute", "mutant") : new XAttribute("score", Pick(Scores)),
                Chance(30) ? [one, Expression("#uname", "ne", node)] : [one])));
    }

    private void AddMetaRule()
    {
        if (Maybe(Primitives) is { } primitive)
        {
            (string name, string value) = Pick<(string, string)>(
                [("target-role", "Stopped"), ("is-managed", "false"), ("resource-stickiness", "INFINITY")]);
            primitive.AddFirst(new XElement(
                "meta_attributes", new XAttribute("id", Id("meta")), new XAttribute("score", Pick(["1", "1000"])),
                Rule(new XAttribute("score", "INFINITY"), DateExpression()), WideCib.Pair(Id("pair"), name, value)));
        }
    }

    private XElement[] Promotables =>
        [.. Section("resources").Elements().Where(e => e.Name.LocalName is "clone" or "master" && IsPromotable(e))];

    private void SetPromotionScore()
    {
        if (Maybe(Promotables) is { } clone && clone.Descendants("primitive").FirstOrDefault() is { } primitive
            && State() is { } state)
        {
            SetTransient(state, "master-" + IdOf(primitive), Pick(["1", "100", "-1", "1000", "-INFINITY", "INFINITY"]));
        }
    }

    private void AddRoleMonitor()
    {
        if (Maybe(Primitives) is not { } primitive)
        {
            return;
        }

        if (primitive.Element("operations") is not { } operations)
        {
            primitive.Add(operations = new XElement("operations"));
        }

        operations.Add(new XElement(
            "op", new XAttribute("id", Id("op")), new XAttribute("name", "monitor"), new XAttribute("interval", "13s"),
            new XAttribute("role", Pick(["Started", "Stopped", "Master", "Slave"]))));
    }

    private void SetHealth()
    {
        Set(Section("crm_config"), "cluster_property_set", "node-health-strategy",
            Pick(["migrate-on-red", "only-green", "progressive", "custom"]));
        if (State() is { } state)
        {
            SetTransient(state, "#health-mutant", Pick(["red", "yellow", "green"]));
        }
    }

    private void LockAtShutdown()
    {
        Set(Section("crm_config"), "cluster_property_set", "shutdown-lock", "true");
        if (State() is { } state)
        {
            SetTransient(state, "shutdown", "1200000000");
            if (Chance(50))
            {
                state.SetAttributeValue("in_ccm", "false");
                state.SetAttributeValue("crmd", "offline");
                state.SetAttributeValue("join", "down");
                state.SetAttributeValue("expected", "down");
            }
        }
    }

    private void MakeGuest()
    {
        if (Maybe([.. Section("resources").Elements("primitive")
            .Where(p => (string?)p.Attribute("class") == "ocf")]) is { } primitive
            && (string?)primitive.Attribute("type") != "remote")
        {
            Set(primitive, "meta_attributes", "remote-node", "guest-mutant");
        }
    }

    private void MakeRemote()
    {
        if (Section("resources").Element("primitive") is { } primitive)
        {
            primitive.AddBeforeSelf(new XElement(
                "primitive", new XAttribute("id", Id("remote")), new XAttribute("class", "ocf"),
                new XAttribute("provider", "pacemaker"),
                new XAttribute("type", "remote"), new XElement("operations", new XElement(
                    "op", new XAttribute("id", Id("op")), new XAttribute("name", "monitor"),
                    new XAttribute("interval", "30s")))));
        }
    }

    /// <summary>A migration that was begun: its second half is missing, waits, or failed.</summary>
    private void MigrateHalfway()
    {
        if (History() is not { } history || Last(history) is not { } last
            || history.Ancestors("node_state").First() is not { } source
            || Maybe([.. _cib.Elements("status").Elements("node_state")
                .Where(s => s != source && s.Element("lrm") is not null)]) is not { } target)
        {
            return;
        }

        string id = IdOf(history), from = (string?)source.Attribute("uname")
            ?? "", to = (string?)target.Attribute("uname") ?? "";
        if (Section("resources").Descendants("primitive").FirstOrDefault(p => IdOf(p) == id) is { } primitive)
        {
            Set(primitive, "meta_attributes", "allow-migrate", "true");
        }

        XElement Operation(string task, int rc, int status, int call)
        {
            const string Key = "7:9:0:00000000-0000-0000-0000-000000000000";
            return new XElement(
                "lrm_rsc_op", new XAttribute("id", $"{id}_last_0"), new XAttribute("operation_key", $"{id}_{task}_0"),
                new XAttribute("operation", task), new XAttribute("crm-debug-origin", "x"),
                new XAttribute("crm_feature_set", "3.0.10"),
                new XAttribute("transition-key", Key), new XAttribute("transition-magic", $"{status}:{rc};{Key}"),
                new XAttribute("call-id", call),
                new XAttribute("rc-code", rc), new XAttribute("op-status", status), new XAttribute("interval", 0),
                last.Attribute("op-digest"), new XAttribute("migrate_source", from),
                new XAttribute("migrate_target", to));
        }

        last.Remove();
        bool pending = Chance(20), failed = Chance(20);
        history.Add(
            Operation("migrate_to", pending ? 193 : failed ? 1 : 0, pending ? -1 : failed ? 4 : 0, pending ? -1 : 900));
        XElement? there = target.Descendants("lrm_resource").FirstOrDefault(r => IdOf(r) == id);
        there?.Elements("lrm_rsc_op").Where(o => Chance(70)).Remove();
        if (!pending && !failed && Chance(60))
        {
            if (there is null)
            {
                there = new XElement("lrm_resource", history.Attributes());
                target.Element("lrm")!.Element("lrm_resources")?.Add(there);
            }

            there.Elements("lrm_rsc_op").Where(o => IdOf(o) == id + "_last_0").Remove();
            (int rc, int status, int call) = Pick([(0, 0, 901), (1, 4, 901), (193, -1, -1)]);
            there.Add(Operation("migrate_from", rc, status, call));
        }
    }

    private void AllowMigration()
    {
        if (Maybe([.. Section("resources").Elements("primitive")]) is { } primitive)
        {
            Set(primitive, "meta_attributes", "allow-migrate", "true");
            if (State() is { } state && Chance(50))
            {
                SetTransient(state, "shutdown", "1200000000");
            }
        }
    }

    private void AskForUnfencing()
    {
        if (Maybe([.. Section("resources").Descendants("primitive")
            .Where(p => (string?)p.Attribute("class") == "stonith")]) is { } device)
        {
            Set(device, "meta_attributes", "provides", "unfencing");
        }

        if (Maybe(Primitives) is { } primitive && Chance(50))
        {
            Set(primitive, "meta_attributes", "requires", "unfencing");
        }
    }

    /// <summary>An operation that failed, and what is asked for then.</summary>
    private void FailAs()
    {
        if (History() is not { } history || Last(history) is not { } last)
        {
            return;
        }

        string id = IdOf(history).Split(':')[0], task = (string?)last.Attribute("operation") ?? "monitor";
        if (Section("resources").Descendants("primitive").FirstOrDefault(p => IdOf(p) == id) is { } primitive)
        {
            XElement? op = primitive.Elements("operations").Elements("op")
                .FirstOrDefault(o => (string?)o.Attribute("name") == task);
            if (op is null)
            {
                if (primitive.Element("operations") is not { } operations)
                {
                    primitive.Add(operations = new XElement("operations"));
                }

                operations.Add(op = new XElement(
                    "op", new XAttribute("id", Id("op")), new XAttribute("name", task),
                    new XAttribute("interval", "0")));
            }

            op.SetAttributeValue("on-fail",
                Pick(["ignore", "block", "stop", "restart", "standby", "fence", "restart-container", "demote"]));
        }

        SetResult(last, Pick([1, 1, 7, 5, 6]), 4);
    }

    /// <summary>A node is lost, with or without its guests.</summary>
    private void FailNode()
    {
        if (State() is { } state)
        {
            state.SetAttributeValue("in_ccm", "false");
            state.SetAttributeValue("crmd", "offline");
        }
    }

    /// <summary>A connection, a container or an address fails.</summary>
    private void FailConnection()
    {
        if (Maybe([.. _cib.Elements("status").Descendants("lrm_resource").Where(
            r => (string?)r.Attribute("type") is "remote" or "docker" or "podman" or "VirtualDomain"
            || r.Attribute("container") is not null)]) is { } history
            && Last(history) is { } last)
        {
            switch (_random.Next(3))
            {
                case 0:
                    SetResult(last, 1, 4);
                    break;
                case 1:
                    history.Remove();
                    break;
                default:
                    last.SetAttributeValue("operation", "stop");
                    last.SetAttributeValue("operation_key", IdOf(history) + "_stop_0");
                    SetResult(last, 0, 0);
                    break;
            }
        }
    }

    private void ChangeBundleNetwork()
    {
        if (Maybe([.. Section("resources").Elements("bundle")]) is not { } bundle)
        {
            return;
        }

        if (Chance(50))
        {
            bundle.Elements().FirstOrDefault(e => e.Name.LocalName is "docker" or "podman")?
                .SetAttributeValue("replicas-per-host", Pick(["1", "2"]));
        }
        else if (bundle.Element("network")?.Attribute("ip-range-start") is { } start)
        {
            start.Remove();
            bundle.Element("network")!.SetAttributeValue("control-port", "3121");
        }
    }

    private void SetDefaults()
    {
        (string section, string name, string value) = Pick<(string, string, string)>(
        [
            ("rsc_defaults", "resource-stickiness", "0"), ("rsc_defaults", "resource-stickiness", "100"),
            ("rsc_defaults", "migration-threshold", "1"),
            ("rsc_defaults", "failure-timeout", "60"), ("op_defaults", "on-fail", "fence"),
            ("op_defaults", "on-fail", "block"),
            ("op_defaults", "timeout", "33s"), ("rsc_defaults", "allow-migrate", "true"),
            ("rsc_defaults", "is-managed", "false"),
        ]);
        XElement configuration = _cib.Element("configuration")!;
        if (configuration.Element(section) is not { } defaults)
        {
            configuration.Add(defaults = new XElement(section));
        }

        Set(defaults, "meta_attributes", name, value);
    }

    private void SetUtilizationAll()
    {
        Set(Section("crm_config"), "cluster_property_set", "placement-strategy",
            Pick(["utilization", "balanced", "minimal"]));
        foreach (XElement node in Section("nodes").Elements("node"))
        {
            Set(node, "utilization", "memory", _random.Next(2, 9).ToString(CultureInfo.InvariantCulture));
        }

        foreach (XElement primitive in Primitives.Where(_ => Chance(60)))
        {
            Set(primitive, "utilization", "memory", _random.Next(1, 4).ToString(CultureInfo.InvariantCulture));
        }
    }

    private void UseNodeAttribute()
    {
        if (Maybe([.. _constraints.Elements("rsc_colocation")]) is { } colocation && !colocation.HasElements)
        {
            colocation.SetAttributeValue("node-attribute", "site");
            foreach (XElement node in Section("nodes").Elements("node"))
            {
                Set(node, "instance_attributes", "site", Pick(["a", "b"]));
            }
        }
    }

    /// <summary>An order that one of a clone's instances is enough for.</summary>
    private void RequireAny()
    {
        if (Maybe([.. Section("resources").Elements("clone")]) is { } clone && Named() is { } then && then != clone)
        {
            _constraints.Add(new XElement(
                "rsc_order", new XAttribute("id", Id("order")), new XAttribute("first", IdOf(clone)),
                new XAttribute("then", IdOf(then)),
                new XAttribute("require-all", "false")));
        }
    }
}
