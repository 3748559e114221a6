using System.CommandLine;
using System.Security.Cryptography;
using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Floor;
using Buoy.Features.Sites.Editing;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;
using Buoy.Service;
using Buoy.Service.Placing;
using Buoy.Shell.Cluster;
using Buoy.Shell.Terminal;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Sites;

/// <summary>The options of each command that edits haproxy.cfg.</summary>
internal sealed class EditOptions(string force)
{
    public Option<bool> DryRun { get; } = new("--dry-run") { Description = "print the edit, and change nothing" };

    public Option<bool> Force { get; } = DailyTask.Force(force);

    public Option<string?> Resource { get; } = ResourceOption();

    public static Option<string?> ResourceOption() =>
        new("--resource") { Description = "the haproxy resource (default: the only one)", HelpName = "ID" };

    /// <summary>Gives the command these options, and an action that gets the files of this node.</summary>
    public Command Complete(Command command, string word, Action<EditTask, ParseResult> work)
    {
        Array.ForEach<Option>([DryRun, Force, Resource], command.Add);
        command.SetAction(p => Run(word, task =>
        {
            using var edit = new EditTask(task, p.GetValue(Resource), p.GetValue(DryRun), p.GetValue(Force));
            try
            {
                work(edit, p);
            }
            catch (AmbiguousEditException e)
            {
                string lines = string.Concat(e.Lines.Select(static line => $"\n  {line}"));
                string advice = lines == "" ? "" : $" By hand, {e.Advice}, and run buoy apply:\n{lines}";
                throw Refusal(TerminalSecrets.ForErrors($"{e.Message}.\nNothing was changed.{advice}"));
            }
        }));
        return command;
    }
}

/// <summary>
/// Writes a command's edit to this node's disk, and commits it as <c>buoy apply</c> does. If that fails, the disk gets
/// its previous bytes back.
/// </summary>
internal sealed class EditTask : IDisposable
{
    private readonly string _resource;
    private readonly DraftFiles _files;
    private readonly FileStream _lock;

    public EditTask(DailyTask task, string? resource, bool isDryRun, bool isForced)
    {
        Task = task;
        IsDryRun = isDryRun;
        IsForced = isForced;
        (_resource, _files) = FilesOf(task, resource);
        RequireRoot("changes the balancer's files");
        _lock = Lock(Path.Combine(ControlPaths.RunDirectory, "edit.lock"), "another edit is under way on this node");
        RefuseDrafts();
        Draft = _files.Read();
    }

    public DailyTask Task { get; }

    public ConfigDraft Draft { get; }

    public bool IsDryRun { get; }

    public bool IsForced { get; }

    public static (string Resource, DraftFiles Files) FilesOf(DailyTask task, string? resource)
    {
        var all = task.ReadOverview().Model.Resources.Primitives.Where(EarlyTakeoverRules.IsBuiltInBalancer).ToList();
        var balancer = all.FindAll(p => resource is null || p.Id == resource) switch
        {
            [var only] => only,
            _ when resource is not null => throw Refusal(Unknown("balancer", resource, all.ConvertAll(p => p.Id))),
            [] => throw Refusal("the cluster runs no built-in balancer; edit your own service's files"),
            _ => throw Refusal($"name the balancer with --resource: {string.Join(", ", all.Select(p => p.Id))}"),
        };
        var options = LoadOptions.OfThisNode() with { SurvivesMistakes = false };
        return (balancer.Id, new(ServiceModel.FilesOf(balancer), options));
    }

    public static IEnumerable<string> Balancers(DailyTask task) => task.ReadOverview().Model.Resources.Primitives
        .Where(EarlyTakeoverRules.IsBuiltInBalancer).Select(static balancer => balancer.Id);

    /// <summary>Refuses an edit that would not load. Returns false after a dry run, which it prints.</summary>
    /// <param name="newFiles">The files that the edited lines name.</param>
    public bool Prepare(params FileEdit[] newFiles)
    {
        if (_files.ErrorsWith([.. newFiles, .. Draft.Edits()]) is { } errors)
        {
            throw new AmbiguousEditException($"the balancer would not load the edited files:\n{errors.TrimEnd('.')}")
            {
                Advice = "make an edit like this one", Lines = [.. Draft.Describe()],
            };
        }

        if (!IsDryRun)
        {
            return true;
        }

        Array.ForEach(newFiles, static file => Console.WriteLine($"{file.Path}: a new file"));
        Console.Write(TerminalSecrets.ForOutput(string.Concat(Draft.Describe().Select(static line => $"{line}\n"))));
        Draft.Notes.ForEach(Console.WriteLine);
        Console.WriteLine("This was a dry run, so nothing was changed.");
        return false;
    }

    /// <param name="retiredNames">The host names that may lose their certificate.</param>
    public void Commit(FileEdit[] newFiles, IReadOnlyList<string>? retiredNames = null)
    {
        List<FileEdit> edits = [.. newFiles, .. Draft.Edits()];
        RefuseDrafts();
        try
        {
            edits.ForEach(static edit => Swap(edit.Path, edit.Before, edit.After));

            // The operator has asked for this very change, so its differences need no question.
            new ApplyClient(Task.Daemon, Console.Out, Console.Error).Run(new ApplyRequest(_resource)
            {
                IsForced = IsForced,
                RetiredNames = retiredNames,
                OnlyEdits = edits.ConvertAll(
                    static edit => new OwnEdit(Path.GetFullPath(edit.Path), Digest(edit.Before), Digest(edit.After))),
            });
        }
        catch (Exception e) when (e is CibException or IOException or UnauthorizedAccessException)
        {
            throw Refusal($"{e.Message}\n{TakeBack(edits)}");
        }

        Task.HasBegun = true;
        Draft.Notes.ForEach(Console.WriteLine);
    }

    public void Dispose() => _lock.Dispose();

    private static string Digest(byte[]? content) =>
        content is null ? "" : Convert.ToHexStringLower(SHA256.HashData(content));

    private static bool Has(string path, byte[]? content) => content is null
        ? !Path.Exists(path)
        : File.Exists(path) && File.ReadAllBytes(path).AsSpan().SequenceEqual(content);

    /// <summary>A link stays, and the file keeps its mode and its owner. A new one may have a key.</summary>
    /// <param name="next">Null deletes the file.</param>
    private static void Swap(string path, byte[]? expected, byte[]? next)
    {
        if (!Has(path, expected))
        {
            throw new IOException($"somebody has changed {path} meanwhile");
        }

        if (next is null)
        {
            File.Delete(path);
            return;
        }

        string real = FilePaths.Real(Path.GetFullPath(path));
        var mode = expected is null ? NodeFiles.Secret : File.GetUnixFileMode(real);
        var owner = expected is null ? null : FileIdentity.OwnerOf(real);
        AtomicFile.Write(real, mode: NodeFiles.Secret, flush: true, fill: file =>
        {
            if (owner is var (user, group))
            {
                _ = ControlSocket.ChangeOwner(file.Name, (int)user, (int)group);
            }

            File.SetUnixFileMode(file.SafeFileHandle, mode);
            file.Write(next);
        });
    }

    /// <summary>Returns what has become of the edit.</summary>
    private string TakeBack(List<FileEdit> edits)
    {
        try
        {
            // After a way back the daemon may have written the previous files itself.
            bool isOnDisk = Draft.Edits().Exists(static edit => Has(edit.Path, edit.After));
            if (isOnDisk && Compare().TrueForAll(static response => response.Unloaded is null))
            {
                Task.HasBegun = true;
                return "The edit is on this node's disk and may serve; buoy revisions shows that";
            }
        }
        catch (CibException)
        {
            Task.HasBegun = true;
            return "The edit stays on this node's disk; buoy diff shows whether it was committed";
        }

        foreach (var edit in Enumerable.Reverse(edits).Where(static edit => Has(edit.Path, edit.After)))
        {
            Swap(edit.Path, edit.After, edit.Before);
        }

        return "The edit is taken back from this node's disk, so buoy apply would not make it. Where the lines above "
            + "advise --force, give that to this command";
    }

    /// <summary>An apply would commit this node's draft along, and would replace another node's.</summary>
    private void RefuseDrafts()
    {
        const string Advice = "Commit that with buoy apply on its node, or drop it with buoy apply --revision N and "
            + "the current number. buoy diff shows it. Nothing was changed";
        var responses = Compare();
        if (responses.Find(static response => response.Unloaded is not null) is { } drafting)
        {
            throw Refusal($"{drafting.Node} {drafting.Unloaded}.\n{Advice}");
        }

        if (responses.Find(static response => response.Difference != "") is { } differing)
        {
            throw Refusal($"the files of {differing.Node} differ from this node's.\n{Advice}");
        }
    }

    private List<FileResponse> Compare() => new SharedFiles(Task.Daemon, TextWriter.Null).Compare(new(_resource));
}
