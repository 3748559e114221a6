using System.Diagnostics;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Drill;

/// <summary>
/// The drill of a floating IP that all nodes share: this node withdraws its route, and announces it again. A node's own
/// probes would never pass the router, so the result is taken from the counters of real clients.
/// </summary>
internal sealed class RouteDrill(ClusterFacts facts, FloatingIpSummary ip)
{
    /// <summary>
    /// The default time without the route. The other nodes send their counters every 5 s, and need 3 s to find that a
    /// port fails.
    /// </summary>
    public const int StaySeconds = 10;
    private const int PollMs = 200;

    public FloatingIpSummary Ip => ip;

    public string Node => facts.Membership.NodeName;

    /// <summary>Returns null if the drill should move a floating IP instead.</summary>
    /// <exception cref="Cib.CibException">A drill would be unsafe or would prove nothing.</exception>
    public static RouteDrill? Plan(ClusterFacts facts, string? resource)
    {
        var overview = new ClusterOverview(facts, DateTimeOffset.Now);
        var all = overview.Shared.Count == 0 ? [] : DrillPlan.RequireFit(overview).FloatingIps;
        var ip = all.FirstOrDefault(a => overview.Shared.Contains(a.Resource)
            && (resource is null || resource == a.Resource || resource == a.Address));
        if (ip is null)
        {
            return null;
        }

        var served = (facts.Membership.Traffic ?? []).Where(t => t.Resource == ip.Resource && t.IsServed).ToList();
        if (served.Count > 1 && served.Exists(t => t.Node == facts.Membership.NodeName))
        {
            return new(facts, ip);
        }

        bool canMoveAnother = resource is null && all.Count > overview.Shared.Count;
        if (canMoveAnother)
        {
            return null;
        }

        throw DrillPlan.Refusal($"only real clients can judge {ip.Address}, because all "
            + "nodes have it. This node and another one must have served some in the last 10 s");
    }

    /// <summary>Returns what went wrong, or null. The route is announced again in any case.</summary>
    public string? Run(ControlConnection daemon, TimeSpan limit, TimeSpan stay, Action<string> report,
        CancellationToken interrupted)
    {
        using (var constraint = new DrillConstraint(daemon, ip.Resource, limit + stay))
        {
            constraint.Withdraw(Node, facts.Cib.Version);
            var clock = Stopwatch.StartNew();
            if (Await($"{Node} has not withdrawn", reports => !reports.Exists(IsOwn), limit) is { } stuck)
            {
                return stuck;
            }

            report($"{Node} has withdrawn {ip.Address} after {clock.Elapsed.TotalSeconds:0.0} s");
            clock.Restart();
            if (Await("no other node has served a client",
                reports => clock.Elapsed >= stay && reports.Exists(static r => r.IsServed), limit + stay) is { } fault)
            {
                return fault;
            }

            if (Probes.ProbeRound.Confirm(daemon, report) is { } failure)
            {
                return $"while {Node} has withdrawn, {failure}";
            }
        }

        return Await($"the router has sent {Node} no client again",
            reports => reports.Exists(r => IsOwn(r) && r.IsServed), limit) ?? Probes.ProbeRound.Confirm(daemon, report);

        string? Await(string otherwise, Func<List<TrafficReport>, bool> isDone, TimeSpan patience)
        {
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < patience;)
            {
                if (interrupted.WaitHandle.WaitOne(PollMs))
                {
                    return "it was interrupted";
                }

                var reports = (daemon.Membership().Traffic ?? []).Where(t => t.Resource == ip.Resource).ToList();
                string? fault = Fault(reports);
                if (fault is not null || isDone(reports))
                {
                    return fault;
                }
            }

            return $"{otherwise} after {patience.TotalSeconds:0} s";
        }
    }

    private bool IsOwn(TrafficReport report) => report.Node == Node;

    private string? Fault(List<TrafficReport> reports)
    {
        if (ip.Nodes.Except([Node, .. reports.Select(static r => r.Node)]).FirstOrDefault() is { } gone)
        {
            return $"{gone} has stopped serving meanwhile";
        }

        return (from at in reports
                from port in at.Ports ?? []
                where port.IsFailing || port.Drop is not null
                select $"clients of {ClientFindings.Name(at, port.Port)} fail on {at.Node}").FirstOrDefault();
    }
}
