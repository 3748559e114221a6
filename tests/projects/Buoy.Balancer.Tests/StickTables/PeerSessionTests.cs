using Buoy.Balancer.Peers;

namespace Buoy.Balancer.Tests.StickTables;

/// <summary>
/// Control messages between peers (peers-v2.0.txt, IV): 0 = asks for all, 1 = that was all, 2 = others may know more.
/// </summary>
public sealed class PeerSessionTests
{
    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void Request_IsAnsweredWithWhetherThisSideKnowsAll(bool complete, byte answer)
    {
        var session = new PeerSession([], () => complete);
        Assert.True(session.Take([0, 0], 0));
        Assert.Equal([0, answer], session.Out);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Answer_TeachesOnlyWhereTheOtherSideKnewAll(byte answer, bool taught)
    {
        var session = new PeerSession([], () => false);
        session.AskForAll();
        Assert.True(session.Asked);
        Assert.True(session.Take([0, answer], 0));
        Assert.Equal((false, taught), (session.Asked, session.Taught));
    }
}
