using Buoy.Cib;

namespace Buoy.Service.Verdicts;

/// <summary>The exit codes of a Nagios plugin.</summary>
public enum ServiceState
{
    Ok,
    Warning,
    Critical,
    Unknown,
}

/// <summary>
/// Decides whether clients are served and whether a failover would work. The status, metrics, console, drill and check
/// only print this result. verdict.md, "Claims", says what evidence each claim needs.
/// </summary>
public sealed class Verdict
{
    private readonly ClusterOverview _o;

    /// <param name="rows">The statistics of this node's balancer, or none if the caller has not asked it.</param>
    public Verdict(ClusterOverview overview, IReadOnlyList<ServerRow> rows)
    {
        _o = overview;
        bool needsRows = !_o.Clients.AreCounted && _o.ActiveNames.Contains(_o.Facts.Membership.NodeName);
        var found = new ServerFindings(_o, rows).Complete(Collect(needsRows ? rows : []));
        found = new PlannedWork(_o, rows).Explain(found);
        found = new RevisionFindings(_o).WithWayBack(found);
        Served = AreClientsServed(found);
        FailoverReady = Readiness(found);
        State = StateOf(found);
        bool putsCausesFirst = Served != true || _o.View.Nodes.Any(static n => !n.Online);
        Problems = [.. found.OrderByDescending(f => f.IsCause && putsCausesFirst).ThenByDescending(f => f.Health)];
    }

    public ServiceState State { get; }

    /// <summary>True or false if there is evidence. Null if evidence is missing but no failure was seen.</summary>
    public bool? Served { get; }

    /// <inheritdoc cref="Served"/>
    public bool? FailoverReady { get; }

    /// <summary>
    /// The problems, most severe first. During an outage or while a node is offline, the causes precede all others.
    /// </summary>
    public IReadOnlyList<Finding> Problems { get; }

    /// <summary>Why nothing is known about real clients, or null if their traffic has been measured.</summary>
    public string? Unmeasured
    {
        get
        {
            if (_o.Clients.Unmeasured is { } why && IsUnwatched)
            {
                return $"{why}, and no check watches the service, so Buoy cannot know whether it responds";
            }

            return _o.Clients.Unmeasured;
        }
    }

    /// <summary>The first line of the status, without the leading state such as "OK".</summary>
    public string Headline
    {
        get
        {
            // A node that is cut off cannot distinguish that from a failure of the others, so it still raises the
            // alarm.
            string absent = Finding.And(_o.View.Nodes.Where(static n => !n.Online).Select(static n => n.Name));
            bool hasClients = _o.ActiveNames.Count > 0 && _o.Clients.AreServed && !_o.ActiveImpairments.Any();
            bool mayBeCutOff = absent != "" && !hasClients && (Served == false || !_o.Facts.Membership.Quorate);
            if (!HasAddresses)
            {
                return "no floating IP is configured";
            }

            return ServiceClaim(mayBeCutOff)
                + CheckFindings.Undeclared(_o) + (mayBeCutOff ? $"; unknown here: whether they reach {absent}" : "")
                + MainCause();
        }
    }

    private bool IsUnwatched => !_o.Probes.All.Any() && _o.Model.Resources.Primitives.All(WatchesNothing);

    private bool HasAddresses => _o.Resources.Any(ClusterOverview.IsAddress);

    /// <summary>
    /// Whether a node could take over. A node that is banned on purpose still counts, as long as another one would take
    /// over.
    /// </summary>
    public bool CanTakeOver(NodeView node)
    {
        bool isAvailable = node is { Online: true, Standby: false, Maintenance: false, Pending: false }
            && !_o.View.Status.MaintenanceMode;
        bool isImpaired = _o.Model.Impairments.Any(l => l.Node == node.Name && l.PreventsTakeover)
            || _o.Model.FailCounts.Any(f => f.Node == node.Name && double.IsPositiveInfinity(f.Count));
        bool leavesNodeAlone = _o.Forecasts.Any(f => f.Key != node.Name && f.Value.Forecast == Forecast.Impossible);
        return isAvailable && !isImpaired && !leavesNodeAlone;
    }

    /// <summary>
    /// Whether a resource says nothing about the service. That includes a stopped check, which keeps its last result.
    /// </summary>
    private static bool WatchesNothing(CibPrimitive p) =>
        p.IsFloatingIp || p.Type == "Notify" || p is { IsCheck: true, IsDisabled: true };

    private List<Finding> Collect(IReadOnlyList<ServerRow> rows)
    {
        var resources = new ResourceFindings(_o);
        List<Finding> main =
        [
            .. _o.Addresses.Where(static a => a.Health > Health.Good).Select(static a =>
                a with { Title = "", Text = char.IsLower(a.Text[0]) ? $"{a.Title} {a.Text}" : a.Text }),
            .. _o.Clients.Problems.Where(static p => p.Impact == Impact.Outage),
            .. resources.Outages(rows),
            .. _o.Takeover.Where(static t => t.Health > Health.Good),
        ];
        List<Finding> further =
        [
            .. MachineFindings.Of(_o),
            .. RingFindings.Of(_o.Facts, _o.View),
            .. resources.Problems(),
            .. new BalancerFindings(_o).Problems(),
            .. SharingFindings.Of(_o.Facts, _o.View),
            .. SlowTakeovers.Of(_o),
            .. _o.Clients.Problems,
            .. FaultFindings.Problems(_o.Facts, _o.Now),
            .. new AddressFindings(_o).Problems(),
            .. CheckFindings.Of(_o),
            .. CertificateFindings.Of(_o),
            .. _o.Probes.Problems,
            .. new RevisionFindings(_o).Problems,
            .. AlertFindings.Of(_o.Facts.Membership.Alerts),
            .. ClockFindings.Of(_o.Facts.Membership.Clocks),
        ];
        if (!HasAddresses)
        {
            further.Add(Finding.Warning(Reason.NoAddress, "The cluster has no IPaddr2 resource", "",
                "crm configure primitive address IPaddr2 params ip=ADDRESS"));
        }

        string said = string.Join('\n', main.Select(static f => f.Sentence));
        return [.. main.Union(further.Where(f => !said.Contains(f.Sentence, StringComparison.Ordinal)))];
    }

    private bool? AreClientsServed(List<Finding> found)
    {
        if (_o.ActiveNames.Count == 0)
        {
            return false;
        }

        return found.Select(static f => f.Impact).DefaultIfEmpty().Max() switch
        {
            Impact.Outage => false,
            Impact.Doubt => null,
            _ => true,
        };
    }

    private ServiceState StateOf(List<Finding> found)
    {
        if ((HasAddresses && Served == false) || found.Exists(static f => f.Health == Health.Critical))
        {
            return ServiceState.Critical;
        }

        return found.Count > 0 ? ServiceState.Warning : ServiceState.Ok;
    }

    private bool? Readiness(List<Finding> found)
    {
        if (_o.ActiveNames.Count == 0 || found.Exists(static f => f.Reason == Reason.NoFailover))
        {
            return false;
        }

        if (found.Exists(static f => f is { DeniesFailover: true, Impact: Impact.Outage }))
        {
            return false;
        }

        // A failing probe does not show whether the fault would move with the floating IP.
        bool lacksEvidence = AreStandbysImpaired()
            || found.Exists(static f => f.DeniesFailover || f.Reason is Reason.ProbeFails or Reason.ProbeUnusable)
            || _o.Takeover.Any(static t => t.Forecast is Forecast.Unproved or Forecast.FollowsRole);
        return lacksEvidence ? null : true;
    }

    /// <summary>
    /// Returns the cause for the headline. It comes last there, because scripts parse the text before it.
    /// </summary>
    private string MainCause()
    {
        bool ExplainsService(Finding f) => Served != true && (f.IsCause || f.Impact > Impact.None);
        if (Problems.MaxBy(f => (f.Health, ExplainsService(f))) is not { } cause)
        {
            return "";
        }

        // A forecast's title would only repeat the headline. Nagios treats text after a "|" as performance data.
        bool isInText = cause.Text != "" && (cause.Title == "" || _o.Takeover.Contains(cause));
        string text = isInText ? cause.Text.Split(". ")[0].TrimEnd('.') : cause.Title;
        return $"; cause: {Finding.Plain(text).Replace('|', '/')}";
    }

    private string ServiceClaim(bool mayBeCutOff)
    {
        if (_o.ActiveNames.Count == 0)
        {
            return "clients are not served";
        }

        if (Served == false)
        {
            return $"some or all clients are not served; active: {Finding.And(_o.ActiveNames)}";
        }

        if (Served is null || _o.ActiveImpairments.Any() || (mayBeCutOff && _o.Clients.Problems.Any()))
        {
            return $"some clients may not be served; active: {Finding.And(_o.ActiveNames)}";
        }

        // With a shared floating IP, an active node may still not serve: it may have only a return address, or no BGP
        // session.
        var serving = _o.ActiveNames.Where(name => _o.Shared.Count == 0
            || _o.Active.Any(n => n.Name == name && n.Serves)).ToList();
        string nodes = Finding.And(serving.Count > 0 ? serving : _o.ActiveNames);
        string claim = $"clients are served by {nodes}, {FailoverClaim()}";
        if (!_o.Probes.Pass && Unmeasured is { } why)
        {
            return $"{claim} (not checked: {why})";
        }

        return claim;
    }

    private string FailoverClaim() => FailoverReady switch
    {
        false => "but a failover would not work now",
        _ when (_o.Files?.Health == Health.Warning && !_o.HasOnlyDrafts) || AreStandbysImpaired() =>
            "but a failover would change the service",
        null when _o.Takeover.All(static t => t.Health <= Health.Good) => "and the floating IP follows the primary",
        null => "but a failover is in doubt",
        _ => "and a failover would work",
    };

    /// <summary>Whether every passive node has an impairment that some other node does not have.</summary>
    private bool AreStandbysImpaired()
    {
        var standbys = _o.View.Nodes.Where(n => n.Online && !_o.ActiveNames.Contains(n.Name)).ToList();
        bool backEachOther = _o.Active.Count(static n => n.Serves) > 1;
        return !backEachOther && standbys.Count > 0
            && standbys.TrueForAll(
                n => _o.Model.Impairments.Any(l => l.Node == n.Name && !l.IsMinor && l.Fitter.Count > 0));
    }
}
