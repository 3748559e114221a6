using System.Text;
using Buoy.Cib;
using Buoy.Cluster.Addresses;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Cluster.Daemon;

/// <summary>Connects the floating IPs to the ring: views, votes, their messages, and the members' MAC addresses.
/// </summary>
internal sealed class AddressMembership : IDisposable, IAddressCluster
{
    private const byte KindByte = (byte)RingMessageKind.MacAddresses;
    private const int PollMs = 250;
    private readonly ILoopClock _loop;
    private readonly DaemonCore _core;
    private readonly IDaemonHost _host;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly AddressClusterView _clusterView;
    private readonly AddressNode _context;
    private readonly NodeMacTable _table;
    private readonly Action<string> _problem;
    private CibVersion? _reportedVersion;
    private bool _disposed;

    public AddressMembership(DaemonParts parts, AddressNode context, DaemonCore core)
    {
        _loop = parts.Loop;
        _host = parts.Host;
        _engine = parts.Engine;
        _context = context;
        _core = core;
        _controller = core.Controller;
        _table = core.Macs;
        _problem = text => Log.Guard(parts.Logger, text);
        _clusterView = new AddressClusterView(_controller, context, _table, parts.Scheduler, Votes);
        context.Node = _engine.LocalNodeId;
        context.Cluster = this;
        Poll();
    }

    /// <summary>This node currently answers ARP for a floating IP.</summary>
    public bool OwnsAddress => _context.Hosts.Any(static h => h.AnswersArp && h.Machine!.IsStarted);

    /// <summary>Returns whether a ring message belongs to the floating IPs.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message is [KindByte, ..] || AddressNode.Owns(message);

    public void OnView(ClusterView view)
    {
        _clusterView.OnView(view);
        SendMacs();
    }

    public void OnTurn() => _clusterView.OnTurn();

    public void OnQuorum(bool quorate) => _clusterView.OnQuorum(quorate);

    /// <summary>Handles a member's MAC addresses, or its message about a floating IP.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender == _engine.LocalNodeId)
        {
            return;
        }

        if (message[0] != KindByte)
        {
            if (!_context.Receive(sender, message))
            {
                _problem($"cannot decode the handover message from node {sender}");
            }

            return;
        }

        if (_table.Receive(sender, Encoding.UTF8.GetString(message[1..])) is { } news)
        {
            if (news)
            {
                _host.StoreStations(_table.Save());
            }

            _clusterView.OnMacsChanged();
        }
        else
        {
            _problem($"stations of node {sender} cannot be read");
        }
    }

    public void Dispose()
    {
        _disposed = true;
        _context.Cluster = null;
    }

    public void SendOrdered(byte[] message) => _core.Send(message);

    public bool WasReleased(string resource) => _clusterView.WasReleased(resource, _loop.Now);

    public bool NoteStep(string what)
    {
        _core.Feed(new StepSeen(what));
        return _controller.IsRecording(_loop.Now);
    }

    public void NoteOutage(string resource, long began, long ended) =>
        _core.Feed(new OutageSeen(resource, began, ended));

    public void OnGivenBack(string resource) => _core.Feed(new AddressRelinquished(resource));

    public void SendMacs()
    {
        try
        {
            SendOrdered(
                [KindByte, .. Encoding.UTF8.GetBytes(NodeMacTable.Write(_engine.LocalNodeName, _host.Interfaces()))]);
        }
        catch (LinuxException e)
        {
            _problem($"stations of this node: {e.Message}");
        }
    }

    /// <summary>no-quorum-policy and the balancer's health may change at any time.</summary>
    private void Poll()
    {
        if (!_disposed)
        {
            NotifyRing();
            _context.TokenMs = _engine.TokenMs;
            _clusterView.Poll();
            _ = _loop.ScheduleAligned(PollMs, Poll);
        }
    }

    private RingVotes Votes()
    {
        var s = _engine.Status;
        return new RingVotes(s.Flags.Contains("Qdevice"), node =>
            s.TotalVotes - s.Nodes.Where(n => n.NodeId == node && n.Present).Sum(static n => n.Votes) >= s.Quorum);
    }

    /// <summary>
    /// Passes the floating IPs to the membership engine. The ring must not use one of them as a node's address, and may
    /// run over their network segment.
    /// </summary>
    private void NotifyRing()
    {
        var version = _controller.Version with { NumUpdates = 0 };
        if (version != _reportedVersion)
        {
            _reportedVersion = version;
            _engine.UseFloating(FloatingAddresses.Of(_controller.Cib));
        }
    }
}
