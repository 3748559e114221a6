using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>Whether the witness is reached, and what the loss of a node would mean now.</summary>
public static class WitnessText
{
    public static string Line(WitnessReport w, MembershipReport m)
    {
        string other = m.Members.FirstOrDefault(static n => !n.Local)?.Name ?? "the other node";
        return w.State switch
        {
            "unused" => "not asked: it decides between two nodes",
            "absent" => "no node reaches it: the nodes go on as without it, and if they lose each other now, both may "
                + "serve",
            "granted" => $"{other} is away, and this node has the right to serve: if the witness fails now, service "
                + "stops",
            "long" => $"{other} is away, and this node has the right to serve until it is back",
            "refused" => $"this node may not serve: {other} has the right, or had it last",
            "unreached" => "this node does not reach it, and may not serve without the other node",
            _ => Together(w, m),
        };
    }

    private static string Together(WitnessReport w, MembershipReport m)
    {
        var missing = m.Members.Where(n => w.Members.Any(r => r.Node == n.Name && !r.Reaches)).ToList();
        if (missing.Count == 0)
        {
            if (w.Members.Count == m.Members.Count)
            {
                return "both nodes reach it: either may fail";
            }

            return "the nodes are about to ask it";
        }

        if (missing.Count > 1)
        {
            return "no node reaches it: if one fails now, service stops";
        }

        return $"{missing[0].Name} does not reach it: if {m.Members.First(n => n != missing[0]).Name} fails now, "
            + "service stops";
    }
}
