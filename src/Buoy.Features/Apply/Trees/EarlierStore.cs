using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Trees;

/// <summary>The entry <c>applied</c> of releases up to 0.9.0.</summary>
/// <param name="Previous">The version before it, if it is known.</param>
internal sealed record EarlierApply(string Version, string? Previous, IReadOnlyList<uint> Nodes, long? Packed = null)
{
    /// <summary>Null up to 0.8.0.</summary>
    public EarlierRun? Run { get; init; }
}

/// <param name="IsRecorded">A node served at the time, and so has recorded a revision.</param>
internal sealed record EarlierRun(bool IsRecorded);

/// <summary>
/// Opens what a daemon finds stored at its start, before any balancer can load the disk. So an upgrade begins with what
/// was loaded, and a damaged tree is made again. It waits for the disk, and throws <see cref="IOException"/>.
/// </summary>
internal sealed class EarlierStore(ApplyServices services, CommitLog log, string name)
{
    /// <summary>Lists the versions of an apply that no release has recorded as revisions.</summary>
    public void ImportApply()
    {
        var journal = services.Journal;
        if (journal.Read(SharingJson.Default.EarlierApply, ClusterJournal.Applied, name) is not { } applied)
        {
            return;
        }

        long stamp = journal.Find(ClusterJournal.Applied, name)!.Stamp;
        if (applied.Run?.IsRecorded == true || stamp <= log.Revisions.Current?.Id)
        {
            return;
        }

        bool knowsPrevious = log.Revisions.All.Any(revision => revision.Version == applied.Previous);
        (long Id, string? Version)[] versions =
            [(stamp - 1, knowsPrevious ? null : applied.Previous), (stamp, applied.Version)];
        log.Publish(
        [
            .. from stored in versions
               where stored.Version is not null && services.Store.Has(stored.Version)
               let files = services.Store.Open(stored.Version!)
               select new Revision(stored.Id, Journal.TimeOf(stamp), "", RevisionCause.Apply, files.ContentDigest())
               {
                   Version = stored.Version,
                   Permissions = files.PermissionsDigest(),

                   // Up to 0.8.0 no reload was recorded, so these need not be what was loaded last.
                   IsCommitted = applied.Run is null,
               },
        ]);
    }

    /// <summary>Gives the node a tree of the current revision, if it should have one and has not.</summary>
    public void Prepare(BalancerSetup setup, LocalFiles local)
    {
        var trees = services.Trees;
        var builder = new TreeBuilder(setup, local, trees, services.Tools);
        bool isDamaged = trees.Pointers[name] is not null && builder.Served is null;
        var revision = log.Unadopted ?? (isDamaged ? log.Revisions.Current : null);
        if (isDamaged)
        {
            trees.Pointers[name] = null;
        }

        if (revision?.Version is not { } version || !services.Store.Has(version))
        {
            return;
        }

        var files = services.Store.Open(version);
        var tree = Lay(builder, files, revision.Id);
        var notes = services.NotesOf(name);
        var entries = tree.Entries.ToDictionary();
        foreach (var (path, entry) in tree.Entries.Where(static entry => entry.Value.Kind == TreeKind.File))
        {
            // A newer file is an edit, which the next reload may commit. An older one must not come back that way.
            if (FilePaths.ChangedAt(path) >= revision.Id || FileItem.Of(path).Digest is not { } digest
                || digest == entry.Source)
            {
                continue;
            }

            // A passive node has loaded its disk. If no revision ever had that file, it differs by node on purpose.
            if (!isDamaged && builder.IsConfiguration(path) && File.Exists(path) && !WasInRevision(path, digest))
            {
                entries[path] = trees.Add(InputFile.ReadBytes(path), FilePaths.ChangedAt(path));
                continue;
            }

            notes.Set(path, new(digest, DiskNoteKind.Overtaken));
        }

        trees.Pointers[name] = new ServedPointer(0, builder.Save(new(entries), version, files).Name);
        notes.Save();
        trees.Pointers.Flush(name);
    }

    /// <summary>
    /// Returns a version's files without a check. The other names of its directories are read from the disk, because
    /// ACME's certificates may be among them.
    /// </summary>
    public static FileTree Lay(TreeBuilder builder, FileSet files, long? committedAt = null)
    {
        var others = from directory in files.Layout ?? []
                     from entry in directory.Value.Entries ?? []
                     select Path.Combine(directory.Key, entry);
        var rules = OwnFileRules.KeepDeclared with
        {
            ReadsLocal = true,
            CommittedAt = committedAt,
            FromDisk = [.. others.Except(files.Items.Select(static item => item.Path))],
        };
        return builder.Plan(files, FileTree.Empty, rules);
    }

    private bool WasInRevision(string path, string digest) => log.Revisions.All.Any(revision =>
        revision.Version is { } version && services.Store.Has(version)
        && services.Store.Open(version).Digests().GetValueOrDefault(path) == digest);
}
