using Buoy.Membership.Heartbeat;
using Buoy.Membership.Totem;

namespace Buoy.Simulation;

/// <content>
/// The node's heartbeat process: it goes on while the daemon pauses, with what that made before. Both decide by the
/// program's own code.
/// </content>
internal sealed partial class SimulatedNode
{
    private HeartbeatSchedule? _plan;
    private HeartbeatQueue? _vouchers;
    private long _lookAt = long.MaxValue;

    /// <summary>When the heartbeat process must run next.</summary>
    public long NextBeat { get; private set; } = long.MaxValue;

    private void StartHeartbeat(long now)
    {
        NextBeat = _lookAt = long.MaxValue;
        if (_simulation.HasHeartbeats)
        {
            _plan = new HeartbeatSchedule(_simulation.Parameters.ProbeInterval, _simulation.Parameters.StallLimit);
            _vouchers = new HeartbeatQueue();
            _vouchers.Begin(_simulation.Parameters.ProbeInterval);
            Vouch(now);
            NextBeat = now;
        }
    }

    /// <summary>A turn of the daemon makes the vouchers that it owes.</summary>
    private void Vouch(long now)
    {
        var (first, count) = _plan!.Owed(Local(now));
        var message = new HeartbeatMessage(Id, 0, IsLast: false);
        for (int i = 0; i < count; i++)
        {
            Assert.True(_vouchers!.Keep(first + i, SealedVoucher(message).Bytes));
        }

        _lookAt = Local(now) + _plan.PollMs;
    }

    /// <summary>The heartbeat process has its turn.</summary>
    public void Beat(long now)
    {
        var datagram = _vouchers!.Take(Local(now));
        if (!datagram.IsEmpty)
        {
            SendForDaemon(new HeartbeatMessage(Id, 0, IsLast: false), new Packet(datagram.ToArray()));
        }

        NextBeat = now + _vouchers.WaitMs(Local(now));
    }

    /// <summary>The heartbeat process stands still too.</summary>
    public void PauseHeartbeat(long until) => NextBeat = Math.Max(NextBeat, until);

    /// <summary>Only the daemon's process ends; the machine goes on.</summary>
    public void Kill(long now)
    {
        var last = new HeartbeatMessage(Id, 0, IsLast: true);
        SendForDaemon(last, SealedVoucher(last));
        Crash(now);
    }

    private void SendForDaemon(HeartbeatMessage message, Packet datagram)
    {
        foreach (var node in _simulation.Nodes.Where(n => n.Id != Id))
        {
            for (int link = 0; link < _simulation.LinkCount; link++)
            {
                _simulation.Transmit(this, node.Id, link, message, datagram);
            }
        }
    }

    private Packet SealedVoucher(HeartbeatMessage message)
    {
        byte[] buffer = new byte[MessageCodec.MaxSize(message)];
        int length = MessageCodec.Encode(message, buffer);
        byte[] sealed_ = new byte[length + _seal!.Overhead];
        return new Packet(sealed_[.._seal.ProtectHeartbeat(buffer.AsSpan(0, length), sealed_, message.IsLast)]);
    }
}
