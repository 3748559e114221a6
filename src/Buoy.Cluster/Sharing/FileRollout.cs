using System.Text.Json;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Cluster.Sharing;

/// <summary>
/// Brings this node to the version of the files that was applied last, once for each apply. The journal holds the
/// decision and each node's result, so a node that crashes or was away goes on by itself, and all see who has not.
/// </summary>
/// <param name="open">Prepares the installation of a stored version, for the worker to go on with.</param>
internal sealed class FileRollout(
    ReplicaHub hub, ClusterJournal journal, FileExchange exchange, FileWorker worker, IAgentExecutor executor,
    Func<string, BalancerSetup?, Func<FileInstaller>> open)
{
    /// <summary>After a version could not be fetched.</summary>
    private const int AgainMs = 5000;

    /// <summary>The results of a reload that went well.</summary>
    private const int Ok = 0, NotRunning = 7;

    private readonly Dictionary<string, (long NotBefore, string? Error)> _waits = [];

    public AppliedFiles? Applied(string name) =>
        SharingJson.Read(journal.Find(ClusterJournal.Applied, name), SharingJson.Default.AppliedFiles);

    /// <summary>Null: the node has not finished with the last apply.</summary>
    public InstallResult? ResultOf(string name, uint node) =>
        SharingJson.Read(journal.Find(ClusterJournal.Result, name, $"{node}"), SharingJson.Default.InstallResult)
            is { } result && result.Applied == journal.Find(ClusterJournal.Applied, name)?.Stamp ? result : null;

    /// <summary>Why a node does not run what was applied last; null: it does, or has been put right by hand.</summary>
    public string? ProblemOf(string name, uint node, bool filesDiffer) => Applied(name)?.Nodes.Contains(node) != true
        ? null : ResultOf(name, node) switch
        {
            null => "has not loaded the applied files yet"
                + (node == hub.Self && _waits.GetValueOrDefault(name).Error is { } why ? $": {why}" : ""),
            { Error: { } error, IsInstalled: false } when filesDiffer =>
                $"could not install the applied files: {error}",
            { Error: { } error, IsInstalled: true }
                when !(hub[name][""]?.Stamp > journal.Find(ClusterJournal.Result, name, $"{node}")!.Stamp) =>
                $"could not load the applied files: {error}",
            _ => null,
        };

    /// <summary>At each change of the journal, and once a second.</summary>
    public void Follow(BalancerSetup setup)
    {
        string name = setup.Name;
        if (hub.IsCatchingUp || EventLoop.Now < _waits.GetValueOrDefault(name).NotBefore
            || Applied(name) is not { } applied || !applied.Nodes.Contains(hub.Self)
            || ResultOf(name, hub.Self) is not null)
        {
            return;
        }

        long stamp = journal.Find(ClusterJournal.Applied, name)!.Stamp;
        _waits[name] = (long.MaxValue, null);
        exchange.Need(applied.Version, lack =>
        {
            if (lack is not null)
            {
                _waits[name] = (EventLoop.Now + AgainMs, lack);
                return;
            }

            var installer = open(applied.Version, setup);
            worker.Run(() => installer().Install(), _ => executor.Reload(setup.Resource, results =>
                    End(true, results.FirstOrDefault(static r => r.Rc is not (Ok or NotRunning))?.Reason)),
                error => End(false, error));
        });

        void End(bool isInstalled, string? error)
        {
            _waits.Remove(name);
            journal.Put(JsonSerializer.SerializeToUtf8Bytes(
                new InstallResult(stamp, isInstalled, error), SharingJson.Default.InstallResult),
                ClusterJournal.Result, name, $"{hub.Self}");

            // An undo must work when the node that had those files is gone.
            if (applied.Previous is { } previous)
            {
                exchange.Need(previous, static _ => { });
            }
        }
    }
}
