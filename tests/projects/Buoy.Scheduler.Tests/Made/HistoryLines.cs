using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>
/// What the nodes of a made-up cluster recorded: each resource is where it can have been put, and what failed, moved or
/// has not ended left the entries that it leaves.
/// </summary>
internal sealed class HistoryLines(Dice dice, Topics topics, IReadOnlyList<string> nodes, IReadOnlyList<Unit> units)
{
    private readonly Dictionary<string, List<string>> _words = [];
    private readonly List<string> _lines = [];

    /// <summary>Where something can run: nodes that have told of themselves, remote nodes that are up.</summary>
    private readonly List<string> _places = [];

    public IEnumerable<string> All()
    {
        foreach (string node in nodes)
        {
            List<string> words = _words[node] = [];
            string state = topics.NodeStates && dice.Chance(node == "n1" ? 15 : 45)
                ? dice.Pick(
                    "standby", "standby", "maintenance", "offline", "lost", "hung", "pending", "shutdown", "unseen")
                : "";
            if (state.Length > 0)
            {
                words.Add(state);
            }

            if (state is not ("offline" or "pending" or "unseen"))
            {
                _places.Add(node);
            }

            if (topics.Rules)
            {
                words.AddRange([$"site={dice.Pick("a", "b")}", $"level={dice.Pick("5", "20")}"]);
            }

            if (topics.Health && dice.Chance(60))
            {
                words.Add("#health-disk=" + dice.Pick("red", "yellow", "green"));
            }

            if (topics.Strategy)
            {
                words.Add("cpu:" + dice.Pick("1", "2", "4"));
            }
        }

        if (topics.Unprobed)
        {
            _lines.Add("unprobed");
        }

        if (_places.Count > 0)
        {
            if (topics.Fencing && dice.Chance(50))
            {
                _lines.Add($"on {dice.Of(_places)} fence start");
            }

            // First what makes nodes.
            foreach (Unit unit in units.OrderBy(u => u.Makes is null))
            {
                Live(unit);
            }

            if (topics.Removed)
            {
                _lines.Add($"on {dice.Of(_places)} gone " + dice.Pick("start", "start monitor/10s", "monitor=7"));
            }
        }

        return _words.Where(w => w.Value.Count > 0).Select(w => $"node {w.Key} {string.Join(' ', w.Value)}")
            .Concat(_lines);
    }

    private string Home() => dice.Of([.. _places.Where(p => nodes.Contains(p))]);

    private void Live(Unit unit)
    {
        switch (unit.Kind)
        {
            case UnitKind.Primitive or UnitKind.Group:
                Single(unit);
                break;
            case UnitKind.Clone or UnitKind.Promotable or UnitKind.Unique:
                Spread(unit);
                break;
            case UnitKind.Bundle:
                Contained(unit);
                break;
            default:
                MakeNode(unit);
                break;
        }
    }

    private void Single(Unit unit)
    {
        if (!dice.Chance(75))
        {
            foreach (string leaf in unit.Leafs.Where(_ => topics.Failures && dice.Chance(25)))
            {
                FailedStart(leaf, dice.Of(_places));
            }

            return;
        }

        string home = dice.Of(_places);
        string other = dice.Of(_places);
        if (unit.MayMigrate && other != home && dice.Chance(35))
        {
            Migrating(unit.Id, home, other);
            return;
        }

        // A group may have been caught while it started.
        int running = dice.Chance(85) ? unit.Leafs.Count : dice.Below(unit.Leafs.Count + 1);
        foreach (string leaf in unit.Leafs.Take(running))
        {
            Running(leaf, home, promoted: false);
            if (topics.Multiple && other != home && dice.Chance(50))
            {
                Running(leaf, other, promoted: false);
            }
        }
    }

    private void Spread(Unit unit)
    {
        int left = unit.Copies + (dice.Chance(8) ? 1 : 0), number = 0;
        bool promoted = false;
        foreach (string place in _places.Where(_ => dice.Chance(75)))
        {
            if (left-- <= 0)
            {
                break;
            }

            bool promote = unit.IsPromotable && (!promoted || dice.Chance(8)) && dice.Chance(60);
            promoted |= promote;
            string suffix = unit.Kind == UnitKind.Unique ? $":{number++}" : "";
            foreach (string leaf in unit.Leafs)
            {
                Running(leaf + suffix, place, promote);
                if (unit.IsPromotable && dice.Chance(80) && _words.TryGetValue(place, out List<string>? words))
                {
                    words.Add($"+master-{leaf}={(promote ? "10" : dice.Pick("5", "10", "5", "-1"))}");
                }
            }
        }
    }

    private void Contained(Unit unit)
    {
        foreach (int i in Enumerable.Range(0, unit.Copies).Where(_ => dice.Chance(75)))
        {
            string host = Home();
            bool fails = topics.Failures && dice.Chance(15);
            _lines.Add($"on {host} {unit.Id}-{unit.Engine}-{i} start monitor/60s{(fails ? "=7" : "")}");
            if (unit.Leafs.Count == 0)
            {
                continue;
            }

            string guest = $"{unit.Id}-{i}";
            _lines.Add($"on {host} {guest} start monitor/30s");
            if (dice.Chance(85))
            {
                Running(unit.Leafs[0], guest, unit.IsPromotable && i == 0 && dice.Chance(60));
            }
        }
    }

    private void MakeNode(Unit unit)
    {
        if (!dice.Chance(75))
        {
            return;
        }

        string host = Home();
        if (unit.Kind == UnitKind.Guest)
        {
            Running(unit.Id, host, promoted: false);
        }

        bool fails = topics.Failures && dice.Chance(20);
        _lines.Add($"on {host} {unit.Makes} start{(fails ? " monitor/30s=1" : dice.Chance(60) ? " monitor/30s" : "")}");
        if (fails)
        {
            _lines.Add($"failed {unit.Makes} {host} monitor/30s 1 @20");
        }

        _lines.Add($"<node_state id=\"{unit.Makes}\" uname=\"{unit.Makes}\" remote_node=\"true\">"
            + $"<lrm id=\"{unit.Makes}\"><lrm_resources/></lrm></node_state>");
        _places.Add(unit.Makes!);
    }

    private void FailedStart(string leaf, string place)
    {
        _lines.Add($"on {place} {leaf} start=1 stop @20");
        Count(leaf, place, "start", "INFINITY");
    }

    private void Count(string leaf, string place, string operation, string count)
    {
        if (nodes.Contains(place))
        {
            _lines.Add($"failed {leaf} {place} {operation} {count} @20");
        }
    }

    private void Running(string leaf, string place, bool promoted)
    {
        string state = promoted ? "promoted" : "running";
        if (topics.Pending && dice.Chance(25))
        {
            _lines.Add($"on {place} {leaf} " + dice.Pick(
                "start?", "start stop?", "start monitor/10s?", promoted ? "start promote demote?" : "start stop?"));
            return;
        }

        if (topics.Changes && dice.Chance(40))
        {
            _lines.Add($"on {place} {leaf} "
                + (promoted ? "start~ promote~" : dice.Pick("start~", "start monitor/10s~")));
            return;
        }

        if (!topics.Failures || !dice.Chance(30))
        {
            _lines.Add($"on {place} {leaf} " + state);
            return;
        }

        switch (dice.Below(promoted ? 6 : 4))
        {
            case 0:
                _lines.Add($"on {place} {leaf} start=1 @20");
                Count(leaf, place, "start", "INFINITY");
                break;
            case 1:
                _lines.Add($"on {place} {leaf} start stop=1 @20");
                Count(leaf, place, "stop", "INFINITY");
                break;
            case 4:
                _lines.Add($"on {place} {leaf} start promote=1 @20");
                Count(leaf, place, "promote", "1");
                break;
            case 5:
                _lines.Add($"on {place} {leaf} start promote demote={dice.Pick("1", "7")} @20");
                Count(leaf, place, "demote", "1");
                break;
            default:
                string rc = dice.Pick("7", "7", "1", "5", promoted ? "9" : "8");
                _lines.Add($"on {place} {leaf} start{(promoted ? " promote" : "")} "
                    + $"monitor/{(promoted ? "11s" : "10s")}={rc} @20");
                Count(leaf, place, promoted ? "monitor/11s" : "monitor/10s", dice.Pick("1", "1", "3"));
                break;
        }
    }

    private void Migrating(string leaf, string from, string to)
    {
        _lines.Add($"on {from} {leaf} start " + dice.Pick($"migrate_to>{to}", $"migrate_to>{to}", $"migrate_to=1>{to}",
            $"migrate_to?>{to}", $"migrate_to>{to} stop"));
        switch (dice.Below(4))
        {
            case 0:
                _lines.Add($"on {to} {leaf} migrate_from<{from}");
                break;
            case 1:
                _lines.Add($"on {to} {leaf} migrate_from=1<{from}");
                break;
        }
    }
}
