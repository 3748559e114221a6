using Buoy.Control;

namespace Buoy.Shell.Overview;

/// <summary>What the counters of real clients say, in an operator's words.</summary>
public sealed class ClientFindings(IReadOnlyList<TrafficReport> reports)
{
    public const string CheckServers = "Check the servers and the way to them; buoy top has each check's result.";

    public bool AreCounted => reports.Any(static r => r.Ports is not null);

    public bool AreServed => reports.Any(static r => r.IsServed);

    /// <summary>Why nothing is known of real clients; null: something is.</summary>
    public string? Unmeasured => !AreCounted ? "no balancer counts its clients"
        : Ports.All(static p => p.Counts.State == PortState.Idle) ? "no new TCP response in the last 10 s" : null;

    /// <summary>The worst first.</summary>
    public IEnumerable<(TrafficReport At, PortReport Counts)> Ports =>
        from at in reports from port in at.Ports ?? [] orderby port.State descending select (at, port);

    /// <summary>For the console.</summary>
    public Finding Card => Problems.FirstOrDefault(static p => p.Health == Health.Critical) is { } failing
        ? new(Health.Critical, "Failing", failing.Title + ".")
        : Unmeasured is { } why ? new(Health.Neutral, "Not checked", $"{char.ToUpperInvariant(why[0])}{why[1..]}.")
        : new(Health.Good, "Served", "on port " + string.Join(", ", Ports.Select(static p => p.Counts)
            .Where(static p => p.State == PortState.Served).Select(static p => p.Port).Distinct()));

    public IEnumerable<Finding> Problems =>
    [
        .. Ports.Where(static p => p.Counts.IsFailing).Select(static p => p.Counts.State == PortState.NotAccepted
            ? new Finding(Health.Critical, $"Clients of {Name(p.At, p.Counts)} are not accepted",
                $"They arrive at {p.At.Node}, and the balancer gets none of them.")
            {
                Advice = $"On {p.At.Node}, check the firewall, the route to the clients, maxconn and the frontend. "
                    + $"If another node is ready, let it serve meanwhile: crm node standby {p.At.Node}",
            }
            : new Finding(Health.Critical, $"Clients of {Name(p.At, p.Counts)} get no response",
                $"{p.At.Node} accepts them.") { Advice = "Check the servers, their firewall, and the path's MTU." }),
        .. Ports.Where(static p => p.Counts.Drop is not null).Select(static p => new Finding(Health.Warning,
            $"Many clients of {Name(p.At, p.Counts)} get no response",
            $"{p.Counts.Drop!.Now} % got one from {p.At.Node} in the last 10 s, and {p.Counts.Drop.Before} % before.")
        {
            Advice = $"Try each server from {p.At.Node}. One can pass its check and still fail clients.",
        }),
        .. reports.SelectMany(static r => r.Down).GroupBy(static d => d.Key, static d => d.Value).Select(static d =>
            new Finding(d.Contains(true) ? Health.Critical : Health.Warning, $"Backend {d.Key} has no server up",
                d.Contains(true) ? "Clients ask for it." : "") { Advice = CheckServers }),
        .. reports.Where(static r => r.Stranger is not null).Select(static r => new Finding(Health.Warning,
            $"Another host uses {r.Address}", $"{r.Stranger} claimed it in the last five minutes.")
        {
            Advice = "Find that MAC address at the switch, and give its host another IP address.",
        }),
    ];

    public static string Name(TrafficReport at, PortReport port) =>
        at.Address.Contains(':') ? $"[{at.Address}]:{port.Port}" : $"{at.Address}:{port.Port}";

    /// <summary>As the JSON and the metrics have it.</summary>
    public static string Name(PortState state) => state switch
    {
        PortState.Served => "served",
        PortState.NotAccepted => "not-accepted",
        PortState.NotAnswered => "not-answered",
        _ => "idle",
    };
}
