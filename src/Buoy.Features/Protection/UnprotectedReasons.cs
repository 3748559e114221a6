using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>
/// The reasons why connections would be lost with their node. Each has a label for metrics and a text for operators.
/// </summary>
internal static class UnprotectedReasons
{
    public static readonly Reason Alone = new("no_other_node", "no other node is online"),
        Unconfirmed = new("unconfirmed", "another node has not confirmed them; if this lasts, check its routes"),
        Off = new("off", "protection is off for this floating IP on its active node"),
        Unreported = new("unknown", "the active node reports a reason that this version does not know");

    internal readonly record struct Reason(string Label, string Text);

    public static Reason Of(UnprotectedReason reason) => reason switch
    {
        UnprotectedReason.Young => new("young", "just opened; protection follows"),
        UnprotectedReason.Silent => new("silent", "no data yet; protection follows the first byte"),
        UnprotectedReason.Closing => new("closing", "one end has closed"),
        UnprotectedReason.Terminated => new("terminated",
            "HTTP mode, TLS, a filter or another program on the node; only plain mode tcp is protected"),
        UnprotectedReason.AddressMatters => new("address_matters",
            "protection=auto leaves their backend out; see buoy check"),
        UnprotectedReason.NotKubernetes => new("not_kubernetes",
            "protection=kubernetes leaves their backend out; see buoy check"),
        UnprotectedReason.Source =>
            new("source", "their backend has a source, or no fixed server address; see buoy check"),
        UnprotectedReason.NoAnswer => new("no_answer",
            "the server does not respond to the floating IP; allow it in the server's firewall"),
        UnprotectedReason.OnNode => new("on_node", "the client or the server runs on a cluster node"),
        UnprotectedReason.TcpOptions => new("tcp_options",
            "client and server use different TCP options; enable timestamps and SACK on the server"),
        UnprotectedReason.SegmentSize => new("segment_size",
            "one end sends larger segments than the other accepts; compare their MTUs"),
        UnprotectedReason.SocketOption => new("socket_option",
            "tcp-ut, set-tos, set-mark or option nolinger needs a socket; see buoy check"),
        UnprotectedReason.Unseen => new("unseen", "a tc filter or NAT on the node takes their packets first"),
        UnprotectedReason.Interface =>
            new("interface", "they use an interface that is not Ethernet, or has no floating IP"),
        UnprotectedReason.Full => new("full", "the connection table is full, or no source port or descriptor is free"),
        UnprotectedReason.Successor => new("successor", "another node could not continue them"),
        UnprotectedReason.NoReturnAddress => new("no_return_address",
            "all nodes are active; give each a floating IP of its own, to which the servers respond "
            + "(buoy scale out IP)"),
        UnprotectedReason.Marked => new("marked",
            "the node's firewall marks their packets, and the mark chooses their route"),
        UnprotectedReason.Encrypted =>
            new("ipsec", "an IPsec policy covers their server, so they use the node's address"),
        _ => Unreported,
    };
}
