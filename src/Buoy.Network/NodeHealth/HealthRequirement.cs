namespace Buoy.Network.NodeHealth;

/// <summary>Something that a node needs for serving.</summary>
/// <param name="Resource">The resource that needs it, or empty if all resources do.</param>
/// <param name="Kind">
/// One of the constants. Node attributes and metrics contain it, so the values must never change.
/// </param>
/// <param name="Item">Distinguishes requirements of one kind, such as backends.</param>
public readonly record struct HealthRequirement(string Resource, string Kind, string Item = "")
{
    public const string Gateway = "gateway", Segment = "segment", Route = "route", Servers = "servers";
    public const string Descriptors = "descriptors", Carrier = "carrier", Port = "port", Loss = "loss", Quic = "quic";
    public const string Disk = "disk", Tunnel = "tunnel";

    /// <summary>
    /// Clients stopped being served after a move to this node. The item is the id of the node that served before.
    /// </summary>
    public const string Clients = "clients";
}

/// <summary>
/// What the traffic of real clients shows about a resource on this node. It decides how serious a failed check is, but
/// never replaces a check.
/// </summary>
/// <param name="AreServed">Whether some clients have been served in the last seconds.</param>
/// <param name="FailAt">The ports or backends at which they fail.</param>
public sealed record ClientEvidence(bool AreServed, IReadOnlyCollection<string> FailAt);

/// <summary>What a failed check means.</summary>
public enum Certainty
{
    /// <summary>Too few checks have failed so far. The comparison with the other nodes can begin.</summary>
    Suspected,

    /// <summary>The failure may be normal on this site. It counts only if another node passes the check.</summary>
    Relative,

    /// <summary>The failure is reported in any case.</summary>
    Certain,

    /// <summary>
    /// The failure is reported in any case, but it has followed the floating IP here, so no other node would do better.
    /// </summary>
    Follows,
}
