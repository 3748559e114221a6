using System.Net;
using Buoy.Agents.Quic;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership;
using Buoy.Network.Floating;
using Buoy.Replication;

namespace Buoy.Features.Quic;

/// <summary>
/// Reports this node's QUIC clients to the other nodes, and resets the clients whose node or balancer has died. A
/// client that waits for a response sends nothing for 15 s, so none of its own packets would trigger a reset.
/// </summary>
internal sealed class QuicHost : IDaemonPart, IDisposable
{
    private const byte KindByte = (byte)RingMessageKind.Quic;
    private const int PollMs = AddressTimes.HeartbeatMs, InOneMessage = 1000;

    /// <summary>Where all nodes are active, one that has just joined the ring looks passive for a moment.</summary>
    private const int SharedWaitMs = 500;

    private readonly EventLoop _loop;
    private readonly AddressNode _node;
    private readonly Action<byte[]> _send;
    private readonly Action<string> _problem;
    private readonly QuicLedger _ledger;
    private readonly Dictionary<QuicClient, bool> _unsent = [];
    private EventLoop.LoopTimer? _pollTimer;

    /// <summary>
    /// Whether the next message starts the full list, which replaces the one that the other nodes have.
    /// </summary>
    private bool _replaces = true;

    public QuicHost(DaemonContext daemon)
    {
        _loop = daemon.Loop;
        _node = daemon.Addresses!;
        _send = daemon.Send;
        _problem = text => Log.Guard(daemon.Logger, text);
        _ledger = new QuicLedger(WaitMs);
        Links = new QuicLinks(_loop, daemon.RunDirectory)
        {
            Changed = changes => _loop.Contain(FaultReport.Quic, () => SendChanges(changes)),
            Lost = clients => _loop.Contain(FaultReport.Quic, () => _ledger.Receive(null, Opened(clients))),
        };
        Listen();
    }

    public QuicLinks Links { get; }

    public RingMessageKind? Kind => RingMessageKind.Quic;

    public string FaultName => FaultReport.Quic;

    public string MessageFaultName => FaultReport.Quic;

    /// <inheritdoc cref="QuicLinks.Listen"/>
    public void Listen()
    {
        try
        {
            Links.Listen();
        }
        catch (Exception e) when (e is IOException or LinuxException)
        {
            _problem($"QUIC connections will not drain on this node: {e.Message}");
        }
    }

    public void OnView(ClusterView view)
    {
        if (view.Came.Count > 0)
        {
            _unsent.Clear();
            _replaces = true;
            SendChanges(Opened(Links.All));
        }
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender != _node.Node)
        {
            _ledger.Receive(sender, QuicChange.Read(message[2..]), replaces: message[1] == 1);
            SchedulePoll();
        }
    }

    public void Dispose()
    {
        _pollTimer?.Cancel();
        Links.Dispose();
    }

    private static IEnumerable<QuicChange> Opened(IEnumerable<QuicClient> clients) =>
        clients.Select(static c => new QuicChange(c, IsOpen: true));

    private int? WaitMs(uint node, IPAddress address)
    {
        if (_node.Hosts.FirstOrDefault(h => address.Equals(h.Kernel?.Address)) is { } host
            && _node.HasReplaced(node, host.Resource))
        {
            return host.Machine!.IsShared ? SharedWaitMs : 0;
        }

        return null;
    }

    private void SendChanges(IEnumerable<QuicChange> changes)
    {
        // The opening and the closing of a client between two polls cancel out, so nothing is sent for it.
        foreach (var (client, isOpen) in changes)
        {
            if (!_unsent.Remove(client))
            {
                _unsent.TryAdd(client, isOpen);
            }
        }

        SchedulePoll();
    }

    private void SchedulePoll() =>
        _pollTimer ??= _loop.ScheduleAligned(PollMs, () => _loop.Contain(FaultReport.Quic, Poll));

    private void Poll()
    {
        _pollTimer = null;
        List<QuicChange> batch = [.. _unsent.Take(InOneMessage).Select(static c => new QuicChange(c.Key, c.Value))];
        batch.ForEach(c => _unsent.Remove(c.Client));
        if (batch.Count > 0 && _node.Nodes.Count > 1)
        {
            _send([KindByte, (byte)(_replaces ? 1 : 0), .. QuicChange.Write(batch)]);
            _replaces = false;
        }

        Reset(_ledger.Due(EventLoop.Now));
        if (!_ledger.IsEmpty || _unsent.Count > 0)
        {
            SchedulePoll();
        }
    }

    private void Reset(List<QuicClient> clients)
    {
        foreach (var same in clients.GroupBy(static c => c.Local.Address))
        {
            try
            {
                using var socket = new RawSocket(same.Key, isUdp: true);
                same.ToList().ForEach(c => socket.SendDatagram((ushort)c.Local.Port, c.Remote, c.Reset()));
            }
            catch (LinuxException e)
            {
                _problem($"cannot reset the QUIC clients of {same.Key}: {e.Message}");
            }
        }
    }
}
