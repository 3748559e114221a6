namespace Buoy.Linux.Corosync;

/// <summary>cs_error_t of the Corosync libraries; the names as their tools print them.</summary>
public enum CorosyncStatus
{
    /// <summary>The call succeeded.</summary>
    Ok = 1,

    /// <summary>No connection, or it broke: corosync does not run.</summary>
    Library = 2,

    /// <summary>
    /// The call must be retried later, because of flow control or a configuration change in progress.
    /// </summary>
    TryAgain = 6,

    /// <summary>A parameter is wrong.</summary>
    InvalidParameter = 7,

    /// <summary>The session is closed.</summary>
    BadHandle = 9,

    /// <summary>Not allowed: uid or gid is not in corosync's uidgid.</summary>
    Access = 11,

    /// <summary>No such object.</summary>
    NotExist = 12,

    /// <summary>It exists already.</summary>
    Exist = 14,

    /// <summary>corosync has no such service.</summary>
    NotSupported = 19,

    /// <summary>The shared library is not installed. This code is Buoy's own.</summary>
    NoLibrary = -1,

    /// <summary>The shared library lacks a function that is needed. This code is Buoy's own.</summary>
    OldLibrary = -2,
}

/// <summary>Error messages for <see cref="CorosyncStatus"/>.</summary>
public static class CorosyncStatusText
{
    /// <summary>Describes a status, without a final period.</summary>
    public static string Of(CorosyncStatus status) => status switch
    {
        CorosyncStatus.NoLibrary =>
            "the Corosync libraries (libcpg4, libquorum5, libcmap4, libvotequorum8) are not installed",
        CorosyncStatus.OldLibrary =>
            $"the Corosync libraries are too old: {CorosyncLibrary.MissingSymbol}; Corosync 3.0 or later is needed",
        CorosyncStatus.Library => "no response (does corosync run on this node?)",
        CorosyncStatus.Access => "access denied (only root and the users in uidgid.d may connect)",
        CorosyncStatus.NotSupported => "corosync does not run that service",
        _ => $"corosync's error {(int)status}",
    };
}
