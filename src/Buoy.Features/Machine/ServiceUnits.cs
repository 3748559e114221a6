using Buoy.Agents.Balancer;

namespace Buoy.Features.Machine;

/// <summary>Units for systemd (systemd.service(5)).</summary>
internal static class ServiceUnits
{
    /// <summary>
    /// A file with arguments for the next start of the balancer only. They name the running HAProxy that it replaces.
    /// </summary>
    public const string TakeoverFile = "/run/buoy-takeover";

    /// <summary>
    /// Hardening for the services that only need sockets. The cluster daemon gets none of it, because agents need root.
    /// </summary>
    private const string Sandbox = """
        CapabilityBoundingSet=
        NoNewPrivileges=yes
        ProtectSystem=strict
        ProtectHome=yes
        PrivateTmp=yes
        PrivateDevices=yes
        ProtectClock=yes
        ProtectControlGroups=yes
        ProtectKernelLogs=yes
        ProtectKernelModules=yes
        ProtectKernelTunables=yes
        RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        RestrictSUIDSGID=yes
        LockPersonality=yes
        SystemCallArchitectures=native
        SystemCallFilter=@system-service
        SystemCallErrorNumber=EPERM
        """;

    /// <summary>Names of the replaced programs' units, which scripts and pcs go on using.</summary>
    public static IReadOnlyList<(string Name, InstallPart Part, string Unit)> Aliases { get; } =
    [
        ("haproxy.service", InstallPart.Balancer, "buoy-balancer.service"),
        ("pacemaker.service", InstallPart.Cluster, "buoy.service"),
        ("corosync.service", InstallPart.Cluster, "buoy.service"),
    ];

    /// <summary>File names and texts, for a program that is installed under a prefix.</summary>
    /// <param name="prefix">The directory that the program will run from, never a package's staging directory.</param>
    /// <param name="onCorosync">
    /// Whether the daemon uses the Corosync that runs on the node instead of replacing it.
    /// </param>
    /// <param name="rivals">Units of the replaced programs that stay on the machine, and so are no aliases.</param>
    public static IReadOnlyList<(string Name, InstallPart Part, string Text)> All(
        string prefix, bool onCorosync, IReadOnlyList<string> rivals) =>
    [
        ("buoy.service", InstallPart.Cluster, $"""
            [Unit]
            Description=Buoy cluster daemon: membership, quorum, resources, the floating address
            Wants=network-online.target
            After=network-online.target time-sync.target rsyslog.service
            # Managing systemd's units needs D-Bus.
            Wants=dbus.service
            After=dbus.service
            # A routed floating IP must have moved before its BGP session ends.
            After=bird.service frr.service
            # What resources need and the cluster does not manage: started before it, stopped after it.
            Wants=resource-agents-deps.target
            After=resource-agents-deps.target
            {RelationToCorosync(onCorosync, rivals)}
            {Against(rivals, "pacemaker.service")}
            StartLimitBurst=5
            StartLimitIntervalSec=25s

            [Service]
            Type=notify
            # SBD_WATCHDOG_DEV and SBD_WATCHDOG_TIMEOUT
            EnvironmentFile=-/etc/default/sbd
            EnvironmentFile=-/etc/sysconfig/sbd
            # Optional. BUOY_SPLICE=off keeps this node out of connection protection.
            EnvironmentFile=-/etc/default/buoy
            ExecStart={ProgramIn(prefix)} cluster{(onCorosync ? " --engine corosync" : "")}
            # corosync.conf on every node, then this node's haproxy.cfg. No request fails.
            ExecReload={ProgramIn(prefix)} corosync-cfgtool -R
            ExecReload={ProgramIn(prefix)} reload
            # The balancer outlives the daemon: old connections go on, and the next daemon finds it again.
            KillMode=process
            ExecStopPost=-{ProgramIn(prefix)} {DrainScope.Subcommand}
            # Stopping moves what runs here first, however long that takes; killing the daemon gets the node fenced.
            TimeoutStopSec=30min
            SendSIGKILL=no
            Restart=on-failure
            RestartSec=1
            # 100: this node was fenced. Somebody must look at it first.
            RestartPreventExitStatus=100
            OOMScoreAdjust=-900
            # The kernel kills the candidate of an apply first when memory runs out. That must not stop the node.
            OOMPolicy=continue
            # The daemon raises its own limit to the second number. Agents get the first.
            LimitNOFILE=1024:524288
            LimitMEMLOCK=infinity
            TasksMax=infinity

            [Install]
            WantedBy=multi-user.target

            """),
        ("buoy-metrics.service", InstallPart.Cluster, $"""
            [Unit]
            Description=Buoy cluster metrics for Prometheus, http://ADDRESS:PORT/metrics
            After=network-online.target
            Wants=network-online.target

            [Service]
            Environment=LISTEN=[::]:9664
            EnvironmentFile=-/etc/default/buoy-metrics
            ExecStart={ProgramIn(prefix)} metrics --listen $LISTEN
            DynamicUser=yes
            SupplementaryGroups={Control.ControlPaths.ReaderGroup}
            {Sandbox}
            Restart=always
            RestartSec=5

            [Install]
            WantedBy=multi-user.target

            """),
        ("buoy-console.service", InstallPart.Cluster, $"""
            [Unit]
            Description=Buoy console: the cluster's state as a web page
            After=network-online.target
            Wants=network-online.target

            [Service]
            Environment=LISTEN=127.0.0.1:9665 OPTIONS=
            # LISTEN, BUOY_CONSOLE_PASSWORD and OPTIONS=--allow-actions
            EnvironmentFile=-/etc/default/buoy-console
            ExecStart={ProgramIn(prefix)} console --listen $LISTEN $OPTIONS
            DynamicUser=yes
            # For the daemon's socket and the balancer's.
            SupplementaryGroups=haclient haproxy
            {Sandbox}
            Restart=always
            RestartSec=5
            RestartPreventExitStatus=64

            [Install]
            WantedBy=multi-user.target

            """),
        ("buoy-witness.service", InstallPart.Cluster, $"""
            [Unit]
            Description=Buoy witness: decides which of a cluster's two nodes goes on when they lose each other
            After=network-online.target
            Wants=network-online.target

            [Service]
            Type=notify
            ExecStart={ProgramIn(prefix)} witness --no-code
            # Where nodes are parted a right lasts for a token.
            Restart=always
            RestartSec=100ms
            StateDirectory=buoy/witness
            {Sandbox}

            [Install]
            WantedBy=multi-user.target

            """),
        ("buoy-balancer.service", InstallPart.Balancer, $"""
            [Unit]
            Description=Buoy load balancer
            Wants=network-online.target
            After=network-online.target rsyslog.service
            {Against(rivals, "haproxy.service")}

            [Service]
            Type=notify
            # Where the cluster runs the balancer, this unit starts no second one. It reloads the cluster's.
            Environment={BalancerHandle.Variable}=1
            Environment=CONFIG=/etc/haproxy/haproxy.cfg PIDFILE=/run/haproxy.pid
            Environment="EXTRAOPTS=-S /run/haproxy-master.sock"
            EnvironmentFile=-/etc/default/haproxy
            EnvironmentFile=-/etc/sysconfig/haproxy
            EnvironmentFile=-{TakeoverFile}
            ExecStartPre=-{ProgramIn(prefix)} {BalancerUnit.Command} prepare
            ExecStartPre={ProgramIn(prefix)} balancer -c -f $CONFIG $EXTRAOPTS
            # Called haproxy, as ps, pgrep and checks of processes expect.
            ExecStart=@{ProgramIn(prefix)} haproxy -Ws -f $CONFIG -p $PIDFILE $EXTRAOPTS $TAKEOVER
            ExecStartPost=/bin/rm -f {TakeoverFile}
            ExecReload={ProgramIn(prefix)} balancer -c -f $CONFIG $EXTRAOPTS
            ExecReload={ProgramIn(prefix)} {BalancerUnit.Command} reload $MAINPID
            ExecStopPost=/bin/rm -f {BalancerUnit.HandleFile}
            KillMode=mixed
            Restart=always
            SuccessExitStatus=143
            LimitMEMLOCK=infinity

            [Install]
            WantedBy=multi-user.target

            """),
    ];

    /// <summary>
    /// Returns the program's path, escaped for a unit's command line, where a space would end the path and % begins a
    /// specifier.
    /// </summary>
    private static string ProgramIn(string prefix)
    {
        string path = $"{prefix.Replace("%", "%%", StringComparison.Ordinal)}/bin/buoy";
        return path.Contains(' ') ? $"\"{path}\"" : path;
    }

    private static string RelationToCorosync(bool onCorosync, IReadOnlyList<string> rivals) =>
        onCorosync ? "After=corosync.service\nRequires=corosync.service" : Against(rivals, "corosync.service");

    private static string Against(IReadOnlyList<string> rivals, string unit)
    {
        if (rivals.Contains(unit))
        {
            return $"Conflicts={unit}\nAfter={unit}";
        }

        return $"# {unit} is another name of this unit.";
    }
}
