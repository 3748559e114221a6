using Buoy.Agents.Fitness;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Agents;

/// <summary>
/// Connects the processes of one balancer resource to the node's journal: the current process, and one that is being
/// started. A process gets the whole journal before it accepts clients.
/// </summary>
internal sealed class BalancerLinks : IDisposable
{
    private readonly EventLoop _loop;
    private readonly ReplicaHub _hub;
    private readonly string _resource, _socket;
    private Link? _current, _next, _sender;
    private bool _leads;

    /// <param name="socket">The current process's socket of the runtime API.</param>
    public BalancerLinks(EventLoop loop, ReplicaHub hub, string resource, string socket)
    {
        (_loop, _hub, _resource, _socket) = (loop, hub, resource, socket);
        hub.Received += OnReceived;
        hub.Changed += OnHubChanged;
    }

    /// <summary>The balancer was reloaded on another node.</summary>
    public Action Reloaded { get; init; } = static () => { };

    /// <summary><see cref="IsCatchingUp"/> may have changed.</summary>
    public Action Changed { get; init; } = static () => { };

    /// <summary>Gets the results of the current process's checks.</summary>
    public BalancerChecks? Checks { get; init; }

    /// <summary>The current process lacks runtime state that is on its way.</summary>
    public bool IsCatchingUp => _current is { Frames.IsOpen: true } link && (_hub.IsCatchingUp || link.Unanswered > 0);

    /// <summary>A socket for the next process, the caller's to close.</summary>
    /// <param name="isReload">It starts without the runtime state, as HAProxy does after a reload.</param>
    public int Open(bool isReload)
    {
        var (near, far) = DescriptorPassing.SocketPair();
        var journal = _hub[_resource];
        _next?.Frames.Dispose();
        _next = new Link(_loop, near, OnFrame)
        {
            Reload = isReload ? new(FrameKind.Entry, "", journal.NextStamp(DateTimeOffset.UtcNow)) : null,
        };
        return far;
    }

    /// <summary>Reaches a process that a previous daemon started, or a master's worker.</summary>
    public void Adopt()
    {
        if (ControlSocket.ConnectUnix(_socket) is >= 0 and var fd)
        {
            // Frames follow only when the process has answered: until then it reads lines.
            _ = ControlSocket.Send(fd, "_replicate\n"u8);
            _current?.Frames.Dispose();
            _current = new Link(_loop, fd, OnFrame);
        }
    }

    /// <summary>The next process has become the current one, or has failed.</summary>
    public void EndLaunch(bool isCurrent)
    {
        (isCurrent ? _current : _next)?.Frames.Dispose();
        (_current, _next) = (isCurrent ? _next : _current, null);
        if (isCurrent && _current is { } link)
        {
            if (link.Reload is { } reload)
            {
                _hub.Publish(reload with { Scope = _resource });
            }

            SendRole();
            if (link.IsAwaited)
            {
                Adopt();
            }
        }
    }

    /// <summary>The active node's balancer reports health, totals and ticket keys to the others.</summary>
    public void SetLeading(bool leads)
    {
        if (leads != _leads)
        {
            _leads = leads;
            SendRole();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _hub.Received -= OnReceived;
        _hub.Changed -= OnHubChanged;
        _current?.Frames.Dispose();
        _next?.Frames.Dispose();
    }

    private void SendJournal(Link link)
    {
        link.Frames.Ended = Changed;
        var entries = _hub[_resource].Entries;
        foreach (var entry in link.Reload is { } reload ? entries.Where(e => e.Stamp > reload.Stamp).Prepend(reload)
            : entries)
        {
            link.Frames.Send(entry);
        }

        Sync(link, isReload: link.Reload is not null);
    }

    private static void Sync(Link link, bool isReload = false)
    {
        link.Unanswered++;
        link.Frames.Send(new Frame(FrameKind.Sync, Stamp: isReload ? 1 : 0));
    }

    private void SendRole()
    {
        if (_current is { IsAwaited: false })
        {
            _current.Frames.Send(new Frame(FrameKind.Role, Stamp: _leads ? 1 : 0));
        }
    }

    private void OnFrame(Link link, Frame frame)
    {
        if (link.IsAwaited)
        {
            link.IsAwaited = false;
            SendJournal(link);
            SendRole();
        }

        switch (frame.Kind)
        {
            case FrameKind.Entry or FrameKind.Event:
                _sender = link;
                _hub.Publish(frame with { Scope = _resource });
                _sender = null;
                break;
            case FrameKind.Sync:
                _hub.Confirm(() => link.Frames.Send(new Frame(FrameKind.Synced, Stamp: frame.Stamp)));
                break;
            case FrameKind.Synced:
                link.Unanswered--;
                Changed();
                break;
            case FrameKind.Checks when link == _current:
                Checks?.Note(_resource, frame, _leads);
                break;
        }
    }

    private void OnReceived(uint node, Frame frame)
    {
        if (frame.Scope != _resource)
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
        public Link(EventLoop loop, int fd, Action<Link, Frame> came) => Frames = new(loop, fd, f => came(this, f));

        public FrameLink Frames { get; }

        /// <summary>The entry that empties the journal once this process is the current one.</summary>
        public Frame? Reload { get; init; }

        /// <summary>The process has not said Hello yet. One of an earlier release never does.</summary>
        public bool IsAwaited { get; set; } = true;

        public int Unanswered { get; set; }
    }
}
