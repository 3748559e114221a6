using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Guessing;

namespace Buoy.Cluster.Controller.Fitness;

/// <summary>
/// Scores that move a floating IP from a node that serves nobody to one that serves some. Where all nodes lack the
/// same, the address stays. design/fitness.md has the rules.
/// </summary>
internal static class FittestNode
{
    /// <summary>Their gaps exceed any usual stickiness. Their sum is below INFINITY, so bans win.</summary>
    private const int FitterScore = 450_000, SoundScore = 250_000;

    /// <summary>It outweighs a forgotten move, so it may apply only if the floating IP then runs elsewhere.</summary>
    public const int Ban = -1_000_000;

    public const string Parameter = "move_to_fittest";

    /// <param name="serverOf">The id of the member that serves a resource's address.</param>
    public static IEnumerable<(string Address, XElement Node, int Score)> Scores(
        XElement cib, Func<string, uint?> serverOf)
    {
        var lacks = NodeLack.Certain(cib).Where(static l => l.Kind != NodeLack.Tunnel).ToList();
        var states = cib.Elements("status").Elements("node_state").ToDictionary(static s => s, NodeLack.AttributesOf);
        if (lacks.Count == 0 && !states.Values.Any(static a => a.Keys.Any(NodeLack.IsChecked)))
        {
            yield break;
        }

        var resources = new CibResources(cib);
        var (ties, colocations) = (new ResourceTies(cib), new ResourceTies(cib, onOneNode: true));
        var bars = new BarredNodes(cib);
        var delayed = Preemption.Of(cib, resources).Select(static p => p.Address).ToList();
        var left = resources.Primitives.Where(static p => p is { IsBuiltInFloatingIp: true, IsSharedFloatingIp: false })
            .ToList();
        while (left is [var first, ..])
        {
            // One score for all addresses that move together: the sum of many would reach INFINITY.
            var together = colocations.Of(first.Id);
            var addresses = left.FindAll(p => together.Contains(p.Id));
            _ = left.RemoveAll(addresses.Contains);
            bool mayMove = addresses.TrueForAll(static p => EarlyPolicy.IsOn(p, Parameter));
            bool isOn = EarlyPolicy.Refusal(cib, resources, ties.Of(first.Id), out string balancer) is null
                && mayMove && addresses.TrueForAll(EarlyPolicy.IsWanted);

            // A check's mark declares that the service has no data, whatever else is tied to the floating IP.
            bool Counts(NodeLack l) => isOn || l.Kind == NodeLack.Start || (mayMove && l.Kind == NodeLack.Service);
            HashSet<string> concerned = [.. addresses.Select(p => p.Id), .. isOn ? ["", balancer] : (string[])[]];
            var active = EarlyPolicy.HoldersOf(cib, first.Id).ToList() is [var one] ? one
                : states.Keys.FirstOrDefault(s => (string?)s.Attribute("id") == $"{serverOf(first.Id)}");
            var awaited = concerned.Where(r => isOn || delayed.Contains(r)).Select(NodeLack.FitterName).ToList();
            var barred = bars.Of(first.Id);
            List<string> exempt = active is null ? [] : [.. Preemption.Exempt(cib, resources, addresses, active)];
            bool IsRecovering(XElement state) => awaited.Exists(states[state].ContainsKey)
                && !barred.Contains((string?)state.Attribute("uname") ?? "")
                && !exempt.Contains((string?)state.Attribute("id") ?? "");
            var nodes = states.Select(s => new Candidate(s.Key, balancer,
                lacks.FindAll(l => l.Node == (string?)s.Key.Attribute("uname") && Counts(l)
                    && concerned.Contains(l.Resource.Split(':')[0])),
                IsRecovering(s.Key))).ToList();
            var owner = nodes.Find(n => n.State == active);

            // In a cold start the constraints alone decide.
            bool isColdStart = owner is null && lacks.Count == 0
                && nodes.TrueForAll(static n => n.IsRecovering || !n.IsOnline);
            bool needsScores = !isColdStart && nodes.Exists(static n => n.IsImpaired);
            foreach (var node in needsScores ? nodes : [])
            {
                bool isFitter = owner is null ? !nodes.Exists(n => n is { IsOnline: true, CanServe: true }
                    && n.ServesMoreThan(node)) : owner.YieldsTo(node);
                yield return (first.Id, node.State, node == owner ? SoundScore : !node.CanServe ? 0
                    : (isFitter ? FitterScore : 0) + (node.IsImpaired ? 0 : SoundScore));
                if (node.IsChecked && nodes.Exists(n => n is { IsOnline: true, CanServe: true }
                    && n.ServesMoreThan(node) && node.HasProofOf(n)))
                {
                    yield return (first.Id, node.State, Ban);
                }
            }
        }
    }

    /// <summary>
    /// Whether a floating IP leaves a sick service or a demoted primary for a better node. A drain would then keep
    /// clients there, because only the built-in balancer can send them away.
    /// </summary>
    public static bool LeavesSickService(XElement cib, string address, string? from, string to)
    {
        var failed = ServiceChecks.Failures(cib).ToLookup(static f => f.Node, static f => f.Check);
        var onlyHere = failed[from ?? ""].Except(failed[to]).ToList();
        if (onlyHere.Count == 0)
        {
            return false;
        }

        var (resources, together) = (new CibResources(cib), new ResourceTies(cib, onOneNode: true).Of(address));
        bool isSick = ServiceChecks.Marked(resources).Concat(UnmarkedChecks.AgainstDrain(cib, resources))
            .Any(s => !s.Check.IsDisabled && onlyHere.Contains(s.Check.Id) && together.Contains(s.Address.Id));
        return isSick && !new ResourceTies(cib).Of(address).Any(id => resources.Find(id) is { IsBalancer: true });
    }
}
