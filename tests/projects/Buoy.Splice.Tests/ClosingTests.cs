namespace Buoy.Splice.Tests;

/// <summary>The daemon ends a connection towards a peer that has sent up to 500, the other up to 100.</summary>
public sealed class ClosingTests
{
    private const byte Fin = TcpSegment.Fin | TcpSegment.AckFlag, Reset = TcpSegment.Reset | TcpSegment.AckFlag;
    private Side _peer = new() { Flags = SideFlags.Placed, Sequence = 500, Acked = 100, Bytes = 500 };
    private Side _other = new() { Flags = SideFlags.Placed, Sequence = 100, Acked = 500, Bytes = 100 };

    [Fact]
    public void Fin_IsRepeatedUntilItIsAcknowledged_AndThePeersOwnIsAnswered()
    {
        var closing = Begin();
        Assert.Equal(new TcpSegment(Fin, 100, 500), closing.Step(_peer, _other, 0));
        Assert.Null(closing.Step(_peer, _other, 199));
        Assert.Equal(new TcpSegment(Fin, 100, 500), closing.Step(_peer, _other, 200));
        _peer.Acked = 101;
        Assert.Null(closing.Step(_peer, _other, 400));
        (_peer.Sequence, _peer.Bytes, _peer.Flags) = (501, 501, SideFlags.Placed | SideFlags.SaidEnd);
        Assert.Equal(new TcpSegment(TcpSegment.AckFlag, 101, 501), closing.Step(_peer, _other, 410));
        Assert.Null(closing.Step(_peer, _other, 415));
        Assert.True(closing.IsDone);
    }

    [Fact]
    public void Bytes_InFlight_AreWaitedFor()
    {
        _peer.Acked = 40;
        var closing = Begin();
        Assert.Equal(new TcpSegment(TcpSegment.AckFlag, 39, 500), closing.Step(_peer, _other, 0));
        _peer.Acked = 100;
        Assert.Equal(new TcpSegment(Fin, 100, 500), closing.Step(_peer, _other, 5));
    }

    /// <summary>A FIN would make a truncated stream look whole.</summary>
    [Fact]
    public void Bytes_ThatNeverArrive_MakeItAReset()
    {
        _peer.Acked = 40;
        Assert.Equal(new TcpSegment(Reset, 40, 500), Begin().Step(_peer, _other, 1000));
    }

    [Fact]
    public void Peer_ThatGoesOnSending_IsReset()
    {
        var closing = Begin();
        (_peer.Sequence, _peer.Bytes) = (510, 510);
        Assert.Equal(new TcpSegment(Reset, 100, 510), closing.Step(_peer, _other, 5));
    }

    [Fact]
    public void Reset_OfTheOtherPeer_IsRepeatedThreeTimes()
    {
        var closing = new PeerClosing(_peer, _other, CloseKind.Reset, 0);
        Assert.Equal([0, 200, 400], Enumerable.Range(0, 4000).Where(now => closing.Step(_peer, _other, now) != null));
        Assert.True(closing.IsDone);
    }

    [Fact]
    public void Peer_ThatHasTheOthersFin_GetsNoSecond()
    {
        _other.Flags |= SideFlags.SaidEnd;
        var closing = Begin();
        Assert.DoesNotContain(Enumerable.Range(0, 4000), now => closing.Step(_peer, _other, now) != null);
        Assert.True(closing.IsDone);
    }

    /// <summary>A NAT may answer the probe with a RST at its ACK number.</summary>
    [Fact]
    public void Peer_ThatWasNeverSeenHere_IsProbedWithAnAckThatEndsNothing()
    {
        _peer.Flags = _other.Flags = SideFlags.None;
        Assert.Equal(new TcpSegment(TcpSegment.AckFlag, 99, 498), Begin().Step(_peer, _other, 0));
    }

    /// <summary>Its answers go to the node that has gone on with the connection.</summary>
    [Fact]
    public void Peer_ThatDoesNotAnswerHere_IsOnlyProbed()
    {
        var closing = new PeerClosing(_peer, _other, CloseKind.IfHere, 0);
        Assert.Equal([new TcpSegment(TcpSegment.AckFlag, 99, 500)],
            Enumerable.Range(0, 4000).Select(now => closing.Step(_peer, _other, now)).OfType<TcpSegment>().Distinct());
        Assert.True(closing.IsDone);

        closing = new PeerClosing(_peer, _other, CloseKind.IfHere, 0);
        _ = closing.Step(_peer, _other, 0);
        _peer.Packets++;
        Assert.Equal(new TcpSegment(Fin, 100, 500), closing.Step(_peer, _other, 1));
    }

    private PeerClosing Begin() => new(_peer, _other, CloseKind.AtOnce, 0);
}
