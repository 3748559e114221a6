namespace Buoy.Network.Guard;

/// <summary>
/// What speaks for an owner of a floating IP when it meets another one. A higher value is the better claim: clients
/// count first, and then the majority. The values are sent in statuses and announcements, and never change.
/// </summary>
public enum Standing : byte
{
    /// <summary>The node expects no second owner, or runs a release that reports nothing. The epoch decides.</summary>
    Unknown,
    InMinority,
    InMajority,

    /// <summary>The node has had clients, but none of them has sent a packet lately.</summary>
    QuietClientsInMinority,
    QuietClientsInMajority,

    /// <summary>Packets of clients arrive at the node.</summary>
    ServingInMinority,
    ServingInMajority,
}
