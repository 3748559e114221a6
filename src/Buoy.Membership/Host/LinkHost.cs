using Buoy.Linux;
using Buoy.Membership.Links;

namespace Buoy.Membership.Host;

/// <summary>
/// Runs the <see cref="LinkMonitor"/>: sends its pings, responds to other nodes' pings, and logs link changes.
/// </summary>
/// <param name="onPathChanged">A link went up or down, or its MTU changed.</param>
internal sealed class LinkHost(RingNode node, RingWire wire, Action onPathChanged) : IDisposable
{
    private readonly Queue<LinkEffect> _effects = new();
    private EventLoop.LoopTimer? _timer;

    public void OnMessage(long now, int link, uint sender, ReadOnlySpan<byte> bytes)
    {
        if (LinkMessage.Decode(bytes) is not { } message || message.Link != link
            || (message.IsPong && !wire.Transport.IsMonitored))
        {
            node.Count("drop.link-message");
        }
        else if (message.IsPong)
        {
            wire.Transport.Monitor.OnPong(now, sender, link, message.Number);
            Perform();
        }
        else
        {
            wire.SendOnLink(link, sender, message with { IsPong = true }, 0);
        }
    }

    /// <summary>Runs the monitor's timers that are due. Must also be called after the links have changed.</summary>
    public void Poll()
    {
        if (!node.IsClosed && wire.Transport.IsMonitored)
        {
            wire.Transport.Monitor.OnTimers(EventLoop.Now);
            Perform();
        }
    }

    public void Dispose() => _timer?.Cancel();

    private void Perform()
    {
        var monitor = wire.Transport.Monitor;
        monitor.TakeEffects(_effects);
        while (!node.IsClosed && _effects.TryDequeue(out var effect))
        {
            Action carry = effect switch
            {
                SendPing e => () => wire.SendOnLink(e.Link, e.NodeId, new LinkMessage(false, e.Link, e.Number), e.Size),
                LinkChanged e => () => OnLinkChanged(e, monitor),
                MtuChanged e => () => OnMtuChanged(e),
            };
            carry();
            monitor.TakeEffects(_effects);
        }

        if (!node.IsClosed)
        {
            _timer?.Cancel();
            long due = monitor.NextDeadline;
            _timer = due == long.MaxValue ? null : node.Loop.Schedule(Math.Max(0, due - EventLoop.Now), Poll);
        }
    }

    private void OnLinkChanged(LinkChanged e, LinkMonitor monitor)
    {
        node.Options.Log(!e.Up, $"link {e.Link} to node {e.NodeId} is {(e.Up ? "up" : "down")}: {e.Reason}");
        if (!e.Up && !monitor.IsReachable(e.NodeId) && wire.Transport.Links.Count > 1)
        {
            node.Warn($"node {e.NodeId} has no active links");
        }

        onPathChanged();
    }

    private void OnMtuChanged(MtuChanged e)
    {
        node.Inform($"link {e.Link} to node {e.NodeId}: MTU {e.Mtu}");
        onPathChanged();
    }
}
