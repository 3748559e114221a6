using System.Text.Json;
using Buoy.Agents;
using Buoy.Agents.Balancer;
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
    Installations installations, Func<string, BalancerSetup?, Func<FileInstaller>> open, Func<uint, string> nameOf,
    Action<string> warn)
{
    /// <summary>After a version could not be fetched or compared.</summary>
    private const int AgainMs = 5000;

    /// <summary>The results of a reload that went well.</summary>
    private const int Ok = 0, NotRunning = 7;

    private readonly Dictionary<string, (long NotBefore, string? Error)> _waits = [];

    public AppliedFiles? Applied(string name) =>
        SharingJson.Read(journal.Find(ClusterJournal.Applied, name), SharingJson.Default.AppliedFiles);

    /// <summary>Null: the node has not finished with the last apply.</summary>
    public InstallResult? ResultOf(string name, uint node) => LastResultOf(name, node) is { } result
        && result.Applied == journal.Find(ClusterJournal.Applied, name)?.Stamp ? result : null;

    /// <summary>The last apply was meant for the node too, and is not on its disk.</summary>
    public bool HasMissed(string name, uint node) =>
        Applied(name)?.Nodes.Contains(node) == true && ResultOf(name, node)?.IsInstalled != true;

    /// <summary>A balancer could not load the last apply, so no undo may lead there.</summary>
    public bool HasFailed(string name) =>
        Applied(name)?.Nodes.Any(node => ResultOf(name, node) is { IsInstalled: true, Error: not null }) == true;

    /// <summary>The version of the last apply, unless it has failed or a balancer has been reloaded since.</summary>
    public string? InEffect(string name)
    {
        long? ended = Applied(name)?.Nodes.Max(node => journal.Find(ClusterJournal.Result, name, $"{node}")?.Stamp);
        return HasFailed(name) || hub[name][""]?.Stamp > ended ? null : Applied(name)?.Version;
    }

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
        exchange.Need(applied.Version, impairment =>
        {
            if (impairment is null)
            {
                AskInstalled(name, applied.Version, Install);
            }
            else
            {
                Wait(impairment);
            }
        });

        void Wait(string why) => _waits[name] = (EventLoop.Now + AgainMs, why);

        void Install(List<FileResponse> others)
        {
            if (others.Find(static r => r.Error is not null) is { } failed)
            {
                Wait($"{failed.Node}: {failed.Error}");
                return;
            }

            var openInstaller = open(applied.Version, setup);
            long since = Math.Max(applied.Packed ?? stamp, LastInstalledAt(name));
            string? movedOn = others.Find(static r => r.Difference.Length > 0)?.Node;
            installations.Begin(setup.Resource, FileExchange.PatienceMs);
            worker.Run(() =>
            {
                var installer = openInstaller();
                var (needsReload, kept) = InstallUnlessOutdated(installer, since, movedOn, applied.Previous);
                return (needsReload, kept, installer.IsChecked);
            }, Load, error => End(new(stamp, false, error)));
        }

        void Load((bool NeedsReload, string? Kept, bool IsChecked) installed)
        {
            if (installed.IsChecked)
            {
                installations.NoteChecked(setup.Resource);
            }

            var result = new InstallResult(stamp, true, null, Kept: installed.Kept);
            if (installed.NeedsReload)
            {
                executor.Reload(setup.Resource, refusesDamagedPem: false, all => End(result with
                {
                    Error = all.FirstOrDefault(static r => r.Rc is not (Ok or NotRunning))?.Reason,
                    StandbyError = all.FirstOrDefault(static r => r is { Rc: NotRunning, Reason.Length: > 0 })?.Reason,
                }));
            }
            else
            {
                End(result);
            }
        }

        void End(InstallResult result)
        {
            if (!result.IsInstalled)
            {
                warn($"could not install the applied files of {name}: {result.Error}");
            }

            _waits.Remove(name);
            installations.End(setup.Resource);
            journal.Put(JsonSerializer.SerializeToUtf8Bytes(result, SharingJson.Default.InstallResult),
                ClusterJournal.Result, name, $"{hub.Self}");

            // An undo must work when the node that had those files is gone.
            if (applied.Previous is { } previous)
            {
                exchange.Need(previous, static _ => { });
            }
        }
    }

    /// <summary>The worker's. Throws <see cref="IOException"/>.</summary>
    /// <param name="since">A file that has changed after this stamp is newer than the version.</param>
    /// <param name="movedOn">A node that installed the version, and has other files now.</param>
    /// <param name="previous">The version that an undo returns to.</param>
    internal static (bool NeedsReload, string? Kept) InstallUnlessOutdated(
        FileInstaller installer, long since, string? movedOn, string? previous = null)
    {
        string? news = installer.NewerThan(_ => since).FirstOrDefault() is { } file ? $"{file} has changed"
            : movedOn is not null && installer.Changes.Count > 0 ? $"the files on {movedOn} have changed" : null;
        if (news is not null)
        {
            throw new IOException($"{news} since that apply; run buoy apply on the node with the right files");
        }

        var result = (installer.NeedsReload, installer.KeepEdits(previous));
        installer.Install();
        return result;
    }

    /// <summary>Asks the nodes that were here first how their files differ from the version by now.</summary>
    private void AskInstalled(string name, string version, Action<List<FileResponse>> done)
    {
        string[] nodes = [.. hub.Peers.Where(node => ResultOf(name, node)?.IsInstalled == true).Select(nameOf)];
        if (nodes.Length == 0)
        {
            done([]);
        }
        else
        {
            exchange.Ask(FileCommand.Compare, new FileRequest(name, version) { Nodes = nodes }, done);
        }
    }

    /// <summary>What an earlier apply has written here is not newer than this one, however late that was.</summary>
    public long LastInstalledAt(string name) => LastResultOf(name, hub.Self)?.IsInstalled == true
        ? journal.Find(ClusterJournal.Result, name, $"{hub.Self}")!.Stamp : 0;

    private InstallResult? LastResultOf(string name, uint node) =>
        SharingJson.Read(journal.Find(ClusterJournal.Result, name, $"{node}"), SharingJson.Default.InstallResult);
}
