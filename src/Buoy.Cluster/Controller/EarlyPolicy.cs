using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>An address with early_takeover, as one node sees it.</summary>
/// <param name="Address">Its resource.</param>
/// <param name="Balancer">The balancer's resource; empty: there is none, or there are several.</param>
/// <param name="Denied">Why this node may not answer before the cluster has decided; null: it may.</param>
public readonly record struct EarlyChoice(string Address, string Balancer, string? Denied);

/// <summary>
/// Which addresses may be answered for early, and by whom. The configuration says whether (<c>Refusal</c>): only
/// the built-in balancer may be tied to the address, for two that pass connections on do little harm, and two that
/// write do. The scheduler says who: the node on which it would start both if their present one were lost.
/// </summary>
public static class EarlyPolicy
{
    private const string Parameter = "early_takeover";

    /// <summary>Each node foresees what the cluster would do, after every change, on its loop.</summary>
    private const int MostResources = 500;

    /// <summary>What the configuration says of each address. Who is next in line is left open.</summary>
    public static Dictionary<string, AddressPlan> Plans(XElement cib, int tokenMs, bool hasWitness)
    {
        var plans = new Dictionary<string, AddressPlan>();
        var (resources, ties) = (new CibResources(cib), new ResourceTies(cib));
        foreach (var together in resources.Primitives.Where(static p => p.IsBuiltInFloatingIp)
            .GroupBy(p => ties.Of(p.Id)))
        {
            var tied = together.Key.Select(resources.Find).ToList();
            var balancers = tied.FindAll(static p => p is { IsBalancer: true });
            bool isAlone = tied.TrueForAll(static p => p is { IsBuiltInFloatingIp: true } or { IsCloudAgent: true });
            string? mayWrite = Refusal(cib, resources, together.Key, out _);
            var common = new AddressPlan(
                balancers is [{ } one] && IsBuiltInBalancer(one) ? one.Id : null,
                balancers.Count > 0 || (tied.Exists(IsStateless) && mayWrite is null)
                    || (isAlone && resources.Primitives.Any(static p => p.IsBalancer)),
                mayWrite, null)
            {
                HasCloudAgent = tied.Exists(static p => p is { IsCloudAgent: true }),
            };
            foreach (var address in together)
            {
                string? refusal = IsWanted(address) ? common.NoEarly : $"its parameter {Parameter} is false";
                bool isRingFaster = refusal is null && WaitMs(address, hasWitness) >= tokenMs;
                plans[address.Id] = common with
                {
                    NoEarly = isRingFaster ? "the token time-out is no longer than that wait" : refusal,
                    IsRingFaster = isRingFaster,
                    IsDisabled = address.IsDisabled,
                    IsShared = address.IsSharedFloatingIp,
                    ResetDelayMs = Agents.Interval.Parse(address.Value("reset_delay") ?? "", 1000),
                    MovesToFittest = refusal is null && IsOn(address, Fitness.FittestNode.Parameter),
                };
            }
        }

        return plans;
    }

    /// <summary>The silence before an early takeover of a floating IP.</summary>
    public static int WaitMs(CibPrimitive? address, bool hasWitness) => TakeoverWatch.WaitMs(
        hasWitness, AnnounceKinds.Parse(address?.Value(AnnounceKinds.Parameter))?.LeastWaitMs() ?? 0);

    /// <summary>The floating IPs for which neither their parameter nor the configuration forbids it.</summary>
    /// <param name="quorateWithout">Whether the others have quorum when the node of that id is lost.</param>
    public static IReadOnlyList<EarlyChoice> Of(
        XElement cib, string node, ISchedulerSeam scheduler, DateTimeOffset now, Func<string, bool> quorateWithout)
    {
        var found = new List<EarlyChoice>();
        var starts = new Dictionary<XElement, HashSet<string>?>();
        var (resources, ties) = (new CibResources(cib), new ResourceTies(cib));
        var allowed = new Dictionary<IReadOnlySet<string>, string?>();
        foreach (string address in resources.Primitives.Where(static p => IsWanted(p) && !p.IsSharedFloatingIp)
            .Select(static p => p.Id))
        {
            var tied = ties.Of(address);
            if (!allowed.TryGetValue(tied, out string? balancer))
            {
                allowed[tied] = balancer = Refusal(cib, resources, tied, out string one) is null ? one : null;
            }

            if (balancer is null)
            {
                continue;
            }

            var holder = HoldersOf(cib, address).FirstOrDefault();
            if (holder is not null && (string?)holder.Attribute("uname") != node && !starts.ContainsKey(holder))
            {
                starts[holder] = StartsWithout(cib, n => n == holder, node, scheduler, now,
                    quorateWithout((string?)holder.Attribute("id") ?? ""));
            }

            found.Add(new EarlyChoice(address, balancer, holder is null ? "it runs nowhere"
                : !starts.TryGetValue(holder, out var here) ? "it runs here"
                : here is null ? "the scheduler failed to plan the failover"
                : here.Contains(address) && tied.FirstOrDefault(id => IsStateless(resources.Find(id))
                    && !Runs(cib, node, id)) is { } missing ? $"{missing} does not run on this node"
                : here.Contains(address)
                    && (balancer.Length == 0 || here.Contains(balancer) || Runs(cib, node, balancer)) ? null
                : $"{Control.TakeoverReport.NoTarget} (standby, a ban, or another node is preferred)"));
        }

        return found;
    }

    /// <summary>Whether an address may move to a node for its fitness: no standby, ban or failure keeps it away.
    /// </summary>
    public static bool MayMoveTo(
        XElement cib, string address, string node, ISchedulerSeam scheduler, DateTimeOffset now) =>
        StartsWithout(cib, n => (string?)n.Attribute("uname") != node, node, scheduler, now, quorate: true)
            ?.Contains(address) == true;

    /// <summary>The states of the members that run it.</summary>
    public static IEnumerable<XElement> HoldersOf(XElement cib, string address) => cib.Elements("status")
        .Elements("node_state")
        .Where(n => (string?)n.Attribute("in_ccm") is not "false" && LrmHistory.RanLast(n, address));

    /// <summary>All addresses that could ask for it.</summary>
    public static IEnumerable<string> Addresses(XElement cib) =>
        new CibResources(cib).Primitives.Where(static p => p.IsBuiltInFloatingIp).Select(static p => p.Id);

    /// <summary>What in the configuration forbids it; null: nothing.</summary>
    public static string? Refusal(XElement cib, string address, out string balancer) =>
        Refusal(cib, new CibResources(cib), new ResourceTies(cib).Of(address), out balancer);

    internal static bool IsWanted(CibPrimitive? p) => p is { IsBuiltInFloatingIp: true } && IsOn(p, Parameter);

    /// <summary>The parameter is not off, in the spellings that the agent takes.</summary>
    internal static bool IsOn(CibPrimitive p, string parameter) =>
        p.Value(parameter) is not { } value || CibBoolean.OfParameter(value) == true;

    /// <summary>
    /// It is part of a plain clone that the user has declared to have no data. Being a clone is not enough: two
    /// primaries of a database are one too.
    /// </summary>
    private static bool IsStateless(CibPrimitive? p) => p is { IsBuiltInFloatingIp: false, IsCloudAgent: false }
        && !IsBuiltInBalancer(p) && p.Element.Ancestors("clone").Any(static clone => !IsSpecial(clone))
        && CibBoolean.IsTrue(p.Meta("stateless"));

    private static bool IsBuiltInBalancer(CibPrimitive p) => p.IsBalancer && p.Value("binpath") is null;

    internal static string? Refusal(
        XElement cib, CibResources resources, IReadOnlySet<string> tied, out string balancer)
    {
        balancer = "";
        if (ClusterProperties.Fences(cib) || ClusterProperties.DependsOnRule(cib, ClusterProperties.FencingEnabled))
        {
            return "fencing is on: a failover waits until the lost node is fenced";
        }

        if (resources.Primitives.Count > MostResources)
        {
            return $"there are more than {MostResources} resources";
        }

        var balancers = new List<string>();
        foreach (string id in tied)
        {
            var primitive = resources.Find(id);
            if (primitive is { Class: "ocf", Provider: "buoy", Type: "Check" } || IsStateless(primitive))
            {
                continue;
            }

            if (primitive is not null && IsBuiltInBalancer(primitive))
            {
                balancers.Add(id);
            }
            else if (primitive is not { IsBuiltInFloatingIp: true })
            {
                return primitive is { IsCloudAgent: true } ? $"{id} moves it, and only the cluster runs that agent"
                    : $"{id} is tied to it, and may write";
            }

            // A plain clone of the balancer is a standby that the cluster has started.
            if (primitive.Element.Ancestors().Any(a => a.Name.LocalName is "master" or "bundle"
                || (a.Name == "clone" && (!(balancers.Contains(id) || primitive.IsSharedFloatingIp) || IsSpecial(a)))))
            {
                return $"{id} is part of a clone";
            }
        }

        balancer = balancers is [var one] ? one : "";
        return balancers.Count > 1 ? "several balancers are tied to it" : null;
    }

    /// <summary>What the cluster would start on a node if another were lost; null: nobody knows.</summary>
    private static HashSet<string>? StartsWithout(
        XElement cib, Func<XElement, bool> isLost, string node, ISchedulerSeam scheduler, DateTimeOffset now,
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

    internal static bool IsSpecial(XElement clone) => clone.Elements("meta_attributes").Elements("nvpair")
        .Any(static p => (string?)p.Attribute("name") is "promotable" or "globally-unique"
            && !CibBoolean.IsFalse((string?)p.Attribute("value")));
}
