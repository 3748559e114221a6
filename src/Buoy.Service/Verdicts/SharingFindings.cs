using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>
/// Reports what should be the same on all nodes but is not: configuration, connections, files and runtime state.
/// </summary>
public static class SharingFindings
{
    public const string ConflictAdvice =
        "crm cluster conflicts shows them; crm cluster conflicts dismiss ID|all removes them";

    public static string Conflict(ConflictReport c) => string.Create(CultureInfo.InvariantCulture,
        $"{c.Id}: {c.Subject}: the {(c.IsDeletion ? "deletion" : "change")} by {c.User} on {c.Node} at "
        + $"{CibTime.FromUnix(c.At).ToLocalTime():yyyy-MM-dd HH:mm:ss} is not in effect");

    /// <summary>The nodes that keep the cluster from protecting connections, where that is a fault.</summary>
    public static IReadOnlyList<ProtectionGapReport> ProtectionGaps(MembershipReport? ring)
    {
        if (ring?.ProtectionDetails is not { IsQuiet: false } details)
        {
            return [];
        }

        return details.Lacks;
    }

    /// <summary>
    /// Lists each node whose copy of a file differs from the reference node's. The reference is the node that runs the
    /// resource, or else the first node by name.
    /// </summary>
    public static IEnumerable<(string Resource, string File, string Node, string Text)> Files(
        MembershipReport? ring, IStatusView view) =>
        from file in ring?.Sharing?.Differences ?? []
        let nodes = file.Digests.Keys.Order(StringComparer.Ordinal).ToList()
        let running = view.Resources.SelectMany(static r => r.Primitives()).Where(r => r.Id == file.Resource)
            .SelectMany(static r => r.On, static (_, place) => place.Node.Name)
        let reference = nodes.Find(running.Contains) ?? nodes[0]
        from node in nodes
        where file.Digests[node] != file.Digests[reference]
        select (file.Resource, file.File, node,
            DescribeDifference(node, file.Digests[node], reference, file.Digests[reference]));

    private static string DescribeDifference(string node, string digest, string reference, string referenceDigest)
    {
        if (digest == "")
        {
            return $"is on {reference}, and missing or unused on {node}";
        }

        if (referenceDigest == "")
        {
            return $"is on {node}, and missing or unused on {reference}";
        }

        return $"on {node} differs from {reference}'s";
    }

    internal static IEnumerable<Finding> Of(ClusterFacts facts, IStatusView view) =>
    [
        .. from conflict in facts.Membership.Conflicts ?? []
           select Warning(Reason.ConfigurationConflict, "A configuration change lost in a conflict",
               facts.Spelled(ConflictAdvice)) with { Quote = Conflict(conflict) },
        .. from impairment in ProtectionGaps(facts.Membership)
           select Warning(Reason.NoProtection, $"{impairment.Node} cannot continue connections",
               "New connections are not protected.") with { Quote = impairment.Lack },
        .. from file in Files(facts.Membership, view)
           group file.File by file.Node into files
           select Warning(Reason.FilesDiffer, $"Files differ on {files.Key}", "A failover would change the service.",
               facts.AlignFiles()) with { Quote = string.Join(", ", files) },
        .. from problem in facts.Membership.Sharing?.Problems ?? []
           select OfProblem(problem, facts),
    ];

    private static Finding OfProblem(SharingProblem problem, ClusterFacts facts)
    {
        string quote = $"{problem.Node} {problem.Text}";
        if (problem.Kind != "unloaded")
        {
            return Warning(Reason.NotReplicated, $"{problem.Resource} is not in step", "", facts.CatchUp(problem))
                with { Quote = quote };
        }

        string fate = problem.Refusal is null ? "is not committed" : "was refused";
        return Warning(Reason.NotReplicated, $"An edit on {problem.Node} {fate}",
            "No failover or reboot loads it. buoy diff shows it.", facts.CatchUp(problem))
            with { Quote = problem.Refusal is { } reason ? $"{quote}: {reason}" : quote };
    }
}
