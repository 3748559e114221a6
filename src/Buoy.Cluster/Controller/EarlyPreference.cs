using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Fitness;
using Buoy.Scheduler;
using Buoy.Service;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Breaks a tie in favour of the node that serves a floating IP already. After a crash the address may run nowhere as
/// the cluster sees it, and after a split brain on two nodes. The first node by name would get it: a needless move.
/// It also adds the scores of <see cref="FittestNode"/>, the bans of <see cref="Withdrawals"/>, and the results of
/// <see cref="CheckAssumptions"/>.
/// </summary>
/// <param name="serverOf">The id of the member that serves a resource's address.</param>
/// <param name="balancerOf">The balancer that is tied to it. A probe that fails makes that count as running.</param>
public sealed class EarlyPreference(
    ISchedulerSeam scheduler, Func<string, uint?> serverOf, Func<string, string?>? balancerOf = null) : ISchedulerSeam
{
    /// <inheritdoc/>
    public Transition Compute(XElement cib, DateTimeOffset now)
    {
        var resources = new CibResources(cib);
        if (!resources.Primitives.Any(static p => p.IsCheck))
        {
            return Place(cib, cib, now);
        }

        // A check without a result moves nothing that runs. A rule may also reward a failure, so both are tried.
        var pending = CheckAssumptions.WithoutResult(cib, resources);
        var input = CheckAssumptions.With(cib, pending, ServiceChecks.Passed);
        var plan = Place(cib, input, now);
        if (!KeepsAll(plan, cib, pending))
        {
            var failing = CheckAssumptions.With(cib, pending, ServiceChecks.Failed);
            if (Place(cib, failing, now) is var other && KeepsAll(other, cib, pending))
            {
                (input, plan) = (failing, other);
            }
        }

        // A failed check of the service stops no floating IP that no other node would start.
        var states = cib.Elements("status").Elements("node_state");
        var stranded = CheckAssumptions.WithoutService(cib, resources)
            .FindAll(c => !states.Any(s => RunsAfter(plan, cib, c.Resource, s)));
        if (stranded.Count == 0)
        {
            return plan;
        }

        var kept = Place(cib, CheckAssumptions.With(input, stranded, ServiceChecks.Passed), now);
        return stranded.Exists(c => RunsAfter(kept, cib, c.Resource, c.Node)) ? kept : plan;
    }

    private static bool KeepsAll(Transition plan, XElement cib, List<CheckedResource> running) =>
        running.TrueForAll(c => RunsAfter(plan, cib, c.Resource, c.Node));

    /// <param name="input">What the scheduler gets: the CIB, or a copy with assumed results of checks.</param>
    private Transition Place(XElement cib, XElement input, DateTimeOffset now)
    {
        var states = cib.Element("status")?.Elements("node_state") ?? [];
        var scores = FittestNode.Scores(cib, serverOf).ToList();
        var preferences = (
            from address in EarlyPolicy.Addresses(cib)
            let server = serverOf(address)
            where server is not null && (EarlyPolicy.HoldersOf(cib, address).Count() != 1
                || (balancerOf?.Invoke(address) is { } balancer && MayPullAway(cib, balancer, $"{server}")))
            from state in states
            where (string?)state.Attribute("id") == $"{server}"
            select Prefer("early-takeover", address, state, 1)).Concat(
            from fit in scores
            where fit.Score > 0
            select Prefer("can-serve", fit.Address, fit.Node, fit.Score)).ToList();
        var plan = scheduler.Compute(With(input, preferences), now);
        var resources = new CibResources(cib);
        if (Withdrawals.Of(cib, resources, (address, node) => RunsAfter(plan, cib, address, node)) is [_, ..] withdrawn)
        {
            List<XElement> stricter = [.. preferences,
                .. withdrawn.Select(static w => Prefer("withdrawn", w.Address, w.Node, FittestNode.Ban))];
            if (scheduler.Compute(With(input, stricter), now) is var fewer && !StopsAny(fewer))
            {
                (preferences, plan) = (stricter, fewer);
            }
        }

        var bans = scores.FindAll(static s => s.Score == FittestNode.Ban);
        if (!bans.Exists(b => RunsAfter(plan, cib, b.Address, b.Node)))
        {
            return plan;
        }

        // A score of INFINITY keeps a floating IP on a node that serves nobody.
        var forced = scheduler.Compute(
            With(input,
                [.. preferences, .. bans.Select(static b => Prefer("serves-none", b.Address, b.Node, b.Score))]),
            now);
        return StopsAny(forced) ? plan : forced;

        bool StopsAny(Transition other) => resources.Primitives.Any(p => states.Any(s => RunsAfter(plan, cib, p.Id, s))
            && !states.Any(s => RunsAfter(other, cib, p.Id, s)));
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> UnsupportedFeatures(XElement cib) => scheduler.UnsupportedFeatures(cib);

    /// <inheritdoc/>
    public string? Explain(XElement cib, DateTimeOffset now, string resource) => scheduler.Explain(cib, now, resource);

    private static XElement With(XElement cib, List<XElement> constraints)
    {
        if (constraints.Count > 0)
        {
            cib = new XElement(cib);
            cib.Element("configuration")?.Element("constraints")?.Add(constraints.Select(static c => new XElement(c)));
        }

        return cib;
    }

    private static bool RunsAfter(Transition plan, XElement cib, string resource, XElement node)
    {
        var tasks = plan.Synapses.Select(static s => s.Action)
            .Where(a => a.Resource?.Id == resource && a.Node == (string?)node.Attribute("uname"))
            .Select(static a => a.Task).ToList();
        return tasks.Contains("start")
            || (!tasks.Contains("stop") && EarlyPolicy.HoldersOf(cib, resource).Contains(node));
    }

    /// <summary>It does not run on the server, or also on another node, as only a clone should.</summary>
    private static bool MayPullAway(XElement cib, string balancer, string server)
    {
        var holders = EarlyPolicy.HoldersOf(cib, balancer).Select(static n => (string?)n.Attribute("id")).ToList();
        return !holders.Contains(server) || (holders.Count > 1 && !cib.Elements("configuration").Descendants("clone")
            .Descendants("primitive").Any(p => (string?)p.Attribute("id") == balancer));
    }

    private static XElement Prefer(string why, string address, XElement state, int score) => new("rsc_location",
        new XAttribute("id", $"{why}-{address}-{(string?)state.Attribute("id")}"), new XAttribute("rsc", address),
        new XAttribute("node", (string?)state.Attribute("uname") ?? ""), new XAttribute("score", score));
}
