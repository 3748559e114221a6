namespace Buoy.Network.NodeHealth;

/// <summary>Something that a node needs for serving.</summary>
/// <param name="Resource">Empty: all resources need it.</param>
/// <param name="Kind">One of the constants. Attributes and metrics have it, so it never changes.</param>
/// <param name="Item">Tells needs of one kind apart, such as backends.</param>
public readonly record struct HealthRequirement(string Resource, string Kind, string Item = "")
{
    public const string Gateway = "gateway", Segment = "segment", Route = "route", Servers = "servers";
    public const string Descriptors = "descriptors", Carrier = "carrier", Port = "port", Loss = "loss", Quic = "quic";
    public const string Disk = "disk", Tunnel = "tunnel";

    /// <summary>A move to this node has ended the service. The item is the id of the node that served before.</summary>
    public const string Clients = "clients";
}

/// <summary>What real clients show of a resource on this node. It weighs a failed check, and never replaces one.
/// </summary>
/// <param name="AreServed">Some have been served in the last seconds.</param>
/// <param name="FailAt">The ports or backends at which they fail.</param>
public sealed record ClientEvidence(bool AreServed, IReadOnlyCollection<string> FailAt);

/// <summary>What a failed check means.</summary>
public enum Certainty
{
    /// <summary>Too few checks have failed so far. The comparison with the other nodes can begin.</summary>
    Suspected,

    /// <summary>It may be normal on this site. It counts only if another node passes the check.</summary>
    Relative,

    /// <summary>It is reported in any case.</summary>
    Certain,

    /// <summary>It is reported in any case, but it has followed the floating IP, so no other node would do better.
    /// </summary>
    Follows,
}
