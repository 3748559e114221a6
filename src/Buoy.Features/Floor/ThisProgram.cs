namespace Buoy.Features.Floor;

/// <summary>What all commands know of the program in which they run.</summary>
internal static class ThisProgram
{
    /// <summary>The version, as 1.2.3.</summary>
    public static string Version => typeof(ThisProgram).Assembly.GetName().Version?.ToString(3) ?? "";

    /// <summary>
    /// The directory for all durable state, if the environment sets one in place of /var/lib/corosync and
    /// /var/lib/buoy.
    /// </summary>
    public static string? OwnStateDirectory { get; } =
        Environment.GetEnvironmentVariable("BUOY_STATE") is { Length: > 0 } directory ? directory : null;

    public static string StateDirectory => OwnStateDirectory ?? "/var/lib/buoy";
}
