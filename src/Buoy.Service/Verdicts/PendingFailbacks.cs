using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Service.Verdicts;

/// <summary>The moves that only wait for a node that has returned or recovered.</summary>
public static class PendingFailbacks
{
    /// <summary>One sentence for each such node.</summary>
    public static List<string> Of(CibDocument cib, ServiceModel model, NodeReaders readers, DateTimeOffset now)
    {
        var waiting = cib.Nodes().Select(static n => n.Uname).Where(model.IsRecovering)
            .Where(node => model.Lacks.All(l => l.Node != node || l.IsMinor)).ToList();
        if (waiting.Count == 0)
        {
            return [];
        }

        // The scheduler alone knows nothing of that wait, so it plans what will happen afterwards.
        var actions = Scheduler.Scheduler.Compute(cib.Root, now, readers.Patterns).Synapses
            .Select(static s => s.Action).Where(static a => a.Kind == ActionKind.Resource).ToLookup(static a => a.Task);
        return
        [
            .. from action in actions["start"]
               where waiting.Contains(action.Node!)
               let ip = model.FloatingIps.GetValueOrDefault(action.Resource!.Id.Split(':')[0])
               where ip is not null && (ip.IsCloned || actions["stop"].Any(stop => stop.Resource!.Id == ip.Id))
               group ip.Address ?? ip.Id by action.Node into node
               select $"{node.Key} gets {Finding.And(node)} after its checks, notify scripts and delay",
        ];
    }
}
