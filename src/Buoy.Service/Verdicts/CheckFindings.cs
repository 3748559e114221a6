using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>
/// Reports checks that prove neither that the service works nor that it has failed. A proved failure is a
/// <see cref="NodeImpairment"/>.
/// </summary>
internal static class CheckFindings
{
    public static string Advice(string check) =>
        $"crm configure show {check} has its command, and that node's log the reason.";

    public static string AskForKind(string check) => $"{Advice(check)} To say what it checks, with KIND as "
        + $"{CheckKinds.Expected}: crm resource meta {check} set {CheckKinds.Attribute} KIND";

    /// <summary>
    /// Lists the failing checks whose kind is only guessed, for the first line of the status. A role check that fails
    /// on a replica is normal and is left out.
    /// </summary>
    public static string Undeclared(ClusterOverview o) => string.Concat(
        from check in o.Model.Checks
        where check is { IsDeclared: false, Addresses.Count: > 0, Resource.IsDisabled: false }
        let nodes = And(check.FailsOn.Where(node => check.Kind != CheckKind.Role || IsActive(o, check, node)))
        where nodes != ""
        select $"; the check {check.Id} fails on {nodes}");

    public static IEnumerable<Finding> Of(ClusterOverview o) =>
        o.Model.Checks.SelectMany(check => Failures(o, check).Concat(MissingResults(o, check))).Concat(TwoPrimaries(o));

    private static bool IsActive(ClusterOverview o, HealthCheck check, string node) =>
        check.Addresses.Any(ip => o.Owners[ip].Contains(node));

    private static IEnumerable<Finding> Failures(ClusterOverview o, HealthCheck check) =>
        from node in check.FailsOn.Intersect(o.ActiveNames)
        where check.Kind != CheckKind.Role && !o.Model.Impairments.Any(l => l.Node == node && l.Check == check.Id)
        let title = $"The check {check.Id} fails on the active node {node}"
        select check.Kind is null && IsActive(o, check, node)
            ? Doubt(Reason.CheckFails, title, "", AskForKind(check.Id))
            : Warning(Reason.CheckFails, title, "", Advice(check.Id));

    /// <summary>A check does not run on a node in maintenance, so its result there may be outdated.</summary>
    private static IEnumerable<Finding> TwoPrimaries(ClusterOverview o) =>
        from own in o.Facts.Membership.Evidence ?? []
        where own.Node == o.Facts.Membership.NodeName
        from check in own.SharedRoles ?? []
        let nodes = RoleChecks.PassingNodes(o.Facts.Cib.Root, check)
            .Intersect(o.View.Nodes.Where(static n => n is { Online: true, Maintenance: false })
                .Select(static n => n.Name)).ToList()
        where nodes.Count > 1
        select Warning(Reason.TwoPrimaries, $"The check {check} passes on {And(nodes)}",
            "Its kind is role, so there is more than one primary, or the kind is wrong.",
            $"If it should pass on all nodes, as with Galera: crm resource meta {check} set {CheckKinds.Attribute} "
                + "service. Otherwise make the node without the floating IP a replica.");

    private static IEnumerable<Finding> MissingResults(ClusterOverview o, HealthCheck check)
    {
        var unproved = check.Addresses.SelectMany(ip => o.Owners[ip].Where(node => !HasResult(ip, node))).ToList();
        if (check is not { IsDeclared: true, Kind: CheckKind.Service or CheckKind.Role } || unproved.Count == 0)
        {
            yield break;
        }

        yield return check.Resource.IsDisabled
            ? Doubt(Reason.CheckMissing, $"The check {check.Id} is stopped", "No check watches the service.",
                $"crm resource start {check.Id}")
            : Doubt(Reason.CheckMissing, $"The check {check.Id} has no result on {And(unproved)}",
                $"For the reason: buoy explain {check.Id}");

        bool HasResult(string ip, string node) => o.Model.Checks.Any(c => c.Kind != CheckKind.Preference
            && c.Addresses.Contains(ip) && c.Results.ContainsKey(node) && !c.Resource.IsDisabled);
    }
}
