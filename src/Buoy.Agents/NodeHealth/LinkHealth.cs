using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.NodeHealth;

namespace Buoy.Agents.NodeHealth;

/// <summary>Watches the interfaces of floating IPs, and decides when a lost carrier is a failure.</summary>
/// <param name="recheck">Called when <see cref="IsUsable"/> may have changed.</param>
internal sealed class LinkHealth(EventLoop loop, AgentExecutorOptions options, NetworkStack stack, Action recheck)
    : IDisposable
{
    /// <summary>The ports of a switch that restarts come back within this time of each other.</summary>
    private const int SpreadMs = 5000;

    /// <summary>How long a network manager may take between removing an interface's addresses and adding them.
    /// </summary>
    private const int ConfigureMs = 2000;

    private readonly Dictionary<string, long> _bareSince = [];
    private readonly Dictionary<int, (long Since, bool WasAlone)> _carrierLost = [];
    private readonly Dictionary<(int Link, AddressFamily Family), SegmentWatch> _segments = [];
    private readonly List<(int Link, IDisposable Watch)> _others = [];
    private EventLoop.LoopTimer? _pollTimer;

    public void Watch(LinkInfo link, AddressFamily family)
    {
        if (!_segments.ContainsKey((link.Index, family)))
        {
            _segments[(link.Index, family)] = new(loop, stack, options.Addresses!, link.Index, family);
            _others.Add((link.Index, new PortWatch(loop, stack, options.Addresses!, new(link.Index, family))));
        }
    }

    public void OnLinkChanged(LinkInfo link, bool gone)
    {
        if (gone || link.HasCarrier)
        {
            _carrierLost.Remove(link.Index);
        }

        foreach (var (place, watch) in _segments.Where(s => s.Key.Link == link.Index).ToList())
        {
            watch.OnLinkChanged(link);
            if (gone && _segments.Remove(place))
            {
                watch.Dispose();
                _others.FindAll(o => o.Link == link.Index).ForEach(static o => o.Watch.Dispose());
                _ = _others.RemoveAll(o => o.Link == link.Index);
            }
        }
    }

    /// <summary>
    /// Returns true if an interface has a carrier, or lost it only just now. If no other node has a carrier either,
    /// this node waits for it, because a stop would only close the connections.
    /// </summary>
    public bool IsUsable(string resource, IpAddressParameters p, LinkInfo link)
    {
        if (link is { IsUp: true, HasCarrier: true })
        {
            _carrierLost.Remove(link.Index);
            return true;
        }

        bool isAlone = options.Addresses?.Nodes.Count == 1;
        if (!_carrierLost.TryGetValue(link.Index, out var lost))
        {
            lost = (EventLoop.Now, isAlone);
            _carrierLost[link.Index] = lost;
            _ = loop.Schedule(options.FlapMs, recheck);
        }

        if (EventLoop.Now - lost.Since < options.FlapMs)
        {
            return true;
        }

        bool isOnlyNode = lost.WasAlone && isAlone;
        if (link.IsUp && (isOnlyNode || HasOtherUplink(p)))
        {
            return true;
        }

        return AwaitsLink(resource, link);
    }

    /// <summary>
    /// Returns true if the interface was set down while it had a floating IP. A start must not set it up again, because
    /// its routes are gone.
    /// </summary>
    public bool WasSetDown(LinkInfo link) => !link.IsUp && _carrierLost.ContainsKey(link.Index);

    /// <summary>
    /// Whether a resource keeps waiting for an interface whose addresses a network manager has removed.
    /// </summary>
    public bool AwaitsConfiguration(string resource, IpAddressParameters p, LinkInfo link)
    {
        if (link is not { IsUp: true, HasCarrier: true })
        {
            EndWait(resource);
            return (link.IsUp && !p.CheckLink) || IsUsable(resource, p, link);
        }

        if (_bareSince.TryAdd(resource, EventLoop.Now))
        {
            _ = loop.Schedule(ConfigureMs, recheck);
        }

        return EventLoop.Now - _bareSince[resource] < ConfigureMs;
    }

    public void EndWait(string resource) => _bareSince.Remove(resource);

    /// <summary>
    /// Returns true if a routed address can use another uplink. It needs no particular interface, and its BGP sessions
    /// show whether it is reachable.
    /// </summary>
    public bool HasOtherUplink(IpAddressParameters p) => p is { Announce.Kind: AnnounceKind.Route, Nic: null }
        && stack.DefaultRoute(p.Address.AddressFamily) is { } route
        && stack.Link(route.Interface) is { HasCarrier: true };

    public void Dispose()
    {
        _pollTimer?.Cancel();
        _segments.Values.ToList().ForEach(static s => s.Dispose());
        _others.ForEach(static o => o.Watch.Dispose());
    }

    private bool AwaitsLink(string resource, LinkInfo link)
    {
        if (options.Addresses is not { } node || node.Find(resource) is not { Machine: not null } host
            || !(node.Plans.GetValueOrDefault(resource).HasNoSuccessor || (link.IsUp && IsSwitchDown(node, host))))
        {
            return false;
        }

        _pollTimer?.Cancel();
        _pollTimer = loop.Schedule(options.FlapMs, recheck);
        return true;
    }

    /// <summary>
    /// Returns true if every other node has no carrier either, or is out of contact and takes over by itself if it can.
    /// </summary>
    private static bool IsSwitchDown(AddressNode node, AddressHost host)
    {
        if (host.Peers.Count == 0
            || node.Plans.GetValueOrDefault(host.Resource) is not ({ NoEarly: null } or { Balancer: not null }))
        {
            return false;
        }

        return host.Peers.All(peer =>
        {
            if (!peer.IsInView)
            {
                return true;
            }

            bool isSuspect = node.SendsHeartbeats ? peer.IsSuspect(EventLoop.Now) : node.Suspicious;
            return isSuspect
                || node.Health.HasFailed(peer.Node, new(host.Resource, HealthRequirement.Carrier), SpreadMs);
        });
    }
}
