using System.Net;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Reports problems on a machine that keep its node from serving, now or after the next boot.</summary>
public static class MachineFindings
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

    /// <summary>
    /// Reports a stopped systemd unit that was given to <c>buoy init --service</c>. The user's own check can pass even
    /// though the unit does not run.
    /// </summary>
    public static IEnumerable<Finding> StoppedServices(ClusterOverview o, string node)
    {
        // The built-in balancer may have replaced the unit, and a failed check has a finding of its own.
        bool isExplained = o.Balancers.Count > 0 || o.Model.Impairments.Any(l => l.Node == node && l.Check is not null);
        var machine = o.Facts.Membership.Evidence?.FirstOrDefault(e => e.Node == node)?.Machine;
        if (isExplained || machine?.StoppedServices is not { } units || !ShouldRunService(o, node))
        {
            return [];
        }

        var impact = ImpactOfStoppedUnit(o, node);
        return units.Select(unit =>
        {
            string title = $"The unit {unit} does not run on {node}";
            string advice = $"On {node}: {Systemctl(machine, "start", unit)}. If it is no longer your service, "
                + "remove it from /etc/systemd/system/buoy.service.d/own-service.conf";
            if (impact == Impact.Outage)
            {
                return Outage(Reason.UnitStopped, title, "", advice);
            }

            string text = PassesServiceCheck(o, node) && o.ActiveNames.Contains(node)
                ? "A check passes all the same, so the service may run outside its unit." : "";
            return Warning(Reason.UnitStopped, title, text, advice) with { Impact = impact };
        });
    }

    /// <summary>
    /// Whether the user's service is expected to run on a node. Without a check that has <c>service-of</c>, a notify
    /// script or a resource may start the service on a passive node only at failover.
    /// </summary>
    public static bool ShouldRunService(ClusterOverview o, string node)
    {
        if (o.ActiveNames.Contains(node))
        {
            return true;
        }

        bool isAvailable = o.View.Nodes.Any(n => n.Name == node && n.Absence is null);
        bool mayStartLater = o.Model.Resources.Primitives.Any(static p =>
            p is { IsFloatingIp: false, IsCheck: false, IsDisabled: false, Class: not "stonith" });
        return isAvailable && (o.Model.Checks.Any(static c => c.IsMarked) || !mayStartLater);
    }

    private static Impact ImpactOfStoppedUnit(ClusterOverview o, string node)
    {
        if (!o.ActiveNames.Contains(node) || o.Probes.Pass)
        {
            return Impact.None;
        }

        // A check may have restarted the service without its unit. With several active nodes, the unit may belong to
        // another node's floating IP.
        if (PassesServiceCheck(o, node) || o.ActiveNames.Count > 1)
        {
            return Impact.Doubt;
        }

        return Impact.Outage;
    }

    private static bool PassesServiceCheck(ClusterOverview o, string node) => o.Model.Checks.Any(check =>
        check is { Kind: not CheckKind.Preference, Resource.IsDisabled: false, Addresses.Count: > 0 }
        && check.Results.GetValueOrDefault(node));

    /// <summary>systemd neither starts nor enables a masked unit.</summary>
    private static string Systemctl(MachineDiagnostics machine, string verb, string unit)
    {
        string command = $"systemctl {verb} {unit}";
        bool isMasked = machine.MaskedUnits?.Any(masked => masked == unit || masked == $"{unit}.service") == true;
        return isMasked ? $"systemctl unmask {unit} && {command}" : command;
    }

    private static IEnumerable<Finding> OfNode(ClusterOverview o, string node, MachineDiagnostics machine)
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
        IEnumerable<string> disabledUnits = machine.IsUnitDisabled ? services.Prepend("buoy") : services;
        foreach (string unit in disabledUnits)
        {
            yield return Warning(Reason.UnitDisabled, $"The unit {unit} is not enabled on {node}",
                "It would not start after a reboot.", $"On {node}: {Systemctl(machine, "enable", unit)}");
        }

        var floating = o.Model.FloatingIps.Values.Where(static ip => IPAddress.IsValid(ip.Address))
            .Select(static ip => IPAddress.Parse(ip.Address!));
        if (machine.Keepalived?.Addresses.Select(IPAddress.Parse).Intersect(floating).FirstOrDefault() is { } address)
        {
            string advice = $"On {node}: systemctl disable --now keepalived";
            if (machine.Keepalived.Runs)
            {
                yield return Doubt(
                    Reason.Keepalived, $"keepalived runs on {node}, and claims {address} too", "", advice)
                    with { IsCause = true };
            }
            else
            {
                yield return Warning(Reason.Keepalived, $"keepalived is enabled on {node}",
                    $"After a reboot it would claim {address} too.", advice);
            }
        }
    }

    private static IEnumerable<Finding> DifferentKeys(List<(string Node, MachineDiagnostics Machine)> machines)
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
