using Buoy.Control;

namespace Buoy.Shell.Cluster;

/// <summary>Finds in the nodes' responses to a stage whose files have served clients. Pure.</summary>
internal sealed class ServedFiles(List<FileResponse> staged)
{
    private readonly List<string> _serving = [.. staged.Select(static r => r.Use?.Serving).OfType<string>()];

    /// <summary>A version of what is served now. Null: it is on no disk that the apply changes.</summary>
    public string? Current => staged.Find(r => r.Version is not null && IsServing(r))?.Version;

    /// <summary>That, or else a version that has served before.</summary>
    public string? Latest => Current ?? staged.Find(r => r.Version is not null && HasServed(r))?.Version;

    /// <inheritdoc cref="FileResponse.Snapshot"/>
    public string? Snapshot => staged.Find(static r => r.Snapshot is not null)?.Snapshot;

    /// <summary>A node with an edit that has never served.</summary>
    public FileResponse? Edited => staged.Find(r => r.Use?.Edited is not null && !HasServed(r));

    /// <summary>A node that has the served files on its disk.</summary>
    public string? Intact => staged.Find(IsServing)?.Node;

    /// <summary>Beside an earlier release, or while nothing is started, any files count that show no edit.</summary>
    private bool IsServing(FileResponse r)
    {
        if (r.Use is { } use && _serving.Count > 0)
        {
            return _serving.Contains(use.Disk);
        }

        return r.Unloaded is null && (r.Use?.Edited is null || staged.Exists(static other => other.Use is null));
    }

    private bool HasServed(FileResponse r) =>
        IsServing(r) || staged.Exists(other => r.Use is { } use && other.Use?.Served.Contains(use.Disk) == true);
}
