using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>Constraints between the resources of a made-up cluster, no pair of them twice.</summary>
internal sealed class ConstraintLines(
    Dice dice, Topics topics, IReadOnlyList<string> nodes, IReadOnlyList<Unit> units)
{
    private readonly string[] _places = [.. nodes, .. units.Select(u => u.Makes).OfType<string>()];

    public IEnumerable<string> All()
    {
        var lines = new List<string>();
        for (int i = dice.Below(3); i > 0; i--)
        {
            lines.Add(Location());
        }

        foreach (Unit remote in units.Where(u => u.Makes is not null && dice.Chance(60)))
        {
            // Something is to happen there.
            Unit[] others = [.. units.Where(u => u.Makes is null && u.Kind != UnitKind.Bundle)];
            if (others.Length > 0)
            {
                lines.Add($"location {dice.Of(others).Id} {remote.Makes} {dice.Pick("INFINITY", "100")}");
            }
        }

        var seen = new HashSet<(string, string)>();
        for (int i = dice.Below(3); i > 0; i--)
        {
            lines.AddRange(Colocation(seen));
        }

        seen.Clear();
        for (int i = dice.Below(3); i > 0; i--)
        {
            lines.AddRange(Order(seen));
        }

        if (topics.Tickets)
        {
            lines.Add(Ticket());
            lines.Add("<tickets><ticket_state id=\"T\" granted=\"" + dice.Pick("true", "false") + "\""
                + (dice.Chance(25) ? " standby=\"true\"" : "") + "/></tickets>");
        }

        return lines;
    }

    private string Location()
    {
        Unit unit = dice.Of(units);
        string score = dice.Pick("INFINITY", "-INFINITY", "100", "20", "-50");
        if (topics.Rules && dice.Chance(60))
        {
            string role = unit.IsPromotable && dice.Chance(40) ? " role=\"Promoted\"" : "";
            (string attribute, string operation, string value) = dice.Pick<(string, string, string)>(
                ("#uname", "eq", dice.Of(_places)), ("#uname", "ne", dice.Of(_places)), ("site", "eq", "a"),
                ("site", "ne", "a"), ("site", "defined", ""), ("level", "gt", "6"), ("#kind", "eq", "remote"));
            return $"<rsc_location rsc=\"{unit.Id}\"><rule score=\"{score}\"{role}>"
                + $"<expression attribute=\"{attribute}\" operation=\"{operation}\""
                + (value.Length > 0 ? $" value=\"{value}\"" : "") + "/></rule></rsc_location>";
        }

        string more = unit.IsPromotable && topics.Roles && dice.Chance(30) ? " role=Promoted" : "";
        if (topics.Meta && dice.Chance(15))
        {
            more += " resource-discovery=" + dice.Pick("never", "exclusive", "always");
        }

        return $"location {Name(unit)} {dice.Of(_places)} {score}{more}";
    }

    /// <summary>Mostly the whole, now and then a member of its group.</summary>
    private string Name(Unit unit) =>
        unit.Kind == UnitKind.Group && dice.Chance(10) ? dice.Of(unit.Leafs) : unit.Id;

    private (Unit A, Unit B)? Two(HashSet<(string, string)> seen)
    {
        Unit a = dice.Of(units), b = dice.Of(units);
        return a != b && seen.Add((a.Id, b.Id)) && seen.Add((b.Id, a.Id)) ? (a, b) : null;
    }

    private string Role(string attribute, Unit unit) => topics.Roles && unit.IsPromotable && dice.Chance(60)
        ? $" {attribute}={dice.Pick("Promoted", "Promoted", "Promoted", "Unpromoted", "Started")}" : "";

    private IEnumerable<string> Colocation(HashSet<(string, string)> seen)
    {
        string score = topics.Finite
            ? dice.Pick("INFINITY", "-INFINITY", "30", "-30", "200") : dice.Pick("INFINITY", "INFINITY", "-INFINITY");
        if (Two(seen) is not var (a, b))
        {
            yield break;
        }

        if (topics.Sets && dice.Chance(50))
        {
            yield return $"<rsc_colocation score=\"{score}\">{Sets(a, b, order: false)}</rsc_colocation>";
            yield break;
        }

        yield return $"colocation {Name(a)} {Name(b)} {score}" + Role("rsc-role", a) + Role("with-rsc-role", b)
            + (topics.Rules && dice.Chance(20) ? " node-attribute=site" : "")
            + (topics.Finite && dice.Chance(10) ? " influence=false" : "");
    }

    private string Sets(Unit a, Unit b, bool order)
    {
        List<Unit>[] sets = [[a], [b]];
        foreach (Unit other in units.Where(u => u != a && u != b && dice.Chance(60)))
        {
            sets[dice.Below(2)].Add(other);
        }

        if (dice.Chance(30))
        {
            sets = [[.. sets[0], .. sets[1]]];
        }

        return string.Concat(sets.Select(set =>
        {
            string options = order && dice.Chance(25) ? " require-all=\"false\" sequential=\"false\""
                : dice.Chance(40) ? $" sequential=\"{dice.Pick("true", "false")}\"" : "";
            return $"<resource_set{options}>"
                + string.Concat(set.Select(u => $"<resource_ref id=\"{u.Id}\"/>")) + "</resource_set>";
        }));
    }

    private IEnumerable<string> Order(HashSet<(string, string)> seen)
    {
        if (Two(seen) is not var (a, b))
        {
            yield break;
        }

        string kind = dice.Pick("", "", "", " kind=Optional", " kind=Serialize");
        if (topics.Sets && dice.Chance(50))
        {
            yield return $"<rsc_order{kind.Replace("=", "=\"")}{(kind.Length > 0 ? "\"" : "")}>"
                + $"{Sets(a, b, order: true)}</rsc_order>";
            yield break;
        }

        string actions = topics.Roles && a.IsPromotable && dice.Chance(60)
            ? $" first-action={dice.Pick("promote", "promote", "demote")} then-action="
                + (b.IsPromotable ? dice.Pick("start", "promote") : "start")
            : topics.Roles && b.IsPromotable && dice.Chance(30) ? " first-action=start then-action=promote" : "";
        yield return $"order {Name(a)} {Name(b)}{kind}{actions}"
            + (kind.Length == 0 && dice.Chance(10) ? " symmetrical=false" : "");
    }

    private string Ticket()
    {
        Unit unit = dice.Of(units);
        bool promoted = unit.IsPromotable && dice.Chance(50);
        return $"ticket T {unit.Id}" + (promoted ? " rsc-role=Promoted" : "") + (dice.Chance(75)
            ? " loss-policy=" + dice.Pick(
                "stop", "freeze", topics.Fencing ? "fence" : "stop", promoted ? "demote" : "stop")
            : "");
    }
}
