using System.Xml.Linq;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux.Processes;
using Buoy.Membership;

namespace Buoy.Features.Removal;

/// <summary>
/// What a node's removal does to keys: the node that leaves deletes the cluster's, and the others get a new ring key.
/// </summary>
internal sealed class RemovalHost(DaemonContext daemon) : IDaemonPart, IDisposable
{
    /// <summary>The request to the node that leaves. The digests of <see cref="PrivateKeys.Stored"/> follow.</summary>
    public const string ForgetKeys = "forget-keys ";

    private KeyWipe? _wipe;

    public string FaultName => "removal";

    public void OnView(ClusterView view) => OnConfiguration();

    public void OnConfiguration() => daemon.Engine.Key?.UseNodes([.. NodeIds()]);

    public bool Serve(long id, ControlRequest request)
    {
        var key = daemon.Engine.Key;
        switch (request.Command)
        {
            case ControlCommand.RenewKey:
                string? refusal = key is null ? "Buoy does not manage this ring's key" : key.Renew();
                daemon.Respond(id, new(refusal is null ? ControlStatus.Ok : ControlStatus.Error, "", refusal));
                return true;
            case ControlCommand.IsKeyDue:
                daemon.Respond(id, new(ControlStatus.Ok, $"{key is { IsDue: true }}"));
                return true;
            default:
                return false;
        }
    }

    /// <summary>Serves another node's request, or returns null if it is not <see cref="ForgetKeys"/>.</summary>
    public Task<string>? Serve(string request)
    {
        if (!request.StartsWith(ForgetKeys, StringComparison.Ordinal))
        {
            return null;
        }

        var wipe = new KeyWipe(request[ForgetKeys.Length..].Split(',').ToHashSet());
        _wipe = wipe;
        var ringFiles = daemon.Engine.Key?.Files ?? [];
        return Threads.Run("request", () =>
        {
            List<string> lines = [.. ringFiles.Where(File.Exists).Select(KeyWipe.DeleteFile)];
            if (ringFiles.Contains(NodeFiles.Key) && File.Exists(NodeFiles.RemovedKey))
            {
                NodeFiles.Write(NodeFiles.RemovedKey, []);
                lines.Add($"deleted {NodeFiles.Key}");
            }

            var own = PrivateKeys.FilesBelow(Path.GetDirectoryName(NodeFiles.Balancer)!);
            lines.AddRange(wipe.Delete(PrivateKeys.BalancerFiles(daemon.StateDirectory).Concat(own)));
            lines.AddRange(wipe.Kept(DaemonFiles()));
            return NodeRequests.Done + string.Concat(lines.Select(static line => line + "\n"));
        });
    }

    /// <summary>The store goes last, because a daemon that runs would fetch its files again.</summary>
    public void Dispose() => _wipe?.Delete(DaemonFiles()).ForEach(line => Log.KeyWiped(daemon.Logger, line));

    private IEnumerable<uint> NodeIds()
    {
        foreach (var node in daemon.Controller.Cib.Elements("configuration").Elements("nodes").Elements("node"))
        {
            if (uint.TryParse((string?)node.Attribute("id"), out uint id))
            {
                yield return id;
            }
        }
    }

    private string[] DaemonFiles() =>
        [.. PrivateKeys.FilesBelow(daemon.StateDirectory), .. PrivateKeys.FilesBelow(daemon.RunDirectory)];
}
