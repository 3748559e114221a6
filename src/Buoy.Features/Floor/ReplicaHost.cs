using Buoy.Cluster.Parts;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Replication;

namespace Buoy.Features.Floor;

/// <summary>Carries the chunks of a <see cref="ReplicaHub"/> through the ring, one at a time.</summary>
internal sealed class ReplicaHost : IDaemonPart
{
    private const byte KindByte = (byte)RingMessageKind.Replica;

    /// <summary>
    /// The pause after a full chunk. It bounds the share of the daemon's time that replication takes.
    /// </summary>
    private const int PauseMs = 2;

    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ReplicaHub _hub;
    private readonly Action<byte[]> _send;
    private readonly byte[] _chunk = new byte[ReplicaHub.ChunkSize];
    private EventLoop.LoopTimer? _timer;
    private bool _isUnderWay;

    /// <param name="send">Sends a message to all members through the ring.</param>
    public ReplicaHost(EventLoop loop, IClusterEngine engine, ReplicaHub hub, Action<byte[]> send)
    {
        _loop = loop;
        _engine = engine;
        _hub = hub;
        _send = send;
        _chunk[0] = KindByte;
        hub.Self = engine.LocalNodeId;
        hub.HasOutput = () => ScheduleSend(0);
    }

    public RingMessageKind? Kind => RingMessageKind.Replica;

    public void OnView(ClusterView view)
    {
        _isUnderWay = false;
        _hub.OnView([.. view.Members.Select(static m => m.NodeId)]);
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        // A reload of corosync.conf can give the ring a cipher.
        _hub.IsEncrypted = _engine.IsEncrypted;
        if (sender != _hub.Self)
        {
            _hub.OnChunk(sender, message[1..]);
            return;
        }

        _isUnderWay = false;
        ScheduleSend(message.Length == _chunk.Length ? PauseMs : 0);
    }

    private void ScheduleSend(int ms)
    {
        if (!_isUnderWay && _timer is not { Pending: true })
        {
            _timer = _loop.Schedule(ms, Send);
        }
    }

    private void Send()
    {
        int length = _hub.NextChunk(_chunk.AsSpan(1));
        if (length > 0)
        {
            _isUnderWay = true;
            _send(_chunk[..(1 + length)]);
        }
    }
}
