using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Verdicts;

/// <summary>Describes a node's impairments to the operator.</summary>
public static class ImpairmentText
{
    public static IEnumerable<(NodeImpairment First, string Title)> Grouped(ServiceModel model) => model.Impairments
        .GroupBy(GroupKey)
        .Select(static g => (g.First(), Title(g.First()) + (g.Count() > 1 ? $" and {g.Count() - 1} more" : "")));

    public static string Advice(NodeImpairment impairment) => impairment switch
    {
        { Kind: NodeImpairment.Clients } =>
            $"Check the firewall and the routes of {impairment.Node}. This ends when it serves "
            + "that port: buoy drill tries it.",
        { Kind: "loss" } =>
            $"Compare the traffic of {impairment.Node} with the speed of its link, and check its cable; it "
            + "checks again by itself.",
        { Check: { } check, IsPresumed: true } => $"{CheckAdvice(impairment.Node, check)} If clients do not depend on "
            + $"that check: crm resource meta {check} set {CheckKinds.Attribute} preference",
        { Check: { } check } => CheckAdvice(impairment.Node, check),
        _ => $"Correct that on {impairment.Node}; it checks again by itself.",
    };

    /// <summary>
    /// Returns the advice for a passive node. Its server checks can fail because SNAT to the floating IP sends their
    /// responses to the active node.
    /// </summary>
    public static string StandbyAdvice(NodeImpairment impairment, ServiceModel model)
    {
        if (impairment.IsPresumed)
        {
            return $"{Advice(impairment)}. If the service only runs on the active node, use role in place of "
                + "preference";
        }

        if (impairment is not { Kind: "servers", Fitter.Count: > 0 })
        {
            return Advice(impairment);
        }

        // A node that cannot reach beyond its own segment cannot reach the servers, with or without SNAT.
        if (model.Impairments.FirstOrDefault(
            l => l.Node == impairment.Node && l.Kind is "route" or "gateway" or "segment")
            is { } network)
        {
            return $"This may follow from another problem of {impairment.Node}: {network.Reason}";
        }

        var addresses = model.FloatingIps.Values.Where(ip => ip.Service.Any(s => s.Id == impairment.Resource))
            .Select(static ip => ip.Address).ToList();
        return $"{Advice(impairment)} If the nodes reach these servers by SNAT to the floating IP, that is the cause, "
            + "and there is no failback. Then give the backend this line: "
            + $"source {(addresses is [{ } only] ? only : "FLOATING-IP")}";
    }

    public static string Sentence(NodeImpairment impairment) => $"{Title(impairment)} ({impairment.Reason})";

    /// <summary>
    /// Describes for the failover history why a change of a node attribute moves a floating IP. Returns null if the
    /// attribute is not one of Buoy's own.
    /// </summary>
    public static string? Change(XElement cib, string node, string attribute, string? value)
    {
        if (value is ServiceChecks.Passed or ServiceChecks.Failed
            && new CibResources(cib).Find(attribute) is { IsCheck: true })
        {
            return $"the check {attribute} {(value == ServiceChecks.Passed ? "passes" : "fails")} on {node}";
        }

        if (!NodeImpairment.IsChecked(attribute) && !NodeImpairment.IsOfStart(attribute))
        {
            return null;
        }

        // The reason of a failed start can quote a file, which not every reader of the history may see.
        return NodeImpairment.Certain(cib).FirstOrDefault(l => l.Node == node && !l.IsMinor) switch
        {
            _ when value is null => $"{node} is ready again, and takes its clients back",
            { Kind: NodeImpairment.Start or NodeImpairment.Restarts } impairment => Title(impairment),
            { } impairment => Sentence(impairment),
            null => $"{node} is impaired, or not ready yet",
        };
    }

    public static string Title(NodeImpairment impairment)
    {
        if (impairment.Resource.Length == 0)
        {
            return $"{impairment.Node} is impaired";
        }

        string verb = impairment.Kind == NodeImpairment.Start ? "run" : "serve";
        return $"{impairment.Node} cannot {verb} {impairment.Resource}";
    }

    /// <summary>A node's impairments with the same reason form one group, but failed starts stay separate.</summary>
    private static (string Node, string Reason, string Resource) GroupKey(NodeImpairment impairment) =>
        (impairment.Node, impairment.Reason, impairment.Kind == NodeImpairment.Start ? impairment.Resource : "");

    private static string CheckAdvice(string node, string check) =>
        $"Check the service on {node}; crm configure show {check} has the command.";
}
