using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>
/// Removes from this node's store what no balancer needs. Each node removes a deleted balancer's files by itself. Its
/// entries in the journal go only when all nodes are online, so a node that still has the balancer can give them back.
/// </summary>
internal sealed class StoreKeeper(ApplyServices services, Func<string, ApplyHost> hostOf)
{
    private static readonly string[] KindsOfEntries =
    [
        ClusterJournal.Applied, ClusterJournal.Result, ClusterJournal.Verdict, ClusterJournal.Revisions,
        ClusterJournal.Renewals, ClusterJournal.Commit, ClusterJournal.Installed, ClusterJournal.Judged,
        ClusterJournal.Refused, ClusterJournal.Dismissed,
    ];

    private static readonly string[] KindsWithFiles =
        [ClusterJournal.Revisions, ClusterJournal.Commit, ClusterJournal.Applied];

    private readonly BalancerDeletions _deletions = new();

    /// <summary>The versions of each absent balancer. They outlast its entries, which another node may end.</summary>
    private readonly Dictionary<string, HashSet<string?>> _absent = [];
    private readonly HashSet<string> _deleted = [], _renamed = [];
    private bool _hasBalancers = true;

    public void OnView() => _deletions.Doubt();

    /// <summary>Called once a second, and before a new balancer's first start.</summary>
    /// <param name="setups">The balancers of the CIB that this node knows.</param>
    public void Observe(XElement cib, List<BalancerSetup> setups, ClusterState cluster)
    {
        var primitives = cib.Element("configuration")?.Element("resources")?.Descendants("primitive") ?? [];
        var current = new ConfiguredResources(setups.ToDictionary(static s => s.Name, static s => s.Arguments[1]),
            primitives.Select(static p => (string?)p.Attribute("id")).OfType<string>().ToHashSet());
        var absent = Stored().Where(name => !current.Resources.Contains(name)).ToList();
        _hasBalancers = setups.Count > 0;
        DismissGone(current);
        _deletions.Observe(current, absent, EventLoop.Now);
        if (cluster.Members.Count == 0 || !cluster.HasQuorum || services.Hub.IsCatchingUp)
        {
            _deletions.Doubt();
        }

        _deleted.IntersectWith(absent);
        _renamed.IntersectWith(absent);
        _absent.Keys.Where(current.Resources.Contains).ToList().ForEach(name => _absent.Remove(name));
        bool areAllOnline = !cluster.Nodes.Except(services.Online).Any();
        absent.ForEach(name => ObserveAbsent(name, areAllOnline));
        PurgeEnded();
    }

    /// <summary>Removes the versions that nothing names any more.</summary>
    public void Prune()
    {
        PurgeEnded();
        var (versions, trees) = Needed();
        Run(() => services.Store.Prune(versions, services.Trees.Prune(trees)));
    }

    /// <summary>A balancer that goes before it has a revision has left its first start's copies of the keys.</summary>
    private void DismissGone(ConfiguredResources current)
    {
        foreach (var gone in services.Context.Setups.Where(setup => !current.Resources.Contains(setup.Name)))
        {
            gone.Copies.Clear();
            services.Agent.Dismiss(gone.Resource);
        }
    }

    private void ObserveAbsent(string name, bool areAllOnline)
    {
        _absent[name] = [.. VersionsOf(name)];
        if (!_deleted.Contains(name) && _deletions.NewNameOf(name) is { } newName)
        {
            Rename(name, newName);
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

    /// <summary>The revisions keep their order, and the last one becomes the new name's head.</summary>
    private void Rename(string name, string newName)
    {
        if (!_renamed.Add(name))
        {
            return;
        }

        Run(() => services.CopyTree(name, newName));
        var log = services.LogOf(newName);
        if (log.Head is not (null or { IsStart: true, Parent: 0 }))
        {
            return;
        }

        var old = services.LogOf(name);
        var revisions = old.Revisions;
        log.Publish([.. revisions.All]);
        foreach (var refusal in old.Refusals.OldestFirst)
        {
            log.Publish(refusal);
        }

        if (revisions.Current is { Version: not null } current)
        {
            hostOf(newName).Adopt(current);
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
        var (kept, trees) = Needed();
        bool isLast = !_hasBalancers && kept.Count == 0;
        Run(() =>
        {
            services.DropTrees(name);
            services.Store.Purge(versions, kept, services.Trees.Prune(trees), isLast);
        });
        hostOf(name).Keeper.Forget();
    }

    private void Run(Action work) => services.Worker.Run(() =>
    {
        work();
        return true;
    }, static _ => { }, services.Warn);

    private (HashSet<string?> Versions, HashSet<string> Trees) Needed()
    {
        var names = Stored().Except(_deleted).ToList();
        var trees = from name in names
                    from commit in Unmerged(name)
                    from byNode in new[]
                    {
                        commit.Trees, commit.Run?.WayBack?.Trees, commit.Run?.Failure?.Forward?.Trees,
                    }
                    select byNode?.GetValueOrDefault(services.Self);
        return ([.. names.SelectMany(VersionsOf)], [.. trees.OfType<string>()]);
    }

    /// <summary>The names of the balancers that have revisions, or an apply of an earlier release.</summary>
    public IEnumerable<string> Stored() => KindsWithFiles.SelectMany(kind => services.Journal.All(kind))
        .Select(static entry => entry.Key.Split(Journal.Separator)[1]).Distinct().Where(HasEntries).ToList();

    private bool HasEntries(string name) => services.LogOf(name).Revisions.All.Count > 0
        || services.Journal.Read(SharingJson.Default.EarlierApply, ClusterJournal.Applied, name) is not null;

    private List<Commit> Unmerged(string name)
    {
        var commits = services.LogOf(name).Commits;
        return Commit.HeadOf(commits) is { } head ? [head, .. CommitMerge.RivalsOf(head, commits)] : [];
    }

    private IEnumerable<string> VersionsOf(string name)
    {
        string? served = services.Trees.Known(name, services.Trees.Pointers[name]?.Tree)?.Files.Version;
        return services.LogOf(name).Revisions.All.Select(static revision => revision.Version)
            .Concat(Unmerged(name).SelectMany(static commit => new[] { commit.Version, commit.Run?.WayBack?.Version }))
            .Append(served == "" ? null : served).OfType<string>();
    }
}
