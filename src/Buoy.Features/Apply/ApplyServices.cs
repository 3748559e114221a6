using Buoy.Agents;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>The parts of the daemon that the applies and revisions of all resources work with.</summary>
internal sealed record ApplyServices(
    EventLoop Loop, BalancerContext Context, ClusterJournal Journal, FileWorker Worker, FileStore Store,
    FileExchange Exchange)
{
    public required Func<uint, string> NameOf { get; init; }

    public required Func<BalancerSetup?, LocalFiles> LocalFilesOf { get; init; }

    public required Action<string> Warn { get; init; }

    /// <summary>The hub learns this only with its first message, which a node that is alone never gets.</summary>
    public required Func<bool> IsRingEncrypted { get; init; }

    /// <summary>Removes from the store what nothing names any more.</summary>
    public required Action Prune { get; init; }

    public ReplicaHub Hub => Context.Hub;

    public string Self => NameOf(Hub.Self);

    /// <summary>The ids of the online nodes that share their files.</summary>
    public IEnumerable<uint> Online => Hub.Peers.Append(Hub.Self).Order();

    public bool IsStarted(BalancerSetup setup) => Context.RoleOf(setup.Resource) == BalancerRole.Started;

    public AppliedFiles? Applied(string name) =>
        Journal.Read(SharingJson.Default.AppliedFiles, ClusterJournal.Applied, name);

    /// <summary>Returns 0 if nothing was ever applied.</summary>
    public long AppliedStamp(string name) => Journal.Find(ClusterJournal.Applied, name)?.Stamp ?? 0;
}
