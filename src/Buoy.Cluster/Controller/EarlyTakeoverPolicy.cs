using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Scheduler;
using Buoy.Service.Placing;
using static Buoy.Service.Placing.EarlyTakeoverRules;

namespace Buoy.Cluster.Controller;

/// <summary>A floating IP with early_takeover, as one node sees it.</summary>
/// <param name="Address">The id of its resource.</param>
/// <param name="Balancer">The id of its balancer, or empty if it has none.</param>
/// <param name="Denied">Why this node may not take it over early, or null if it may.</param>
public readonly record struct EarlyTakeoverChoice(string Address, string Balancer, string? Denied);

/// <summary>
/// Decides which floating IPs this node may take over before the cluster has noticed that their owner is lost.
/// 1. The configuration must allow it: the parameter is on, and <see cref="EarlyTakeoverRules"/> has no objection.
///    A shared floating IP is never taken over.
/// 2. The floating IP must run on another node.
/// 3. The scheduler must plan to start it on this node if that owner were lost.
/// 4. Each stateless service that is tied to it must run on this node already.
/// 5. Its balancer must run on this node already, or be started by the same plan.
/// </summary>
public static class EarlyTakeoverPolicy
{
    private const string NotTheSuccessor =
        $"{Control.TakeoverReport.NoTarget} (standby, a ban, or another node is preferred)";

    /// <summary>Returns what the configuration allows for each floating IP. It does not choose a successor.</summary>
    public static Dictionary<string, AddressPlan> Plans(XElement cib, int tokenMs, bool hasWitness)
    {
        var plans = new Dictionary<string, AddressPlan>();
        var resources = new CibResources(cib);
        var dependencies = new ResourceDependencies(cib);
        var groups = resources.Primitives.Where(static p => p.IsBuiltInFloatingIp).GroupBy(p => dependencies.Of(p.Id));
        foreach (var addresses in groups)
        {
            var common = CommonPlan(cib, resources, addresses.Key);
            foreach (var address in addresses)
            {
                string? refusal = IsWanted(address) ? common.NoEarly : $"its parameter {Parameter} is false";
                bool isRingFaster = refusal is null && WaitMs(address, hasWitness) >= tokenMs;
                plans[address.Id] = common with
                {
                    NoEarly = isRingFaster ? "the token time-out is no longer than that wait" : refusal,
                    Ip = address.Value("ip"),
                    IsRingFaster = isRingFaster,
                    IsDisabled = address.IsDisabled,
                    IsShared = address.IsSharedFloatingIp,
                    ResetDelayMs = Agents.Interval.Parse(address.Value("reset_delay") ?? "", 1000),
                    MovesToHealthiest = refusal is null && IsOn(address, HealthScores.Parameter),
                };
            }
        }

        return plans;
    }

    /// <summary>The part of the plan that is the same for all floating IPs among the tied resources.</summary>
    private static AddressPlan CommonPlan(XElement cib, CibResources resources, IReadOnlySet<string> tiedIds)
    {
        var tied = tiedIds.Select(resources.Find).ToList();
        var balancers = tied.FindAll(static p => p is { IsBalancer: true });
        bool isAlone = tied.TrueForAll(static p => p is { IsBuiltInFloatingIp: true } or { IsCloudAgent: true });
        string? refusal = Refusal(cib, resources, tiedIds, out _);
        string? builtInBalancer = balancers is [{ } one] && IsBuiltInBalancer(one) ? one.Id : null;
        bool mayDrain = balancers.Count > 0
            || (tied.Exists(IsStateless) && refusal is null)
            || (isAlone && resources.Primitives.Any(static p => p.IsBalancer));
        return new AddressPlan(builtInBalancer, mayDrain, refusal, null)
        {
            HasCloudAgent = tied.Exists(static p => p is { IsCloudAgent: true }),
        };
    }

    /// <summary>How long the owner of a floating IP must be silent before an early takeover.</summary>
    public static int WaitMs(CibPrimitive? address, bool hasWitness) => TakeoverWatch.WaitMs(
        hasWitness, AnnounceKinds.Parse(address?.Value(AnnounceKinds.Parameter))?.LeastWaitMs() ?? 0);

    /// <summary>Applies the rules for one node. A floating IP that fails rule 1 is left out.</summary>
    /// <param name="quorateWithout">Whether the others have quorum when the node of that id is lost.</param>
    public static IReadOnlyList<EarlyTakeoverChoice> Of(
        XElement cib, string node, IClusterScheduler scheduler, DateTimeOffset now, Func<string, bool> quorateWithout)
    {
        var choices = new List<EarlyTakeoverChoice>();
        var startsAfterLossOf = new Dictionary<XElement, HashSet<string>?>();
        var resources = new CibResources(cib);
        var dependencies = new ResourceDependencies(cib);
        var balancerOf = new Dictionary<IReadOnlySet<string>, string?>();
        var wanted = resources.Primitives.Where(static p => IsWanted(p) && !p.IsSharedFloatingIp);
        foreach (string address in wanted.Select(static p => p.Id))
        {
            // Rule 1.
            var tied = dependencies.Of(address);
            if (!balancerOf.TryGetValue(tied, out string? balancer))
            {
                balancer = BalancerIfAllowed(cib, resources, tied);
                balancerOf[tied] = balancer;
            }

            if (balancer is null)
            {
                continue;
            }

            // Rule 2.
            var owner = LrmHistory.OwnersOf(cib, address).FirstOrDefault();
            if (owner is null)
            {
                choices.Add(new(address, balancer, "it runs nowhere"));
                continue;
            }

            if (owner.NodeName == node)
            {
                choices.Add(new(address, balancer, "it runs here"));
                continue;
            }

            // The scheduler runs once for each owner, however many floating IPs that has.
            if (!startsAfterLossOf.TryGetValue(owner, out var starts))
            {
                starts = StartsWithout(cib, n => n == owner, node, scheduler, now, quorateWithout(owner.Id ?? ""));
                startsAfterLossOf[owner] = starts;
            }

            choices.Add(new(address, balancer, Denial(cib, resources, node, address, balancer, tied, starts)));
        }

        return choices;
    }

    /// <summary>Returns the balancer's id, empty if there is none, or null if the configuration forbids it.</summary>
    private static string? BalancerIfAllowed(XElement cib, CibResources resources, IReadOnlySet<string> tied)
    {
        if (Refusal(cib, resources, tied, out string balancer) is not null)
        {
            return null;
        }

        return balancer;
    }

    /// <summary>Returns why this node is not the successor, or null if it is.</summary>
    /// <param name="starts">What the scheduler would start on this node after the loss of the owner.</param>
    private static string? Denial(
        XElement cib, CibResources resources, string node, string address, string balancer,
        IReadOnlySet<string> tied, HashSet<string>? starts)
    {
        // Rule 3.
        if (starts is null)
        {
            return "the scheduler failed to plan the failover";
        }

        if (!starts.Contains(address))
        {
            return NotTheSuccessor;
        }

        // Rule 4.
        string? missing = tied.FirstOrDefault(id => IsStateless(resources.Find(id)) && !Runs(cib, node, id));
        if (missing is not null)
        {
            return $"{missing} does not run on this node";
        }

        // Rule 5.
        bool hasBalancer = balancer.Length == 0 || starts.Contains(balancer) || Runs(cib, node, balancer);
        return hasBalancer ? null : NotTheSuccessor;
    }

    /// <summary>
    /// Whether a floating IP may move to a healthier node: no standby, ban or failure keeps it away from there.
    /// </summary>
    public static bool MayMoveTo(
        XElement cib, string address, string node, IClusterScheduler scheduler, DateTimeOffset now) =>
        StartsWithout(cib, n => n.NodeName != node, node, scheduler, now, quorate: true)
            ?.Contains(address) == true;

    /// <summary>Returns the ids of all floating IPs that the built-in agent runs.</summary>
    public static IEnumerable<string> Addresses(XElement cib) =>
        new CibResources(cib).Primitives.Where(static p => p.IsBuiltInFloatingIp).Select(static p => p.Id);

    /// <summary>
    /// Returns what the cluster would start on a node if the given nodes were lost, or null if the scheduler fails.
    /// </summary>
    private static HashSet<string>? StartsWithout(
        XElement cib, Func<XElement, bool> isLost, string node, IClusterScheduler scheduler, DateTimeOffset now,
        bool quorate)
    {
        var trial = new XElement(cib);
        if (!quorate)
        {
            trial.SetAttributeValue("have-quorum", "0");
        }

        foreach (var (_, copy) in cib.Elements("status").Elements("node_state")
            .Zip(trial.Elements("status").Elements("node_state")).Where(pair => isLost(pair.First)).ToList())
        {
            StatusWriter.Fenced(copy);
        }

        try
        {
            return [.. scheduler.Compute(trial, now).Synapses.Select(static s => s.Action)
                .Where(a => a is { Kind: not ActionKind.Pseudo, Task: "start" } && a.Node == node)
                .Select(static a => a.Resource?.Id).OfType<string>()];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    private static bool Runs(XElement cib, string node, string resource) =>
        StatusWriter.FindNodeByName(cib.Element("status")!, node) is { } state && LrmHistory.RanLast(state, resource);
}
