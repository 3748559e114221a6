using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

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

    /// <inheritdoc cref="FileResponse.Snapshot"/>
    public string? Snapshot { get; init; }

    /// <summary>What the check has written. Null: a commit would not reload the balancer.</summary>
    public string[]? CheckBeforeReload { get; private set; }

    public FileResponse Run(FileInstaller installer, FileResponse compared)
    {
        string[] output;
        try
        {
            output = installer.Rehearse(request);
        }
        catch (IOException e)
        {
            return compared with { Error = e.Message, LacksAddress = installer.LacksAddress(request) };
        }

        var newer = request.Times is { } times ? NewerFiles(installer, times) : [];
        if (request.Times is { } packed && NewerInUse(installer, packed, newer) is { } file)
        {
            return compared with
            {
                Error = $"{file} is newer on this node; run buoy apply there, or replace it with --force",
                NewerFile = file,
            };
        }

        CheckBeforeReload = installer.NeedsReload ? output : null;
        var warnings = ReloadWarnings.OfCheck(output);
        if (newer is [var first, ..])
        {
            warnings.Add($"the apply replaces a newer {first} on {compared.Node}"
                + (newer.Count > 1 ? $", and {newer.Count - 1} more" : ""));
        }

        var present = installer.Changes.Count == 0 || request.IsDryRun ? null : Pack(installer, compared, warnings);
        var loaded = IsStarted ? FileList.Read(setup.LoadedList) : null;
        bool changesFiles = installer.Changes.Count + installer.Copied.Count > 0 || setup.HasStoredCopies;
        return compared with
        {
            IsCurrent = IsSettled && !changesFiles && compared.Unloaded is null,
            Version = present is null ? null : store.Save(present.ToBytes()),
            Use = new(Digest(installer.Present), loaded is null ? null : Digest(loaded), Served,
                installer.NewerThan(_ => LastInstalledAt).FirstOrDefault()),
            ChangesConfiguration = IsStarted && installer.Replaced.Concat(installer.Unloaded).Any(IsConfiguration),
            HasFailedBeforeEdit = StandbyFailsSince is { } since
                && installer.Present.Paths.Where(IsConfiguration).Any(path => FilePaths.ChangedAt(path) > since),
            Snapshot = Snapshot,
            KeepsRevisions = true,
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

    /// <summary>A file that the version lacks was removed, if at all, with the last change of its directory.</summary>
    private List<string> NewerFiles(FileInstaller installer, FileTimes times) =>
    [
        .. installer.NewerThan(path => NotBeforeRollback(times.Changed.GetValueOrDefault(
            path, times.Changed.GetValueOrDefault(FilePaths.Parent(path), times.Packed)))),
    ];

    /// <summary>
    /// Returns a newer file that refuses the apply. One that only lies on this node's disk does not, because that is
    /// how an apply repairs a node.
    /// </summary>
    private string? NewerInUse(FileInstaller installer, FileTimes times, List<string> newer)
    {
        IEnumerable<string> inUse = [];
        if (IsAhead)
        {
            inUse = newer;
        }
        else if (IsStarted)
        {
            inUse = newer.Except(installer.Unloaded);
        }

        return inUse.Concat(installer.NewerThan(_ => NotBeforeRollback(times.Packed))).FirstOrDefault();
    }

    /// <summary>An apply that went back while this one waited has rewritten files, and changed none.</summary>
    private long NotBeforeRollback(long time) => request.FollowsRollback ? Math.Max(time, LastInstalledAt) : time;
}
