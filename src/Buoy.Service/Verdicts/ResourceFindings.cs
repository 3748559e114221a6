using System.Xml.Linq;
using Buoy.Cib;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Reports resources that are stopped or have failed, and the nodes' impairments for them.</summary>
internal sealed class ResourceFindings(ClusterOverview o)
{
    /// <summary>Reports why a node that has the floating IP does not serve clients.</summary>
    /// <param name="rows">The statistics of a balancer that does not count its clients.</param>
    public IEnumerable<Finding> Outages(IReadOnlyList<ServerRow> rows)
    {
        // Served clients outweigh a failed check. The check of the servers is the exception, because the balancer
        // itself acts on it.
        var impairments = o.ActiveImpairments.Where(l => l.Kind == "servers" || !o.Clients.AreServed).ToList();
        return
        [
            .. o.Instances.Where(r => IsDown(r.Key)).Select(StoppedService).OfType<Finding>(),
            .. from impairment in impairments
               let passesNowhere = impairment is { Check: not null, Fitter.Count: 0 }
               let outage = Outage(ReasonOf(impairment), ImpairmentText.Title(impairment))
                   with { Quote = impairment.Reason, DeniesFailover = passesNowhere }
               select impairment.Kind == "servers" ? outage.BlamingServers() with { LacksServers = true }
                   : outage with { Advice = MoveAdvice(impairment) + ImpairmentText.Advice(impairment) },
            .. from row in impairments.Count == 0 ? rows : []
               where row.Name == "BACKEND" && row.State.StartsWith("DOWN", StringComparison.Ordinal)
               select Outage(Reason.BackendDown, $"Backend {row.Proxy} has no server up").BlamingServersOf(row.Proxy),
        ];
    }

    public IEnumerable<Finding> Problems() =>
    [
        .. from r in o.View.Resources.Where(static r => r.Kind is "primitive" or "group")
               .SelectMany(static r => r.Primitives())
           where r is { On.Count: 0, Disabled: false } && !ClusterOverview.IsAddress(r)
           let health = FencingForecast.IsDevice(r) ? Health.Warning : Health.Critical
           select Stopped(r.Id) with { Impact = Impact.None, Health = health },
        .. from f in o.View.Failures
           select Warning(Reason.ResourceFailed, $"{f.Resource} failed on {f.Node}",
               $"Its {f.Task} failed {ClusterOverview.Span(o.Now - f.LastChange)} ago.",
               $"Once the cause is gone: crm resource cleanup {f.Resource}") with { Quote = f.ExitReason },
        .. from l in o.Model.ForeignListeners
           select Warning(Reason.ForeignListener, $"{l.Resource} shares its ports on {l.Node}", "",
               ForeignListener.Advice) with { Quote = l.Text },
        .. from same in ImpairmentText.Grouped(o.Model)
           let impairment = same.First
           where o.Takeover.All(t => t.Quote != impairment.Reason) && !PlannedWork.Excuses(o, impairment)
           let isStart = impairment.Kind == NodeImpairment.Start
           let title = isStart ? $"{impairment.Node} could not start {impairment.Resource} now" : same.Title
           select Warning(ReasonOf(impairment), title, "", AdviceFor(impairment)) with
           {
               Quote = impairment.Reason, IsCause = isStart && IsDown(impairment.Resource),
               LacksServers = impairment.Kind == "servers",
           },
    ];

    private static Reason ReasonOf(NodeImpairment impairment) =>
        impairment.Check is null ? Reason.NodeImpaired : Reason.CheckFails;

    private static Finding Stopped(string id) =>
        Outage(Reason.ResourceStopped, $"{id} is stopped", $"For the reason: buoy explain {id}");

    private string AdviceFor(NodeImpairment impairment)
    {
        if (o.ActiveNames.Contains(impairment.Node))
        {
            return ImpairmentText.Advice(impairment);
        }

        return ImpairmentText.StandbyAdvice(impairment, o.Model);
    }

    private bool IsDown(string id) => o.Instances[id].All(static r => r.On.Count == 0 || r.Failed);

    /// <summary>Reports a resource that is down. Returns null if no running floating IP depends on it.</summary>
    private Finding? StoppedService(IGrouping<string, ResourceView> instances)
    {
        string id = instances.Key;
        bool isDisabled = instances.First().Disabled;
        var outage = !isDisabled ? Stopped(id)
            : Outage(Reason.ResourceStopped, $"{id} has target-role=Stopped", "", $"crm resource start {id}")
                with { IsCause = true };
        var tied = o.Model.FloatingIps.Values
            .Where(ip => o.Owners.Contains(ip.Id) && ip.Service.Any(s => s.Id == id)).ToList();
        var together = tied.FindAll(ip => ip.Together.Contains(id));
        if (o.IsBalancer(id) || together.Exists(HasNoService))
        {
            return outage with { DeniesFailover = true };
        }

        if (isDisabled && tied.TrueForAll(ip => IsHelperOf(ip, id)))
        {
            return null;
        }

        // If other resources still run, this may be a minor member of the group. Only real clients can show whether it
        // matters.
        bool matters = together.Count > 0 || tied.Exists(ip => !isDisabled || HasNoService(ip));
        bool isInDoubt = matters && !tied.TrueForAll(ip => o.Clients.AreServedAt(ip.Id));
        if (!matters)
        {
            return null;
        }

        return outage with
        {
            Health = isDisabled ? Health.Warning : Health.Critical,
            Impact = isInDoubt ? Impact.Doubt : Impact.None, DeniesFailover = isInDoubt,
        };
    }

    /// <summary>
    /// Whether a running balancer serves the floating IP, and the resource is outside that floating IP's group.
    /// </summary>
    private bool IsHelperOf(FloatingIp ip, string id) => ip.Service.Any(s => s.IsBalancer && !IsDown(s.Id))
        && !ip.Resource.Element.Ancestors("group").Elements().Any(member => member.Id == id);

    private bool HasNoService(FloatingIp ip) => ip.Service.All(s => IsDown(s.Id))
        && !o.Model.Checks.Any(c => c.Kind != CheckKind.Preference && c.Addresses.Contains(ip.Id));

    /// <summary>
    /// Returns advice if a manual move keeps the floating IP on the impaired node. Without <c>service-of</c>, no
    /// check's weight outweighs such a move.
    /// </summary>
    private string? MoveAdvice(NodeImpairment impairment) => (
        from move in o.Model.Locations
        where impairment.IsPresumed && move.Id == $"cli-prefer-{move.Resource}" && move.Node == impairment.Node
            && o.Model.Resources.Find(impairment.Resource)?.IsWithin(move.Resource) == true
        select $"A move by hand keeps the floating IP there; crm resource clear {move.Resource} ends that. ")
        .FirstOrDefault();
}
