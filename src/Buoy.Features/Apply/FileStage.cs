using Buoy.Agents.Balancer;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Apply.Trees;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>
/// One node's part of <see cref="FileCommand.Stage"/>: it makes the tree that a commit would switch to, and checks it.
/// It runs on the worker's thread.
/// </summary>
/// <param name="response">What the loop knows.</param>
internal sealed class FileStage(ApplyServices services, TreeBuilder builder, FileRequest request, FileResponse response)
{
    private readonly StoredTree? _served = builder.Served;

    /// <summary>The head has left no problem on this node.</summary>
    public required bool IsSettled { get; init; }

    public required Func<FileSet, FileInstaller> OpenInstaller { get; init; }

    /// <summary>What the check of this node's draft has written, if that has just run.</summary>
    public required string[]? DraftLines { get; init; }

    /// <summary>What the check has written. Null if none was needed.</summary>
    public string[]? Lines { get; private set; }

    /// <summary>Null if the stage has failed, or a commit would not reload the balancer.</summary>
    public StoredTree? Changed { get; private set; }

    private bool IsApply => request.How == RevisionCause.Apply;

    private bool ReadsDisk => request.How is RevisionCause.Apply or RevisionCause.Reload or RevisionCause.Runtime;

    private CheckTerms Terms => ReadsDisk ? CheckTerms.Strict(request.ExpectedAddresses) : CheckTerms.Lenient;

    private string Resource => builder.Setup.Name;

    public FileResponse Run()
    {
        response = response with { ServedTree = _served?.Name, ServedVersion = _served?.Files.Version };
        try
        {
            return Stage();
        }
        catch (InvalidFilesException) when (builder.KeptKeys is [_, ..] keys)
        {
            // The files may be good. A tool that goes from node to node has yet to bring the key.
            string error = $"it lacks {ApplyTexts.Name(keys)}, which {FileInstaller.KeysStayText}";
            return response with { Error = error, LacksKey = true };
        }
        catch (InvalidFilesException e)
        {
            bool wasInvalid = response.IsPassive == true && _served is not null
                && builder.Check(_served.Files, CheckTerms.Lenient).Problem is not null;
            return response with { Error = e.Message, IsInvalid = true, WasInvalid = wasInvalid, Missing = e.Missing };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return response with { Error = e.Message };
        }
    }

    private FileResponse Stage()
    {
        var version = services.Store.Open(request.Version!);
        if (request.How is RevisionCause.Undo or RevisionCause.Return && ConfigurationOutside(version) is { } path)
        {
            string error = $"that revision lacks {path}, which the balancer loads now. Set conffile or extraconf back";
            return response with { Error = error };
        }

        var tree = Ready(version) ?? Build(version);
        var before = _served?.Files ?? FileTree.Empty;
        Changed = _served is null || tree.Files.ChangedSince(before).Any() ? tree : null;
        List<string> warnings = [.. ReloadWarnings.OfCheck(Lines ?? [])];
        if (builder.KeptKeys is [_, ..] keys)
        {
            warnings.Add($"{response.Node} keeps its {ApplyTexts.Name(keys)}, which {FileInstaller.KeysStayText}");
        }

        var unshared = tree.Files.Entries.Where(static entry => entry.Value is { IsOwn: true, Kind: TreeKind.File });
        response = response with
        {
            Tree = tree.Name,
            Unshared = [.. unshared.Select(static entry => entry.Key)],
            IsCurrent = Changed is null && IsSettled,
            Time = DateTimeOffset.UtcNow,
            Warnings = warnings,

            // Only after the check, during which a reload may have found nothing to commit.
            PutBack = request.CommandTimes?.Where(IsPutBack).Select(static command => command.Key).ToList(),
        };
        return request.How is RevisionCause.Apply or RevisionCause.Undo or RevisionCause.Return
            ? WithDisk(version, before, tree.Files) : response;
    }

    /// <summary>Nobody waits for the commit of a runtime change, so an operator can undo the change before it.
    /// </summary>
    private bool IsPutBack(KeyValuePair<string, long> command)
    {
        var (path, time) = command;
        return _served?.Files[path] is { IsOwn: false } served && services.NotesOf(Resource).IsEditedSince(path, time)
            && FileItem.Of(path).Digest == served.Source;
    }

    /// <summary>A revision from before a change of the resource's parameters cannot take that change back.</summary>
    private string? ConfigurationOutside(FileSet version) => builder.Setup.Configuration
        .Where(path => _served?.Files[path] is { Kind: TreeKind.File, IsOwn: false })
        .Except(version.Items.Select(static item => item.Path)).FirstOrDefault();

    /// <summary>Only an apply is refused for a disk that it could not write.</summary>
    private FileResponse WithDisk(FileSet version, FileTree before, FileTree after)
    {
        var rules = new DiskRules(0) { ReplacesBefore = request.How == RevisionCause.Undo ? null : long.MaxValue };
        var disk = new DiskFollower(builder, before, after, version, rules, services.NotesOf(Resource), OpenInstaller);
        response = response with
        {
            Difference = disk.Installer.Difference(response.Node),
            Uncommitted = Draft() is null ? null : OpenInstaller(version).DifferenceFromServed(before),
            WritesDisk = disk.Installer.Changes.Count > 0,
        };
        if (IsApply && !request.IsDryRun)
        {
            disk.Installer.Rehearse();
        }

        return response;
    }

    /// <summary>Returns a tree that needs no further check, or null.</summary>
    private StoredTree? Ready(FileSet version)
    {
        if (Draft() is { } draft)
        {
            Lines = DraftLines;
            return draft.Files.Version == request.Version && Lines is not null ? draft : null;
        }

        if (_served?.Files is not { } served)
        {
            return null;
        }

        // A tree that has served needs no room on the disk.
        if (!ReadsDisk && builder.Trees.All(Resource).FirstOrDefault(IsEarlierForm) is { } earlier)
        {
            return earlier;
        }

        bool readsOwnFiles = IsApply && served.Entries.Values.Any(static entry => entry.IsOwn);
        bool isUnchanged = served.Content == version.ContentDigest() && !readsOwnFiles && IsSettled;
        return isUnchanged ? builder.Save(served, request.Version!, version) : null;
    }

    private bool IsEarlierForm(StoredTree tree) => tree.Files.Version == request.Version
        && !tree.Files.ChangedSince(_served!.Files)
            .Any(path => tree.Files[path]?.IsOwn == true || _served.Files[path]?.IsOwn == true);

    private StoredTree? Draft() =>
        request.Draft is { } draft && draft.Node == response.Node ? builder.Trees.Find(Resource, draft.Tree) : null;

    private StoredTree Build(FileSet version)
    {
        var draft = Draft();
        var rules = (IsApply ? OwnFileRules.KeepDeclared : OwnFileRules.KeepAll) with
        {
            ReadsLocal = draft is null && (IsApply || _served is null),
            NeedsKeys = IsApply,
        };
        var plan = builder.Plan(version, (draft ?? _served)?.Files ?? FileTree.Empty, rules);
        try
        {
            var (tree, lines) = builder.Load(plan, Terms);
            Lines = lines;
            return builder.Save(tree, request.Version!, version);
        }
        catch (InvalidFilesException) when (request.ExpectedAddresses is not null)
        {
            response = response with { LacksAddress = builder.Check(plan, CheckTerms.Strict(null)).Problem is null };
            throw;
        }
    }
}
