using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Model;

/// <summary>
/// The sentences that Buoy prints as Pacemaker does, because programs read them. All other errors, warnings and help
/// are in Buoy's own words.
/// </summary>
public static class PacemakerTexts
{
    // Monitoring plugins and wrappers of the tools tell a stopped cluster from other errors by these.
    public const string NoCib = "Could not connect to the CIB: Transport endpoint is not connected";
    public const string NoCluster = "Connection to cluster failed";

    // These are lines of the status that crm_mon and crm_simulate print, which programs parse line by line.
    public const string Unmanaged = "              *** Resource management is DISABLED ***";
    public const string UnmanagedDetail = "  The cluster will not attempt to start, stop or recover services";

    // The reason of a fencing is a field of the transition summary and of the log, where no code stands beside it.
    public const string FenceActiveRemote = "resources are active but connection is unrecoverable";
    public const string FenceUnknownRemote = "resources are in unknown state and connection is unrecoverable";
    public const string FenceUnseen = "peer has not been seen by the cluster";
    public const string FenceBanned = "peer failed Pacemaker membership criteria";
    public const string FenceLost = "peer is no longer part of the cluster";
    public const string FenceWithoutController = "peer process is no longer available";
    public const string FenceUnknown = "peer was in an unknown state";
    public const string FencePending = "peer pending timed out on joining the process group";

    // The names of result codes are data, as those of strerror(3): crm_error prints them, the XML output has them as
    // the status's message, and a failed call ends with one.
    public const string OlderUpdate = "Update was older than existing configuration";
    public const string AgainstSchema = "Update does not conform to the configured schema";

    /// <summary>Pacemaker's own return codes, from -1001 down.</summary>
    public static readonly (string Name, string Text)[] ReturnCodes =
    [
        ("error", "Error"), ("unknown_format", "Unknown output format"), ("bad_nvpair", "Bad name/value pair given"),
        ("already", "Already in requested state"), ("node_unknown", "Node not found"),
        ("multiple", "Resource active on multiple nodes"), ("cib_corrupt", "Could not parse on-disk configuration"),
        ("cib_save", "Could not save new configuration to disk"),
        ("cib_backup", "Could not archive previous configuration"),
        ("cib_modified", "On-disk configuration was manually modified"),
        ("diff_resync", "Application of update diff failed, requesting full refresh"),
        ("diff_failed", "Application of update diff failed"),
        ("old_data", OlderUpdate), ("transform_failed", "Schema transform failed"),
        ("schema_unchanged", "Schema is already the latest available"),
        ("schema_validation", AgainstSchema),
        ("no_quorum", "Operation requires quorum"),
        ("ipc_unauthorized", "IPC server is blocked by unauthorized process"),
        ("ipc_unresponsive", "IPC server is unresponsive"),
        ("ipc_pid_only", "IPC server process is active but not accepting connections"),
        ("op_unsatisfied", "Not applicable under current conditions"), ("undetermined", "Result undetermined"),
        ("before_range", "Result occurs before given range"), ("within_range", "Result occurs within given range"),
        ("after_range", "Result occurs after given range"), ("no_output", "Output message produced no output"),
        ("no_input", "Input file not available"), ("underflow", "Value too small to be stored in data type"),
        ("dot_error", "Error writing dot(1) file"), ("graph_error", "Error writing graph file"),
        ("invalid_transition", "Cluster simulation produced invalid transition"),
        ("unpack_error", "Unable to parse CIB XML"), ("duplicate_id", "Two or more XML elements have the same ID"),
    ];

    /// <summary>Each exit status with its name and description.</summary>
    public static readonly (int Code, string Name, string Text)[] ExitStatuses =
    [
        (0, "OK", "OK"),
        (1, "ERROR", "Error occurred"),
        (2, "INVALID_PARAM", "Invalid parameter"),
        (3, "UNIMPLEMENT_FEATURE", "Unimplemented"),
        (4, "INSUFFICIENT_PRIV", "Insufficient privileges"),
        (5, "NOT_INSTALLED", "Not installed"),
        (6, "NOT_CONFIGURED", "Not configured"),
        (7, "NOT_RUNNING", "Not running"),
        (8, "PROMOTED", "Promoted"),
        (9, "FAILED_PROMOTED", "Failed in promoted role"),
        (64, "USAGE", "Incorrect usage"),
        (65, "DATAERR", "Invalid data given"),
        (66, "NOINPUT", "Input file not available"),
        (67, "NOUSER", "User does not exist"),
        (68, "NOHOST", "Host does not exist"),
        (69, "UNAVAILABLE", "Necessary service unavailable"),
        (70, "SOFTWARE", "Internal software bug"),
        (71, "OSERR", "Operating system error occurred"),
        (72, "OSFILE", "System file not available"),
        (73, "CANTCREAT", "Cannot create output file"),
        (74, "IOERR", "I/O error occurred"),
        (75, "TEMPFAIL", "Temporary failure, try again"),
        (76, "PROTOCOL", "Protocol violated"),
        (77, "NOPERM", "Insufficient privileges"),
        (78, "CONFIG", "Invalid configuration"),
        (100, "FATAL", "Fatal error occurred, will not respawn"),
        (101, "PANIC", "System panic required"),
        (102, "DISCONNECT", "Not connected"),
        (103, "OLD", OlderUpdate),
        (104, "DIGEST", "Digest mismatch"),
        (105, "NOSUCH", "No such object"),
        (106, "QUORUM", "Quorum required"),
        (107, "UNSAFE", "Operation not safe"),
        (108, "EXISTS", "Requested item already exists"),
        (109, "MULTIPLE", "Multiple items match request"),
        (110, "EXPIRED", "Requested item has expired"),
        (111, "NOT_YET_IN_EFFECT", "Requested item is not yet in effect"),
        (112, "INDETERMINATE", "Could not determine status"),
        (113, "UNSATISFIED", "Not applicable under current conditions"),
        (124, "TIMEOUT", "Timeout occurred"),
        (190, "DEGRADED", "Service is active but might fail soon"),
        (191, "DEGRADED_PROMOTED", "Service is promoted but might fail soon"),
        (193, "NONE", "No exit status available"),
    ];

    /// <summary>The reason of a fencing, as the others above.</summary>
    public static string FenceUnlessReconnected(string resource) =>
        $"{resource} is active there (fencing will be revoked if remote connection can be re-established elsewhere)";

    /// <summary>A result of <c>crm_resource --why</c>, which has no exit status for it.</summary>
    public static string WhyStopped(string resource) => $"Configuration specifies '{resource}' should remain stopped";

    /// <inheritdoc cref="WhyStopped"/>
    public static string WhyUnmanaged(string resource) =>
        $"Configuration prevents cluster from stopping or starting unmanaged '{resource}'";
}
