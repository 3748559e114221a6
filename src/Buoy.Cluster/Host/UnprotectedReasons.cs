using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>Why connections would end with their node: a label for metrics, and a text for operators.</summary>
internal static class UnprotectedReasons
{
    public static readonly Reason Alone = new("no_other_node", "no other node is online"),
        Unconfirmed = new("unconfirmed", "another node has not confirmed them; if this lasts, check its routes"),
        Off = new("off", "protection is off for this floating IP on its active node"),
        Unreported = new("unknown", "the active node runs another release; upgrade all nodes to see the reason");

    internal readonly record struct Reason(string Label, string Text);

    public static Reason Of(Unprotected reason) => reason switch
    {
        Unprotected.Young => new("young", "just opened; protection follows"),
        Unprotected.Silent => new("silent", "no data yet; protection follows the first byte"),
        Unprotected.Closing => new("closing", "one end has closed"),
        Unprotected.Terminated => new("terminated",
            "HTTP mode, TLS, a filter or another program on the node; only plain mode tcp is protected"),
        Unprotected.AddressMatters => new("address_matters",
            "protection=auto leaves their backend out; see buoy check"),
        Unprotected.NotKubernetes => new("not_kubernetes",
            "protection=kubernetes leaves their backend out; see buoy check"),
        Unprotected.Source => new("source", "their backend has a source, or no fixed server address; see buoy check"),
        Unprotected.NoAnswer => new("no_answer",
            "the server does not respond to the floating IP; allow it in the server's firewall"),
        Unprotected.OnNode => new("on_node", "the client or the server runs on a cluster node"),
        Unprotected.TcpOptions => new("tcp_options",
            "client and server use different TCP options; enable timestamps and SACK on the server"),
        Unprotected.SegmentSize => new("segment_size",
            "one end sends larger segments than the other accepts; compare their MTUs"),
        Unprotected.SocketOption => new("socket_option",
            "tcp-ut, set-tos, set-mark or option nolinger needs a socket; see buoy check"),
        Unprotected.Unseen => new("unseen", "a tc filter or NAT on the node takes their packets first"),
        Unprotected.Interface => new("interface", "they use an interface that is not Ethernet, or has no floating IP"),
        Unprotected.Full => new("full", "the connection table is full, or no source port or descriptor is free"),
        Unprotected.Successor => new("successor", "another node could not continue them"),
        Unprotected.NoReturnAddress => new("no_return_address",
            "all nodes are active; give each a floating IP of its own, to which the servers respond "
            + "(buoy scale out IP)"),
        Unprotected.Marked => new("marked",
            "the node's firewall marks their packets, and the mark chooses their route"),
        Unprotected.Encrypted => new("ipsec", "an IPsec policy covers their server, so they use the node's address"),
        _ => Unreported,
    };
}
