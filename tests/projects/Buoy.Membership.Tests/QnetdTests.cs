using Buoy.Membership.Qnetd;

namespace Buoy.Membership.Tests;

/// <summary>Both sides of corosync-qnetd's protocol against each other, without sockets.</summary>
public sealed class QnetdTests
{
    private readonly QnetdServer _server = new(hasTls: false, requiresTls: false);
    private readonly Dictionary<int, Node> _nodes = [];
    private long _now = 1000;

    private sealed class Node(uint id)
    {
        public QdeviceCore Core { get; } = new(
            new QdeviceSettings { Host = "w", Tls = QdeviceTls.Off }, "c", id, static _ => 0);

        public (bool Casts, RingId Ring) Cast { get; set; }
    }

    [Fact]
    public void Message_IsReadAsWritten_AndWaitsForItsEnd()
    {
        var ring = new RingId(77, 3);
        byte[] bytes = new QnetdMessage(QnetdType.NodeList).Add(QnetdOption.Counter, 5, 4).Add(ring)
            .AddNode(1).AddNode(2, 1).Encode();
        for (int i = 0; i < bytes.Length; i++)
        {
            Assert.Null(QnetdMessage.Read(bytes.AsSpan(0, i), out _));
        }

        var m = QnetdMessage.Read(bytes, out int used)!;
        Assert.Equal((bytes.Length, 5u, ring), (used, m.Counter, m.Ring!.Value));
        Assert.Equal([1u, 2u], m.Nodes);
        Assert.Throws<IOException>(() => QnetdMessage.Read([0, 0, 255, 0, 0, 0], out _));
        Assert.Throws<IOException>(() => QnetdMessage.Read([0, 0, 0, 0, 0, 3, 0, 0, 0], out _));
    }

    [Fact]
    public void Split_OfTwo_GivesTheVoteToOneHalf()
    {
        Connect(1);
        Connect(2);
        var whole = new RingId(4, 1);
        Ring(whole, 1, 2);
        Assert.Equal((true, whole), _nodes[1].Cast);
        Assert.Equal((true, whole), _nodes[2].Cast);
        Ring(new RingId(8, 1), 1);
        Ring(new RingId(8, 2), 2);
        Assert.Equal((true, new RingId(8, 1)), _nodes[1].Cast);
        Assert.Equal((false, new RingId(8, 2)), _nodes[2].Cast);
    }

    [Fact]
    public void Loss_OfTheOwner_GivesTheVoteToTheOther_WhenItsConnectionIsOver()
    {
        Connect(1);
        Connect(2);
        Ring(new RingId(4, 1), 1, 2);
        Ring(new RingId(8, 2), 2);
        Assert.NotEqual((true, new RingId(8, 2)), _nodes[2].Cast);
        Carry(_server.OnClosed(1));
        Assert.Equal((true, new RingId(8, 2)), _nodes[2].Cast);
    }

    [Fact]
    public void Client_ThatSaysNothing_IsThrownOut()
    {
        Connect(1);
        _now += 12_000;
        var gone = Assert.IsType<QnetdClose>(Assert.Single(_server.OnTime(_now)));
        Assert.Equal(1, gone.Client);
        Assert.Empty(_server.Clients);
    }

    private void Connect(uint id)
    {
        var node = _nodes[(int)id] = new Node(id);
        _server.OnConnected((int)id, "a", _now);
        Carry((int)id, node.Core.OnConnected(_now));
        Assert.Equal(QdeviceState.Ready, node.Core.State);
    }

    private void Ring(RingId ring, params uint[] members)
    {
        foreach (uint id in members)
        {
            Carry((int)id, _nodes[(int)id].Core.OnRing(ring, members, [1, 2]));
        }
    }

    private void Carry(int node, IReadOnlyList<QdeviceEffect> effects)
    {
        foreach (var effect in effects)
        {
            if (effect is QdeviceSend s)
            {
                Carry(_server.OnMessage(node, QnetdMessage.Read(s.Message.Encode(), out _)!, _now));
            }
            else if (effect is QdeviceCast c)
            {
                _nodes[node].Cast = (c.Casts, c.Ring);
            }
        }
    }

    private void Carry(IReadOnlyList<QnetdEffect> effects)
    {
        foreach (var s in effects.OfType<QnetdSend>())
        {
            Carry(s.Client, _nodes[s.Client].Core.OnMessage(
                QnetdMessage.Read(s.Message.Encode(), out _)!, _now));
        }
    }
}
