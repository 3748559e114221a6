using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// Checks for all floating IPs of one interface and family that this node reaches its gateway and the segment, and has
/// a route. It also sends their later announcements, because it knows when those would arrive.
/// </summary>
public sealed class SegmentWatch : IDisposable
{
    /// <summary>
    /// The interval between requests: normally, after one without a response, and if no host has ever responded.
    /// </summary>
    private const int CalmMs = 500, UrgentMs = 100, SeldomMs = 2000;

    /// <summary>
    /// Thresholds for the number of requests in a row without a response. That for the segment is higher than that for
    /// the gateway, so that the other nodes' neighbours are tried too.
    /// </summary>
    private const int SuspectMisses = 3, GatewayMisses = 8, SegmentMisses = 12, UrgentMisses = 30, GoneMisses = 150;

    /// <summary>
    /// The maximum number of requests in a row that are excused. A queue that drops so many is no longer just busy.
    /// </summary>
    private const int MaxExcused = 20;

    private readonly ILoopClock _loop;
    private readonly AddressNode _node;
    private readonly (int Link, AddressFamily Family) _place;
    private readonly ISegmentProbe _probe;
    private readonly Responses _gateway = new(), _segment = new();
    private readonly PacketLoss _loss = new();
    private readonly LossOrigin _lossOrigin = new();
    private List<(AddressHost Host, ISegmentAddress Kernel)> _addresses = [];
    private ILoopTimer _timer;
    private long _askedAt;
    private int _excused;
    private bool _hadRoute, _hadAddress;

    public SegmentWatch(EventLoop loop, NetworkStack stack, AddressNode node, int link, AddressFamily family)
        : this(loop, node, link, family, watch =>
            new NeighbourProbe(loop, stack, mac => node.Members.ContainsKey(mac), watch.OnResponse)
            {
                WatchesGateways = family,
                Hints = () => watch._addresses.Take(1).SelectMany(static a => a.Host.PeersNeighbours),
            })
    {
    }

    internal SegmentWatch(
        ILoopClock loop, AddressNode node, int link, AddressFamily family, Func<SegmentWatch, ISegmentProbe> probe)
    {
        _loop = loop;
        _node = node;
        _place = (link, family);
        _probe = probe(this);
        node.Health.Asked += OnAsked;
        _timer = loop.Schedule(0, Poll);
    }

    /// <summary>
    /// Checks the link soon if it has lost its carrier, because the other nodes must know of that before their agents
    /// act on their own.
    /// </summary>
    public void OnLinkChanged(LinkInfo link)
    {
        if (!link.HasCarrier)
        {
            Plan(_askedAt + UrgentMs - _loop.Now);
        }
    }

    public void Dispose()
    {
        _node.Health.Asked -= OnAsked;
        _timer.Cancel();
        _probe.Dispose();
    }

    private void OnAsked()
    {
        if (IsWanted())
        {
            Plan(_askedAt + UrgentMs - _loop.Now);
        }
    }

    private bool IsWanted() => _addresses is [var (host, _), ..] && Array.Exists(
        [HealthRequirement.Gateway, HealthRequirement.Segment, HealthRequirement.Route],
        kind => _node.Health.AwaitsCheck(new(host.Resource, kind))
            || (_gateway.Misses + _segment.Misses == 0 && _node.Health.IsAsked(new(host.Resource, kind))));

    private void Plan(long ms)
    {
        _timer.Cancel();
        _timer = _loop.Schedule(Math.Max(0, ms), Poll);
    }

    private void Poll()
    {
        _addresses = [.. from host in _node.Hosts
            let kernel = host.Kernel as ISegmentAddress
            where kernel is not null && (kernel.Link.Index, kernel.Address.AddressFamily) == _place
            select (host, kernel)];
        var awaited = _probe.Gateways.Count > 0 ? _gateway : _segment;
        if (awaited.Misses < UrgentMisses || IsWanted())
        {
            Plan(UrgentMs);
        }
        else
        {
            Plan(awaited.HasResponded ? CalmMs : SeldomMs);
        }

        try
        {
            // An interface that is down is not judged, because starting the resource brings it up.
            if (_addresses is [var (_, first), ..] && first.Link.IsUp)
            {
                _lossOrigin.Poll(_addresses.Exists(static a => a.Host.AnswersArp), IsLossyElsewhere, _loop.Now);
                ExcuseOwnQueue(first.Link, awaited);
                Judge(first.Link);
                _probe.Ask(first.Link);
                _gateway.Misses = _probe.Gateways.Count > 0 ? _gateway.Misses + 1 : 0;
                _askedAt = _loop.Now;
                _segment.Misses = _segment.Misses + 1;
                _addresses.ForEach(a => a.Host.SetNeighbours(_probe.Neighbours));
                return;
            }

            _probe.Dispose();
        }
        catch (LinuxException)
        {
            // The agent reports an interface that is gone, and the daemon reports that it is out of file descriptors.
        }

        Plan(CalmMs);
    }

    private bool IsLossyElsewhere() =>
        _addresses.Exists(a => _node.Health.FailsElsewhere(new(a.Host.Resource, HealthRequirement.Loss)));

    /// <summary>
    /// Does not count a request that has not left this node's queue. It shows nothing about the cable, and any node's
    /// queue can be full.
    /// </summary>
    private void ExcuseOwnQueue(LinkInfo link, Responses awaited)
    {
        bool mayExcuse = awaited.Misses > 0 && link.HasCarrier && _excused < MaxExcused;
        if (mayExcuse && _probe.IsHeldByOwnQueue)
        {
            _excused++;
            _gateway.Withdraw();
            _segment.Withdraw();
        }
    }

    private void Judge(LinkInfo link)
    {
        bool hasRoute = _probe.HasDefaultRoute(_place.Family);
        _hadRoute |= hasRoute;

        // A route that disappeared with the node's own address counts as lost, like any other.
        _hadAddress |= _probe.HasAddress;
        long age = _loop.Now - _askedAt;
        foreach (var (host, kernel) in _addresses)
        {
            kernel.HasOwnAddress = _probe.HasAddress;

            // This check only informs the other nodes' agents, so it needs no proof. A port of an Ethernet switch may
            // still block although it has a carrier.
            if (link.HasCarrier)
            {
                _node.Health.Pass(new(host.Resource, HealthRequirement.Carrier));
            }
            else
            {
                _node.Health.Fail(
                    new(host.Resource, HealthRequirement.Carrier), "", Certainty.Suspected, ageMs: int.MaxValue);
            }

            if (_gateway.Misses >= SuspectMisses)
            {
                var certainty = Certainty.Suspected;
                if (_gateway.Misses >= GatewayMisses)
                {
                    certainty = _gateway.HasResponded ? Certainty.Certain : Certainty.Relative;
                }

                _node.Health.Fail(new(host.Resource, HealthRequirement.Gateway),
                    $"gateway {string.Join(" or ", _probe.Gateways)} on {link.Name} does not respond", certainty, age);
            }

            if (_segment.Misses >= SuspectMisses)
            {
                _node.Health.Fail(new(host.Resource, HealthRequirement.Segment), $"no host on {link.Name} responds",
                    _segment.Misses < SegmentMisses ? Certainty.Suspected : Certainty.Relative, age);
            }

            // The route may come with the floating IP: by its subnet, or by a resource that is tied to it.
            if (hasRoute)
            {
                _node.Health.Pass(new(host.Resource, HealthRequirement.Route));
            }
            else if (host.AnswersArp || (_hadAddress && _node.PlanOf(host.Resource).NoEarly is null))
            {
                _node.Health.Fail(
                    new(host.Resource, HealthRequirement.Route), $"there is no default route for {link.Name}",
                    _hadRoute && _hadAddress ? Certainty.Certain : Certainty.Relative);
            }

            // A node that receives nothing must not draw the clients away from its successor.
            if (!_segment.HasResponded || _segment.Misses is 0 or > GoneMisses)
            {
                _node.Work.Run(() => kernel.Reminders?.Broadcast(_loop.Now, _probe.Send));
            }
        }
    }

    internal void OnResponse(IPAddress neighbour, MacAddress mac)
    {
        bool isGateway = _probe.Gateways.Contains(neighbour), isAwaited = isGateway || _probe.Gateways.Count == 0;
        int misses = Math.Max(_segment.End(), isGateway ? _gateway.End() : 0);
        if (misses == 0)
        {
            return;
        }

        if (isAwaited)
        {
            _excused = 0;
            _loss.OnResponse(misses);
            Plan(CalmMs - (_loop.Now % CalmMs));
        }

        bool isWhole = !_node.Suspicious && _node.Members.Values.All(static m => m.InView);
        foreach (var (host, kernel) in _addresses)
        {
            _node.Health.Pass(new(host.Resource, HealthRequirement.Segment));
            if (isGateway)
            {
                _node.Health.Pass(new(host.Resource, HealthRequirement.Gateway));
            }

            if (_loss.IsLight)
            {
                _node.Health.Pass(new(host.Resource, HealthRequirement.Loss));
            }
            else if (_loss.IsHeavy)
            {
                ReportLoss(host, kernel.Link);
            }

            if (misses > SuspectMisses)
            {
                kernel.Reminders?.Restart(_loop.Now);
            }
            else if (isAwaited && neighbour.AddressFamily == _place.Family)
            {
                _node.Work.Run(() =>
                    kernel.Reminders?.Request(_loop.Now, neighbour, mac, isWhole, _addresses.Count, _probe.Send));
            }
        }
    }

    private void ReportLoss(AddressHost host, LinkInfo link)
    {
        var certainty = _lossOrigin.Judge(IsLossyElsewhere(), _loop.Now);
        string reason = $"many packets on {link.Name} are lost";
        if (certainty == Certainty.Follows)
        {
            reason += ", and the loss came with the floating IP: the link may be full";
        }

        _node.Health.Fail(new(host.Resource, HealthRequirement.Loss), reason, certainty);
    }

    private sealed class Responses
    {
        /// <summary>Requests since the last response.</summary>
        public int Misses { get; set; }

        public bool HasResponded { get; private set; }

        /// <summary>Takes the last request out of the count.</summary>
        public void Withdraw() => Misses = Math.Max(0, Misses - 1);

        /// <summary>A response has come. Returns how many requests it took.</summary>
        public int End()
        {
            int misses = Misses;
            Misses = 0;
            HasResponded = true;
            return misses;
        }
    }
}
