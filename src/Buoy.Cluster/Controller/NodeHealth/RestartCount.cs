using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Network.Floating;
using Buoy.Network.NodeHealth;
using Buoy.Service;

namespace Buoy.Cluster.Controller.NodeHealth;

/// <summary>
/// Reports a balancer that fails repeatedly as an impairment of this node. Unlike a migration-threshold it bans no
/// node, so a balancer that fails everywhere is still restarted.
/// </summary>
internal sealed class RestartCount
{
    private const int Failures = 3, WithinMs = 60_000;

    /// <summary>For this many ms after its latest failure, the balancer counts as serving no clients.</summary>
    private const int AcuteMs = 3000;
    private const string Threshold = "migration-threshold";
    private readonly List<(string Resource, long At)> _failures = [];

    /// <summary>Records the result of an operation.</summary>
    public void Note(AgentRequest request, int rc, long now)
    {
        _ = _failures.RemoveAll(f => now - f.At > WithinMs);
        if (request is { Task: "monitor", IntervalMs: > 0 } && rc != 0)
        {
            _failures.Add((BalancerContext.NameOf(request.ResourceId), now));
        }
    }

    /// <summary>Updates the node's health. Called about once a second.</summary>
    public void Report(XElement cib, AddressNode node)
    {
        foreach (string balancer in node.Plans.Values.Select(static p => p.Balancer).OfType<string>().Distinct())
        {
            var requirement = new HealthRequirement(balancer, NodeImpairment.Restarts);
            var ages = _failures.Where(f => f.Resource == balancer).Select(f => node.Clock.Now - f.At).ToList();
            if (ages.Count(static age => age <= WithinMs) < Failures || HasThreshold(cib, balancer))
            {
                node.Health.Pass(requirement);
            }
            else
            {
                node.Health.Fail(
                    requirement, $"the balancer has failed {Failures} times within a minute", Certainty.Certain,
                    servesSome: ages[^1] > AcuteMs);
            }
        }
    }

    private static bool HasThreshold(XElement cib, string balancer) =>
        new CibResources(cib).Find(balancer)?.Meta(Threshold) is not null
        || cib.Elements("configuration").Elements("rsc_defaults").Descendants("nvpair")
            .Any(static p => p.NameAttribute == Threshold);
}
