using Buoy.Membership.Services;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Parts;

/// <summary>
/// The first byte of each message that daemons send through the ring. It names the part that receives the message.
/// Released values never change. Parts in lower layers cannot use this type, so their values are taken from them.
/// </summary>
public enum RingMessageKind : byte
{
    /// <summary>Process groups, and the requests of Corosync's tools.</summary>
    Services = ProcessGroups.FirstByte,

    /// <summary>A node's MAC addresses.</summary>
    MacAddresses = 2,

    /// <summary>The lists of a floating IP's clients.</summary>
    Clients = AddressNode.ClientsPrefix,

    /// <summary>A reload of the balancer on all nodes.</summary>
    Reload = 4,

    /// <summary>Records of protected connections.</summary>
    Protection = 5,

    /// <summary>A floating IP's status, and the keys of its heartbeats.</summary>
    AddressStatus = AddressNode.StatusPrefix,

    /// <summary>Whether a member reaches the witness.</summary>
    WitnessReach = 7,

    /// <summary>ACME accounts, orders and certificates.</summary>
    Acme = 12,

    /// <summary>The balancers' runtime state, their files, and the history of failovers.</summary>
    Replica = 13,

    /// <summary>The QUIC clients of a node.</summary>
    Quic = 14,

    /// <summary>Traffic reports about the clients of a node's floating IPs.</summary>
    Traffic = 20,

    /// <summary>A drill's probes from another node.</summary>
    Probe = 21,

    /// <summary>Reports of failures in a node's daemon and balancers.</summary>
    Faults = 30,

    /// <summary>A part of a large message of the controller.</summary>
    Part = 31,

    /// <summary>A node's observations about its balancers and its next boot.</summary>
    Evidence = 32,

    /// <summary>The results of a node's probes.</summary>
    ProbeResults = 33,

    /// <summary>The recipients of alerts, what they have got, and which nodes reach them.</summary>
    Alerts = 34,

    /// <summary>Requests for the members' clocks, and the responses.</summary>
    Clocks = 35,

    /// <summary>The controller's messages, which are JSON objects.</summary>
    Controller = (byte)'{',
}

/// <summary>
/// A message may come behind a prefix that makes a daemon skip an unknown kind silently, and not log it as dropped. The
/// prefix reads as a process group's message with an impossible name length.
/// </summary>
public static class OptionalMessage
{
    private static ReadOnlySpan<byte> Prefix => [(byte)RingMessageKind.Services, 0xFF, 0, 0, 0, 0, 0xFF];

    public static byte[] Wrap(ReadOnlySpan<byte> message) => [.. Prefix, .. message];

    /// <summary>Removes the prefix. A message of an unknown kind keeps it, and so is skipped.</summary>
    public static ReadOnlySpan<byte> Unwrap(ReadOnlySpan<byte> message)
    {
        if (message.StartsWith(Prefix) && message[Prefix.Length..] is [var kind, ..] inner
            && Enum.IsDefined((RingMessageKind)kind))
        {
            return inner;
        }

        return message;
    }
}
