using Buoy.Service.Placing;

namespace Buoy.Service.Verdicts;

/// <summary>Lists the failbacks that wait only for a returned or recovered node to become ready.</summary>
public static class PendingFailbacks
{
    /// <summary>Returns one sentence for each node that will get floating IPs once it is ready.</summary>
    public static List<string> Of(PlacementFacts facts, ServiceModel model)
    {
        var waiting = model.Recovering.Where(node => model.Impairments.All(l => l.Node != node || l.IsMinor)).ToList();
        if (waiting.Count == 0)
        {
            return [];
        }

        var actions = Placement.Of(facts, new() { Ready = waiting }).Actions;
        return
        [
            .. from start in actions["start"]
               where waiting.Contains(start.Node)
               let ip = model.FloatingIps.GetValueOrDefault(start.Id)
               where ip is not null && (ip.IsCloned || actions["stop"].Any(stop => stop.Id == ip.Id))
               group ip.Address ?? ip.Id by start.Node into node
               select $"{node.Key} gets {Finding.And(node)} after its checks, notify scripts and delay",
        ];
    }
}
