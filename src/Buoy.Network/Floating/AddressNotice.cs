namespace Buoy.Network.Floating;

/// <summary>
/// Log events about a floating IP, in addition to each <see cref="Guard.GuardNotice"/>. Scripts match these names.
/// </summary>
public enum AddressNotice
{
    /// <summary>This node has the floating IP from now on.</summary>
    Active,

    /// <summary>This node took the address over before the cluster decided.</summary>
    EarlyTakeover,

    /// <summary>The cluster has started the resource here after an early takeover.</summary>
    TakeoverConfirmed,

    /// <summary>The early takeover was needless, and this node has given the address back.</summary>
    GivenBack,

    /// <summary>Another node has taken over.</summary>
    Displaced,

    /// <summary>
    /// This node served the address without the resource being started here, and has stopped because no other node took
    /// it.
    /// </summary>
    GivenUp,

    /// <summary>The active node does not respond to the request of a planned move.</summary>
    NoResponse,

    /// <summary>A draining node has lost its successor, and takes the address back.</summary>
    TakenBack,

    DrainEnded,

    /// <summary>Probes through a draining node do not return.</summary>
    ForwardingLost,

    /// <summary>A port is open on the active node and not on its successor.</summary>
    PortMissing,

    ClientsReset,

    /// <summary>There are more connections than this node reports to the other nodes.</summary>
    TooManyClients,

    /// <summary>All nodes are active and one is lost, so the others lower the metric of their routes.</summary>
    Outbid,

    /// <summary>
    /// This node took the address while it received nothing from any host. Other hosts respond again and no other node
    /// has the address, so the node raises its epoch.
    /// </summary>
    EpochEarned,

    /// <summary>Another node has the address too, and this one keeps it for its clients or its majority.</summary>
    Kept,

    /// <summary>A system call has failed.</summary>
    KernelError,

    /// <summary>A bug in Buoy. The daemon goes on.</summary>
    AssertionFailed,
}

/// <summary>Names of notices in the log and in counters.</summary>
public static class NoticeNames
{
    /// <summary>Returns the name in lower case with hyphens, such as <c>late-activation</c>.</summary>
    public static string Of<T>(T notice)
        where T : struct, Enum => string.Concat(notice.ToString()
        .Select(static (c, i) => (char.IsUpper(c) && i > 0 ? "-" : "") + char.ToLowerInvariant(c)));
}
