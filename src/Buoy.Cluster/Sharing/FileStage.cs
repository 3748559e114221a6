using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Control;
using Buoy.Linux;

namespace Buoy.Cluster.Sharing;

/// <summary>
/// One node's part of <see cref="FileCommand.Stage"/>. It is made on the loop, and runs on the worker's thread.
/// </summary>
internal sealed class FileStage(FileRequest request, BalancerSetup setup, LocalFiles local, FileStore store)
{
    public required bool IsStarted { get; init; }

    /// <summary>The last apply has left no problem on this node.</summary>
    public required bool IsSettled { get; init; }

    /// <summary>This node has installed an apply that the version's node has missed.</summary>
    public required bool IsAhead { get; init; }

    public required long LastInstalledAt { get; init; }

    /// <summary>Null: the waiting balancer runs, or there is none.</summary>
    public required long? StandbyFailsSince { get; init; }

    /// <inheritdoc cref="FileUse.Served"/>
    public required IReadOnlyList<string> Served { get; init; }

    public required bool WithKeys { get; init; }

    public ServedSnapshot? Snapshot { get; init; }

    /// <summary>What the check has written. Null: a commit would not reload the balancer.</summary>
    public string[]? CheckBeforeReload { get; private set; }

    /// <summary>Throws <see cref="IOException"/> if the version is refused.</summary>
    public FileResponse Run(FileInstaller installer, FileResponse compared)
    {
        string[] output = installer.Rehearse(request);
        CheckBeforeReload = installer.NeedsReload ? output : null;
        var warnings = ReloadWarnings.OfCheck(output);
        if (request.Times is { } times && ReplaceableNewerFiles(installer, times) is [var first, ..] newer)
        {
            warnings.Add($"the apply replaces a newer {first} on {compared.Node}"
                + (newer.Count > 1 ? $", and {newer.Count - 1} more" : ""));
        }

        var present = installer.Changes.Count == 0 || request.IsDryRun ? null : Pack(installer, compared, warnings);
        var loaded = IsStarted ? FileList.Read(setup.LoadedList) : null;
        return compared with
        {
            IsCurrent = IsSettled && installer.Changes.Count == 0 && compared.Unloaded is null,
            Version = present is null ? null : store.Save(present.ToBytes()),
            Use = new(Digest(installer.Present), loaded is null ? null : Digest(loaded), Served,
                installer.NewerThan(_ => LastInstalledAt).FirstOrDefault()),
            ChangesConfiguration = IsStarted && installer.Replaced.Concat(installer.Unloaded).Any(IsConfiguration),
            HasFailedBeforeEdit = StandbyFailsSince is { } since
                && installer.Present.Paths.Where(IsConfiguration).Any(path => FilePaths.ChangedAt(path) > since),
            Snapshot = loaded is null ? null : Snapshot?.VersionOf(Digest(loaded)),
            Time = DateTimeOffset.UtcNow,
            Warnings = warnings,
        };
    }

    private bool IsConfiguration(string path) => FileInstaller.ConfigurationOf(setup)
        .Any(given => given == path || (given == FilePaths.Parent(path) && Path.GetExtension(path) == ".cfg"));

    private string Digest(FileList files) => $"{files.Digest(path => !local.Contains(path)):x}";

    /// <summary>Files that are too large for an undo must not block the apply that drops them.</summary>
    private FileSet? Pack(FileInstaller installer, FileResponse compared, List<string> warnings)
    {
        try
        {
            return local.PackShared(installer.Present.Paths, WithKeys);
        }
        catch (IOException e)
        {
            warnings.Add($"no undo can return to the present files of {compared.Node}: {e.Message}");
            return null;
        }
    }

    /// <summary>Those that only lie on this node's disk: that is how an apply repairs a node. Others are refused.
    /// </summary>
    private List<string> ReplaceableNewerFiles(FileInstaller installer, FileTimes times)
    {
        // A file that the version lacks was removed, if at all, with the last change of its directory.
        var newer = installer.NewerThan(path => times.Changed.GetValueOrDefault(
            path, times.Changed.GetValueOrDefault(FilePaths.Parent(path), times.Packed))).ToList();
        var inUse = IsAhead ? newer : IsStarted ? newer.Except(installer.Unloaded) : [];
        if (inUse.Concat(installer.NewerThan(_ => times.Packed)).FirstOrDefault() is { } file)
        {
            throw new IOException($"{file} is newer on this node; run buoy apply there, or replace it with --force");
        }

        return newer;
    }
}
