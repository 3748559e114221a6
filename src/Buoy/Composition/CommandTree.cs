using System.CommandLine;
using Buoy.Control;
using Buoy.Features.Addresses;
using Buoy.Features.Alerts;
using Buoy.Features.Apply;
using Buoy.Features.Backups;
using Buoy.Features.Check;
using Buoy.Features.Daily;
using Buoy.Features.Demo;
using Buoy.Features.Deploy;
using Buoy.Features.Draining;
using Buoy.Features.Drill;
using Buoy.Features.Floor;
using Buoy.Features.Holds;
using Buoy.Features.Kubernetes;
using Buoy.Features.Migrate;
using Buoy.Features.Probes;
using Buoy.Features.Protection;
using Buoy.Features.Scale;
using Buoy.Features.Setup;
using Buoy.Features.Sites;
using Buoy.Features.Status;
using Buoy.Features.Traffic;
using Buoy.Features.Web;
using Buoy.Features.Witness;
using Buoy.Install;
using Buoy.Service.Verdicts;

namespace Buoy.Composition;

/// <summary>One of Buoy's commands.</summary>
/// <param name="Create">
/// Creates the command's parser. It is null for a command that has the syntax of HAProxy or crmsh and parses its
/// arguments itself.
/// </param>
/// <param name="UsageStatus">The exit status for a wrong command line.</param>
internal sealed record CommandEntry(string Usage, string Summary, Func<Command>? Create, int UsageStatus = 1)
{
    public string Name => Usage.Split(' ')[0];

    /// <summary>The heading in <c>buoy help</c>, if this command is the first of a group.</summary>
    public string? Heading { get; init; }
}

/// <summary>Buoy's own commands. Parsing, help, completion, buoy(8) and the reference follow this list.</summary>
internal static class CommandTree
{
    /// <summary>In the order of <c>buoy help</c>.</summary>
    public static IReadOnlyList<CommandEntry> All { get; } =
    [
        new("status [--wait] [--json]", "say whether clients are served, and whether a failover would work",
            Features.Status.StatusCommand.Create, (int)ServiceState.Unknown)
        {
            Heading = "Every day",
        },
        new("traffic [--at TIME]", "say what clients got, who failed them, and how long they waited",
            TrafficCommand.Create),
        new("apply [--undo]", "validate and load this node's haproxy.cfg and its files on all nodes",
            ApplyCommand.Apply),
        new("diff", "show how the other nodes' haproxy.cfg and its files differ",
            ApplyCommand.Diff, ApplyCommand.DiffFailed),
        new("revisions", "list the sets of those files that have served clients", RevisionsCommand.Create),
        new("reload", "load a changed haproxy.cfg without failing a request", ReloadCommand.Create),
        new("site add | pause | ...", "list web sites, add or remove one, or pause it for planned work",
            static () => SiteCommand.Create(PauseCommand.Pause(), PauseCommand.Resume())),
        new("server add | drain | ...", "list servers, add or remove one, or take one out and back",
            static () => ServerCommand.Create(ServerEditCommands.All())),
        new("deploy BACKEND --each CMD", "run a command for one server after the other, while the rest serve",
            DeployCommand.Create),
        new("block CLIENT --for TIME", "refuse an address or a network on all nodes, or list the blocks",
            BlockCommand.Block),
        new("unblock CLIENT", "end a block before its time", BlockCommand.Unblock),
        new("node standby | online | ...", "list nodes, take one out of service and back, or remove it",
            NodeCommand.Create),
        new("move [NODE]", "move the floating IP to another node", MoveCommand.Create),
        new("address add | remove | list", "change the floating IPs", AddressCommand.Create),
        new("probe add | remove | list", "name the requests that prove that clients are served",
            ProbeCommand.Create),
        new("alert add | test | ...", "name who gets a message when the status is not OK",
            AlertCommand.Create),
        new("backup [FILE]", "write one archive from which all nodes can be restored", BackupCommand.Create),

        new("top", "watch nodes, floating IPs, resources and servers", ViewCommands.Top)
        {
            Heading = "Look closer",
        },
        new("console", "serve the cluster's state as a web page", ConsoleCommand.Create),
        new("history", "list failovers, step by step", ViewCommands.History),
        new("explain URL | RESOURCE", "explain the way of a request, or where a resource runs",
            ViewCommands.Explain, ControlStatus.Usage),
        new("check [--files DIR]", "predict the outage of each failure, and warn of risky settings",
            CheckCommand.Create),
        new("drill [RESOURCE]", "move the floating IP there and back, and report what a client noticed",
            DrillCommand.Create, DrillCommand.NotStarted),
        new("metrics", "print the cluster's metrics for Prometheus", MetricsCommand.Create),
        new("report [NAME]", "collect status, logs and masked files for a bug report", ReportCommand.Create),

        new("drain [--now]", "list or close connections that drain after a planned move", DrainCommand.Create)
        {
            Heading = "Connections and resources",
        },
        new("disconnect CLIENT", "close a client's connections on all nodes", DisconnectCommand.Create),
        new("crm [LEVEL COMMAND ...]", "configure and operate the cluster, as with crmsh", null),

        new("init [--address IP]", "make this machine the first node of a cluster, and invite the next",
            InitCommand.Create)
        {
            Heading = "Set up",
        },
        new("invite", "print a one-time code for one more node", InviteCommand.Create),
        new("join HOST CODE", "make this machine a node of an existing cluster", JoinCommand.Create),
        new("restore FILE", "make a new machine a node again, from a backup", RestoreCommand.Create),
        new("scale out [IP ...] | in", "make all nodes active, or only one again", ScaleCommand.Create),
        new("migrate FILE [--apply]", "convert a configuration of keepalived or kube-vip, or apply its changes",
            MigrateCommand.Create),
        new("kubernetes manifest", "print a static pod or DaemonSet for the control-plane nodes",
            static () => KubernetesCommand.Create(ClusterCommand.StartInPod)),
        new("cloud-init NODE", "print user-data that makes a fresh machine a node", CloudInitCommand.Create),
        new("install --prefix DIR", "install the program, its services, and links such as haproxy and crm",
            InstallCommand.Create),
        new("uninstall", "stop the services and remove what install wrote", UninstallCommand.Create),

        new("balancer -f haproxy.cfg", "run the load balancer, with HAProxy's options", null)
        {
            Heading = "Services and more",
        },
        new("cluster", "run the cluster daemon", ClusterCommand.Create),
        new("witness", "run a witness on a third machine, to prevent split brain", WitnessCommand.Create),
        new("demo [--keep] [--json]", "run a two-node failover demo on this machine", DemoCommand.Create),
        new("help [COMMAND]", "list the commands, or describe one", HelpCommand.Create, ControlStatus.Usage),
    ];

    public static bool Has(string name) => All.Any(e => e.Name == name && e.Create is not null);

    public static Command Root() => CommandRunner.RootOf(All.Select(static e => e.Create?.Invoke()).OfType<Command>());

    /// <summary>Runs a command for which <see cref="Has"/> is true, and returns its exit status.</summary>
    public static int Run(string[] args, TextWriter output, TextWriter error) =>
        CommandRunner.Run(Root(), args, output, error, All.First(e => e.Name == args[0]).UsageStatus);
}
