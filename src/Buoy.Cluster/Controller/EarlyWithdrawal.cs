using System.Xml.Linq;
using Buoy.Agents;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Ends plans for early takeovers the moment the configuration forbids them. What it allows can wait for the next
/// plan, which asks the scheduler and is made once a second at most.
/// </summary>
internal static class EarlyWithdrawal
{
    /// <summary>Why no node answers early where a third machine has a say.</summary>
    public const string WitnessDecides = "a witness decides who may have it";

    /// <summary>The configuration has changed.</summary>
    public static void Apply(EarlyContext? context, XElement cib)
    {
        if (context is { Plans.Count: > 0 })
        {
            var candidates = EarlyPolicy.Candidates(cib);
            string? witness = WitnessStanding.HostOf(cib) is null ? null : WitnessDecides;
            context.SetPlans(context.Plans.Where(p => candidates.Contains(p.Key))
                .ToDictionary(static p => p.Key, p => p.Value with { Denied = witness ?? p.Value.Denied }));
        }
    }
}
