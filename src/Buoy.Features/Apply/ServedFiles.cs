using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>
/// Works out which nodes' files have served clients, from their responses to the staging step of an apply. Does no I/O.
/// </summary>
internal sealed class ServedFiles(List<FileResponse> staged)
{
    private readonly List<string> _serving = [.. staged.Select(static r => r.Use?.Serving).OfType<string>()];

    /// <summary>
    /// The version of the files that are being served. Null if none of the nodes that the apply changes has them on
    /// disk.
    /// </summary>
    public string? Current => staged.Find(r => r.Version is not null && IsServing(r))?.Version;

    /// <summary>The current version, or else one that has served clients before.</summary>
    public string? Latest => Current ?? staged.Find(r => r.Version is not null && HasServed(r))?.Version;

    /// <inheritdoc cref="FileResponse.Snapshot"/>
    public string? Snapshot => staged.Find(static r => r.Snapshot is not null)?.Snapshot;

    /// <summary>The response of a node with edited files that have never served clients, or null.</summary>
    public FileResponse? Edited => staged.Find(r => r.Use?.Edited is not null && !HasServed(r));

    /// <summary>A node that has the served files on its disk.</summary>
    public string? Intact => staged.Find(IsServing)?.Node;

    /// <summary>
    /// Whether a node's files on disk are the ones being served. If no balancer is started, any files that show no edit
    /// count.
    /// </summary>
    private bool IsServing(FileResponse r)
    {
        if (r.Use is { } use && _serving.Count > 0)
        {
            return _serving.Contains(use.Disk);
        }

        return r.Unloaded is null && r.Use?.Edited is null;
    }

    private bool HasServed(FileResponse r) =>
        IsServing(r) || staged.Exists(other => r.Use is { } use && other.Use?.Served.Contains(use.Disk) == true);
}
