namespace Buoy.Network.Announcing;

/// <summary>The values of IPaddr2's parameter <c>announce</c>: how the network learns where a floating IP is.</summary>
public enum AnnounceKind
{
    /// <summary>By ARP or neighbour discovery. Only with this kind can a node probe for another owner.</summary>
    Arp,

    /// <summary>By a route that BIRD or FRR announces.</summary>
    Route,

    /// <summary>By a program that calls the provider's API.</summary>
    Command,

    /// <summary>By a port that the provider's load balancer probes.</summary>
    Probe,

    /// <summary>By another resource, such as awsvip.</summary>
    Agent,
}

/// <summary>The properties of each <see cref="AnnounceKind"/>, shared by the daemon and <c>buoy check</c>.</summary>
public static class AnnounceKinds
{
    public const string Parameter = "announce", Expected = "arp, route, command, probe or agent";

    /// <summary>Returns null if no kind has this name.</summary>
    public static AnnounceKind? Parse(string? text) => text?.ToLowerInvariant() switch
    {
        "arp" => AnnounceKind.Arp,
        "route" => AnnounceKind.Route,
        "command" => AnnounceKind.Command,
        "probe" => AnnounceKind.Probe,
        "agent" => AnnounceKind.Agent,
        _ => null,
    };

    /// <summary>
    /// The minimum time, in ms, that the active node must be unresponsive before a takeover. A call to a cloud provider
    /// costs seconds and API quota.
    /// </summary>
    public static int LeastWaitMs(this AnnounceKind kind) => kind == AnnounceKind.Command ? 1000 : 0;

    /// <summary>
    /// How long, in ms, new clients may still reach the previous node after the successor has announced the address.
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
/// Directs a floating IP's packets to this node in networks where ARP cannot. Failures throw
/// <see cref="Linux.LinuxException"/>. Disposing it leaves the network unchanged.
/// </summary>
public interface IAnnouncer : IDisposable
{
    /// <summary>The last claim has taken effect, as far as this node can tell.</summary>
    bool IsAnnounced { get; }

    /// <summary>
    /// Announces that this node serves the address. Of two claims, the one with the later epoch must win.
    /// </summary>
    void Claim(ulong epoch);

    void Withdraw();

    /// <summary>Restores what the claim has set up, in case another program has removed it.</summary>
    void Repair();
}
