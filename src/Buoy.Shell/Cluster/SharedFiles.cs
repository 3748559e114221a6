using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Shell.Cluster;

/// <summary>
/// The tools' side of <see cref="FileCommand"/>: <c>buoy diff</c>, <c>buoy apply</c>, <c>crm cluster diff</c> and
/// <c>copy</c>. The daemons read and write the files. Throws <see cref="CibException"/>.
/// </summary>
public sealed class SharedFiles(ControlConnection daemon, TextWriter output)
{
    /// <summary>Prints how the other nodes differ from this one; true: they do not.</summary>
    /// <param name="namesOnly">No content is shown.</param>
    public bool Diff(FileRequest what, bool namesOnly = false)
    {
        var responses = Require(Call(FileCommand.Compare, Pack(FileCommand.Pack, what).Request));
        var others = responses.FindAll(static r => r.Difference.Length > 0);
        others.ForEach(r => output.Write(namesOnly ? $"{what.File} differs on {r.Node}\n" : r.Difference));
        output.Write(others.Count > 0 ? "" : $"The files are the same on {Names(responses)}.\n");
        responses.FindAll(static r => r.Unloaded is not null).ForEach(r => output.Write($"{r.Node} {r.Unloaded}.\n"));
        Offline(what, responses).ForEach(node => output.Write($"{node} is offline and was not compared.\n"));
        return others.Count == 0;
    }

    /// <summary>Writes one file on the other nodes.</summary>
    public void Copy(FileRequest what)
    {
        var responses = Call(FileCommand.Copy, Pack(FileCommand.Pack, what with { WithKeys = true }).Request);
        responses.FindAll(static r => r is { Error: null, Difference.Length: > 0 })
            .ForEach(r => output.Write($"{r.Node}: {what.File} is written\n"));
        _ = Require(
            [.. responses, .. Offline(what, responses).Select(static n => new FileResponse(n, "it is offline"))]);
    }

    /// <summary>Makes this node's files the cluster's, or those before the last apply.</summary>
    /// <param name="force">Also over newer files.</param>
    public void Apply(string? resource, bool undo, bool force)
    {
        var (request, packed) = Pack(undo ? FileCommand.Previous : FileCommand.Pack, new(resource) { WithKeys = true });
        request = request with { Times = force ? null : packed.Times };
        var staged = Call(FileCommand.Stage, request);
        staged.ForEach(r => output.Write(r.Difference));
        _ = Require(staged, "nothing was changed\n");
        output.Write($"The configuration is valid on {Names(staged)}.\n");

        // What the cluster ran is on the nodes that differ: here the files have been edited already.
        string? previous = staged.Find(static r => r.Version is not null)?.Version
            ?? (packed.IsApplied ? Call(FileCommand.Previous, request)[0].Version : null);

        // Files that all nodes run already are still recorded once, for a later undo and for offline nodes.
        bool isIdle = staged.TrueForAll(static r => r.IsCurrent);
        var loaded = isIdle && packed.IsApplied && Offline(request, staged) is [] ? staged
            : Commit(request with { Previous = previous });
        if (loaded.Exists(static r => r.Error is not null))
        {
            _ = Require(loaded, Revert(request));
        }

        output.Write(isIdle ? "Nothing differs, so nothing was written or reloaded.\n" : "");
        output.Write($"{request.Resource} has the files on {Names(loaded)}; no connection was ended.\n");
        Offline(request, loaded).ForEach(node => output.Write($"{node} is offline and gets them when it returns.\n"));
    }

    /// <summary>A node could not load what it had found valid. What became of the cluster, for people.</summary>
    private string Revert(FileRequest failed) =>
        Call(FileCommand.Previous, failed) is [{ Version: { } previous }]
        && Commit(failed with { Version = previous, Previous = failed.Version }).TrueForAll(static r => r.Error is null)
            ? "all nodes are back on the previous files; buoy apply --undo tries the new ones again\n"
            : "the nodes run different files; crm status has the details\n";

    private List<FileResponse> Commit(FileRequest request) => Call(FileCommand.Commit, request) is [_, ..] responses
        ? responses : throw new CibException(ControlStatus.Error, "another apply has replaced this one");

    private (FileRequest Request, FileResponse Packed) Pack(string command, FileRequest what)
    {
        var packed = Require(Call(command, what))[0];
        return (what with { Resource = packed.Resource, Version = packed.Version }, packed);
    }

    private List<string> Offline(FileRequest what, List<FileResponse> responses) => what.Nodes is not null ? []
        : [.. daemon.Membership().Members.Select(static m => m.Name).Except(responses.Select(static r => r.Node))];

    private List<FileResponse> Call(string command, FileRequest request) => JsonSerializer.Deserialize(
        daemon.Call(command, JsonSerializer.Serialize(request, FileJson.Default.FileRequest)),
        FileJson.Default.ListFileResponse) ?? [];

    private static List<FileResponse> Require(List<FileResponse> responses, string outcome = "") =>
        responses.FindAll(static r => r.Error is not null) is [_, ..] failed
            ? throw new CibException(ControlStatus.Error,
                (string.Concat(failed.Select(static r => $"{r.Node}: {r.Error}\n")) + outcome).TrimEnd())
            : responses;

    private static string Names(List<FileResponse> responses) =>
        string.Join(" and ", responses.Select(static r => r.Node));
}
