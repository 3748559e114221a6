using System.Net;
using Buoy.Cib;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>What the nodes report of the built-in balancer's processes and listeners.</summary>
internal sealed class BalancerFindings(ClusterOverview o)
{
    /// <summary>The addresses that some resource brings to a node, such as a floating IP or a cloud's agent.</summary>
    private ILookup<IPAddress, CibPrimitive> Managed => field ??= (
        from resource in o.Model.Resources.Primitives
        from parameter in resource.Parameters.SelectMany(static values => values)
        where IPAddress.IsValid(parameter.Value)
        select (Address: IPAddress.Parse(parameter.Value), resource))
        .ToLookup(static a => a.Address, static a => a.resource);

    public IEnumerable<Finding> Problems() =>
    [
        .. DeadProcesses(), .. MissingListeners(), .. MissingAddresses(), .. FailedStandbys(), .. Pauses(),
        .. Mistakes(), .. UnresolvedNames(), .. ChangedVariables(),
    ];

    /// <summary>
    /// Returns why a balancer would not serve on a node that takes over, or null if no reason is known.
    /// </summary>
    public string? Obstacle(string node, string resource)
    {
        var there = o.Balancers.FirstOrDefault(b => b.Balancer.Resource == resource && b.Node == node).Balancer;
        if (there is { Closed: [var closed, ..], Mistakes: [var place, ..] })
        {
            return $"{closed} rejects all its traffic there, because of an error at {place}";
        }

        if (there is not { Listens: false })
        {
            return null;
        }

        return StandbyError(there);
    }

    /// <summary>
    /// Whether a bind error is normal on a passive node: its balancer cannot bind an address that a third-party agent
    /// adds only at failover.
    /// </summary>
    public bool IsExpected(string error) => Managed.Where(static a => !a.Any(static r => r.IsBuiltInFloatingIp))
        .Any(a => PeerTexts.IsBindErrorOf(error, $"{a.Key}"));

    private static bool Covers(IPAddress bound, IPAddress address) => bound.Equals(address)
        || bound.Equals(IPAddress.IPv6Any) || (bound.Equals(IPAddress.Any) && !$"{address}".Contains(':'));

    private string? StandbyError(BalancerDiagnostics balancer)
    {
        if (balancer.StandbyError is { } error && !IsExpected(error))
        {
            return error;
        }

        return null;
    }

    private IEnumerable<BindDiagnostics> Missing(BalancerDiagnostics balancer) =>
        (balancer.Binds ?? []).Where(b => b.IsMissing && !Managed.Contains(IPAddress.Parse(b.Address)));

    /// <summary>No monitor runs in maintenance, so the CIB keeps showing a dead balancer as started.</summary>
    private IEnumerable<Finding> DeadProcesses() =>
        from b in o.Balancers
        where !b.Balancer.Listens && o.ActiveNames.Contains(b.Node) && !o.Clients.AreServed
        where o.Instances[b.Balancer.Resource].Any(r => !r.Managed && r.On.Any(at => at.Node.Name == b.Node))
        select Doubt(Reason.NoListener, $"{b.Balancer.Resource} has no process on {b.Node}",
            "The cluster does not restart a resource that is unmanaged or in maintenance.",
            o.View.Status.MaintenanceMode ? TakeoverForecast.EndMaintenance : null);

    /// <summary>
    /// Reports a balancer that listens on none of its floating IPs. A single floating IP without a listener is not
    /// reported, because it may be a gateway address.
    /// </summary>
    private IEnumerable<Finding> MissingListeners() =>
        from b in o.Balancers
        where b.Balancer.Binds is not null
        let tied = o.Model.FloatingIps.Values.Where(ip => IPAddress.IsValid(ip.Address)
            && ip.Service.Any(s => s.Id == b.Balancer.Resource)).ToList()
        where tied.Exists(ip => o.Owners[ip.Id].Contains(b.Node))
        let bound = b.Balancer.Binds!.Select(static bind => IPAddress.Parse(bind.Address)).ToList()
        where !tied.Exists(ip => ip.Service.Count > 1 || bound.Exists(a => Covers(a, IPAddress.Parse(ip.Address!))))
        let file = ServiceModel.FilesOf(o.Model.Resources.Find(b.Balancer.Resource)!)[0]
        select Doubt(Reason.NoListener, $"{b.Balancer.Resource} has no bind line for {tied[0].Address}", "",
            $"Add one to {file}. Then: buoy apply") with { IsCause = true, DeniesFailover = true };

    private IEnumerable<Finding> MissingAddresses() =>
        from b in o.Balancers
        from bind in Missing(b.Balancer)
        group b.Node by (b.Balancer.Resource, bind.Place, bind.Address) into nodes
        select Warning(Reason.BindFails, $"{nodes.Key.Resource} binds an address that gets no clients on {And(nodes)}",
            $"{nodes.Key.Place} binds {nodes.Key.Address}, which is neither a floating IP nor an address there.",
            "Correct or remove that bind line. Then: buoy apply");

    private IEnumerable<Finding> UnresolvedNames() =>
        from b in o.Balancers
        where b.Balancer.Unresolved is [_, ..]
        group b.Node by string.Join(", ", b.Balancer.Unresolved!) into nodes
        select Warning(Reason.NameUnresolved, $"The balancer on {And(nodes)} cannot resolve {nodes.Key}",
            "A server's name is looked up again until it has an address, and any other at the next reload.",
            "Repair DNS, or remove the name from the configuration. Then: buoy reload");

    /// <summary>No revision has the variables, so each new process reads them from its node's disk.</summary>
    private IEnumerable<Finding> ChangedVariables() =>
        from b in o.Balancers
        from name in b.Balancer.ChangedVariables ?? []
        group name by b.Node into names
        select Warning(Reason.NotReplicated, $"${string.Join(", $", names.Distinct())} has changed on {names.Key}",
            "Its balancer runs with the previous value. The next reload, restart or reboot loads the new one.",
            $"Take the edit of /etc/default/haproxy or the unit back, or load it. On {names.Key}: buoy reload");

    private IEnumerable<Finding> FailedStandbys() =>
        from b in o.Balancers
        let error = StandbyError(b.Balancer)
        where error is not null && o.Takeover.All(t => t.Quote != error)
        where !o.Model.Impairments.Any(
            l => l.Node == b.Node && l.Kind == NodeImpairment.Start && l.Resource == b.Balancer.Resource)
        select Warning(Reason.StandbyFails, $"{b.Balancer.Resource} does not start on {b.Node} with its files", "",
            TakeoverForecast.CorrectFiles) with { Quote = error };

    private IEnumerable<Finding> Mistakes() =>
        from b in o.Balancers
        where b.Balancer.Mistakes is [_, ..]
        group b by string.Join(", ", b.Balancer.Mistakes!) into same
        select OfMistakes(same.Key, [.. same]);

    private Finding OfMistakes(string places, List<(string Node, BalancerDiagnostics Balancer)> balancers)
    {
        const string Advice = "buoy check names the error. Correct it. Then: buoy apply";
        string nodes = And(balancers.Select(static b => b.Node));
        string closed = And(balancers.SelectMany(static b => b.Balancer.Closed ?? []));
        if (closed.Length == 0)
        {
            return Warning(Reason.ConfigurationError, $"The balancer on {nodes} runs with an error at {places}",
                "A reload refuses these files.", Advice);
        }

        string title = $"The balancer on {nodes} rejects all traffic of {closed}";
        string text = $"It has started with an error at {places}.";
        if (balancers.Exists(b => o.ActiveNames.Contains(b.Node)))
        {
            return Outage(Reason.ConfigurationError, title, text, Advice) with { IsCause = true };
        }

        return Warning(Reason.ConfigurationError, title, text, Advice);
    }

    private IEnumerable<Finding> Pauses() =>
        from frontend in o.Balancers.Where(b => o.ActiveNames.Contains(b.Node))
            .SelectMany(static b => b.Balancer.Paused ?? []).Distinct()
        select Doubt(Reason.FrontendPaused, $"Frontend {frontend} is paused", "It accepts no clients.",
            "On the runtime API, enable it or raise its maxconn from 0. This also ends the pause: buoy reload")
            with { IsCause = true, Impact = o.Clients.AreServed ? Impact.None : Impact.Doubt };
}
