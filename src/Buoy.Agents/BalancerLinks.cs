using Buoy.Agents.NodeHealth;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Replication;

namespace Buoy.Agents;

/// <summary>
/// Connects the processes of one balancer resource to the node's journal: the current process, and one that is being
/// started. A process gets the whole journal before it accepts clients.
/// </summary>
internal sealed class BalancerLinks : IDisposable
{
    private const int CompareMs = 250;

    private readonly EventLoop _loop;
    private readonly ReplicaHub _hub;
    private readonly BalancerRoster _roster;
    private readonly BalancerContext _shared;
    private readonly string _resource;

    /// <summary>The processes that were replaced, and still report what their last clients get.</summary>
    private readonly List<Link> _replaced = [];
    private Link? _current, _next, _sender;
    private EventLoop.LoopTimer? _comparison;
    private bool _leads;

    public BalancerLinks(EventLoop loop, BalancerContext shared, string resource)
    {
        _loop = loop;
        _hub = shared.Hub;
        _roster = shared.RosterOf(resource);
        _resource = resource;
        _shared = shared;
        _hub.Received += OnReceived;
        _hub.Changed += OnHubChanged;
        _roster.Changed += OnRosterChanged;
        _shared.ProbesChanged += OnProbesChanged;
        _shared.ClockChanged += SendHoldToAll;
    }

    /// <summary>Called when the balancer was reloaded on another node.</summary>
    public Action Reloaded { get; init; } = static () => { };

    /// <summary>Called when <see cref="TakeOutdated"/> may return true.</summary>
    public Action Outdated { get; init; } = static () => { };

    /// <summary>Called when <see cref="IsCatchingUp"/> may have changed.</summary>
    public Action Changed { get; init; } = static () => { };

    /// <summary>Receives the results of the current process's health checks.</summary>
    public BalancerChecks? Checks { get; init; }

    /// <summary>Whether the current process is still waiting for runtime state that is being transferred.</summary>
    public bool IsCatchingUp => _current is { Frames.IsOpen: true } link && (_hub.IsCatchingUp || link.Unanswered > 0);

    /// <summary>
    /// Returns true if the current process still has state that a reload on another node has dropped, and clears that
    /// flag.
    /// </summary>
    public bool TakeOutdated()
    {
        bool isOutdated = _current is { IsOutdated: true };
        _current?.IsOutdated = false;
        return isOutdated;
    }

    /// <summary>Returns a socket for the next process. The caller must close it.</summary>
    /// <param name="isReload">
    /// Whether the process starts without the runtime state, as HAProxy does after a reload.
    /// </param>
    public int Open(bool isReload)
    {
        var (near, far) = DescriptorPassing.SocketPair();
        var journal = _hub[_resource];
        _next?.Frames.Dispose();
        _next = new Link(_loop, near, OnFrame)
        {
            Reload = !isReload ? null
                : new(FrameKind.Entry, "", journal.NextStamp(DateTimeOffset.UtcNow)) { IsLocal = !_roster.Shares },
        };
        if (_current is { IsAwaited: false })
        {
            _current.Frames.Send(new Frame(FrameKind.FailedServersRequest));
        }

        return far;
    }

    /// <summary>Connects to a process that a previous daemon started, or to a master's worker.</summary>
    /// <param name="give">Passes a socket to that process.</param>
    public void Adopt(Action<int> give)
    {
        var (near, far) = DescriptorPassing.SocketPair();
        give(far);
        ProcessControl.Close(far);
        Use(near);
    }

    /// <summary>Called when the next process has become the current one, or has failed to start.</summary>
    public void EndLaunch(bool isCurrent)
    {
        if (!isCurrent)
        {
            _next?.Frames.Dispose();
            _next = null;
            return;
        }

        RetireCurrent();
        _current = _next;
        _next = null;
        if (_current is { } link)
        {
            _shared.Processes[_resource] = link.Process;
            _roster.Report(DigestScope.NoBalancer);
            if (link.Reload is { } reload)
            {
                _hub.Publish(reload with { Scope = _resource });
            }
        }
    }

    /// <summary>
    /// Sets whether this node is active. The active node's balancer reports health, totals and ticket keys to the
    /// others.
    /// </summary>
    public void SetLeading(bool leads)
    {
        if (leads != _leads)
        {
            _leads = leads;
            _roster.SetActive(leads);
        }
    }

    public void SetSharing(bool shares) => _roster.Shares = shares;

    /// <inheritdoc/>
    public void Dispose()
    {
        _hub.Received -= OnReceived;
        _hub.Changed -= OnHubChanged;
        _roster.Changed -= OnRosterChanged;
        _shared.ProbesChanged -= OnProbesChanged;
        _shared.ClockChanged -= SendHoldToAll;
        _comparison?.Cancel();
        _current?.Frames.Dispose();
        _next?.Frames.Dispose();
        _replaced.ForEach(static link => link.Frames.Dispose());
    }

    private void RetireCurrent()
    {
        if (_current is not { Counts: true, Frames.IsOpen: true } link)
        {
            _current?.Frames.Dispose();
            return;
        }

        _replaced.Add(link);
        link.Frames.Ended = () => _replaced.Remove(link);
        link.Frames.Send(new Frame(FrameKind.Replaced));
    }

    private void Use(int fd)
    {
        RetireCurrent();
        _current = new Link(_loop, fd, OnFrame);
        _shared.Processes[_resource] = _current.Process;
    }

    private void SendJournal(Link link)
    {
        link.Frames.Ended = () =>
        {
            if (link == _current)
            {
                _shared.Processes.Remove(_resource);
                Checks?.NoteProcess(_resource, runs: false);
                _roster.Report(DigestScope.NoBalancer);
            }

            Changed();
        };
        SendProbes(link);
        if (_shared.ClockBaseMs is { } baseMs)
        {
            SendHold(link, ClientHolds.ClockFrame(baseMs));
        }

        foreach (var hold in ClientHolds.EntriesIn(_hub))
        {
            SendHold(link, hold);
        }

        IEnumerable<Frame> entries = _hub[_resource].Entries;
        if (link.Reload is { } reload)
        {
            entries = entries.Where(e => e.Stamp > reload.Stamp).Prepend(reload);
        }

        foreach (var entry in entries)
        {
            link.Frames.Send(entry);
        }

        foreach (var held in HoldKeeper.FramesFor(_hub))
        {
            link.Frames.Send(held);
        }

        // A starting process needs the roster to catch up. An adopted one must not lose its roles meanwhile.
        SendRoles(link == _current ? null : link);
        Sync(link, isReload: link.Reload is not null);
        SendRoles(link);
    }

    private static void Sync(Link link, bool isReload = false)
    {
        link.Unanswered++;
        link.Frames.Send(new Frame(FrameKind.Sync, Stamp: isReload ? 1 : 0));
    }

    private static void SendHold(Link? link, Frame entry)
    {
        if (link is { IsAwaited: false })
        {
            link.Frames.Send(entry with { Kind = FrameKind.Hold, Stamp = ++link.Process.HoldsSent });
        }
    }

    private void SendHoldToAll(Frame frame)
    {
        // A process that was replaced still serves its connections.
        SendHold(_current, frame);
        SendHold(_next, frame);
        _replaced.ToList().ForEach(link => SendHold(link, frame));
    }

    private void SendRoles(Link? link)
    {
        if (link is not { IsAwaited: false })
        {
            return;
        }

        var roles = _roster.RolesOf(link == _current);
        if (roles != link.Roles)
        {
            link.Roles = roles;
            link.Frames.Send(BalancerRoster.FrameOf(roles));
        }
    }

    private void SendProbes(Link? link)
    {
        if (link is { IsAwaited: false } && _shared.Probes is { } probes && probes != link.Probes)
        {
            link.Probes = probes;
            link.Frames.Send(probes.ToFrame());
        }
    }

    private void OnProbesChanged()
    {
        SendProbes(_current);
        SendProbes(_next);
    }

    private void OnRosterChanged()
    {
        SendRoles(_current);
        SendRoles(_next);
        _comparison ??= _loop.Schedule(CompareMs, Compare);
    }

    private void Compare()
    {
        foreach (var repair in _roster.Compare(EventLoop.Now))
        {
            _current?.Frames.Send(repair);
        }

        _comparison = _roster.IsWatching ? _loop.Schedule(CompareMs, Compare) : null;
    }

    private void OnFrame(Link link, Frame frame)
    {
        if (frame.Kind == FrameKind.Counts)
        {
            link.Counts = true;
            _shared.OnCounted(_resource, link.Serial, frame.Body);
            return;
        }

        if (_replaced.Contains(link))
        {
            HandOverClients(link.Process, frame);
            return;
        }

        if (link.IsAwaited)
        {
            link.IsAwaited = false;
            SendJournal(link);
        }

        switch (frame.Kind)
        {
            case FrameKind.Entry or FrameKind.Event:
                _sender = link;
                _hub.Publish(frame with { Scope = _resource });
                _sender = null;
                break;
            case FrameKind.Hello:
                _shared.Sources.UnionWith(frame.Key.Split(' '));
                break;
            case FrameKind.Sync:
                _hub.Confirm(() => link.Frames.Send(new Frame(FrameKind.Synced, Stamp: frame.Stamp)));
                break;
            case FrameKind.Synced:
                link.Unanswered--;
                Changed();
                break;
            case FrameKind.Digests when link == _current:
                _roster.Report((DigestScope)frame.Stamp, frame.Body);
                break;
            case FrameKind.Outdated:
                link.IsOutdated = true;
                Outdated();
                break;
            case FrameKind.QuicBinds when link == _current:
                Checks?.NoteQuic(_resource, frame.Key);
                break;
            case FrameKind.Checks when link == _current:
                Checks?.NoteProcess(_resource, runs: true);
                Checks?.Note(_resource, frame, _leads);
                break;
            case FrameKind.FailedServers when link == _current:
                _next?.Frames.Send(frame);
                break;
            case FrameKind.HoldsObeyed:
                link.Process.HoldsObeyed = frame.Stamp;
                break;
            case FrameKind.Inventory:
                link.Process.Inventory = Inventory.Read(frame.Body);
                break;
            case FrameKind.Traffic:
                link.Process.Note(TrafficFrame.Read(frame.Body));
                break;
        }
    }

    /// <summary>Only the current process's counts are read, so it gets those that its predecessor has left.</summary>
    private void HandOverClients(RunningBalancer replaced, Frame frame)
    {
        if (frame.Kind is not (FrameKind.Traffic or FrameKind.LastTraffic) || _current is null)
        {
            return;
        }

        _current.Process.Counts.AddRange([.. replaced.Counts, .. TrafficFrame.Read(frame.Body).Counts]);
        replaced.Counts.Clear();
        replaced.HasHandedOverCounts |= frame.Kind == FrameKind.LastTraffic;
    }

    private void OnReceived(uint node, Frame frame)
    {
        if (ClientHolds.IsEntry(frame))
        {
            SendHoldToAll(frame);
            return;
        }

        if (ServerStateOverride.IsEntry(frame))
        {
            frame = frame with { Kind = FrameKind.Held };
        }
        else if (frame.Scope != _resource)
        {
            return;
        }

        foreach (var link in (ReadOnlySpan<Link?>)[_current, _next])
        {
            if (link is { IsAwaited: false } && link != _sender)
            {
                link.Frames.Send(frame);
            }
        }

        if (frame is { Kind: FrameKind.Entry, Key: "" } && node != _hub.Self)
        {
            Reloaded();
        }
    }

    private void OnHubChanged()
    {
        if (!_hub.IsCatchingUp && _hub.Peers.Count > 0 && _current is { IsAwaited: false })
        {
            Sync(_current);
        }

        Changed();
    }

    private sealed class Link
    {
        private static long _made;

        public Link(EventLoop loop, int fd, Action<Link, Frame> onFrame) =>
            Frames = new(loop, fd, frame => loop.Contain("message", () => onFrame(this, frame)));

        public FrameLink Frames { get; }

        public RunningBalancer Process { get; } = new();

        /// <summary>A later process has a higher one.</summary>
        public long Serial { get; } = Interlocked.Increment(ref _made);

        /// <summary>Whether the process has sent counts of its traffic.</summary>
        public bool Counts { get; set; }

        /// <summary>The entry that empties the journal once this process is the current one.</summary>
        public Frame? Reload { get; init; }

        /// <summary>Whether the process has yet to send its Hello frame.</summary>
        public bool IsAwaited { get; set; } = true;

        public int Unanswered { get; set; }

        public bool IsOutdated { get; set; }

        /// <summary>The roles that were last sent to the process.</summary>
        public BalancerRoles? Roles { get; set; }

        /// <summary>The probe flows that were last sent to the process.</summary>
        public ProbeFlows? Probes { get; set; }
    }
}
