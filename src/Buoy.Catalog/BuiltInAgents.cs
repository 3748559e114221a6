namespace Buoy.Catalog;

/// <summary>The agents that are part of the program, and all that their users may set.</summary>
public static class BuiltInAgents
{
    /// <summary>
    /// The suffix of a node attribute's value. Nodes of all releases read it, so it must never be reworded.
    /// </summary>
    public const string UnresponsiveBgpDaemon = "does not respond";

    public const string BalancerFile = "/etc/haproxy/haproxy.cfg";

    private const string LoadSharing = "load-shared clone addresses are not supported",
        DirectRouting = "LVS direct routing is not supported";

    private static readonly AgentOperation[] Operations =
    [
        new("start", 20), new("stop", 20), new("status", 20, 10), new("monitor", 20, 10), new("meta-data", 5),
        new("validate-all", 20),
    ];

    /// <summary>The floating address.</summary>
    public static AgentDeclaration IpAddress { get; } = new(
        "IPaddr2", "A floating IPv4 or IPv6 address",
        "Keeps one floating IPv4 or IPv6 address on an interface of this node. Built in: the address is set over "
            + "netlink, and announced by gratuitous ARP (IPv4) or unsolicited neighbour advertisements "
            + "(IPv6), at once and again after 50, 100, 200, 500 and 1000 ms. A removed address or a lost carrier "
            + "fails a recurring monitor at once.",
        [
            Text("ip", null, "IPv4 or IPv6 address", "The address: 192.0.2.1 or 2001:db8::1.") with
            {
                IsRequired = true, IsUnique = true,
            },
            Text("nic", null, "Network interface",
                "The interface. Where it is left out, the one whose network holds the address."),
            Text("cidr_netmask", null, "Prefix length",
                "The prefix length, as 24, or a netmask. Where it is left out, that of the interface's network."),
            Text("broadcast", null, "Broadcast address",
                "The broadcast address; + sets and - clears the host bits of the address."),
            Text("iflabel", null, "Interface label",
                "A label for the IPv4 address, shown after the interface's name and a colon, together at most 15 "
                    + "characters."),
            Flag("noprefixroute", false, "No prefix route",
                "No route to the address's network is made with the address."),
            Text("preferred_lft", "forever", "Preferred lifetime",
                "Seconds for which the address may be the source of new connections (RFC 4862 section 5.5.4); 0 = "
                    + "never, or forever. For IPv6 the default is 0. With a tunnel, or when it is not announced by "
                    + "ARP, an IPv6 address always has 0."),
            Flag("nodad", false, "No duplicate address detection",
                "IPv6: the address is used without duplicate address detection, which takes about a second."),
            Number("proto", 0, "Address protocol",
                "The address protocol number that the kernel keeps with the address."),
            Number("arp_count", 6, "Announcements after a start", "How many announcements follow a start; 0 = none."),
            Number("arp_interval", 200, "Announcement interval", "Milliseconds between announcements after the sixth."),
            Number("arp_count_refresh", 0, "Announcements of a monitor", "How many announcements each monitor sends."),
            Text("announce", null, "How the network finds the active node",
                "arp: by ARP or neighbour discovery. route: by a route in kernel table 198, which BIRD or FRR "
                    + "announces; in a clone all nodes are active. command: by announce_command. probe: by probe_port. "
                    + "agent: by another resource. The default is arp, or agent where a cloud's resource agent is tied "
                    + "to the floating IP."),
            Text("announce_command", null, "Program that moves the floating IP",
                "For announce=command. It is run with the arguments prepare, claim or observe, and the address."),
            Text("probe_port", null, "Port for the provider's health probe",
                "For announce=probe. It accepts TCP connections on the active node only."),
            Text("forward", null, "Way of packets to a draining node",
                "segment: to its MAC address. tunnel: by VXLAN at UDP port 5416. The default is segment with "
                    + "announce=arp, and tunnel otherwise."),
            Flag("guard", true, "Guard the floating IP against split brain",
                "A node probes the network segment before it takes the floating IP, and answers ARP for it only while "
                    + "the cluster daemon renews a lease of one second. Off: neither, as with the IPaddr2 script.") with
            {
                IsReloadable = true,
            },
            Number("guard_probes", 3, "Probes of the guard",
                "How many probes, 40 ms apart, must get no response; five if the segment loses packets.") with
            {
                IsReloadable = true,
            },
            Flag("early_takeover", true, "Take over before the cluster has decided",
                "When the active node has been out of contact for 300 ms (with a witness: 700 ms), the passive node "
                    + "takes over while the cluster still waits for the token. Only checks, clones with "
                    + "stateless=true and the built-in balancer may be tied to the floating IP; the balancer then "
                    + "listens on the passive node too. "
                    + "\"buoy check\" reports both times.") with
            {
                IsReloadable = true,
            },
            Time("reset_delay", "1500ms", "When an early takeover resets the lost node's clients",
                "The active node may only be paused, as a virtual machine is for a snapshot. So its unprotected "
                    + "connections are reset this long after the last contact, and go on if it returns before. "
                    + "New and protected connections do not wait. 0: they are reset at the takeover.") with
            {
                IsReloadable = true,
            },
            Flag("move_to_fittest", true, "Leave a node that cannot serve",
                "The floating IP moves when its node lacks a gateway, a route, servers or descriptors, and "
                    + "another node has them. This applies only where an early takeover is allowed. "
                    + "\"crm status\" reports what a node lacks in any case.") with
            {
                IsReloadable = true,
            },
            Text("protection", "kubernetes", "Connections outlive their node",
                "kubernetes, auto, on or off. With on, connections in mode tcp outlive their balancer and their node, "
                    + "and servers see the floating IP as their client. auto leaves out backends whose servers are "
                    + "known to judge by address, and kubernetes all but API servers; \"buoy check\" names them. "
                    + "A change restarts nothing. A cluster keeps the default of the release that created it.") with
            {
                IsReloadable = true,
            },
            Text("port_map", null, "Share a port with a program that has it on all addresses",
                "PORT:LISTENER. Clients of the floating IP's TCP port PORT reach the balancer's \"bind IP:LISTENER "
                    + "transparent\". While nothing listens there, they reach the other program. "
                    + "Commas separate pairs."),
            Time("drain_limit", "30min", "How long connections drain after a move",
                "After a planned move, connections drain on the previous owner for at most this long. 0: the move "
                    + "closes them. The default is for the built-in balancer and for clones with stateless=true; any "
                    + "other service drains only where this is set. \"buoy drain\" lists and closes them.") with
            {
                IsReloadable = true,
            },
            Time("drain_idle", "5min", "When idle draining connections are closed",
                "Some clients, such as those of Kubernetes, keep one connection for ever. This long after a planned "
                    + "move, each draining connection is closed once it is idle for a second, and its client "
                    + "reconnects to the active node. An HTTP request under way is never idle. "
                    + "A value of drain_limit or more turns this off. "
                    + "\"buoy drain --idle\" does so at once.") with
            {
                IsReloadable = true,
            },
            Flag("arp_bg", true, "Announce in the background",
                "Accepted for compatibility: announcements always go on in the background."),
            Text("arp_sender", null, "ARP sender",
                "Accepted for compatibility (send_arp, ipoibarping, iputils_arping, libnet_arping): no program is "
                    + "run."),
            Text("send_arp_opts", null, "Form of announcements",
                "-A: announce with ARP replies only. -U: with requests and replies, which is the default. "
                    + "Other options have no effect."),
            Flag("run_arping", false, "Probe for an address conflict",
                "IPv4: before the address is taken, send three ARP probes in 160 ms to find another host that has it "
                    + "(RFC 5227)."),
            Flag("check_link_status", true, "Watch the link",
                "A link that is down or has no carrier is a failure.") with
            {
                IsReloadable = true,
            },
            Flag("flush_routes", false, "Flush routes on stop", "The kernel's route cache is emptied on stop."),
            Flag("lvs_support", false, "Support for LVS direct routing", "") with { Unavailable = DirectRouting },
            Flag("lvs_ipv6_addrlabel", false, "Address label for LVS with IPv6",
                "Accepted for compatibility: the default of preferred_lft has the same effect."),
            Number("lvs_ipv6_addrlabel_value", 99, "Value of that label",
                "Accepted for compatibility: it has no effect."),
            Text("mac", null, "MAC address of a load-shared address", "") with
            {
                Unavailable = LoadSharing, IsForClones = true,
            },
            Text("clusterip_hash", null, "Hash of a load-shared address", "") with
            {
                Unavailable = LoadSharing, IsForClones = true,
            },
            Flag("unique_clone_address", false, "Clone instances take consecutive addresses", "") with
            {
                Unavailable = LoadSharing,
            },
            Text("network_namespace", null, "Network namespace", "") with
            {
                Unavailable = "addresses are managed in the daemon's own network namespace",
            },
        ],
        [.. Operations, new("reload-agent", 20)]);

    /// <summary>The load balancer.</summary>
    public static AgentDeclaration Haproxy { get; } = new(
        "haproxy", "The load balancer",
        "Runs the load balancer for a haproxy.cfg. Built in: the balancer is this program's own, and its exit or a "
            + "stall fails a recurring monitor at once. With binpath it runs that HAProxy.",
        [
            Text("binpath", null, "HAProxy program", "A HAProxy program to run in place of the built-in balancer."),
            Text("conffile", BalancerFile, "Configuration file", "The configuration file."),
            Text("extraconf", null, "Further configuration",
                "A second configuration file, or, where it begins with a hyphen, further arguments."),
            Text("pidfile", "/run/haproxy.pid", "PID file",
                "The file with the balancer's PID. Two balancers on one node need two.") with { IsUnique = true },
            Text("statusurl", null, "Status page",
                "An http:// URL that monitor requests. The response must have status 2xx or 3xx."),
            Time("hang_timeout", "3s", "When a silent balancer counts as failed",
                "The built-in balancer is restarted when one of its threads has not responded for this long, from 1s "
                    + "to 1h. Raise it if a Lua script can block for longer. A change restarts nothing.") with
            {
                IsReloadable = true,
            },
            Flag("share_runtime_state", true, "Runtime state follows the floating IP",
                "Runtime commands and stick tables reach the built-in balancers of all nodes. Off: each node keeps "
                    + "its own from then on, as with HAProxy. A change restarts nothing.") with
            {
                IsReloadable = true,
            },
        ],
        [.. Operations, new("reload-agent", 20)]);

    /// <summary>A health check of the node, as keepalived's vrrp_script and vrrp_track_process.</summary>
    public static AgentDeclaration Check { get; } = new(
        "Check", "A health check by script or process",
        "Checks this node at each monitor, and keeps the result in the node attribute that has the resource's name: "
            + "1 or 0. Clone it, and give the attribute its weight in a location rule. A failed check is no failure "
            + "of the resource. The attribute keeps its value when the resource stops. If it checks a service without "
            + "data, name that service's floating IPs in its meta attribute service-of.",
        [
            Text("script", null, "Command", "A command for /bin/sh. Exit status 0 is success."),
            Text("process", null, "Process name", "In place of script: a process of this name must run."),
            Text("file", null, "File with a number",
                "In place of script: its number times weight must be above -254. The attribute NAME-score gets 100 "
                    + "times that product, for a rule's score."),
            Text("weight", "1", "Factor of the file's number", "The factor of the file's number. It may be negative."),
            Text("initial", "0", "Number of a missing file", "The number that a missing file counts as."),
            Number("rise", 1, "Successes in a row", "So many successes in a row set the attribute to 1."),
            Number("fall", 1, "Failures in a row", "So many failures in a row set the attribute to 0."),
            Time("dampen", "0", "Time that a change must last",
                "The attribute changes when no node's result has changed for so long. A first result counts at once."),
            Flag("init_fail", false, "Begin as failed",
                "The attribute begins at 0, unless the node has a floating IP. Else the first result decides."),
            Time("timeout", "10s", "Time limit of the script", "A script that takes longer is killed, and has failed."),
            Text("user", "root", "User", "The user who runs the script."),
        ],
        [new("start", 20), new("stop", 20), new("monitor", 20, 1), new("meta-data", 5), new("validate-all", 20)])
    {
        Provider = "buoy",
    };

    /// <summary>Commands for a node's change of role, as keepalived's notify scripts.</summary>
    public static AgentDeclaration Notify { get; } = new(
        "Notify", "Commands for a change of role",
        "Runs a command with /bin/sh on the node whose role has changed. Make it a promotable clone, with its promoted "
            + "role beside the floating IP. A command that fails is logged, and changes nothing. It is killed at the "
            + "operation's timeout, unless it runs in the background.",
        [
            .. Reloadable(
                Text("on_active", null, "Command of the active node", "Runs when this node is promoted."),
                Text("on_passive", null, "Command of a passive node",
                    "Runs at the start, when this node is demoted, and when its fault is over."),
                Text("on_fault", null, "Command of a faulty node",
                    "Runs in place of on_passive while a check has failed."),
                Text("on_stop", null, "Command at the stop", "Runs when the resource stops on this node."),
                Text("checks", null, "Checks that mean a fault",
                    "Resources of ocf:buoy:Check, separated by blanks."),
                Text("nic", null, "Interface",
                    "It is a fault too while one of these, separated by blanks, is down."),
                Text("address", null, "Floating IP",
                    "A node that has this address at the first probe is active, and does not run on_passive. If "
                        + "keepalived still runs there, on_active waits for its exit."),
                Flag("background", false, "Do not wait",
                    "As in keepalived: a command has no time limit, and its output is discarded. The cluster waits "
                        + "0.5 s for it at most."),
                Text("user", "root", "User", "The user who runs the commands.")),
            Text("revision", null, "Text whose change restarts",
                "A change of this text restarts the resource, which runs its commands. Other changes run none."),
        ],
        [
            new("start", 20), new("stop", 20), new("promote", 20), new("demote", 20), new("monitor", 20, 1),
            new("notify", 20), new("meta-data", 5), new("validate-all", 20), new("reload-agent", 20),
        ])
    {
        Provider = "buoy",
    };

    /// <summary>All built-in agents.</summary>
    public static IReadOnlyList<AgentDeclaration> All { get; } = [IpAddress, Haproxy, Check, Notify];

    /// <summary>Returns the agent of that name (CLASS:PROVIDER:TYPE), or null if it is not built in.</summary>
    public static AgentDeclaration? Find(string name) => All.FirstOrDefault(a => a.Name == name);

    private static IEnumerable<AgentParameter> Reloadable(params AgentParameter[] parameters) =>
        parameters.Select(static parameter => parameter with { IsReloadable = true });

    private static AgentParameter Text(string name, string? otherwise, string few, string all) =>
        new(name, ParameterType.String, otherwise, few, all);

    private static AgentParameter Time(string name, string otherwise, string few, string all) =>
        new(name, ParameterType.Time, otherwise, few, all);

    private static AgentParameter Flag(string name, bool otherwise, string few, string all) =>
        new(name, ParameterType.Boolean, otherwise ? "true" : "false", few, all);

    private static AgentParameter Number(string name, int otherwise, string few, string all) =>
        new(name, ParameterType.Integer, $"{otherwise}", few, all);
}
