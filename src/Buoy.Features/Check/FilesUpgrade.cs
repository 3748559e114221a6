using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Apply.Trees;
using Buoy.Shell.Top;

namespace Buoy.Features.Check;

/// <summary>
/// Finds what a release without commits serves beyond its last revision. The upgrade gives every node that revision.
/// </summary>
internal static class FilesUpgrade
{
    private const int AskMs = 5000;

    /// <summary>That release reports a file's new content at once, and up to so much later that it is not loaded.
    /// </summary>
    private const int DraftMs = 4000;

    /// <summary>Returns why the upgrade would change what a balancer serves, with the cure, or null.</summary>
    public static string? Obstacle(string resource, RevisionPreview preview)
    {
        if (preview.Earlier is not { } earlier)
        {
            return null;
        }

        var edits = DiskEdits.Find(earlier.Builder);
        if (RingUpgrade.AskDaemon() is not { Sharing: { } sharing } ring)
        {
            return ObstacleWhileStopped(resource, edits);
        }

        var differing = LoadedOtherwise(resource, sharing, earlier.Files.Digests());
        if (differing.Count > 0)
        {
            Thread.Sleep(DraftMs);
            differing = LoadedOtherwise(resource, RingUpgrade.AskDaemon()?.Sharing ?? sharing, earlier.Files.Digests());
        }

        if (differing.Count > 0)
        {
            return $"The nodes have loaded different versions of {ApplyTexts.Name(differing)}, and after the upgrade "
                + "all would load the same.\nIf that is on purpose, name those files: "
                + $"crm resource meta {resource} set {LocalFiles.Attribute} {string.Join(',', differing)}\n"
                + "Otherwise copy the right files to each node, and run 'buoy reload' there.";
        }

        // A standby has any edit of its disk in effect, and its upgrade leaves the runtime state on the active node.
        if (IsActive(ring) && ChangedThroughSocket(resource, earlier.Builder, edits) is [_, ..] unrecorded)
        {
            return $"{ApplyTexts.Name(unrecorded)} has reached the balancer through its socket, and is in no revision. "
                + "An upgrade of all nodes at once would bring the earlier content back.\n"
                + "Run 'buoy reload' on this node, or upgrade a passive node first.";
        }

        return null;
    }

    /// <summary>
    /// A standby of that release loads its disk. A node that reports a file as not loaded only has a draft.
    /// </summary>
    private static List<string> LoadedOtherwise(
        string resource, SharingReport sharing, IReadOnlyDictionary<string, string> revision)
    {
        var drafting = sharing.Problems.Where(problem => problem.Resource == resource && problem.Kind == "unloaded")
            .Select(static problem => problem.Node).ToHashSet();
        return
        [
            .. from difference in sharing.Differences
               where difference.Resource == resource
               let recorded = revision.GetValueOrDefault(difference.File, "")
               where difference.Digests.Any(node => IsOther(node.Value, recorded) && !drafting.Contains(node.Key))
               select difference.File,
        ];
    }

    /// <summary>A node that lacks a file loses nothing if it gets one.</summary>
    private static bool IsOther(string digest, string recorded) =>
        !recorded.StartsWith(digest, StringComparison.Ordinal);

    private static List<string> ChangedThroughSocket(string resource, TreeBuilder builder, List<ChangedFile> edits)
    {
        string socket = Path.Combine(ControlPaths.RunDirectory, $"balancer-{resource}.sock");
        var records = new RuntimeRecords(builder, command => BalancerState.Call(socket, command, AskMs));
        return records.Matching(edits, RuntimeRecords.PossibleNames(edits)).ConvertAll(static edit => edit.Path);
    }

    /// <summary>Without a floating IP, only a node on which the resource is started has a balancer.</summary>
    private static bool IsActive(MembershipReport ring) =>
        ring.Serving is not { Count: > 0 } serving || serving.Values.Contains(ring.NodeName);

    /// <summary>Without a daemon nothing tells a draft from what has served.</summary>
    private static string? ObstacleWhileStopped(string resource, List<ChangedFile> edits)
    {
        if (edits.ConvertAll(static edit => edit.Path) is not [_, ..] paths)
        {
            return null;
        }

        return $"After the upgrade {resource} would load its last revision, and not the changes of "
            + $"{ApplyTexts.Name(paths)}. Only a running daemon knows whether those have served.\n"
            + "Start it with 'systemctl start buoy', and upgrade then.";
    }
}
