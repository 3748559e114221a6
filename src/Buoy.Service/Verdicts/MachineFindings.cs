using System.Net;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>What on a machine keeps its node from serving, now or after its next boot.</summary>
internal static class MachineFindings
{
    public static IEnumerable<Finding> Of(ClusterOverview o)
    {
        var machines = (from e in o.Facts.Membership.Evidence ?? []
                        where e.Machine is not null
                        select (e.Node, Machine: e.Machine!)).ToList();
        return
        [
            .. machines.SelectMany(m => OfNode(o, m.Node, m.Machine)), .. DifferentKeys(machines),
            .. machines.SelectMany(m => StoppedServices(o, m.Node)),
        ];
    }

    /// <summary>The user's own check can pass although the unit of <c>buoy init --service</c> does not run.</summary>
    public static IEnumerable<Finding> StoppedServices(ClusterOverview o, string node)
    {
        // The built-in balancer may have replaced the unit, and a failed check has a finding of its own.
        bool isExplained = o.Balancers.Count > 0 || o.Model.Lacks.Any(l => l.Node == node && l.Check is not null);

        // Without a marked check, a notify script may stop the service on a standby.
        bool isActive = o.ActiveNames.Contains(node);
        bool shouldRun = isActive || (o.Model.Checks.Any(static c => c.IsMarked)
            && o.View.Nodes.Any(n => n.Name == node && n.Absence is null));
        if (isExplained || !shouldRun)
        {
            return [];
        }

        var units = o.Facts.Membership.Evidence?.FirstOrDefault(e => e.Node == node)?.Machine?.StoppedServices ?? [];
        return units.Select(unit => Stopped($"The unit {unit} does not run on {node}",
            $"On {node}: systemctl start {unit}. If it is no longer your service, remove it from "
                + "/etc/systemd/system/buoy.service.d/own-service.conf"));

        // With several active nodes, the unit may belong to another node's floating IP.
        Finding Stopped(string title, string advice) => (isActive, o.ActiveNames.Count) switch
        {
            (true, 1) => Outage(Reason.UnitStopped, title, "", advice),
            (true, _) => Doubt(Reason.UnitStopped, title, "", advice),
            _ => Warning(Reason.UnitStopped, title, "", advice),
        };
    }

    private static IEnumerable<Finding> OfNode(ClusterOverview o, string node, MachineEvidence machine)
    {
        if (machine.RingError is { } error)
        {
            yield return Warning(Reason.RingConfiguration, $"{node} cannot join the cluster with its present files", "",
                $"Correct that on {node} before its daemon starts again.")
                with { Quote = error, IsCause = true };
        }

        // A service that the built-in balancer has replaced is disabled on purpose.
        bool hasOwnService = o.Balancers.Count == 0 && o.Model.Checks.Any(static c => c.IsMarked);
        IEnumerable<string> services = hasOwnService ? machine.DisabledServices ?? [] : [];
        foreach (string unit in machine.IsUnitDisabled ? services.Prepend("buoy") : services)
        {
            yield return Warning(Reason.UnitDisabled, $"The unit {unit} is not enabled on {node}",
                "It would not start after a reboot.", $"On {node}: systemctl enable {unit}");
        }

        var floating = o.Model.FloatingIps.Values.Where(static ip => IPAddress.IsValid(ip.Address))
            .Select(static ip => IPAddress.Parse(ip.Address!));
        if (machine.Keepalived?.Addresses.Select(IPAddress.Parse).Intersect(floating).FirstOrDefault() is { } address)
        {
            string advice = $"On {node}: systemctl disable --now keepalived";
            yield return machine.Keepalived.Runs
                ? Doubt(Reason.Keepalived, $"keepalived runs on {node}, and claims {address} too", "", advice)
                    with { IsCause = true }
                : Warning(Reason.Keepalived, $"keepalived is enabled on {node}",
                    $"After a reboot it would claim {address} too.", advice);
        }
    }

    private static IEnumerable<Finding> DifferentKeys(List<(string Node, MachineEvidence Machine)> machines)
    {
        var known = machines.FindAll(static m => m.Machine.RingDigest is not null);
        if (known.DistinctBy(static m => m.Machine.RingDigest).Count() > 1)
        {
            string changed = And(known.Where(static m => m.Machine.HasRingChanged).Select(static m => m.Node));
            yield return Warning(Reason.RingConfiguration,
                "The nodes' files differ in the authkey, the cluster_name or the crypto settings",
                "After a restart they would not meet." + (changed == "" ? "" : $" They were changed on {changed}."),
                "Give all nodes the same authkey and corosync.conf.");
        }
    }
}
