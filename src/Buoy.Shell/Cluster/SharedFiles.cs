using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Shell.Cluster;

/// <summary>
/// The tools' side of <see cref="FileCommand"/>: <c>buoy diff</c>, <c>crm cluster diff</c> and
/// <c>copy</c>. The daemons read and write the files. Throws <see cref="CibException"/>.
/// </summary>
public sealed class SharedFiles(ControlConnection daemon, TextWriter output)
{
    /// <summary>Prints how the other nodes' files differ from this node's. Returns true if they are the same.</summary>
    /// <param name="namesOnly">If true, only the names of differing files are printed.</param>
    public bool Diff(FileRequest what, bool namesOnly = false)
    {
        var responses = Compare(what);
        var others = responses.FindAll(static r => r.Difference.Length > 0);
        others.ForEach(r => output.Write(
            namesOnly ? $"{what.File} differs on {r.Node}\n" : Terminal.TerminalSecrets.ForOutput(r.Difference)));
        output.Write(others.Count > 0 ? "" : $"The files are the same on {Names(responses)}.\n");
        if (others.Count == 0 && responses.Find(static r => r.Uncommitted is [_, ..]) is { } behind)
        {
            output.Write(Terminal.TerminalSecrets.ForOutput(behind.Uncommitted!));
        }

        responses.FindAll(static r => r.Unloaded is not null).ForEach(r => output.Write($"{r.Node} {r.Unloaded}.\n"));
        Offline(what, responses).ForEach(node => output.Write($"{node} is offline and was not compared.\n"));
        return others.Count == 0;
    }

    /// <summary>Returns how each node's disk differs from this node's, and from what the node serves.</summary>
    public List<FileResponse> Compare(FileRequest what) =>
        Require(Call(FileCommand.Compare, Pack(FileCommand.Pack, what).Request));

    /// <summary>Writes one file on the other nodes.</summary>
    public void Copy(FileRequest what)
    {
        var responses = Call(FileCommand.Copy, Pack(FileCommand.Pack, what with { WithKeys = true }).Request);
        responses.FindAll(static r => r is { Error: null, Difference.Length: > 0 })
            .ForEach(r => output.Write($"{r.Node}: {what.File} is written\n"));
        _ = Require(
            [.. responses, .. Offline(what, responses).Select(static n => new FileResponse(n, "it is offline"))]);
    }

    /// <summary>Changes corosync.conf here, and on the other nodes if they had the same file. Then all load it.
    /// </summary>
    /// <param name="leaving">The id of a node that the change removes.</param>
    /// <returns>False if the operator must copy the file to the other nodes and reload it.</returns>
    public bool ChangeRingFile(string path, Action write, string? leaving = null)
    {
        var what = new FileRequest { File = path };

        // With a node missing, the new number of votes could cost the others their quorum.
        bool isShared = Try(() => daemon.Membership().Members.All(m => m.Present || $"{m.NodeId}" == leaving)
            && new SharedFiles(daemon, TextWriter.Null).Diff(what));
        write();
        return isShared && Try(() =>
        {
            _ = Require(Call(FileCommand.Copy, Pack(FileCommand.Pack, what).Request));
            daemon.Call(ControlCommand.Reload);
            return true;
        });

        bool Try(Func<bool> step)
        {
            try
            {
                return daemon.IsUp && step();
            }
            catch (CibException e)
            {
                output.Write($"{path} is not in effect on all nodes: {e.Message}\n");
                return false;
            }
        }
    }

    public (FileRequest Request, FileResponse Packed) Pack(string command, FileRequest what)
    {
        var packed = Require(Call(command, what))[0];
        return (what with { Resource = packed.Resource, Version = packed.Version }, packed);
    }

    internal List<string> Offline(FileRequest what, List<FileResponse> responses)
    {
        if (what.Nodes is not null)
        {
            return [];
        }

        return [.. daemon.Membership().Members.Select(static m => m.Name).Except(responses.Select(static r => r.Node))];
    }

    internal List<FileResponse> Call(string command, FileRequest request) => JsonSerializer.Deserialize(
        daemon.Call(command, JsonSerializer.Serialize(request, FileJson.Default.FileRequest)),
        FileJson.Default.ListFileResponse) ?? [];

    internal static List<FileResponse> Require(List<FileResponse> responses, string outcome = "")
    {
        if (responses.FindAll(static r => r.Error is not null) is [_, ..] failed)
        {
            throw new CibException(ControlStatus.Error,
                (string.Concat(failed.Select(static r => $"{r.Node}: {r.Error}\n")) + outcome).TrimEnd());
        }

        return responses;
    }

    internal static string Names(List<FileResponse> responses) =>
        string.Join(" and ", responses.Select(static r => r.Node));
}
