using System.Text;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux.Files;

namespace Buoy.Shell.Cluster;

/// <summary>Where the shell reads and writes the CIB: the running cluster, or a file (CIB_file).</summary>
public interface ICibSource
{
    /// <summary>False for a file.</summary>
    bool IsLive { get; }

    /// <summary>
    /// Returns the current CIB. Throws <see cref="CibException"/>, with status 102 if no cluster is running.
    /// </summary>
    /// <param name="user">The user whose permissions apply, or null for the caller.</param>
    CibDocument Query(string? user = null);

    /// <summary>
    /// Applies operations to the CIB. Throws <see cref="CibException"/>, with status 103 if the CIB's admin_epoch.epoch
    /// is no longer the expected one.
    /// </summary>
    /// <param name="user">The user whose permissions apply, or null for the caller.</param>
    void Apply(IReadOnlyList<CibOperation> operations, CibVersion? expect, string client, string? user = null);
}

/// <summary>A CIB in a file, for work without a cluster.</summary>
public sealed class FileCibSource(string path) : ICibSource
{
    /// <inheritdoc/>
    public bool IsLive => false;

    /// <inheritdoc/>
    public CibDocument Query(string? user = null)
    {
        try
        {
            return CibDocument.Parse(CibFile.ReadText(path, InputFile.OpenRead));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CibException(105, $"cannot read the CIB file {path}: {e.Message}");
        }
    }

    /// <inheritdoc/>
    public void Apply(
        IReadOnlyList<CibOperation> operations, CibVersion? expect, string client, string? user = null)
    {
        CibDocument cib = Query();
        CibVersion v = cib.Version;
        if (expect is { } e && (e.AdminEpoch, e.Epoch) != (v.AdminEpoch, v.Epoch))
        {
            throw new CibException(ControlStatus.OldData, $"the CIB is at {v} now, not at {e}");
        }

        string before = CibText.Compact(cib.Root);
        string configuration = Configuration(cib);
        HashSet<string> known = [.. cib.Problems().Select(p => (p with { Line = 0 }).ToString())];
        cib.Apply(operations);
        if (CibText.Compact(cib.Root) == before)
        {
            return;
        }

        if (Configuration(cib) != configuration)
        {
            List<string> wrong = [.. cib.Problems().Select(p => (p with { Line = 0 }).ToString())
                .Where(p => !known.Contains(p))];
            if (wrong.Count > 0)
            {
                throw new CibException(ControlStatus.Invalid, string.Join('\n', wrong));
            }

            if (cib.Version.Epoch <= v.Epoch && cib.Version.AdminEpoch <= v.AdminEpoch)
            {
                cib.Edit(root => root.SetAttributeValue("epoch", v.Epoch + 1));
                cib.Edit(root => root.SetAttributeValue("num_updates", 0));
            }
        }
        else if (cib.Version.CompareTo(v) <= 0)
        {
            cib.BumpUpdates();
        }

        try
        {
            WriteInPlace(Encoding.UTF8.GetBytes(cib.ToXml()));
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            throw new CibException(ControlStatus.Error, $"cannot write the CIB file {path}: {problem.Message}");
        }
    }

    /// <summary>
    /// Overwrites the file in place, because pcs reads the result through a descriptor that it keeps open. The file is
    /// extended first, so that a full disk leaves the old content intact.
    /// </summary>
    private void WriteInPlace(byte[] content)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
        long missing = content.Length - file.Seek(0, SeekOrigin.End);
        file.Write(Encoding.ASCII.GetBytes(new string('\n', (int)Math.Max(0, missing))));
        file.Position = 0;
        file.Write(content);
        file.SetLength(content.Length);
    }

    private static string Configuration(CibDocument cib) =>
        cib.Section("configuration") is { } c ? CibText.Compact(c) : "";
}

/// <summary>The CIB of the running cluster, through the daemon of this node.</summary>
public sealed class LiveCibSource(ControlConnection connection) : ICibSource
{
    /// <inheritdoc/>
    public bool IsLive => true;

    /// <inheritdoc/>
    public CibDocument Query(string? user = null) => CibDocument.Parse(
        connection.Call(ControlCommand.CibQuery, null, user is null ? [] : [("user", user)]));

    /// <inheritdoc/>
    public void Apply(
        IReadOnlyList<CibOperation> operations, CibVersion? expect, string client, string? user = null)
    {
        string body = JsonSerializer.Serialize([.. operations], CibJson.Default.ListCibOperation);
        var arguments = new List<(string, string)> { ("client", client) };
        if (user is not null)
        {
            arguments.Add(("user", user));
        }

        if (expect is { } e)
        {
            arguments.Add(("expect", $"{e.AdminEpoch}.{e.Epoch}"));
        }

        connection.Call(ControlCommand.CibApply, body, [.. arguments]);
    }
}
