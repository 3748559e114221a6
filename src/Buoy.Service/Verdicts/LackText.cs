namespace Buoy.Service.Verdicts;

/// <summary>What a node lacks for serving, in an operator's words.</summary>
public static class LackText
{
    public static IEnumerable<(NodeLack First, string Title)> Grouped(ServiceModel model) => model.Lacks
        .GroupBy(static l => (l.Node, l.Reason, l.Kind == NodeLack.Start ? l.Resource : ""))
        .Select(static g => (g.First(), Title(g.First()) + (g.Count() > 1 ? $" and {g.Count() - 1} more" : "")));

    public static string Advice(NodeLack lack) => lack switch
    {
        { Kind: NodeLack.Clients } => $"Check the firewall and the routes of {lack.Node}. This ends when it serves "
            + "that port: buoy drill tries it.",
        { Check: { } check } => $"Check the service on {lack.Node}; crm configure show {check} has the command."
            + (lack.IsPresumed ? " If clients do not depend on that check: "
                + $"crm resource meta {check} set {CheckKinds.Attribute} preference" : ""),
        _ => $"Correct that on {lack.Node}; it checks again by itself.",
    };

    public static string Title(NodeLack lack) => lack.Resource.Length == 0 ? $"{lack.Node} is impaired"
        : $"{lack.Node} cannot {(lack.Kind == NodeLack.Start ? "run" : "serve")} {lack.Resource}";
}
