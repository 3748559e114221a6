namespace Buoy.Control;

/// <summary>The releases whose processes can run beside this program, on this node or on another.</summary>
public static class SupportedReleases
{
    public static Version Oldest { get; } = new(0, 10, 0);

    /// <summary>What the operator does about a process that is too old.</summary>
    public static string Cure =>
        $"Upgrade all nodes to {Oldest} first, or stop all nodes before you start one with this version";

    /// <param name="release">Such as 1.2.3 or 1.2.3-buoy. One that cannot be read is too old.</param>
    public static bool IsTooOld(string? release) =>
        !Version.TryParse(release?.Split('-')[0], out var version) || version < Oldest;
}
