namespace Buoy.Shell.Tools;

/// <summary>The exit statuses of Pacemaker's tools, with their names and descriptions (crm_error(8)).</summary>
internal static class ExitCode
{
    public const int Ok = 0;
    public const int Error = 1;
    public const int Unimplemented = 3;
    public const int NoPrivilege = 4;
    public const int Usage = 64;
    public const int BadData = 65;
    public const int NoInput = 66;
    public const int Software = 70;
    public const int CannotCreate = 73;
    public const int Invalid = 78;
    public const int NotConnected = 102;
    public const int Old = 103;
    public const int NoSuch = 105;
    public const int Unsafe = 107;
    public const int Exists = 108;
    public const int Multiple = 109;
    public const int Expired = 110;
    public const int NotYet = 111;
    public const int Timeout = 124;

    /// <summary>All exit statuses, in numerical order.</summary>
    public static IReadOnlyList<(int Code, string Name, string Text)> All { get; } =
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
        (103, "OLD", "Update was older than existing configuration"),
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

    /// <summary>Returns the description of an exit status.</summary>
    public static string Text(int code) =>
        All.FirstOrDefault(e => e.Code == code).Text ?? "Unknown exit status";
}
