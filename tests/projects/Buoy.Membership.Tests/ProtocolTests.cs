using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership;
using Buoy.Membership.Configuration;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Tests;

/// <summary>
/// Members of unlike versions: a newer record is understood, an older member does not stop the cluster.
/// </summary>
public sealed class ProtocolTests
{
    private static readonly SyncRecord Record = new(
        new RingId(8, 1), new RingId(4, 1), 4, new QuorumRecord(2, 1, 3, Quorate: true, WaitForAllArmed: false), "n2",
        "10.0.0.2", 7);

    [Fact]
    public void Decode_OfALaterVersion_PassesOverWhatItAdds()
    {
        byte[] later = [.. Record.Encode(), 1, 2, 3];
        Assert.Null(SyncRecord.Decode(later));
        later[0]++;
        Assert.Equal(Record, SyncRecord.Decode(later));
        Assert.Null(SyncRecord.Decode(later.AsSpan(0, later.Length - 4)));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void OlderMember_ThatComesToACluster_IsLeftOut()
    {
        using var lab = new EngineLab(3, token: 1000);
        var one = lab.Start(1);
        var two = lab.Start(2);
        lab.Until(() => one.Sees(1, 2) && two.Sees(1, 2), "a ring of two");
        int before = one.Views.Count;
        using var old = new OlderMember(lab, 3);
        lab.Until(
            () => old.Turn() && one.Views.Count > before && one.Sees(1, 2) && two.Sees(1, 2), "a view without it");
        Assert.Contains(lab.Log, l => l.Contains("node 3 uses version 1", StringComparison.Ordinal)
            && l.Contains("left out until it is updated", StringComparison.Ordinal));
        lab.Until(() => old.Turn() && one.Send("after"), "room for a message");
        lab.Until(() => old.Turn() && two.Messages.Count == 1, "a message");
        Assert.Empty(lab.Fatal);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void NewerMember_ThatComesToAnOlderCluster_SaysSoAndLeaves()
    {
        using var lab = new EngineLab(2, token: 5000);
        using var old = new OlderMember(lab, 2);
        old.Turn();
        lab.Start(1);
        lab.Until(() => old.Turn() && lab.Fatal.Count == 1, "the end of the newer one");
        Assert.Contains("update node 2 first", lab.Fatal[0].Why, StringComparison.Ordinal);

        // It said goodbye: the older one has its ring back without waiting for the token.
        lab.Until(() => old.Turn() && old.Members.Equals(NodeSet.Of(2)), "the older one's ring", 3000);
    }

    /// <summary>A member whose records are those of version 1: the same ring, another layer above it.</summary>
    private sealed class OlderMember : IDisposable
    {
        private readonly EngineLab _lab;
        private readonly uint _id;
        private readonly UdpSocket _socket;
        private readonly DatagramCrypto _seal;
        private readonly MessagePacker _packer = new(1000);
        private readonly TotemCore _core;
        private readonly Queue<Effect> _effects = new();
        private readonly byte[] _datagram = new byte[65536];
        private readonly byte[] _plain = new byte[65536];

        public OlderMember(EngineLab lab, uint id)
        {
            (_lab, _id) = (lab, id);
            _socket = UdpSocket.Open(lab.Endpoint(id), 1 << 22, reuseAddress: false);
            _seal = new DatagramCrypto(
                new CryptoSettings(256, "sha256"), File.ReadAllBytes(lab.KeyPath), "lab", id, 99, lab.Token);
            _core = new TotemCore(
                new TotemParameters { Token = lab.Token, Consensus = lab.Token * 12 / 10 }, id, 99, 0, _packer, n => 0,
                null);
            _core.Start(EventLoop.Now);
        }

        public NodeSet Members => _core.Members;

        /// <summary>Takes what has arrived and does what is due. Always true, to stand in a condition.</summary>
        public bool Turn()
        {
            long now = EventLoop.Now;
            _core.BeginTurn(now);
            for (int n; (n = _socket.Receive(_datagram, out _)) >= 0;)
            {
                if (_seal.Open(
                    now, _datagram.AsSpan(0, n), _plain, out uint sender, out ulong incarnation, out int length) is null
                    && MessageCodec.Decode(_plain.AsSpan(0, length)) is { } message)
                {
                    _core.OnMessage(now, sender, incarnation, message);
                    Perform(now);
                }
            }

            _core.EndDrain();
            _core.OnTimers(now);
            Perform(now);
            return true;
        }

        public void Dispose()
        {
            _socket.Dispose();
            _seal.Dispose();
        }

        private void Perform(long now)
        {
            _core.TakeEffects(_effects);
            while (_effects.TryDequeue(out var effect))
            {
                switch (effect)
                {
                    case SendTo e when e.NodeId == _id:
                        _core.OnOwnMessage(now, e.Message);
                        break;
                    case SendTo e:
                        Send(e.NodeId, e.Message);
                        break;
                    case Broadcast e:
                        for (uint to = 1; to <= 3; to++)
                        {
                            Send(to, e.Message);
                        }

                        break;
                    case ConfigurationChange { Transitional: false }:
                        _packer.AddUrgent(1, [1, .. new byte[50]]);
                        _core.OnMessageQueued(now);
                        break;
                }

                _core.TakeEffects(_effects);
            }
        }

        private void Send(uint to, TotemMessage message)
        {
            if (to != _id)
            {
                int length = MessageCodec.Encode(message, _plain);
                _socket.Send(
                    _datagram.AsSpan(0, _seal.Protect(_plain.AsSpan(0, length), _datagram)), _lab.Endpoint(to));
            }
        }
    }
}
