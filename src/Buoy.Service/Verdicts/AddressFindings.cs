using Buoy.Cib;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Which node has each floating IP, and whether clients can find it there.</summary>
internal sealed class AddressFindings(ClusterOverview o)
{
    private const string IfIntended = "If that is intended, give it a location constraint. If not: ";

    /// <summary>The floating IPs that run, and that nothing ties to a service or a node.</summary>
    private IEnumerable<ResourceView> Unconstrained => o.View.Resources
        .Where(r => r.On.Count > 0 && o.Model.FloatingIps.GetValueOrDefault(r.Id) is { IsUnconstrained: true });

    /// <summary>One finding for each floating IP.</summary>
    public IEnumerable<Finding> Owners()
    {
        var addresses = o.Resources.Where(ClusterOverview.IsAddress).ToLookup(r => o.Shared.Contains(r.Name));
        return addresses[false].Select(Owner).Concat(addresses[true].GroupBy(static r => r.Name).Select(SharedOwners))
            .DefaultIfEmpty(new(Health.Neutral, "None", "No IPaddr2 resource is configured."));
    }

    public IEnumerable<Finding> Problems() => [.. Unannounced(), .. Strays(), .. Unchecked()];

    /// <summary>A clone's stopped instance is no outage while another instance has the address.</summary>
    private Finding SharedOwners(IGrouping<string, ResourceView> instances)
    {
        List<string> nodes = [.. instances.SelectMany(static r => r.On).Where(static at => at.Node.Online)
            .Select(static at => at.Node.Name).Order(StringComparer.Ordinal)];
        if (nodes.Count == 0)
        {
            return Owner(instances.First());
        }

        return new(Health.Good, And(nodes), $"{(nodes.Count == 1 ? "holds" : "hold")} {o.AddressOf(instances.Key)}");
    }

    private Finding Owner(ResourceView r)
    {
        string address = o.AddressOf(r.Id);
        string nodes = And(r.On.Select(static at => at.Node.Name));
        string explain = $"For the reason: buoy explain {r.Id}";
        return r.On switch
        {
            _ when o.Unconfirmed(r) is { } serving => new(Health.Good, serving, $"holds {address}"),
            [{ Node.Online: false }] =>
                Outage(Reason.AddressDown, "Unknown", $"{address} was on {nodes}, which is lost."),
            [_] when r.Failed => Outage(Reason.AddressDown, "Failed", $"{address} has failed on {nodes}."),
            [_] => new(Health.Good, nodes, $"holds {address}"),
            [_, ..] => Outage(Reason.SplitBrain, nodes, $"hold {address} at the same time.", explain),
            _ when o.Facts.Drains.FirstOrDefault(d => d.Resource == r.Id && d.Answers) is { } former =>
                Warning(Reason.AddressDown, former.Node, $"still answers for {address}: no successor is ready.",
                    explain),
            _ when r.Disabled => Doubt(
                Reason.AddressDown, "Stopped", $"{address} has target-role=Stopped.", $"crm resource start {r.Name}")
                with { Impact = o.Clients.AreServed ? Impact.None : Impact.Doubt },
            _ => Outage(Reason.AddressDown, "No node", $"holds {address}. {explain}", Pause() ?? FailingChecks()),
        };
    }

    /// <summary>
    /// Returns the command that ends maintenance or standby if that keeps resources from starting anywhere, or else
    /// null.
    /// </summary>
    private string? Pause()
    {
        if (o.View.Status.MaintenanceMode)
        {
            return TakeoverForecast.EndMaintenance;
        }

        if (o.View.Nodes.Where(static n => n.Online).ToList() is [var first, ..] online
            && online.TrueForAll(static n => n.Standby || n.Maintenance))
        {
            return o.Facts.BringBack(first);
        }

        return null;
    }

    private string? FailingChecks() => o.Model.FailedChecks.GroupBy(static c => c.Check, static c => c.Node)
        .Select(static g => $"The check {g.Key} fails on {And(g)}. {CheckFindings.Advice(g.Key)}").FirstOrDefault();

    /// <summary>
    /// Reports floating IPs that no node announces. Clients may still arrive through a static route, or through a cloud
    /// provider's earlier setting.
    /// </summary>
    private IEnumerable<Finding> Unannounced()
    {
        var obstacles = o.Model.Impairments.Where(static l => l.Kind == NodeImpairment.Start)
            .ToLookup(static l => ResourceIds.WithoutInstance(l.Resource));
        foreach (var ip in o.Model.FloatingIps.Values.Where(ip => !o.Model.IsReturnAddress(ip)))
        {
            var impairments = obstacles[ip.Id].Where(l => o.Owners[ip.Id].Contains(l.Node)).ToList();
            bool isAnnounced = o.Owners[ip.Id].Except(impairments.Select(static l => l.Node)).Any();
            if (impairments.Count == 0 || isAnnounced)
            {
                continue;
            }

            bool isUnknown = impairments.Exists(static l => l.IsUnconfirmed);
            string title = $"No node announces {ip.Address}";
            string advice = ImpairmentText.Advice(impairments[0]);
            bool isOutage = ip.IsRouted && !isUnknown && !o.Clients.AreServedAt(ip.Id);
            var finding = isOutage
                ? Outage(Reason.NotAnnounced, title, "", advice)
                : Doubt(Reason.NotAnnounced, title, "", advice);
            if (ip.IsRouted || !o.Clients.AreServedAt(ip.Id))
            {
                yield return finding with { Quote = impairments[0].Reason, IsCause = true };
            }
        }
    }

    private IEnumerable<Finding> Strays()
    {
        var balancers = o.Resources.Where(r => r.On.Count > 0 && o.IsBalancer(r.Name)).ToList();
        return from r in balancers.Count > 0 ? Unconstrained : []
               where r.On is [{ Node.Online: true }]
               let node = r.On[0].Node.Name
               where !balancers.Exists(b => b.On.Any(at => at.Node.Name == node))
               let balancer = o.View.Resources.First(top => top.Primitives().Contains(balancers[0])).Id
               select Doubt(Reason.StrayAddress, $"{o.AddressOf(r.Id)} is on {node}, where no balancer runs", "",
                   $"{IfIntended}crm configure colocation {r.Id}-with-haproxy inf: {r.Id} {balancer}");
    }

    /// <summary>
    /// Reports floating IPs that have no constraint and so follow no check, in a cluster that runs the user's own
    /// service. Only checks with <c>service-of</c> count, so that an upgrade does not turn a healthy cluster's status
    /// into a warning.
    /// </summary>
    private IEnumerable<Finding> Unchecked()
    {
        var watched = o.Model.Checks.Where(static c => c.IsMarked).SelectMany(static c => c.Addresses).ToList();
        return from r in watched.Count > 0 ? Unconstrained : []
               where !watched.Contains(r.Id)
               select Warning(Reason.CheckMissing, $"No check watches the service of {o.AddressOf(r.Id)}", "",
                   $"{IfIntended}crm configure colocation {r.Id}-with-{watched[0]} inf: {r.Id} {watched[0]}");
    }
}
