using System.Text;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;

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

/// <summary>A connection to this node's daemon. It is opened on the first call.</summary>
/// <param name="socket">The path of the control socket, or null for the default.</param>
/// <param name="patience">How long to wait for a response. Zero means no limit.</param>
public sealed class ControlConnection(string? socket, TimeSpan patience = default) : IDisposable
{
    private ControlClient? _client;
    private string? _warned;

    /// <summary>Returns an error's message. If the daemon is not running, the message includes what to do.</summary>
    public static string Explain(CibException e)
    {
        if (e.Status == ControlStatus.NotConnected)
        {
            return ControlClient.Absence() ?? e.Message;
        }

        return e.Message;
    }

    /// <summary>Whether the daemon can be reached.</summary>
    public bool IsUp => (_client ??= ControlClient.TryConnect(socket, patience)) is not null;

    /// <summary>
    /// Calls a command and returns its output. Throws <see cref="CibException"/> with the daemon's status and message.
    /// </summary>
    public string Call(string command, string? body = null, params (string Name, string Value)[] arguments)
    {
        if (!IsUp)
        {
            throw new CibException(ControlStatus.NotConnected, "Transport endpoint is not connected");
        }

        ControlResponse r = _client!.Call(command, body, arguments);
        if (r is { Status: ControlStatus.Ok, Error.Length: > 0 } && r.Error != _warned)
        {
            // One command line can make several changes, so the same warning is printed only once.
            _warned = r.Error;
            Console.Error.Write($"WARNING: {Terminal.TerminalSecrets.ForErrors(r.Error)}\n");
        }

        if (r.Status != ControlStatus.Ok)
        {
            throw new CibException(r.Status, Terminal.TerminalSecrets.ForErrors(r.Error ?? $"{command} failed"));
        }

        return r.Output;
    }

    /// <summary>
    /// Calls a command whose result is optional. Returns null if the daemon does not know the command, because during a
    /// rolling upgrade the daemon may be older than the tool.
    /// </summary>
    public string? CallIfKnown(string command)
    {
        try
        {
            return Call(command);
        }
        catch (CibException e) when (e.Status is ControlStatus.Usage or ControlStatus.NotSupported)
        {
            return null;
        }
    }

    /// <summary>Returns the daemon's report on membership and quorum.</summary>
    public MembershipReport Membership() =>
        JsonSerializer.Deserialize(Call(ControlCommand.Membership), ControlJson.Default.MembershipReport)
            ?? throw new CibException(ControlStatus.Error, "the daemon's membership report is empty");

    /// <inheritdoc/>
    public void Dispose() => _client?.Dispose();
}
