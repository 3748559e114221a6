using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Status;

/// <summary>
/// Lists the files and state in which another node differs from the active node, so that it would not serve the same.
/// It is printed only while there are differences.
/// </summary>
public static class SharingSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, MembershipReport? ring, IStatusView view)
    {
        if (Lines(ring, view) is [_, ..] lines)
        {
            o.Write("\nNodes Differ:\n");
            lines.ForEach(l => o.Write($"  * {l}\n"));
        }
    }

    public static List<string> Lines(MembershipReport? ring, IStatusView view) =>
    [
        .. SharingFindings.Files(ring, view).Select(static f => $"{f.Resource}: {f.File} {f.Text}"),
        .. (ring?.Sharing?.Problems ?? []).Select(static p => $"{p.Resource}: {p.Node} {p.Text}"),
    ];
}
