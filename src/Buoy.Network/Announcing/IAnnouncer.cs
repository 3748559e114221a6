namespace Buoy.Network.Announcing;

/// <summary>The values of IPaddr2's parameter <c>announce</c>: how the network learns where a floating IP is.</summary>
public enum AnnounceKind
{
    /// <summary>By ARP or neighbour discovery. Only here can a node probe for another owner.</summary>
    Arp,

    /// <summary>By a route that BIRD or FRR passes on.</summary>
    Route,

    /// <summary>By a program that calls the provider's API.</summary>
    Command,

    /// <summary>By a port that the provider's load balancer probes.</summary>
    Probe,

    /// <summary>By another resource, such as awsvip.</summary>
    Agent,
}

/// <summary>What follows from an <see cref="AnnounceKind"/>. The daemon and <c>buoy check</c> use the same.</summary>
public static class AnnounceKinds
{
    public const string Parameter = "announce", Expected = "arp, route, command, probe or agent";

    /// <summary>Null: no kind has this name.</summary>
    public static AnnounceKind? Parse(string? text) => text?.ToLowerInvariant() switch
    {
        "arp" => AnnounceKind.Arp,
        "route" => AnnounceKind.Route,
        "command" => AnnounceKind.Command,
        "probe" => AnnounceKind.Probe,
        "agent" => AnnounceKind.Agent,
        _ => null,
    };

    /// <summary>The shortest silence before a takeover, ms. A call to a provider costs seconds and quota.</summary>
    public static int LeastWaitMs(this AnnounceKind kind) => kind == AnnounceKind.Command ? 1000 : 0;

    /// <summary>For so long after the successor has announced it, new clients may reach the previous node, ms.
    /// </summary>
    public static int SettleMs(this AnnounceKind kind) => kind switch
    {
        AnnounceKind.Arp => 0,
        AnnounceKind.Route => 1500,
        AnnounceKind.Command => 3000,
        _ => 20_000,
    };
}

/// <summary>
/// Draws a floating IP's packets to this node where ARP does not. What cannot be done is a
/// <see cref="Linux.LinuxException"/>. Disposal leaves the network as it is.
/// </summary>
public interface IAnnouncer : IDisposable
{
    /// <summary>The last claim has taken effect, as far as this node can tell.</summary>
    bool IsAnnounced { get; }

    /// <summary>This node serves the address. Of two claims the one with the later epoch shall win.</summary>
    void Claim(ulong epoch);

    void Withdraw();

    /// <summary>Another program may have removed what a claim has set up.</summary>
    void Repair();
}
