using Buoy.Control;
using Buoy.Metrics.Traffic;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Turns the traffic counters of real clients into findings for the operator.</summary>
public sealed class ClientFindings(IReadOnlyList<TrafficReport> reports)
{
    public bool AreCounted => reports.Any(static r => r.Ports is not null);

    public bool AreServed => reports.Any(static r => r.IsServed);

    /// <summary>Why nothing is known about real clients, or null if their traffic has been measured.</summary>
    public string? Unmeasured
    {
        get
        {
            if (!AreCounted)
            {
                return "no balancer counts its clients";
            }

            if (Ports.All(static p => p.Counts.State <= PortState.Idle))
            {
                return "no new TCP response in the last 10 s";
            }

            return null;
        }
    }

    /// <summary>The counters of each port, the worst state first.</summary>
    public IEnumerable<(TrafficReport At, PortReport Counts)> Ports =>
        from at in reports
        from port in at.Ports ?? []
        orderby port.State descending
        select (at, port with { State = port.Shown });

    /// <summary>The summary that the console shows as a card.</summary>
    public Finding Card
    {
        get
        {
            if (Problems.FirstOrDefault(static p => p.Health == Health.Critical) is { } failing)
            {
                return new(Health.Critical, "Failing", failing.Title + ".");
            }

            if (Unmeasured is { } why)
            {
                return new(Health.Neutral, "Not checked", $"{char.ToUpperInvariant(why[0])}{why[1..]}.");
            }

            return new(Health.Good, "Served", "on port " + string.Join(", ", Ports.Select(static p => p.Counts)
                .Where(static p => p.State == PortState.Served).Select(static p => p.Port).Distinct()));
        }
    }

    public IEnumerable<Finding> Problems =>
    [
        .. Ports.Where(static p => p.Counts.IsFailing).Select(static p => Failure(p.At, p.Counts)),
        .. reports.SelectMany(static at => at.Refusals ?? [], Refusal),
        .. PartlyFailing.DistinctBy(static f => (f.Kind, f.Name)).Select(PartialFailure),
        .. Ports.Where(static p => p.Counts.Drop is not null).Select(static p => Warning(
            Reason.ClientsFail,
            $"Many clients of {Name(p.At, p.Counts.Port)} get no response",
            $"{p.Counts.Drop!.Now} % got one from {p.At.Node} in the last 10 s, and {p.Counts.Drop.Before} % before.",
            LimitAdvice(p.At) ?? $"Try each server from {p.At.Node}. One can pass its check and still fail clients.")),
        .. reports.Where(static r => r.WithoutPorts is not null).Select(PortShortage).Distinct(),
        .. from backend in reports.SelectMany(static r => r.Down).GroupBy(static d => d.Key, static d => d.Value)
           let title = $"Backend {backend.Key} has no server up"
           select backend.Contains(true)
               ? Outage(Reason.BackendDown, title, "Clients ask for it.").BlamingServersOf(backend.Key)
                   with { IsCause = true }
               : Warning(Reason.BackendDown, title).BlamingServersOf(backend.Key),
        .. reports.Where(static r => r.Stranger is not null).Select(static r => Warning(Reason.AddressConflict,
            $"Another host uses {r.Address}", $"{r.Stranger} claimed it in the last five minutes.",
            "Find that MAC address at the switch, and give its host another IP address.")),
    ];

    /// <summary>Where a whole port fails, that finding says more.</summary>
    private IEnumerable<FailingTraffic> PartlyFailing => Ports.Any(static p => p.Counts.IsFailing)
        ? [] : reports.SelectMany(static at => at.Failing ?? []);

    public bool AreServedAt(string resource) => reports.Any(r => r.Resource == resource && r.IsServed);

    public static string Name(TrafficReport at, int port)
    {
        if (at.Address.Contains(':'))
        {
            return $"[{at.Address}]:{port}";
        }

        return $"{at.Address}:{port}";
    }

    /// <summary>Returns the state's name in the JSON and the metrics.</summary>
    public static string Name(PortState state) => state switch
    {
        PortState.Served => "served",
        PortState.NotAccepted => "not-accepted",
        PortState.NotAnswered => "not-answered",
        PortState.NotChecked => "not-checked",
        _ => "idle",
    };

    private static Finding PartialFailure(FailingTraffic failing)
    {
        string subject = failing.Kind switch
        {
            SubjectKind.Site => failing.Name,
            SubjectKind.Backend => $"backend {failing.Name}",
            _ => $"server {failing.Name}",
        };
        string others = failing.IsBesideSiblings ? "at the other servers" : "before";
        string usual = failing.UsualPercent is { } percent ? $", and {percent:0.#} % {others}" : "";
        string option = failing.Cause.Backend == "" ? "" : $" --backend {failing.Cause.Backend}";
        return Doubt(Reason.ClientsFail, $"Many requests to {subject} fail",
            $"{failing.Failed} of the last {failing.Total} have failed{usual}: {failing.Cause.Describe()}.",
            $"Look at that cause. A server can pass its check and still fail clients. buoy traffic{option} has more.");
    }

    private static Finding Failure(TrafficReport at, PortReport port)
    {
        string clients = $"Clients of {Name(at, port.Port)}";
        if (port.State != PortState.NotAccepted)
        {
            return Outage(Reason.ClientsFail, $"{clients} get no response", $"{at.Node} accepts them.",
                LimitAdvice(at) ?? "Check the servers, their firewall, and the path's MTU.");
        }

        if (port.Limit is { } limit)
        {
            return Outage(Reason.ClientsFail, $"{clients} are not accepted",
                $"They arrive at {at.Node}, where the balancer has reached {limit}.",
                "Raise that limit in haproxy.cfg, or shorten the time-outs of idle clients. Then: buoy apply");
        }

        return Outage(Reason.ClientsFail, $"{clients} are not accepted",
            $"They arrive at {at.Node}, and the balancer gets none of them.",
            $"On {at.Node}, check the firewall, the route to the clients, maxconn and the frontend. "
                + $"If another node is ready, let it serve meanwhile: buoy node standby {at.Node}");
    }

    private static Finding PortShortage(TrafficReport at) => Doubt(Reason.NoFreePorts,
        $"{at.Node} has no free local port towards the servers of backend {And(at.WithoutPorts!)}",
        "Requests that need a new connection fail, or go to another server. The servers are not the cause.",
        LimitAdvice(at)) with { IsCause = true };

    /// <summary>
    /// Returns what to do if a limit of the balancer keeps clients from their servers, or null if none does.
    /// </summary>
    private static string? LimitAdvice(TrafficReport at)
    {
        if (at.WithoutPorts is not null)
        {
            return $"On {at.Node}, widen net.ipv4.ip_local_port_range or set net.ipv4.tcp_tw_reuse=1; ss -tan shows "
                + "what holds the ports.";
        }

        if (at.Queueing is { } backends)
        {
            return $"Requests wait in the queue of backend {And(backends)}, whose servers are at their maxconn. Find "
                + "out why they are slow, add servers, or raise that limit.";
        }

        return null;
    }

    private static Finding Refusal(TrafficReport at, PortRefusal refusal)
    {
        const string Bind = "Check the address and the port of its bind line in haproxy.cfg.";
        string clients = $"Clients of {Name(at, refusal.Port)}";
        var finding = refusal.Kind switch
        {
            RefusalKind.Closed => Outage(Reason.NoListener, $"{clients} are refused",
                $"They keep arriving at {at.Node}, and the port has no listener any more.",
                $"{Bind} If it was closed on purpose, this ends when its clients stop, or after an hour if "
                    + "another port is served."),
            RefusalKind.Rejected => Outage(Reason.ClientsFail, $"{clients} are rejected",
                $"Since a change on {at.Node} they fail the TLS handshake, are not understood, or get no backend.",
                "Check the certificate and its chain, the options of the bind line, and the choice of the backend."),
            _ => Doubt(Reason.NoListener, $"{clients} find no listener",
                $"They keep arriving at {at.Node}, and this floating IP has not served anybody yet.", Bind),
        };
        return finding with { DeniesFailover = true };
    }
}
