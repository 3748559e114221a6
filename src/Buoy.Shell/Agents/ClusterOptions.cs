namespace Buoy.Shell.Agents;

/// <summary>An option of the cluster, or an attribute that the cluster itself reads.</summary>
/// <param name="Type">string, boolean, integer, time, percentage, select.</param>
/// <param name="Values">The allowed values of an option of type select.</param>
/// <param name="Source">The daemon of Pacemaker whose meta-data names it.</param>
public sealed record ClusterOption(
    string Name, string Type, string Default, IReadOnlyList<string> Values, string Source, string Description);

/// <summary>The options that a configuration may set (Pacemaker Explained, "Cluster Options"), for checks, completion
/// and the meta-data that shells ask for.</summary>
public static class ClusterOptions
{
    private const string Table =
        """
        controld|dc-version|string|none||Version of the node that decides
        controld|cluster-infrastructure|string|corosync||What carries the cluster's messages
        controld|cluster-name|string|||A name for the cluster
        controld|dc-deadtime|time|20s||How long a starting node waits for the others
        controld|cluster-recheck-interval|time|15min||How often rules with dates are looked at anew
        controld|load-threshold|percentage|80%||Load above which the cluster does less at once
        controld|node-action-limit|integer|0||Most operations at once on a node; 0: twice its cores
        controld|fence-reaction|string|stop||What a node does that hears of its own fencing: stop or panic
        controld|election-timeout|time|2min||For how long an election may be open
        controld|shutdown-escalation|time|20min||After how long a node that leaves stops at once
        controld|join-integration-timeout|time|3min||For how long a node may take to join
        controld|join-finalization-timeout|time|30min||For how long joining may take to end
        controld|transition-delay|time|0s||Wait before each decision, so that more is known
        controld|stonith-watchdog-timeout|time|0||After how long a node that fences itself by watchdog is surely down
        controld|stonith-max-attempts|integer|10||Failures of fencing after which it is not tried again at once
        schedulerd|no-quorum-policy|select|stop|stop freeze ignore demote suicide|What is done without quorum
        schedulerd|symmetric-cluster|boolean|true||Whether resources may run on any node unless told otherwise
        schedulerd|maintenance-mode|boolean|false||Whether the cluster leaves all resources as they are
        schedulerd|start-failure-is-fatal|boolean|true||Whether a failed start keeps a resource off the node
        schedulerd|enable-startup-probes|boolean|true||Whether a starting node is asked what runs there
        schedulerd|shutdown-lock|boolean|false||Whether resources wait for a node that was shut down in order
        schedulerd|shutdown-lock-limit|time|0||For how long they wait; 0: for ever
        schedulerd|stonith-enabled|boolean|true||Whether nodes may be fenced
        schedulerd|stonith-action|select|reboot|reboot off poweroff|What fencing does to a node
        schedulerd|stonith-timeout|time|60s||How long fencing may take
        schedulerd|have-watchdog|boolean|false||Whether nodes have a watchdog; set by the cluster itself
        schedulerd|concurrent-fencing|boolean|false||Whether several nodes may be fenced at once
        schedulerd|startup-fencing|boolean|true||Whether nodes that were never seen are fenced at start
        schedulerd|priority-fencing-delay|time|0||Head start of the side with the more important resources
        schedulerd|cluster-delay|time|60s||Longest way of a message between nodes
        schedulerd|batch-limit|integer|0||Most operations at once in the cluster; 0: decided by load
        schedulerd|migration-limit|integer|-1||Most live migrations at once on a node; -1: any number
        schedulerd|stop-all-resources|boolean|false||Whether all resources are stopped
        schedulerd|stop-orphan-resources|boolean|true||Whether resources that are no longer configured are stopped
        schedulerd|stop-orphan-actions|boolean|true||Whether checks that are no longer configured are ended
        schedulerd|remove-after-stop|boolean|false||Deprecated
        schedulerd|pe-error-series-max|integer|-1||How many inputs that led to errors are kept
        schedulerd|pe-warn-series-max|integer|5000||How many inputs that led to warnings are kept
        schedulerd|pe-input-series-max|integer|4000||How many other inputs are kept
        schedulerd|node-health-strategy|select|none|none migrate-on-red only-green progressive custom|What health attributes do
        schedulerd|node-health-base|integer|0||Health that a node begins with
        schedulerd|node-health-green|integer|0||Score of a health attribute that is green
        schedulerd|node-health-yellow|integer|0||Score of a health attribute that is yellow
        schedulerd|node-health-red|integer|-INFINITY||Score of a health attribute that is red
        schedulerd|placement-strategy|select|default|default utilization minimal balanced|How resources are spread over nodes
        based|enable-acl|boolean|false||Whether access rules hold
        based|cluster-ipc-limit|integer|500||Most messages that wait for one client
        buoy|serve-alone|string|false||Floating IPs and balancers need no quorum: true in a pair, or always
        buoy|quorum-witness|string|||The witness that decides between two nodes; crm cluster witness add sets it
        buoy|quorum-witness-password|string|||The key that nodes and witness share, or the token for a Lease
        buoy|quorum-witness-ca|string|||The authority of a Lease's API servers; crm cluster witness lease sets it
        buoy|quorum-witness-lost|select|continue|continue stop|What a node does alone after none has reached the witness
        fenced|pcmk_host_argument|string|port||The device's parameter that names the node
        fenced|pcmk_host_map|string|||Names of nodes as the device has them: node1:1;node2:2,3
        fenced|pcmk_host_list|string|||Nodes that the device can fence
        fenced|pcmk_host_check|string|dynamic-list||How it is known which: static-list, dynamic-list, status, none
        fenced|pcmk_delay_max|time|0s||Longest random wait before fencing
        fenced|pcmk_delay_base|string|0s||Wait before fencing; may be given by node
        fenced|pcmk_action_limit|integer|1||Most actions at once of this device; -1: any number
        fenced|pcmk_reboot_action|string|reboot||The device's word for reboot
        fenced|pcmk_reboot_timeout|time|60s||How long a reboot may take
        fenced|pcmk_reboot_retries|integer|2||How often a reboot is tried
        fenced|pcmk_off_action|string|off||The device's word for off
        fenced|pcmk_off_timeout|time|60s||How long off may take
        fenced|pcmk_off_retries|integer|2||How often off is tried
        fenced|pcmk_on_action|string|on||The device's word for on
        fenced|pcmk_on_timeout|time|60s||How long on may take
        fenced|pcmk_on_retries|integer|2||How often on is tried
        fenced|pcmk_list_action|string|list||The device's word for list
        fenced|pcmk_list_timeout|time|60s||How long a list may take
        fenced|pcmk_list_retries|integer|2||How often a list is tried
        fenced|pcmk_monitor_action|string|monitor||The device's word for monitor
        fenced|pcmk_monitor_timeout|time|60s||How long a check may take
        fenced|pcmk_monitor_retries|integer|2||How often a check is tried
        fenced|pcmk_status_action|string|status||The device's word for status
        fenced|pcmk_status_timeout|time|60s||How long a status may take
        fenced|pcmk_status_retries|integer|2||How often a status is tried
        """;

    private const string PrimitiveTable =
        """
        meta|priority|integer|0||Which resources stay active when not all can
        meta|critical|boolean|true||Whether what it is placed with moves for its sake
        meta|target-role|select|Started|Stopped Started Unpromoted Promoted|The highest role that it may have
        meta|is-managed|boolean|true||Whether the cluster starts and stops it
        meta|maintenance|boolean|false||Whether the cluster neither changes nor checks it
        meta|resource-stickiness|integer|||Score for the node where it runs
        meta|requires|select||nothing quorum fencing unfencing|What must hold before it starts
        meta|migration-threshold|integer|INFINITY||Failures after which it leaves a node
        meta|failure-timeout|time|0||After how long failures are forgotten; 0: never
        meta|multiple-active|select|stop_start|block stop_only stop_start stop_unexpected|What is done if it runs twice
        meta|allow-migrate|boolean|||Whether it moves by live migration
        meta|allow-unhealthy-nodes|boolean|false||Whether it may run on a node of bad health
        """;

    /// <summary>The options of the cluster and of fence devices.</summary>
    public static IReadOnlyList<ClusterOption> All { get; } = Read(Table);

    /// <summary>The meta attributes of a primitive that a running cluster accepts.</summary>
    public static IReadOnlyList<ClusterOption> OfPrimitives => Read(PrimitiveTable);

    /// <summary>The cluster properties, which belong in crm_config.</summary>
    public static IEnumerable<ClusterOption> Properties => All.Where(o => o.Source != "fenced");

    /// <summary>Returns the cluster property with this current or former name, or null if there is none.</summary>
    public static ClusterOption? Property(string name) =>
        Properties.FirstOrDefault(o => Cib.ClusterProperties.Names(name).Contains(o.Name));

    private static ClusterOption[] Read(string table) => [.. table.Split('\n').Select(l => l.Split('|')).Select(
        f => new ClusterOption(f[1], f[2], f[3], f[4].Split(' ', StringSplitOptions.RemoveEmptyEntries), f[0], f[5]))];
}
