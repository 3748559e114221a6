using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Makes the balancers of a cluster behave like one process (design/pair.md). Each command that changes
/// something becomes an entry of the journal, and the entries of other processes are run here. Control thread only.
/// </summary>
internal sealed class RuntimeReplica : IDisposable
{
    /// <summary>The longest time that a command's response waits for the other nodes.</summary>
    private const int ConfirmMs = 100;

    private const int TickMs = 1000, Error = 3, Note = 6;

    /// <summary>Periodic reports pause while the daemon has at least this many bytes left to read.</summary>
    private const int BusyBytes = 1 << 20;

    /// <summary>The longest time that a balancer waits for the stick tables while clients are waiting for it.</summary>
    private const int TableWaitMs = 250;

    /// <summary>
    /// An outdated process takes part in the digest comparison again if no other process has replaced it within this
    /// time.
    /// </summary>
    private const int ReplacedMs = 30_000;

    private const string CommandEvent = "command", RepairEvent = "repair";

    private readonly EventLoop _loop;
    private readonly ControlPlane _plane;
    private readonly Journal _journal = new(Random.Shared.Next());
    private readonly ServerChanges _servers;
    private readonly ListChanges _lists;
    private readonly ListSnapshots _snapshots;
    private readonly TlsChanges _tls;
    private readonly DuplicateCommands _duplicates;
    private readonly Dictionary<long, Action> _syncs = [];
    private readonly CheckReporter _checks;
    private readonly TrafficReporter _traffic;
    private readonly CountsReporter? _counts;
    private readonly InventoryReporter _inventory;
    private readonly RuntimeDigests _digests;
    private readonly NewerFiles _files;
    private readonly ServerHolds _holds;
    private readonly GateKeeper _gate;
    private readonly FailedServers _failed;
    private readonly long _startedAt = Journal.StampOf(DateTimeOffset.UtcNow);
    private FrameLink? _link;
    private Action? _caughtUp;
    private long _lastSync, _leadsSince, _comparedFrom;
    private BalancerRoles _roles;
    private bool _leads, _isReload, _isCaughtUp, _isReady, _isUnconfirmed, _hasWarned, _hasReported;

    /// <summary>Another node has reloaded, and this process still has the state from before.</summary>
    private bool _isOutdated;

    /// <summary>Whether settings from a server state file are still waiting to be published or discarded.</summary>
    private bool _hasOwnState;

    public RuntimeReplica(EventLoop loop, ControlPlane plane)
    {
        _loop = loop;
        _plane = plane;
        _servers = new ServerChanges(plane);
        _lists = new ListChanges(plane.State.Config.Patterns);
        _snapshots = new ListSnapshots(_lists, _journal);
        _tls = new TlsChanges(plane.State.Config);
        _duplicates = new DuplicateCommands(_journal, _lists);
        _checks = new CheckReporter(loop, plane, () => _leads, frame => _link?.Send(frame));
        _inventory = new InventoryReporter(plane);
        Totals = new SharedTotals(plane);
        Tables = new SharedTables(loop, plane.State.Tables, plane.Options.SumsCounters, SendEvent, Sync);
        _digests = new RuntimeDigests(plane, IsOwn);
        _files = new NewerFiles(plane.State.Config, _journal, _digests, Mark);
        _holds = new ServerHolds(plane, _journal, _digests);
        _gate = new GateKeeper(loop, plane, taken => _link?.Send(new Frame(FrameKind.HoldsObeyed, Stamp: taken)));
        _failed = new FailedServers(plane);
        plane.Operations.Resolved += _failed.OnResolved;
        _traffic = new TrafficReporter(plane) { IsHeld = _holds.Has };
        _counts = plane.State.Traffic is { } tallies ? new(loop, tallies) : null;
        _hasOwnState = plane.State.Config.SavedServers.Count > 0;
        loop.Post(Tick);
    }

    public SharedTotals Totals { get; }

    public SharedTables Tables { get; }

    /// <summary>New clients go to another node's balancer, and not to this one.</summary>
    public bool IsPassive => _roles.HasFlag(BalancerRoles.OtherIsActive) && !_roles.HasFlag(BalancerRoles.Active);

    private bool CanReport => _link is { IsOpen: true, Backlog: < BusyBytes };

    private bool Coordinates =>
        (_roles & (BalancerRoles.Coordinator | BalancerRoles.CatchingUp)) == BalancerRoles.Coordinator && !_isOutdated;

    private bool Shares => !_roles.HasFlag(BalancerRoles.Unshared);

    public bool Has(string key) => _journal[key] is not null;

    public bool IsOwn(ServerRuntime server) => ServerChanges.IsOwn(server, _journal);

    /// <summary>Called when a health check has finished.</summary>
    public void OnChecked(ServerRuntime server, long durationMs)
    {
        if (CanReport)
        {
            _checks.OnChecked(server, durationMs);
        }
    }

    /// <summary>
    /// Takes a socket to the cluster daemon, which may be the one that started this process or a later one.
    /// </summary>
    public void Attach(int fd)
    {
        _link?.Dispose();
        EndSyncs();
        _hasReported = false;
        _traffic.Restart();
        _inventory.Restart();
        _link = new FrameLink(_loop, fd, OnFrame) { Ended = EndSyncs };
        _link.Send(new Frame(FrameKind.Hello, string.Join(' ', _checks.Sources)));
        _counts?.Attach(_link);
        foreach (var entry in _journal.Entries)
        {
            _link.Send(entry);
        }
    }

    /// <summary>Calls back when journal and stick tables have arrived, at the latest after the limit.</summary>
    public void WhenCaughtUp(int limitMs, Action done)
    {
        _caughtUp = done;
        _loop.Schedule(_isReady || _link is not { IsOpen: true } ? 0 : limitMs, EndWait);
    }

    /// <summary>Runs a command of this node's user, and shares what it has changed.</summary>
    public CliReply Run(CliContext c, string[] words, Func<CliContext, string[], CliReply> run, Describer describer)
    {
        string? payload = c.Session.Payload;
        ulong typed = Change.DigestOf(words, payload);
        var twin = _duplicates.Take(typed, EventLoop.Now);
        var earlier = new CliReply(twin?.Response ?? "", twin?.Response.Length > 0 ? Note : null);
        if (twin is not null && _duplicates.IsAdded(twin))
        {
            return earlier;
        }

        var describe = describer(c, words);
        var reply = run(c, words);

        // A payload is added up to its first invalid line, both here and on the other nodes.
        bool failed = reply.Severity == Error;
        if (failed && (words is not ["add", "map", ..] || payload is null))
        {
            if (twin is not null && _duplicates.Stands(twin))
            {
                return earlier;
            }

            return reply;
        }

        switch (describe?.Invoke())
        {
            case { ChangeRoute: ChangeRoute.Journal } change:
                if (!IsLocal(change))
                {
                    _servers.KeptLocally(change.Key, _journal).ToList()
                        .ForEach(kept => Publish(kept, _journal.NextStamp(DateTimeOffset.UtcNow), isLocal: false));
                }

                Publish(change with { Typed = failed ? 0 : typed, Response = reply.Text });
                PublishAll(_servers.Health(change.Key, _leads));
                Compact();
                break;
            case { ChangeRoute: ChangeRoute.Event } change:
                ClearTotals(words);
                SendEvent(new Frame(FrameKind.Event, CommandEvent, Body: change.ToBytes()));
                break;
        }

        _isUnconfirmed |= describe is not null;
        return reply;
    }

    /// <summary>
    /// Returns false if no command has changed anything since the last call, or there is no daemon. Otherwise
    /// <paramref name="done"/> is called when the other nodes have the changes, at the latest after
    /// <see cref="ConfirmMs"/>.
    /// </summary>
    public bool Confirm(Action done)
    {
        if (!_isUnconfirmed || _link is not { IsOpen: true })
        {
            return false;
        }

        _isUnconfirmed = false;
        Tables.Flush();
        long sync = _lastSync + 1;
        var limit = _loop.Schedule(ConfirmMs, () => EndSync(sync));
        Sync(() =>
        {
            limit.Cancel();
            done();
        });
        return true;
    }

    /// <summary>Called once a second. Reports the changed digests to the daemon.</summary>
    public void ReportDigests()
    {
        ReportAll();
        if (_hasReported && _digests.PollChanges() is [_, ..] news)
        {
            Report(DigestScope.Changes, news);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // A process without connections can exit before it has read that it was replaced.
        _link?.Send(_traffic.ReportLast());
        _counts?.Dispose();
        _link?.Dispose();
    }

    private void Report(DigestScope scope, IEnumerable<PartDigest> digests) =>
        _link?.Send(new Frame(FrameKind.Digests, Stamp: (long)scope, Body: PartDigest.Write(digests)));

    private void Compact()
    {
        if (Coordinates)
        {
            PublishAll(_snapshots.Due());
        }
    }

    private void PublishAll(IEnumerable<Change> changes) => changes.ToList().ForEach(Publish);

    private void SendEvent(Frame frame) => _link?.Send(frame with { IsLocal = !Shares });

    private bool IsLocal(Change change) => !Shares || change.IsLocal || _servers.IsOwn(change.Key, _journal);

    private void Publish(Change change) => Publish(change, _journal.NextStamp(DateTimeOffset.UtcNow), IsLocal(change));

    private void Publish(Change change, long stamp, bool isLocal)
    {
        string key = change.Appends ? NextKey(change, stamp) : change.Key;
        var entry = new Frame(FrameKind.Entry, key, stamp, change.ToBytes())
        {
            Until = change.Until, IsSecret = change.IsSecret, IsLocal = isLocal,
        };

        // An entry that replaces others is accepted even if the journal is full, because it may free space.
        if (entry.Size > Journal.MaxBytes || (_journal.IsFull && !_journal.Below(key).Any()))
        {
            WarnFull();
            return;
        }

        _files.Note(change);
        _ = _journal.Take(entry);
        Noted(entry, change);
        _link?.Send(entry);
    }

    /// <summary>Two nodes that run the same command at the same time choose the same key, so it counts once.</summary>
    private string NextKey(Change change, long stamp)
    {
        if (change.Typed == 0)
        {
            return change.Key + Journal.KeyOf($"{stamp:x}");
        }

        return Enumerable.Range(0, int.MaxValue).Select(n => change.Key + Journal.KeyOf($"{change.Typed:x}.{n}"))
            .First(key => _journal[key] is null);
    }

    private void WarnFull()
    {
        if (!_hasWarned)
        {
            _hasWarned = true;
            Mark(Journal.OverflowKey, _journal.NextStamp(DateTimeOffset.UtcNow));
            _plane.State.Console?.Invoke(Severity.Alert, $"The runtime state exceeds {Journal.MaxEntries} changes or "
                + $"{Journal.MaxBytes >> 20} MiB: further changes are not replicated. Put them in files and reload.");
        }
    }

    private void Mark(string key, long stamp)
    {
        var mark = new Frame(FrameKind.Entry, key, stamp) { IsLocal = !Shares };
        _ = _journal.Take(mark);
        _link?.Send(mark);
    }

    private void Noted(Frame entry, Change change)
    {
        _snapshots.Note(entry);
        _digests.Note(entry.Key);
        if (change.Words is ["_server", _, var name, ..])
        {
            Totals.Forget(name);
        }
    }

    private void ClearTotals(string[] words)
    {
        if (words is ["clear", "counters", .. var rest])
        {
            Totals.Clear(all: rest is ["all", ..]);
        }
    }

    private void OnFrame(Frame frame)
    {
        switch (frame)
        {
            case { Kind: FrameKind.Entry, Key: "" }:
                OnReload(frame);
                break;
            case { Kind: FrameKind.Entry }:
                OnEntry(frame);
                break;
            case { Kind: FrameKind.Event, Key: CommandEvent }:
                string[] words = Change.Read("", frame.Body).Words;
                ClearTotals(words);
                _ = CliCommands.RunHere(_plane.Cli.Context(), words);
                break;
            case { Kind: FrameKind.Event, Key: RepairEvent }:
                string[] repair = Change.Read("", frame.Body).Words;
                _digests.Repair(repair[0], frame.Stamp, repair[1..]);
                break;
            case { Kind: FrameKind.Event }:
                Tables.OnEvent(frame);
                break;
            case { Kind: FrameKind.Repair } when Coordinates && !_digests.IsChanging(frame.Key):
                Repair(frame.Key, frame.Stamp);
                break;
            case { Kind: FrameKind.Sync }:
                OnCaughtUp(isReload: frame.Stamp == 1);
                break;
            case { Kind: FrameKind.Synced }:
                EndSync(frame.Stamp);
                break;
            case { Kind: FrameKind.Probes }:
                var probes = ProbeFlows.Read(frame);
                _plane.State.Tallies.Probes = State.ProbeFilter.For(probes);
                _counts?.AddSites(probes.Hosts);
                break;
            case { Kind: FrameKind.Replaced }:
                _link?.Send(_traffic.ReportLast());
                _link = null;
                EndSyncs();
                break;
            case { Kind: FrameKind.Held }:
                _holds.Take(ServerStateOverride.Read(frame));
                break;
            case { Kind: FrameKind.Hold }:
                _gate.Take(frame);
                break;
            case { Kind: FrameKind.FailedServersRequest }:
                _link?.Send(new Frame(FrameKind.FailedServers, Body: _failed.Describe()));
                break;
            case { Kind: FrameKind.FailedServers }:
                OnFailedServers(frame);
                break;
            case { Kind: FrameKind.Role }:
                SetRoles(BalancerRoster.RolesIn(frame));
                break;
        }
    }

    /// <summary>
    /// Which servers remain usable depends on the journal and on the states set by <c>buoy server</c>, so the failed
    /// servers are applied only after those have arrived.
    /// </summary>
    private void OnFailedServers(Frame frame)
    {
        _failed.Take(frame.Body.Span);
        if (_isCaughtUp)
        {
            _failed.ApplyToAll();
        }
    }

    /// <summary>
    /// Called when another node has reloaded. Nodes that reload at the same time have no state to drop, and need not
    /// reload again for each other.
    /// </summary>
    private void OnReload(Frame reload)
    {
        bool drops = _journal.Entries.FirstOrDefault(static e => !e.Body.IsEmpty)?.Stamp < reload.Stamp;
        if (_journal.Take(reload) && _isCaughtUp && (drops || reload.Stamp > _startedAt))
        {
            Tables.IsOutdated = true;
            _isOutdated = true;
            _comparedFrom = EventLoop.Now + ReplacedMs;
            ReportAll();
            _link?.Send(new Frame(FrameKind.Outdated));
        }
    }

    /// <param name="found">The digest that another balancer has for the part.</param>
    private void Repair(string part, long found)
    {
        string[] names = part.Split(Journal.Separator);
        _plane.State.Console?.Invoke(Severity.Warning, $"Another node's balancer differs in {names[0]} {names[1]}.");
        if (names[0] == "list" && _plane.State.Config.Patterns.Find(names[1]) is { } list)
        {
            Publish(_snapshots.Take(list, list.Current.Number));
        }
        else
        {
            // The settings are sent as an event. As entries with new stamps, they could replace a command that is still
            // in transit.
            var settings = new Change("", [part, .. _digests.SettingsOf(part)]);
            _link?.Send(new Frame(FrameKind.Event, RepairEvent, found, settings.ToBytes()));
        }
    }

    private void OnEntry(Frame entry)
    {
        // A version vector distinguishes processes by their origins, which are random. Draw a new one if another
        // process has the same.
        if (Journal.OriginOf(entry.Stamp) == _journal.Origin && _journal[entry.Key]?.Stamp != entry.Stamp)
        {
            _journal.Origin = Random.Shared.Next();
        }

        if (VersionVector.IsSnapshot(entry))
        {
            if (_snapshots.Merge(entry, ReplayInOrder) is { } merged && !_isOutdated)
            {
                Publish(merged);
            }
        }
        else if (Has(entry.Key) && !entry.Body.IsEmpty && Change.Read(entry.Key, entry.Body).Appends)
        {
            // The line that this entry adds is already in the list.
            _ = _journal.Take(entry);
        }
        else if (_journal.Take(entry))
        {
            ReplayInOrder(entry);
            Compact();
        }
    }

    private void ReplayInOrder(Frame entry)
    {
        Replay(entry);
        foreach (var later in _journal.Overtaken(entry))
        {
            Replay(later);
        }

        foreach (var added in _servers.TakeRenumbered().Select(key => _journal[key]).OfType<Frame>())
        {
            ReplayInOrder(added);
        }
    }

    private void Replay(Frame entry)
    {
        // "del" and "set" name no version, and must not hit one that was committed since.
        if (entry.Body.IsEmpty || (_lists.Find(entry.Key) is { } found && found.Version < found.List.Current.Number))
        {
            return;
        }

        var change = Change.Read(entry.Key, entry.Body);
        string[] words = change.Words;
        var c = _plane.Cli.Context(change.Payload);
        _lists.Prepare(words);
        if (_files.Supersede(change, entry.Stamp))
        {
            _digests.NoteSuperseded(entry.Key);
            if (!_lists.KeepVersions(entry.Key, words))
            {
                return;
            }
        }

        var reply = words[0] switch
        {
            "_server" => _servers.Put(c, words),
            "_health" => ServerChanges.Learn(c, words, _leads),
            "_prepare" => CliReply.Done,
            "_element" => _lists.Edit(words),
            "_content" => _lists.Fill(words),
            "_cert" or "_authorities" => _tls.Commit(c, words),
            "_tickets" => _tls.TakeTickets(words, (Journal.StampOf(DateTimeOffset.UtcNow) - entry.Stamp) / 1_000_000),
            "_totals" => Totals.Take(words, isLate: _leads && EventLoop.Now - _leadsSince < TickMs),
            _ => CliCommands.RunHere(c, words),
        };
        _plane.Flush();
        Noted(entry, change);
        if (change.Typed != 0 && _isCaughtUp)
        {
            _duplicates.Add(entry, change, EventLoop.Now);
        }

        // "del", "new" and the frontend commands fail harmlessly if the entry that they reverse has been replaced.
        if (reply.Severity == Error && words[0] is not ("del" or "new") && words is not [_, "frontend", ..])
        {
            string subject = entry.Key.Replace(Journal.Separator, ' ').TrimEnd();
            _plane.State.Console?.Invoke(Severity.Warning, $"A runtime change of the cluster does not fit this node's "
                + $"configuration: {subject}: {reply.Text.ReplaceLineEndings(" ").TrimEnd()}");
        }
    }

    /// <summary>
    /// Called when the daemon has sent all its entries, at the start and whenever nodes have reconnected.
    /// </summary>
    private void OnCaughtUp(bool isReload)
    {
        _gate.Publish();
        _isReload |= isReload;
        if (isReload)
        {
            _plane.State.ReloadedAt ??= DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        }

        SettleStateFile();
        if (!_isCaughtUp)
        {
            _failed.ApplyToAll();
        }

        Tables.Share();
        if (_isCaughtUp)
        {
            Tables.Ask();
        }
        else if (!isReload)
        {
            Tables.AskFirst(_plane.State.StandsBy, EndWait);
        }

        _isCaughtUp = true;
        _link?.Send(new Frame(FrameKind.Synced));
        if (!Tables.IsLearning || !_roles.HasFlag(BalancerRoles.HasTeacher))
        {
            EndWait();
        }
        else if (!_plane.State.StandsBy)
        {
            _loop.Schedule(TableWaitMs, EndWait);
        }
    }

    /// <summary>
    /// Publishes or discards what the server state file has set. A single process would read that file at a reload and
    /// at its first start. In a cluster that is already running, the file dates from when this node was last active,
    /// and must not count.
    /// </summary>
    private void SettleStateFile()
    {
        if (!_hasOwnState)
        {
            return;
        }

        bool isPassive = _roles.HasFlag(BalancerRoles.Current | BalancerRoles.OtherIsActive)
            && !_roles.HasFlag(BalancerRoles.Active);
        if (!_isReload && (_journal.Entries.Count > 0 || isPassive))
        {
            _plane.Operations.DiscardRestored(EventLoop.Now);
            _journal.Below(Journal.KeyOf("server")).OrderBy(static e => e.Stamp).ToList().ForEach(Replay);
            _holds.ApplyAgain();
            _plane.Flush();
            _hasOwnState = false;
            _hasReported = false;
            ReportAll();
        }
        else if (_isReload && _roles.HasFlag(BalancerRoles.Current))
        {
            _hasOwnState = false;
            PublishAll(_servers.Restored().Where(c => !Has(c.Key)));
        }
        else if (_roles.HasFlag(BalancerRoles.Active))
        {
            // This node may merely be cut off from the others. So its file counts as a reload decades ago, which every
            // command and every newer file overrides.
            _hasOwnState = false;
            long stamp = Journal.StampOf(_plane.State.Config.SavedServers.Values.Max(static s => s.SavedAt)) / 2;
            Mark("", stamp);
            _servers.Restored().ToList().ForEach(change => Publish(change, ++stamp, IsLocal(change)));
        }
    }

    /// <summary>Joins the comparison of digests between the balancers by reporting all of them, or leaves it.</summary>
    private void ReportAll()
    {
        bool isCompared = Shares && _roles.HasFlag(BalancerRoles.Current) && !_plane.State.Stopping
            && EventLoop.Now >= _comparedFrom;
        if (isCompared != _hasReported)
        {
            _hasReported = isCompared;
            if (isCompared)
            {
                Report(DigestScope.All, _digests.All());
            }
            else
            {
                Report(DigestScope.NoBalancer, []);
            }
        }
    }

    private void SetRoles(BalancerRoles roles)
    {
        if (_roles.HasFlag(BalancerRoles.CatchingUp))
        {
            _snapshots.Postpone();
        }

        Tables.Roles = roles;
        _roles = roles;
        if (_isCaughtUp)
        {
            SettleStateFile();
        }

        SetLeading(roles.HasFlag(BalancerRoles.Active));
        _plane.Acme.Follow(roles);
        ReportAll();
    }

    private void EndWait()
    {
        _isReady = true;
        var done = _caughtUp;
        _caughtUp = null;
        done?.Invoke();
    }

    private void SetLeading(bool leads)
    {
        if (leads == _leads)
        {
            return;
        }

        _duplicates.Clear();
        if (!leads)
        {
            PublishAll(Totals.Changes());
            _leads = false;
            return;
        }

        Totals.Continue();
        PublishAll(_tls.Tickets());
        _leads = true;
        _leadsSince = EventLoop.Now;
    }

    private void Tick()
    {
        _loop.Schedule(TickMs, Tick);
        Tables.Limit();
        _gate.Tick();
        _counts?.Report();
        if (CanReport && _traffic.Report() is { } traffic)
        {
            _link?.Send(traffic);
        }

        if (CanReport && _inventory.Report() is { } inventory)
        {
            _link?.Send(inventory);
        }

        if (CanReport)
        {
            _checks.Report();
            ReportDigests();
            Compact();
        }

        if (_leads && CanReport)
        {
            PublishAll([.. _servers.Health(null), .. _tls.Tickets()]);
            if (EventLoop.Now - _leadsSince >= TickMs)
            {
                PublishAll(Totals.Changes());
            }
        }
    }

    private void Sync(Action done)
    {
        _syncs[++_lastSync] = done;
        _link?.Send(new Frame(FrameKind.Sync, Stamp: _lastSync));
    }

    private void EndSync(long sync)
    {
        if (_syncs.Remove(sync, out var done))
        {
            done();
        }
    }

    private void EndSyncs() => _syncs.Keys.ToList().ForEach(EndSync);
}
