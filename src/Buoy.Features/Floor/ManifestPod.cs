using Buoy.Control;

namespace Buoy.Features.Floor;

/// <summary>A pod that Buoy has set up from a manifest, in which some commands cannot run.</summary>
internal static class ManifestPod
{
    /// <summary>The first line of the files, by which a later start knows that it may replace them.</summary>
    public const string Notice = "# buoy kubernetes run writes this file at each start. Change the manifest instead.\n";

    /// <summary>
    /// Whether this is a pod whose files were generated from the manifest. The image can also run with an operator's
    /// own files.
    /// </summary>
    private static bool IsThisContainer => ControlPaths.IsPod && File.Exists(NodeFiles.Corosync)
        && File.ReadAllText(NodeFiles.Corosync).StartsWith(Notice, StringComparison.Ordinal);

    /// <summary>
    /// Returns what to do instead of a command that sets up a machine, or null if the command can run here.
    /// </summary>
    public static string? RefusalOf(string command) => command switch
    {
        "init" or "invite" or "join" when IsThisContainer =>
            "a pod's nodes come from its manifest. Make one with all nodes: buoy kubernetes manifest",
        "install" or "uninstall" when IsThisContainer =>
            "a pod's program comes from its image. Change or remove the pod's manifest",
        "demo" when IsThisContainer => "the image lacks the demo's tools. Run it on a machine, outside the pod",
        _ => null,
    };
}
