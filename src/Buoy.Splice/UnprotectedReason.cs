namespace Buoy.Splice;

/// <summary>
/// Why a connection would not survive the loss of its node. The numeric values are sent between processes and nodes.
/// </summary>
public enum UnprotectedReason : byte
{
    /// <summary>The connection is protected.</summary>
    None,

    /// <summary>The connection is too young, or its handover is under way.</summary>
    Young,

    /// <summary>Neither end has sent a byte, so the server may not know yet that it is connected.</summary>
    Silent,

    /// <summary>One end has closed.</summary>
    Closing,

    /// <summary>The node terminates the connection itself: HTTP mode, TLS, a filter, or another program.</summary>
    Terminated,

    /// <summary>
    /// <c>protection=auto</c> excludes the connection's backend, because the servers depend on the client's address.
    /// </summary>
    AddressMatters,

    /// <summary>The connection's backend has a <c>source</c>, or its server has no fixed address.</summary>
    Source,

    /// <summary>The server's replies do not reach the floating IP.</summary>
    NoAnswer,

    /// <summary>The client or the server runs on a cluster node.</summary>
    OnNode,

    /// <summary>The server lacks timestamps or SACK, which the client uses, or an end uses unknown options.</summary>
    TcpOptions,

    /// <summary>One peer sends larger segments than the other accepts.</summary>
    SegmentSize,

    /// <summary><c>tcp-ut</c>, <c>set-tos</c>, <c>set-mark</c> or <c>option nolinger</c> needs its socket.</summary>
    SocketOption,

    /// <summary>Its packets do not reach our BPF program: a tc filter before ours, or NAT on this node.</summary>
    Unseen,

    /// <summary>Its packets use an interface that is no Ethernet, or that has no floating IP.</summary>
    Interface,

    /// <summary>The table of connections is full, or no source port or descriptor is free.</summary>
    Full,

    /// <summary>Another node could not continue it.</summary>
    Successor,

    /// <summary>All nodes have its floating IP, and this one has no other that the server responds to.</summary>
    NoReturnAddress,

    /// <summary>The node's firewall marks its packets, which the kernel's program would send without a mark.</summary>
    Marked,

    /// <summary>An IPsec policy covers its server, and may not cover the floating IP.</summary>
    Encrypted,

    /// <summary><c>protection=kubernetes</c> leaves its backend out.</summary>
    NotKubernetes,
}
