using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>
/// Removes from this node's store what no balancer needs. Each node removes a deleted balancer's files by itself. Its
/// entries in the journal go only when all nodes are online, so a node that still has the balancer can give them back.
/// </summary>
internal sealed class StoreKeeper(ApplyServices services, Func<string, RevisionRecorder> revisionsOf)
{
    private static readonly string[] KindsOfEntries =
    [
        ClusterJournal.Applied, ClusterJournal.Result, ClusterJournal.Verdict, ClusterJournal.Revisions,
        ClusterJournal.Renewals,
    ];

    private readonly BalancerDeletions _deletions = new();

    /// <summary>The versions of each absent balancer. They outlast its entries, which another node may end.</summary>
    private readonly Dictionary<string, HashSet<string?>> _absent = [];
    private readonly HashSet<string> _deleted = [];
    private bool _hasBalancers = true;

    public void OnView() => _deletions.Doubt();

    /// <summary>Called once a second.</summary>
    /// <param name="setups">The balancers of the CIB that this node knows.</param>
    public void Observe(XElement cib, List<BalancerSetup> setups, ClusterState cluster)
    {
        var primitives = cib.Element("configuration")?.Element("resources")?.Descendants("primitive") ?? [];
        var current = new ConfiguredResources(setups.ToDictionary(static s => s.Name, static s => s.Arguments[1]),
            primitives.Select(static p => (string?)p.Attribute("id")).OfType<string>().ToHashSet());
        var absent = Stored().Where(name => !current.Resources.Contains(name)).ToList();
        _hasBalancers = setups.Count > 0;
        _deletions.Observe(current, absent, EventLoop.Now);
        if (cluster.Members.Count == 0 || !cluster.HasQuorum || services.Hub.IsCatchingUp)
        {
            _deletions.Doubt();
        }

        _deleted.IntersectWith(absent);
        _absent.Keys.Where(current.Resources.Contains).ToList().ForEach(name => _absent.Remove(name));
        bool areAllOnline = !cluster.Nodes.Except(services.Online).Any();
        absent.ForEach(name => ObserveAbsent(name, areAllOnline));
        PurgeEnded();
    }

    /// <summary>Removes the versions that nothing names any more.</summary>
    public void Prune()
    {
        PurgeEnded();
        var (applied, revisions) = Needed();
        Run(() => services.Store.Prune(applied, revisions));
    }

    private void ObserveAbsent(string name, bool areAllOnline)
    {
        _absent[name] = [.. AppliedVersions(name), .. RevisionVersions(name)];
        if (!_deleted.Contains(name) && _deletions.NewNameOf(name) is { } newName)
        {
            revisionsOf(newName).Publish([.. revisionsOf(name).List.All]);
        }

        if (!_deletions.IsDeleted(name, EventLoop.Now))
        {
            return;
        }

        if (_deleted.Add(name))
        {
            Purge(name);
        }

        if (areAllOnline)
        {
            // An entry replaces those below its key, and this one reads as none.
            Array.ForEach(KindsOfEntries, kind => services.Journal.Put([.. "null"u8], kind, name));
            _absent.Remove(name);
        }
    }

    /// <summary>Another node may have ended the entries before this one's own wait was over.</summary>
    private void PurgeEnded()
    {
        foreach (string name in _absent.Keys.Where(name => !HasEntries(name)).ToList())
        {
            Purge(name);
            _absent.Remove(name);
        }
    }

    private void Purge(string name)
    {
        var versions = _absent[name];
        var (applied, revisions) = Needed();
        bool isLast = !_hasBalancers && applied.Count + revisions.Count == 0;
        Run(() => services.Store.Purge(versions, applied, revisions, isLast));
        revisionsOf(name).Forget();
    }

    private void Run(Action work) => services.Worker.Run(() =>
    {
        work();
        return true;
    }, static _ => { }, services.Warn);

    private (HashSet<string?> Applied, HashSet<string?> Revisions) Needed()
    {
        var names = Stored().Except(_deleted).ToList();
        return ([.. names.SelectMany(AppliedVersions)], [.. names.SelectMany(RevisionVersions)]);
    }

    /// <summary>The names of the balancers that have revisions or an apply.</summary>
    private IEnumerable<string> Stored() => services.Journal.All(ClusterJournal.Revisions)
        .Concat(services.Journal.All(ClusterJournal.Applied))
        .Select(static entry => entry.Key.Split(Journal.Separator)[1]).Distinct().Where(HasEntries);

    private bool HasEntries(string name) => services.Applied(name) is not null || revisionsOf(name).List.All.Count > 0;

    private IEnumerable<string> AppliedVersions(string name) => services.Applied(name) is { } applied
        ? new[] { applied.Version, applied.Previous, applied.Run?.WayBack }.OfType<string>() : [];

    private IEnumerable<string> RevisionVersions(string name) =>
        revisionsOf(name).List.All.Select(static revision => revision.Version).OfType<string>();
}
