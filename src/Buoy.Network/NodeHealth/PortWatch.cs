using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Network.Floating;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// Runs the <see cref="PortChecks"/> of one interface and family. Each is half a handshake, so no balancer sees it.
/// </summary>
public sealed class PortWatch : IDisposable
{
    private const int MaxPorts = 64, NotPermitted = 1, Refused = 111;
    private readonly EventLoop _loop;
    private readonly NetworkStack _stack;
    private readonly AddressNode _node;
    private readonly FloatingLink _segment;
    private readonly PortChecks _checks;
    private readonly Dictionary<int, Action> _timeouts = [];
    private EventLoop.LoopTimer _timer;

    public PortWatch(EventLoop loop, NetworkStack stack, AddressNode node, FloatingLink segment)
    {
        _loop = loop;
        _stack = stack;
        _node = node;
        _segment = segment;
        _checks = new(node.Node);
        node.PortsReported += Receive;
        _timer = loop.Schedule(PortChecks.CalmMs, Poll);
    }

    private List<AddressHost> Hosts => [.. _segment.Of(_node).Select(static a => a.Host)
        .Where(h => _node.BalancerOf(h.Resource) is not null)];

    public void Dispose()
    {
        _node.PortsReported -= Receive;
        _timer.Cancel();
        _timeouts.Keys.ToList().ForEach(Close);
    }

    private void Plan(long ms, Action action)
    {
        _timer.Cancel();
        _timer = _loop.Schedule(Math.Max(0, ms), action);
    }

    private void Poll()
    {
        var hosts = Hosts;
        long now = EventLoop.Now;
        _checks.Keep(_node.Nodes);
        if (_checks.TakeReport() is { Length: > 0 } report && hosts is [var first, ..])
        {
            byte[] message = [0, 0, 0, 0, .. report];
            BinaryPrimitives.WriteUInt32BigEndian(message, first.Name);
            _node.ReportPorts(message);
        }

        var listeners = Listeners(hosts);
        Judge(hosts, listeners);
        long next = now + PortChecks.CalmMs - (now % PortChecks.CalmMs);
        foreach (var peer in hosts.Take(1).SelectMany(static h => h.Peers).Where(static p => p.IsInView))
        {
            var address = new Lazy<IPAddress?>(() => AddressOf(peer));
            foreach (ushort port in listeners.Select(static l => l.Key).Order().Take(MaxPorts))
            {
                long at = _checks.DueAt(peer.Node, port);
                if (at > now)
                {
                    next = Math.Min(next, at);
                }

                if (at <= now && address.Value is { } to)
                {
                    Check(peer.Node, new IPEndPoint(to, port), now);
                }
            }
        }

        if (_timeouts.Count > 0)
        {
            Plan(PortChecks.UrgentMs, () => _timeouts.Values.ToList().ForEach(static end => end()));
        }
        else
        {
            Plan(next - now, Poll);
        }
    }

    /// <summary>
    /// Returns the number of connections that wait to be accepted, by the port at which clients of these addresses
    /// arrive.
    /// </summary>
    private ILookup<ushort, uint> Listeners(List<AddressHost> hosts) => hosts
        .Select(h => _node.BalancerOf(h.Resource)!).Distinct().SelectMany(b => _node.Balancers?.Sockets(b) ?? [])
        .Select(TcpSequenceState.Listener)
        .Where(l => l.At?.Address is { } a && AcceptsClientsOf(hosts, a))
        .ToLookup(l => _segment.Of(_node).SelectMany(static a => a.Kernel.PortMaps)
            .FirstOrDefault(m => m.ListenerPort == l.At!.Port)?.Port ?? (ushort)l.At!.Port, static l => l.Waiting);

    private bool AcceptsClientsOf(List<AddressHost> hosts, IPAddress bound) =>
        bound.Equals(IPAddress.IPv6Any) || bound.Equals(Any) || hosts.Exists(h => h.Kernel!.Address.Equals(bound));

    private IPAddress Any
    {
        get
        {
            if (_segment.Family == AddressFamily.InterNetwork)
            {
                return IPAddress.Any;
            }

            return IPAddress.IPv6Any;
        }
    }

    /// <summary>Returns the peer's address on the clients' interface, or null if it has none there.</summary>
    private IPAddress? AddressOf(AddressPeer peer)
    {
        try
        {
            return _node.Link?.PathsTo(peer.Status.Mac).FirstOrDefault(a =>
                a.AddressFamily == _segment.Family && _stack.RouteTo(a)?.Interface == _segment.Link);
        }
        catch (LinuxException)
        {
            return null;
        }
    }

    private void Check(uint node, IPEndPoint to, long began)
    {
        int fd = ControlSocket.ConnectTcp(to, null, null, out _, holdAck: true);
        if (fd < 0)
        {
            return;
        }

        // After a stall the timer can come before the socket's event.
        _timeouts[fd] = End;
        _loop.Add(fd, PollEvents.Writable, _ => End());

        void End()
        {
            // A reset shows that the path is open, to a balancer that listens only on the floating IP. A firewall's
            // ICMP error gives the same errno, but no TCP segment arrives.
            bool isOpen = TcpSequenceState.EndsOf(fd) is not null
                || (ControlSocket.ConnectError(fd) == Refused && TcpSequenceState.SegmentsIn(fd) > 0);
            Close(fd);

            // A node whose own link is dead finds every other node's ports closed.
            bool isCutOff = Hosts.Exists(h => _node.Health.IsFailing(new(h.Resource, HealthRequirement.Segment)));
            bool isConclusive = isOpen || (!isCutOff && MayLeave(to));
            _checks.OnResult(node, (ushort)to.Port, isConclusive ? isOpen : null, began);
            if (_timeouts.Count == 0)
            {
                Plan(0, Poll);
            }
        }
    }

    /// <summary>
    /// Returns whether this node's own firewall lets a SYN to that address out. Only a raw socket gets an error if it
    /// does not.
    /// </summary>
    private static bool MayLeave(IPEndPoint to)
    {
        try
        {
            using var finder = new Socket(to.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            finder.Connect(to);
            var from = (IPEndPoint)finder.LocalEndPoint!;
            using var socket = new RawSocket(from.Address);
            return socket.SendSyn((ushort)from.Port, to.Address, (ushort)to.Port) != NotPermitted;
        }
        catch (Exception e) when (e is LinuxException or SocketException)
        {
            return false;
        }
    }

    private void Close(int fd)
    {
        _timeouts.Remove(fd);
        _loop.Remove(fd);
        ControlSocket.ResetOnClose(fd);
        ProcessControl.Close(fd);
    }

    private void Receive(uint from, byte[] message)
    {
        var hosts = Hosts;
        if (message.Length < 4 || !hosts.Exists(h => h.Name == BinaryPrimitives.ReadUInt32BigEndian(message)))
        {
            return;
        }

        _checks.Receive(from, message.AsSpan(4), EventLoop.Now)
            .ForEach(port => hosts.ForEach(h => _node.Health.Pass(RequirementOf(h, port))));
        if (_timeouts.Count == 0)
        {
            Plan(0, Poll);
        }
    }

    private void Judge(List<AddressHost> hosts, ILookup<ushort, uint> listeners)
    {
        var closed = _checks.Closed(EventLoop.Now).ToList();
        bool hasOpen = listeners.Select(static l => l.Key).Order().Take(MaxPorts)
            .Except(closed.Select(static c => c.Port)).Any();
        foreach (var (port, at) in closed)
        {
            // A balancer at its maxconn drops SYNs too, and a move would only double the servers' load.
            if (listeners[port].Any(static waiting => waiting > 0))
            {
                hosts.ForEach(h => _node.Health.Pass(RequirementOf(h, port)));
                continue;
            }

            string reason = $"other nodes cannot connect to port {port}: see the firewall";
            hosts.ForEach(h =>
                _node.Health.Fail(RequirementOf(h, port), reason, Certainty.Relative, EventLoop.Now - at, hasOpen));
        }
    }

    private static HealthRequirement RequirementOf(AddressHost host, ushort port) =>
        new(host.Resource, HealthRequirement.Port, $"{port}");
}
