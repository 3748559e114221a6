using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>
/// Makes up a small cluster with a history that a cluster can have, in the lines of <see cref="Rules.SmallCluster"/>: a
/// difference to the original is then a case of <c>Rules</c> as it stands. The same seed makes the same cluster.
/// </summary>
internal sealed class ClusterMaker
{
    private readonly Dice _dice;
    private readonly Topics _topics;
    private readonly List<string> _lines = [];
    private readonly List<string> _nodes = [];
    private readonly List<Unit> _units = [];

    private ClusterMaker(Dice dice) => (_dice, _topics) = (dice, new Topics(dice));

    public static string[] Make(int seed)
    {
        var maker = new ClusterMaker(new Dice(new CsCheck.PCG((uint)seed, 3)));
        maker.Nodes();
        maker.Options();
        int count = maker._dice.Between(1, 4);
        for (int i = 0; i < count; i++)
        {
            maker.AddUnit("abcd"[i]);
        }

        maker._lines.AddRange(new ConstraintLines(maker._dice, maker._topics, maker._nodes, maker._units).All());
        maker._lines.AddRange(new HistoryLines(maker._dice, maker._topics, maker._nodes, maker._units).All());
        return [.. maker._lines];
    }

    private void Line(string line) => _lines.Add(line);

    /// <summary>NAME=VALUE with one of the values, in so many of a hundred cases.</summary>
    private string Maybe(bool topic, int percent, string name, params ReadOnlySpan<string> values) =>
        topic && _dice.Chance(percent) ? $" {name}={_dice.Pick(values)}" : "";

    private void Nodes()
    {
        int count = _dice.Pick(2, 2, 2, 3, 3, 4);
        _nodes.AddRange(Enumerable.Range(1, count).Select(n => $"n{n}"));
        Line("nodes " + string.Join(' ', _nodes));
    }

    private void Options()
    {
        string options = _topics.Fencing ? " stonith-enabled=true" : "";
        options += Maybe(_topics.NoQuorum, 80, "no-quorum-policy", "stop", "freeze", "demote", "ignore", "suicide")
            + Maybe(_topics.Options, 20, "maintenance-mode", "true")
            + Maybe(_topics.Options, 10, "stop-all-resources", "true")
            + Maybe(_topics.Options, 20, "symmetric-cluster", "false")
            + Maybe(_topics.Options, 15, "enable-startup-probes", "false")
            + Maybe(_topics.Options, 15, "start-failure-is-fatal", "false")
            + Maybe(_topics.Options, 15, "startup-fencing", "false")
            + Maybe(_topics.Options, 15, "stop-orphan-resources", "false")
            + Maybe(_topics.Options, 15, "stop-orphan-actions", "false")
            + Maybe(_topics.Options, 15, "stonith-action", "off")
            + Maybe(_topics.Options, 15, "concurrent-fencing", "false")
            + Maybe(_topics.Options, 15, "shutdown-lock", "true")
            + Maybe(_topics.Strategy, 100, "placement-strategy", "utilization", "minimal", "balanced")
            + Maybe(
                _topics.Health, 100, "node-health-strategy", "migrate-on-red", "only-green", "progressive", "custom")
            + Maybe(_topics.Health, 40, "node-health-red", "-100")
            + Maybe(_topics.Health, 40, "node-health-yellow", "-10", "5")
            + Maybe(_topics.Health, 40, "node-health-base", "20");
        if (options.Length > 0)
        {
            Line("option" + options);
        }

        if (_topics.NoQuorum)
        {
            Line("no quorum");
        }

        if (_topics.Meta && _dice.Chance(15))
        {
            Line("rsc_defaults" + _dice.Pick(" resource-stickiness=100", " migration-threshold=1", " priority=5"));
        }

        if (_topics.Fencing && _dice.Chance(92))
        {
            Line("primitive fence stonith:fence_xvm");
        }
    }

    private void AddUnit(char letter)
    {
        string name = letter.ToString().ToUpperInvariant();
        UnitKind kind = _topics.Remotes && _dice.Chance(50)
            ? _dice.Pick(UnitKind.Bundle, UnitKind.Bundle, UnitKind.Remote, UnitKind.Guest)
            : _dice.Pick(
                UnitKind.Primitive, UnitKind.Primitive, UnitKind.Primitive, UnitKind.Group, UnitKind.Group,
                UnitKind.Clone, UnitKind.Clone, UnitKind.Promotable, UnitKind.Promotable, UnitKind.Unique);
        _units.Add(kind switch
        {
            UnitKind.Primitive => Primitive(name),
            UnitKind.Group => Group(name),
            UnitKind.Bundle => Bundle(name),
            UnitKind.Remote => Remote(letter),
            UnitKind.Guest => Guest(name, letter),
            _ => Clone(kind, name),
        });
    }

    private Unit Primitive(string id)
    {
        bool migrate = _topics.Migration && _dice.Chance(70);
        Leaf(id, UnitKind.Primitive, Common() + (migrate ? " allow-migrate=true" : ""));
        return new Unit(UnitKind.Primitive, id, [id]) { MayMigrate = migrate };
    }

    private Unit Group(string name)
    {
        string[] members = [.. Enumerable.Range(1, _dice.Between(1, 3)).Select(i => $"{name}{i}")];
        foreach (string member in members)
        {
            Leaf(member, UnitKind.Group, _dice.Chance(20) ? Common() : "");
        }

        Line($"group {name}g {string.Join(' ', members)}" + Common());
        return new Unit(UnitKind.Group, name + "g", members);
    }

    private Unit Clone(UnitKind kind, string name)
    {
        bool grouped = _dice.Chance(25);
        string[] leafs = grouped ? [.. Enumerable.Range(1, _dice.Between(1, 2)).Select(i => $"{name}{i}")] : [name];
        foreach (string leaf in leafs)
        {
            Leaf(leaf, kind, _dice.Chance(15) ? Common() : "");
        }

        if (grouped)
        {
            Line($"group {name}g {string.Join(' ', leafs)}");
        }

        int copies = _dice.Chance(20) ? _dice.Between(1, 3) : _nodes.Count;
        string meta = copies != _nodes.Count || _dice.Chance(10) ? $" clone-max={copies}" : "";
        meta += kind switch
        {
            UnitKind.Promotable => " promotable=true" + Maybe(true, 15, "promoted-max", "2"),
            UnitKind.Unique => " globally-unique=true" + Maybe(true, 40, "clone-node-max", "2"),
            _ => "",
        };
        Line($"clone {name}c {name}{(grouped ? "g" : "")}{meta}" + Maybe(true, 45, "interleave", "true")
            + Maybe(true, 10, "ordered", "true") + Maybe(_topics.Notify, 60, "notify", "true")
            + Maybe(_topics.Meta, 10, "clone-min", "1") + Common());
        return new Unit(kind, name + "c", leafs)
        {
            Grouped = grouped, Copies = copies, IsPromotable = kind == UnitKind.Promotable,
        };
    }

    private Unit Bundle(string name)
    {
        string engine = _dice.Pick("docker", "podman");
        int replicas = _dice.Pick(1, 1, 2, 2, 3);
        bool filled = _dice.Chance(85), promotable = filled && _dice.Chance(30);
        string network = filled || _dice.Chance(30)
            ? _dice.Pick("<network control-port=\"3121\"/>", "<network ip-range-start=\"192.168.9.10\"/>") : "";
        string leaf = filled
            ? $"<primitive id=\"{name}\" class=\"ocf\" provider=\"pacemaker\" type=\"{(promotable
                ? "Stateful" : "Dummy")}\">"
                + (_dice.Chance(50) ? "<operations><op name=\"monitor\" interval=\"10s\"/></operations>" : "")
                + "</primitive>"
            : "";
        string meta = Common() + Maybe(_topics.Notify, 30, "notify", "true");
        string block = meta.Length == 0 ? "" : "<meta_attributes>" + string.Concat(
            meta.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(m => m.Split('='))
            .Select(m => $"<nvpair name=\"{m[0]}\" value=\"{m[1]}\"/>")) + "</meta_attributes>";
        Line($"<bundle id=\"{name}b\">{block}<{engine} image=\"i\" replicas=\"{replicas}\""
            + (_dice.Chance(4) ? " replicas-per-host=\"2\"" : "") + (promotable ? " promoted-max=\"1\"" : "")
            + $"/>{network}{leaf}</bundle>");
        return new Unit(UnitKind.Bundle, name + "b", filled ? [name] : [])
        {
            Copies = replicas, Engine = engine, IsPromotable = promotable,
        };
    }

    private Unit Remote(char letter)
    {
        string id = $"r{letter}";
        Line($"primitive {id} remote" + Maybe(_topics.Targets, 15, "target-role", "Stopped")
            + (_dice.Chance(60) ? " op monitor/30s" : ""));
        return new Unit(UnitKind.Remote, id, [id]) { Makes = id };
    }

    private Unit Guest(string id, char letter)
    {
        string guest = $"g{letter}";
        bool migrate = _topics.Migration && _dice.Chance(70);
        Leaf(id, UnitKind.Guest, $" remote-node={guest}" + Common() + (migrate ? " allow-migrate=true" : ""));
        return new Unit(UnitKind.Guest, id, [id]) { Makes = guest, MayMigrate = migrate };
    }

    /// <summary>Options that any resource may have.</summary>
    private string Common() =>
        Maybe(_topics.Targets, 30, "target-role", "Stopped", "Started", "Unpromoted")
        + Maybe(_topics.Targets, 12, "is-managed", "false") + Maybe(_topics.Meta, 8, "maintenance", "true")
        + Maybe(_topics.Priorities, 40, "priority", "1", "10")
        + Maybe(_topics.Meta, 25, "resource-stickiness", "0", "1", "100", "INFINITY")
        + Maybe(_topics.Failures, 25, "migration-threshold", "1", "3")
        + Maybe(_topics.Failures, 20, "failure-timeout", "10", "30", "600")
        + Maybe(_topics.Multiple, 70, "multiple-active", "block", "stop_only", "stop_start", "stop_unexpected")
        + Maybe(_topics.Fencing && _topics.Meta, 15, "requires", "nothing", "quorum", "fencing")
        + Maybe(_topics.Meta, 8, "critical", "false");

    private void Leaf(string id, UnitKind kind, string meta)
    {
        bool promotable = kind == UnitKind.Promotable;
        string line = $"primitive {id}{(promotable ? " Stateful" : "")}{meta}";
        if (_dice.Chance(12))
        {
            line += " params state=/run/" + id;
        }

        if (_topics.Strategy && _dice.Chance(80))
        {
            line += " needs cpu=" + _dice.Pick("1", "1", "2", "3");
        }

        string Fails(params ReadOnlySpan<string> policies) => Maybe(_topics.OnFail, 50, "on-fail", policies);
        string[] monitor = _topics.Fencing
            ? ["ignore", "block", "stop", "restart", "standby", "fence"]
            : ["ignore", "block", "stop", "restart", "standby"];
        if (_dice.Chance(65))
        {
            line += " op monitor/10s" + Fails(monitor);
        }

        if (promotable && _dice.Chance(50))
        {
            line += " op monitor/11s role=Promoted" + Fails([.. monitor, "demote"]);
        }

        if (_topics.OnFail && _dice.Chance(20))
        {
            line += " op start/0 on-fail=" + _dice.Pick(monitor);
        }

        if (_topics.OnFail && _dice.Chance(15))
        {
            line += " op stop/0 on-fail=" + _dice.Pick("ignore", "block");
        }

        Line(line);
    }
}
