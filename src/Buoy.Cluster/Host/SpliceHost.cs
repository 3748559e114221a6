using System.Net;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>
/// The daemon's part in connections that outlive their node (<see cref="SpliceService"/>): it tells the members what it
/// passes on, and keeps what they tell. Records travel in the ring's encrypted total order, behind everything else.
/// </summary>
internal sealed class SpliceHost : IDisposable
{
    /// <summary>First byte of its messages; see <see cref="ReloadHost"/> for the others'.</summary>
    internal const byte Mark = 5;

    /// <summary>Second byte; 1 and 2 are those of <see cref="SpliceReplication"/>.</summary>
    private const byte Figures = 3;

    private readonly IClusterEngine _engine;
    private readonly SpliceReplication _replication;
    private readonly string _folder;
    private readonly Func<IReadOnlyCollection<IPAddress>> _fronts;
    private readonly Func<IEnumerable<uint>> _nodes;
    private readonly Action<byte[]> _send;
    private readonly Action<string> _log;
    private readonly HashSet<IPAddress> _held = [];
    private readonly ProtectedConnections _protected;
    private HashSet<uint> _members = [];
    private (int First, int Last) _ports;
    private SpliceService? _service;
    private bool _refused;

    /// <param name="context">Where the agents speak.</param>
    /// <param name="allKnow">Whether every member understands records.</param>
    /// <param name="fronts">The addresses that the cluster moves.</param>
    /// <param name="nodes">The nodes of the cluster's configuration: a ring without a node list has no other.</param>
    /// <param name="send">Into the total order.</param>
    /// <param name="log">Gets what an operator should know, once.</param>
    /// <param name="folder">The run folder, where the balancers' sockets are.</param>
    public SpliceHost(
        EventLoop loop, IClusterEngine engine, SpliceContext context, Func<bool> allKnow,
        Func<IReadOnlyCollection<IPAddress>> fronts, Func<IEnumerable<uint>> nodes, Action<byte[]> send,
        Action<string> log, string folder)
    {
        (_engine, _fronts, _nodes, _send, _log, _folder) = (engine, fronts, nodes, send, log, folder);
        _replication = new SpliceReplication(loop, () => _service, allKnow, send);
        _protected = new ProtectedConnections(loop, () => _service, () => Fronts().Addresses,
            figures => _send([Mark, Figures, .. figures]), engine.LocalNodeId);
        context.Connect = () => SpliceNetwork.SocketForBalancer(Service(), folder);
        context.Taken = address => Hold(address, true, static (s, a) => s.Take(a));
        context.Given = address => Hold(address, false, static (s, a) => s.Give(a));
        context.Stopped = address => Hold(address, false, static (s, a) => s.Stop(a));
    }

    /// <summary>Connections that the kernel passes on here, and those of other nodes that would go on here.</summary>
    public IEnumerable<KeyValuePair<string, long>> Counters
    {
        get
        {
            var (_, here, kept) = _service?.Count ?? (0, 0, 0);
            return [new("splice.here", here), new("splice.kept", kept)];
        }
    }

    /// <summary>Which share of the open connections would outlive their node.</summary>
    public IReadOnlyList<ProtectionReport> Protection(Func<uint, string> name) => _protected.Report(name);

    /// <summary>Whether a message of the total order is one of these.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message.Length > 0 && message[0] == Mark;

    /// <summary>
    /// Who joins must know all that passes here. So must one who was back before he was missed: hence in every view.
    /// </summary>
    public void OnView(ClusterView view)
    {
        var members = view.Members.Select(static m => m.NodeId).ToHashSet();
        _members = members;
        _protected.SetMembers(members);
        if (_service is { } service && Ports() != _ports)
        {
            service.Use(Fronts());
        }

        _replication.OnView(members.Count);
    }

    /// <summary>Records of a member.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender == _engine.LocalNodeId || message.Length < 2 || Service() is not { } service)
        {
            return;
        }

        var rest = message[2..];
        if (message[1] == Figures)
        {
            _protected.Hear(sender, rest);
            return;
        }

        SpliceReplication.Receive(service, message[1], rest);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _replication.Dispose();
        _protected.Dispose();
        _service?.Dispose();
    }

    /// <summary>
    /// Made when the first address, balancer or record needs it: a node without any pays nothing.
    /// </summary>
    private SpliceService? Service()
    {
        if (_service is not null || _refused)
        {
            return _service;
        }

        try
        {
            _service = SpliceNetwork.Open(_replication, _folder, _log);
            _service.Use(Fronts());
            _protected.Begin();
        }
        catch (LinuxException e)
        {
            _refused = true;
            _log($"connections do not outlive this node: the kernel does not pass them on ({e.Message})");
        }

        return _service;
    }

    private void Hold(IPAddress address, bool here, Action<SpliceService, IPAddress> tell)
    {
        bool changed = here ? _held.Add(address) : _held.Remove(address);

        // A daemon that finds address and balancer running starts neither, and has their connections to look after.
        if ((here ? Service() : _service) is { } service)
        {
            tell(service, address);
            if (changed)
            {
                // Each time anew a balancer tries whether servers answer to it: at first their answers may still go to
                // the former holder.
                service.Use(Fronts());
            }
        }
    }

    private (int First, int Last) Ports() => PortShare.Of(
        _engine.ConfiguredNodes.Select(static n => n.NodeId).Concat(_members).Concat(_nodes()), _engine.LocalNodeId);

    private SpliceFronts Fronts()
    {
        _ports = Ports();
        return new SpliceFronts([.. _fronts().Where(_held.Contains)], _ports.First, _ports.Last);
    }
}
