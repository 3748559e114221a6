using System.Net.Sockets;
using Buoy.Linux.Sockets;

namespace Buoy.Splice.Tests;

/// <summary>Time-outs, keepalives, and which connections can do without sockets.</summary>
public sealed class RulesTests
{
    private const byte Both = TcpInfo.Timestamps | TcpInfo.SelectiveAcks;
    private static readonly SpliceSettings Terms =
        new(new SplicePeerSettings(9000, 2000), new SplicePeerSettings(5000, 1000), 0, 0);

    [Theory]
    [InlineData("idle", 5000, SpliceCause.ServerIdle)]
    [InlineData("the client does not read", 9000, SpliceCause.ClientIdle)]
    [InlineData("the client does not acknowledge", 9000, SpliceCause.ClientIdle)]
    [InlineData("the client has closed", 1000, SpliceCause.ServerIdle)]
    [InlineData("the server has closed", 2000, SpliceCause.ClientIdle)]
    public void TimeOut_IsThatOfThePeerWhichIsWaitedFor(string what, int ms, SpliceCause cause)
    {
        var side = new Side { Flags = SideFlags.Placed, Window = 60000 };
        var k = new KernelConnection { Client = side, Server = side };
        k.Client.Window = what == "the client does not read" ? 0 : k.Client.Window;
        k.Server.Sequence = what == "the client does not acknowledge" ? 10u : 0;
        k.Client.Flags |= what == "the client has closed" ? SideFlags.SaidEnd : 0;
        k.Server.Flags |= what == "the server has closed" ? SideFlags.SaidEnd : 0;
        Assert.Equal((null, cause), (Timeouts.Of(Terms, k, ms - 1), Timeouts.Of(Terms, k, ms)));
        Assert.Null(Timeouts.Of(default, k, long.MaxValue - 1));
    }

    [Fact]
    public void KeepAlive_ProbesASilentPeer_UntilItAnswersOrIsDead()
    {
        var terms = new SplicePeerSettings(0, 0, KeepIdle: 5, KeepInterval: 2, KeepCount: 3);
        var alive = default(KeepAlive);
        var probes = new List<int>();
        int second = 1;
        for (; !alive.IsDead; second++)
        {
            // It answers the second probe.
            if (alive.Probes(terms, second > 8 ? 1u : 0, since: 1000, second * 1000L))
            {
                probes.Add(second);
            }
        }

        Assert.Equal([6, 8, 14, 16, 18], probes);
        Assert.Equal(21, second);
    }

    [Theory]
    [InlineData(Both, 1448, Both, 1448, 1500, UnprotectedReason.None)]
    [InlineData(0, 1460, Both, 1448, 1500, UnprotectedReason.None)]
    [InlineData(Both | TcpInfo.Congestion, 1398, Both, 1448, 1500, UnprotectedReason.None)]
    [InlineData(Both, 1448, TcpInfo.SelectiveAcks, 1460, 1500, UnprotectedReason.TcpOptions)]
    [InlineData(Both, 1448, Both, 1440, 1500, UnprotectedReason.SegmentSize)]
    [InlineData(Both, 1448, Both, 1348, 1400, UnprotectedReason.None)]
    public void Forecast_RefusesOnlyWhatTheServerLacks(
        byte client, uint clientMss, byte server, uint serverMss, uint serverPath, UnprotectedReason expected) =>
        Assert.Equal(expected,
            HandoverRules.Forecast(Info(client, clientMss, 1500), Info(server, serverMss, serverPath), v6: false));

    /// <summary>PPPoE takes eight bytes, fewer than the timestamps do.</summary>
    [Fact]
    public void Server_ThatWasOfferedMoreThanTheClientTakes_KeepsItsSockets() => Assert.Equal(
        UnprotectedReason.SegmentSize,
        HandoverRules.Obstacle(Info(Both, 1440, 1500), Info(Both, 1448, 1500), v6: false));

    /// <summary>By level and number: tcp-ut, set-tos, and one that does no harm.</summary>
    [Theory]
    [InlineData(6, 18, true)]
    [InlineData(0, 1, true)]
    [InlineData(1, 9, false)]
    public void Socket_WithAnOptionThatNeedsIt_IsKnown(int level, int option, bool needed)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.SetRawSocketOption(level, option, BitConverter.GetBytes(16));
        Assert.Equal(needed, SpliceSocketOptions.NeedsSocket((int)socket.Handle, v6: false));
    }

    private static TcpInfo Info(byte options, uint mss, uint path) => new()
    {
        State = TcpInfo.Established, Options = options, SendMss = mss, PathMtu = path,
        AdvertisedMss = (options & TcpInfo.Timestamps) != 0 ? 1448u : 1460,
    };
}
