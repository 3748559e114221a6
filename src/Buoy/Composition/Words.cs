namespace Buoy.Composition;

/// <summary>One of the program's own commands: how it is called and what it does, for help, manual and
/// completion.</summary>
internal sealed record Word(string Usage, string Summary)
{
    /// <summary>The command's first word.</summary>
    public string Name => Usage.Split(' ')[0];

    /// <summary>All of them, in the order in which the help tells them.</summary>
    public static IReadOnlyList<Word> All { get; } =
    [
        new("balancer -f haproxy.cfg", "run the load balancer, with HAProxy's options"),
        new("cluster", "run the cluster daemon"),
        new("crm [LEVEL COMMAND ...]", "configure and operate the cluster, as with crmsh"),
        new("top", "watch nodes, floating IPs, resources and servers"),
        new("console", "serve the cluster's state as a web page"),
        new("check [--files DIR]", "predict the outage of each failure, and warn of risky settings"),
        new("history", "list failovers, step by step"),
        new("drain [--now]", "list or close connections that drain after a planned move"),
        new("metrics", "print the cluster's metrics for Prometheus"),
        new("reload", "load a changed haproxy.cfg without closing connections"),
        new("diff", "show how the other nodes' haproxy.cfg and its files differ"),
        new("apply [--undo]", "validate and load this node's haproxy.cfg and its files on all nodes"),
        new("explain RESOURCE", "explain where a resource runs, and what would move or block it"),
        new("init [--address IP]", "make this machine the first node of a cluster, and invite the next"),
        new("invite", "print a one-time code for one more node"),
        new("join HOST CODE", "make this machine a node of an existing cluster"),
        new("migrate FILE", "convert a configuration of keepalived or kube-vip"),
        new("witness", "run a witness on a third machine, to prevent split brain"),
        new("cloud-init NODE", "print user-data that makes a fresh machine a node"),
        new("demo [--keep] [--json]", "run a two-node failover demo on this machine"),
        new("install --prefix DIR", "install the program, its services, and links such as haproxy and crm"),
        new("uninstall", "stop the services and remove what install wrote"),
    ];
}
