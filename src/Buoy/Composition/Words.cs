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
        new("balancer -f haproxy.cfg", "the load balancer, with HAProxy's options"),
        new("cluster", "the cluster daemon (/etc/corosync/corosync.conf, authkey)"),
        new("crm [LEVEL COMMAND ...]", "the shell: configure, status, resource, node ..."),
        new("top", "nodes, addresses, resources and servers, live"),
        new("console", "the same as a web page, with failovers as a timeline"),
        new("check [--files DIR]", "how long each failure goes unnoticed, and which settings are risky"),
        new("history", "failovers, step by step"),
        new("drain [--now]", "connections that outlive a planned move"),
        new("metrics", "the cluster's metrics, for Prometheus"),
        new("reload", "load a changed haproxy.cfg; no connection ends"),
        new("explain RESOURCE", "why it is where it is, what would move it, what blocks it"),
        new("init [--address IP]", "make this machine the first node of a cluster, and invite the next"),
        new("invite", "print a one-time code for one more node"),
        new("join HOST CODE", "make this machine a node of an existing cluster"),
        new("migrate FILE", "print the files of a cluster that does what keepalived or kube-vip does"),
        new("witness", "on a third machine: decide which of two nodes goes on when they lose each other"),
        new("cloud-init NODE", "print user-data that makes a fresh machine a node"),
        new("demo [--keep] [--json]", "the whole of it on this machine, in network namespaces"),
        new("install --prefix DIR", "install the program, and links under the originals' names"),
        new("uninstall", "stop the services and remove what install wrote"),
    ];
}
