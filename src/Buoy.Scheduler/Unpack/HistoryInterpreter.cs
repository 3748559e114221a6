using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Derives from a leaf's operation history on one node its role there, its failures and the recovery they require
/// (scheduler.md, "Results" to "Activity").
/// </summary>
internal sealed class HistoryInterpreter
{
    private readonly Cluster cluster;
    private readonly ActionFactory actions;
    private readonly Fencing fencing;
    private readonly FailCounts _failCounts;
    private readonly MigrationHistory _migrations;
    private Resource _leaf = null!;
    private Node _node = null!;
    private History _history = null!;
    private OnFail _policy;
    private HistoryEntry? _lastFailure;

    /// <summary>The node at the other end of a recorded migration, if the resource is active there too.</summary>
    private Node? _migrationPeer;

    public HistoryInterpreter(
        Cluster cluster, ActionFactory actions, Fencing fencing,
        Func<string, Node, IReadOnlyList<HistoryEntry>> recorded)
    {
        this.cluster = cluster;
        this.actions = actions;
        this.fencing = fencing;
        _failCounts = new FailCounts(cluster);
        _migrations = new MigrationHistory(cluster, actions, recorded, (leaf, node) =>
        {
            BecomeActive(leaf, node);
            _migrationPeer = node;
        });
    }

    public void Interpret(History history)
    {
        _history = history;
        _leaf = history.Resource;
        _node = history.Node;
        _policy = OnFail.Ignore;
        _lastFailure = null;
        _migrationPeer = null;
        ResourceRole before = _leaf.Role;
        _leaf.Role = ResourceRole.Unknown;
        for (int i = 0; i < history.Entries.Count; i++)
        {
            HistoryEntry entry = history.Entries[i];
            entry.DigestSpoilt = false;
            Apply(entry);
        }

        FindActivity();
        RecordRecurring();
        ApplyPolicy();
        ResourceReader.LimitByTargetRole(_leaf);
        if (before > _leaf.Role)
        {
            _leaf.Role = before;
        }

        if (_migrationPeer is not null && _migrationPeer == _leaf.PartialTarget && _leaf.Role < ResourceRole.Started)
        {
            SetActive();
        }
    }

    /// <summary>
    /// Records that the resource's state on this node is known, so no probe is needed. Expired failures do not show the
    /// state, nor do pending operations whose outcome could be any state.
    /// </summary>
    private void MarkKnown()
    {
        for (Resource? r = _leaf; r is not null; r = r.Parent)
        {
            r.KnownOn.Add(_node);
            if (r.Unique)
            {
                break;
            }
        }
    }

    private void Apply(HistoryEntry entry)
    {
        if (entry.Status is OpStatus.Invalid or OpStatus.Cancelled)
        {
            return;
        }

        if (entry.Status == OpStatus.Pending)
        {
            if (entry.IntervalMs > 0 && _history.Entries.Any(
                e => e is { Task: "stop", Status: OpStatus.Done, Rc: 0 } && e.LastRcChange > entry.LastRcChange))
            {
                // The stop cancelled this monitor.
                return;
            }

            // A pending operation expires after the same time as a failure.
            if (entry.IsProbe || !Expired(entry, entry.Rc))
            {
                ApplyPending(entry);
            }
            else
            {
                entry.DigestSpoilt = entry.IntervalMs > 0;
            }

            return;
        }

        int rc = entry.Rc switch
        {
            190 => 0,
            191 => 8,
            int other => other,
        };
        if (rc != entry.Rc)
        {
            Record(entry, entry.Status);
        }

        bool expired = Expired(entry, rc);

        // A monitor cannot be repeated on a node that is about to be fenced, so its expired result still counts there.
        if (expired && rc != entry.ExpectedRc && entry.ExpectedRc >= 0 && !(_node.Unclean && entry.IntervalMs > 0))
        {
            entry.DigestSpoilt = entry.IntervalMs > 0;
            ClassifyResult(entry, rc, expired);
            return;
        }

        MarkKnown();
        if (entry.IsProbe && (rc is 2 or 5 || entry.Status == OpStatus.NotInstalled))
        {
            _leaf.Role = ResourceRole.Stopped;
            _leaf.MaskedProbes[_node] = new(entry.Status == OpStatus.NotInstalled ? 5 : rc, _history.Id == _leaf.XmlId);
            Ban(_node);
            return;
        }

        OpStatus status = ClassifyResult(entry, rc, expired);

        if (status == OpStatus.Done)
        {
            ApplySuccess(entry, rc);
            return;
        }

        ApplyFailure(entry, rc, status);
    }

    /// <summary>Maps the return code to a status, and sets the role where the code itself proves one.</summary>
    private OpStatus ClassifyResult(HistoryEntry entry, int rc, bool expired)
    {
        OpStatus status = entry.Status;
        if (status is OpStatus.NoFenceDevice or OpStatus.NoSecrets)
        {
            return OpStatus.HardError;
        }

        if (status is not (OpStatus.Done or OpStatus.Error))
        {
            return status;
        }

        switch (rc)
        {
            case 0:
                if (entry.IsProbe || rc == entry.ExpectedRc || entry.ExpectedRc < 0)
                {
                    return OpStatus.Done;
                }

                return OpStatus.Error;
            case 7:
                if (!entry.IsProbe && rc != entry.ExpectedRc && _leaf.Managed)
                {
                    return OpStatus.Error;
                }

                _leaf.Role = ResourceRole.Stopped;
                _policy = OnFail.Ignore;
                _leaf.NextRole = ResourceRole.Unknown;
                return OpStatus.Done;
            case 8:
                if (rc != entry.ExpectedRc && !entry.IsProbe)
                {
                    if (!expired || entry.IntervalMs == 0)
                    {
                        _leaf.Role = ResourceRole.Promoted;
                    }

                    return OpStatus.Error;
                }

                _leaf.Role = ResourceRole.Promoted;
                return OpStatus.Done;
            case 9:
                if (!expired || entry.IntervalMs == 0)
                {
                    _leaf.Role = ResourceRole.Promoted;
                }

                return OpStatus.Error;
        }

        // Any other code is an error, also where the transition key expects it.
        switch (rc)
        {
            case 6:
                return OpStatus.FatalError;
            case 3 when entry.IntervalMs > 0:
                return OpStatus.NotSupported;
            case 2 or 3 or 4 or 5:
                if (!expired)
                {
                    BlockIfUnrecoverable(entry);
                }

                return OpStatus.HardError;
            default:
                return OpStatus.Error;
        }
    }

    private void BlockIfUnrecoverable(HistoryEntry entry)
    {
        if (entry.Task == "stop" && !fencing.CanFence(_node))
        {
            _leaf.Managed = false;
            _leaf.Blocked = true;
        }
    }

    /// <summary>Whether the result is a failure that has expired (scheduler.md, "Failures").</summary>
    private bool Expired(HistoryEntry entry, int rc)
    {
        bool isLastFailure = entry.Id.EndsWith("_last_failure_0", StringComparison.Ordinal);
        bool canCompareDigest = isLastFailure && entry.Digest is not null
            && !_leaf.Parameters.DependsOnHost && _node.Kind != NodeKind.Guest;
        if (canCompareDigest && entry.Task is "start" or "monitor"
            && DigestComparer.Compare(cluster, _leaf, _node, entry, secretsCount: true) != DigestVerdict.Same)
        {
            actions.ClearFailCount(_leaf, _node, "resource parameters have changed");
        }

        if (cluster.FencingOn && _leaf is { ReconnectInterval: true, Connects.WasFenced: false }
            && rc != entry.ExpectedRc)
        {
            // The failure of a remote connection cannot expire until its node has been fenced.
            return false;
        }

        bool neverExpires = entry.IsProbe && entry.Rc is 0 or 7 or 8 or 190 or 191;
        bool lost = _node is { Kind: NodeKind.Remote, Online: false };
        if (_leaf.FailureTimeout <= 0 || entry.LastRcChange <= 0 || lost
            || FailCounts.BlocksExpiry(_history, entry))
        {
            return false;
        }

        bool over = false;
        if (cluster.Now.ToUnixTimeSeconds() >= entry.LastRcChange + _leaf.FailureTimeout)
        {
            (int count, _) = _failCounts.Get(_leaf, _node, effective: false);
            (int effective, _) = _failCounts.Get(_leaf, _node, effective: true);
            over = effective == 0;
            if (over && count > 0 && !_node.Unclean)
            {
                actions.ClearFailCount(_leaf, _node, "it expired");
            }
        }
        else if (rc != entry.ExpectedRc && !neverExpires)
        {
            cluster.RecheckAt(CibTime.FromUnix((double)entry.LastRcChange + _leaf.FailureTimeout));
        }

        return over && !neverExpires;
    }

    private void ApplyPending(HistoryEntry entry)
    {
        switch (entry.Task)
        {
            case "start":
                _leaf.StartPending = true;
                SetActive();
                MarkKnown();
                break;
            case "promote":
                _leaf.Role = ResourceRole.Promoted;
                MarkKnown();
                break;
            case "migrate_to":
                _migrations.ToPending(_history, entry);
                break;
        }

        if (_leaf.PendingTask is null && !entry.IsProbe)
        {
            _leaf.PendingTask = entry.Task;
            _leaf.PendingNode = _node;
        }
    }

    private void ApplySuccess(HistoryEntry entry, int rc)
    {
        bool wipe = true;
        switch (entry.Task)
        {
            case "start" or "promote" or "demote" or "migrate_from" when rc == 7:
                _leaf.Role = ResourceRole.Stopped;
                break;
            case "start":
                _leaf.Role = ResourceRole.Started;
                break;
            case "stop":
                _leaf.Role = ResourceRole.Stopped;
                break;
            case "promote":
                _leaf.Role = ResourceRole.Promoted;
                break;
            case "demote":
                wipe = _policy == OnFail.Demote;
                _leaf.Role = ResourceRole.Unpromoted;
                break;
            case "migrate_from":
                _leaf.Role = ResourceRole.Started;
                break;
            case "migrate_to":
                wipe = false;
                if (_migrations.ToSucceeded(_history, entry))
                {
                    SetActive();
                }
                else
                {
                    _leaf.Role = ResourceRole.Stopped;
                }

                break;
            default:
                wipe = rc == 7 || _lastFailure?.Key == entry.Key;
                if (rc == 7 && entry.Status == OpStatus.Done)
                {
                    _leaf.Role = ResourceRole.Stopped;
                }
                else if (rc == 7)
                {
                    wipe = _lastFailure?.Key == entry.Key;
                }
                else if (_leaf.Role < ResourceRole.Started)
                {
                    SetActive();
                }

                break;
        }

        bool mild =
            _policy is OnFail.Ignore or OnFail.Demote or OnFail.Restart or OnFail.Block or OnFail.RestartContainer
            || (_policy == OnFail.ResetRemote && !_leaf.ReconnectInterval);
        if (wipe && mild)
        {
            _policy = OnFail.Ignore;
            _leaf.NextRole = ResourceRole.Unknown;
        }
    }

    private void ApplyFailure(HistoryEntry entry, int rc, OpStatus status)
    {
        OnFail asked = OnFailPolicy.Of(cluster, _leaf, entry.Task, entry.IntervalMs);
        if (asked == OnFail.Ignore && status == OpStatus.NotInstalled)
        {
            // The agent is not installed, so the resource cannot be managed on this node. That must not be ignored.
            asked = OnFail.Restart;
        }

        if (asked == OnFail.Ignore || (asked == OnFail.RestartContainer && entry.Task == "stop"))
        {
            Record(entry, status);
            ApplySuccess(entry, entry.ExpectedRc);
            _leaf.FailureIgnored = true;
            if (asked > _policy)
            {
                _policy = asked;
            }

            return;
        }

        _lastFailure = entry;
        Record(entry, status);
        if (asked > _policy)
        {
            _policy = asked;
        }

        switch (entry.Task)
        {
            case "stop":
                _leaf.Scores.Add(_node, -Score.Infinity);
                break;
            case "migrate_to":
                _migrations.ToFailed(_history, entry);
                break;
            case "migrate_from":
                _migrations.FromFailed(_history, entry);
                break;
            case "promote":
                _leaf.Role = ResourceRole.Promoted;
                break;
            case "demote":
                if (asked == OnFail.Block)
                {
                    _leaf.Role = ResourceRole.Promoted;
                    _leaf.NextRole = ResourceRole.Stopped;
                }
                else
                {
                    // This holds even if the agent reported "not running": a failed demote is not trusted.
                    _leaf.Role = ResourceRole.Unpromoted;
                }

                break;
        }

        if (_leaf.Role < ResourceRole.Started)
        {
            SetActive();
        }

        if (asked == OnFail.Stop)
        {
            _leaf.NextRole = ResourceRole.Stopped;
            BanEverywhere();
        }
        else if (entry.Task == "promote" && _leaf.NextRole is ResourceRole.Unknown or ResourceRole.Promoted)
        {
            _leaf.NextRole = ResourceRole.Unpromoted;
        }

        switch (status)
        {
            case OpStatus.HardError or OpStatus.NotInstalled:
                cluster.Notes?.Add(
                    BanTarget, _node, -Score.Infinity,
                    $"{entry.Task} failed there in a way that will not pass by itself "
                        + $"({StatusText.RcText(rc).ToLowerInvariant()})",
                    $"crm resource cleanup {_leaf.Top.XmlId}");
                Ban(_node);
                break;
            case OpStatus.FatalError:
                cluster.Notes?.Add(
                    BanTarget, null, -Score.Infinity,
                    $"{entry.Task} failed on {_node.Name} because of its configuration "
                        + $"({StatusText.RcText(rc).ToLowerInvariant()})",
                    $"correct it, then crm resource cleanup {_leaf.Top.XmlId}");
                BanEverywhere();
                break;
        }
    }

    private void SetActive() =>
        _leaf.Role = _leaf.IsPromotable ? ResourceRole.Unpromoted : ResourceRole.Started;

    private Resource BanTarget
    {
        get
        {
            if (_leaf.IsInClone && !_leaf.IsLeafOfUnique)
            {
                return _leaf.Top;
            }

            return _leaf;
        }
    }

    private void Ban(Node node)
    {
        foreach (Resource r in WithInstances(BanTarget))
        {
            r.Scores.Add(node, -Score.Infinity);
        }
    }

    private void BanEverywhere()
    {
        foreach (Node node in cluster.Nodes)
        {
            Ban(node);
        }
    }

    private static IEnumerable<Resource> WithInstances(Resource r)
    {
        if (r.Kind == ResourceKind.Clone)
        {
            return r.Children.SelectMany(WithInstances).Prepend(r);
        }

        if (r.Kind == ResourceKind.Group)
        {
            return [r, r.Children[0]];
        }

        return [r];
    }

    private void Record(HistoryEntry entry, OpStatus status) =>
        cluster.Failures.Add(new FailureRecord(_leaf, _node, entry, status));

    /// <summary>
    /// Finds the indexes of the last start and the last stop in the history (scheduler.md, "Activity").
    /// </summary>
    private void FindActivity()
    {
        int start = -1, stop = -1, promoted = -1, monitored = -1;
        for (int i = 0; i < _history.Entries.Count; i++)
        {
            HistoryEntry e = _history.Entries[i];
            if (e.Task == "stop" && e.Status == OpStatus.Done)
            {
                stop = i;
            }
            else if (e.Task is "start" or "migrate_from")
            {
                start = i;
            }
            else if (monitored <= stop && e.Task == "monitor")
            {
                if (e.Rc is 0 or 8)
                {
                    monitored = i;
                }
            }
            else if (e.Task is "promote" or "demote")
            {
                promoted = i;
            }
        }

        if (start == -1)
        {
            start = promoted != -1 ? promoted : monitored;
        }

        _history.StartIndex = start;
        _history.StopIndex = stop;
    }

    /// <summary>
    /// Adds the recurring operations that run on this node as actions, which are optional at this point.
    /// </summary>
    private void RecordRecurring()
    {
        if (!_node.Online)
        {
            return;
        }

        for (int i = 0; i < _history.Entries.Count; i++)
        {
            HistoryEntry e = _history.Entries[i];
            if ((_history.StartIndex < _history.StopIndex && _leaf.Managed) || i < _history.StartIndex
                || e.IntervalMs == 0 || e.Status == OpStatus.Pending)
            {
                continue;
            }

            actions.Plan(_leaf, e.Task, _node, optional: true, e.IntervalMs);
        }
    }

    private void ApplyPolicy()
    {
        bool active = _leaf.Role > ResourceRole.Stopped;
        // A remote node with a connection that has not failed is not fenced here. The connection decides its state.
        bool mayFenceHere = _node.Kind != NodeKind.Remote || _node.Connection is null or { Failed: true };
        bool isActiveOnOfflineNode = active && !_node.Online && _leaf.Managed;
        bool isFenceable = cluster.FencingOn || _node.Kind == NodeKind.Guest;
        if (isActiveOnOfflineNode && mayFenceHere && !_node.Maintenance && isFenceable)
        {
            _leaf.Failed |= _node.Kind == NodeKind.Guest;
            fencing.FenceNode(_node, $"{_leaf.Id} is thought to be active there");
        }

        bool unreachable = active && !mayFenceHere && !_node.Online && _leaf.Managed && cluster.FencingOn;
        OnFail policy = _node.Unclean || unreachable ? OnFail.Ignore : _policy;
        switch (policy)
        {
            case OnFail.Demote:
                _leaf.FailedByDemote = true;
                _leaf.Failed = true;
                actions.Plan(_leaf, "demote", _node, optional: false);
                break;
            case OnFail.Fence:
                fencing.FenceNode(_node, $"{_leaf.Id} failed there");
                break;
            case OnFail.Standby:
                _node.Standby = true;
                _node.StandbyOnFail = true;
                break;
            case OnFail.Block:
                _leaf.Managed = false;
                _leaf.Blocked = true;
                break;
            case OnFail.Ban:
                Ban(_node);
                break;
            case OnFail.Stop:
                _leaf.NextRole = ResourceRole.Stopped;
                break;
            case OnFail.RestartContainer when _leaf.Container is { } container:
                _leaf.Failed = true;

                StopContainer(container);
                break;
            case OnFail.ResetRemote:
                ResetRemote(active);
                break;
            case OnFail.Restart or OnFail.RestartContainer when active:
                _leaf.Failed = true;
                actions.Plan(_leaf, "stop", _node, optional: false);
                break;
        }

        if (active && policy != OnFail.Ignore)
        {
            _leaf.Failed = true;
        }

        if (active)
        {
            BecomeActive(_leaf, _node);
            return;
        }

        if (_leaf.HistoryId?.Contains(':', StringComparison.Ordinal) == true)
        {
            _leaf.HistoryId = null;
        }

        if (ActionFactory.Find(_leaf, "stop", _node) is { } stop)
        {
            stop.Optional = true;
        }
    }

    /// <summary>
    /// Plans a stop of the container. If its node is not known yet, the stop gets one when the container's own actions
    /// are created.
    /// </summary>
    private void StopContainer(Resource container) =>
        actions.Plan(
            container, "stop", container.ActiveOn.FirstOrDefault(_leaf.InBundle is null ? _node : null),
                optional: false);

    /// <summary>
    /// Fences a remote node whose connection failed, and delays reconnecting until it may be up again.
    /// </summary>
    private void ResetRemote(bool active)
    {
        _leaf.Failed = true;
        if (active)
        {
            actions.Plan(_leaf, "stop", _node, optional: false);
        }

        _leaf.WaitsToReconnect = _leaf.ReconnectInterval;

        if (cluster.FencingOn
            && _leaf is { Managed: true, Connects: { Kind: NodeKind.Remote, WasFenced: false } remote })
        {
            fencing.FenceNode(remote, "remote connection is unrecoverable");
        }
    }

    private void BecomeActive(Resource leaf, Node node)
    {
        if (leaf.ActiveOn.Contains(node))
        {
            return;
        }

        leaf.ActiveOn.Add(node);
        node.Active.Add(leaf);
        if (node.Maintenance)
        {
            leaf.Managed = false;
            leaf.Maintenance = true;
        }

        if (!leaf.Managed)
        {
            leaf.Scores.Add(node, Score.Infinity);
            return;
        }

        int count = leaf.Requires < Requirement.Fencing
            ? leaf.ActiveOn.Count(n => n.Online && !n.Unclean)
            : leaf.ActiveOn.Count;
        if (count > 1)
        {
            ApplyMultipleActive(leaf);
        }
    }

    private void ApplyMultipleActive(Resource leaf)
    {
        switch (leaf.MultipleActive)
        {
            case MultipleActive.StopOnly:
                foreach (Node node in cluster.Nodes)
                {
                    leaf.Scores[node] = -Score.Infinity;
                }

                break;
            case MultipleActive.Block:
                leaf.Managed = false;
                leaf.Blocked = true;
                if (leaf.InGroup && leaf.Parent!.Meta.GetValueOrDefault("multiple-active") == "block")
                {
                    foreach (Resource member in leaf.Parent.Children)
                    {
                        member.Managed = false;
                        member.Blocked = true;
                    }
                }

                break;
        }
    }
}
