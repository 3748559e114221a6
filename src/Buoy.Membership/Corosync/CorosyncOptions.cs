namespace Buoy.Membership.Corosync;

/// <summary>The options of a <see cref="CorosyncEngine"/>.</summary>
public sealed record CorosyncOptions
{
    /// <summary>The name of the process group whose members form the cluster.</summary>
    public string Group { get; init; } = "buoy";

    /// <summary>
    /// This host's name, for when Corosync's node list has none. If null, the kernel's host name is used.
    /// </summary>
    public string? LocalName { get; init; }

    /// <summary>
    /// Called on the event loop's thread for each log line, with whether it is a warning and its text.
    /// </summary>
    public Action<bool, string> Log { get; init; } = static (_, _) => { };
}
