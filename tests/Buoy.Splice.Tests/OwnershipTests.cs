using System.Net;
using Buoy.Tests;
using static Buoy.Splice.Tests.SpliceTests;

namespace Buoy.Splice.Tests;

/// <summary>Only the node that sees a connection's packets may judge it, and only by what it has seen.</summary>
public sealed class OwnershipTests
{
    [Fact]
    public void Takeover_OfAConnectionOlderThanItsTimeOut_BeginsTheTimeOutAnew() => Segment.Run(() =>
    {
        using var host = new SegmentHost(11);
        using var kernel = host.Do(() => SpliceKernel.Open());
        using var barrier = new PacketBarrier(static () => { });
        var connections = new SplicedConnections(kernel, new SpliceTable(kernel), barrier, null!);
        var record = Record(1) with { IdleSeconds = 20 };
        Assert.True(connections.Put(record, default, now: 0));
        _ = connections.Take(record.Front.Address, now: 3_600_000);
        connections.LookAround(3_619_999);
        Assert.False(connections.IsBusy);
        connections.LookAround(3_620_000);
        Assert.True(connections.IsBusy);
    });

    [Fact]
    public void Record_ThatComesAfterTheAddressOrTwice_IsOneConnectionOfThisNode() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        node.Keep([Record(1)]);
        node.Take();
        node.Keep([Record(1), Record(2), Record(2)]);
        node.Settle();
        Assert.Equal((0, 2, 0), node.Count);
    });

    [Fact]
    public void End_OfAFormerConnectionFromTheSamePort_LeavesTheNewOne() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        node.Keep([Record(1), Record(1) with { Source = Record(2).Source }]);
        node.Drop([Record(1)]);
        node.Settle();
        Assert.Equal((0, 0, 1), node.Count);
    });

    /// <summary>Both had the address, and the one that yields forgets what it needs as the standby.</summary>
    [Fact]
    public void End_OfAConnectionThatLivesHere_IsAnsweredWithItsRecord() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        node.Keep([Record(1)]);
        node.Take();
        node.Drop([Record(1)]);
        node.Settle();
        Assert.Equal(Record(1), Assert.Single(node.Records.Values));
    });

    [Fact]
    public void PlannedMove_TakesAlsoWhatIsHandedOverMeanwhile_AndAllBytesAreCounted() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Take();
        using var early = world.Connect();
        early.Ask(1, 100);
        Until(() => node.Records.Count == 1);
        early.Ask(101, 5000);
        node.Give();
        using var late = world.Connect();
        late.Ask(1, 100);
        Until(() => node.Records.Count == 2 && node.Ends.Count == 2);
        Assert.Equal((0, 0, 2), node.Count);
        Assert.Equal(new SpliceEnd(5100, 5100, SpliceCause.Moved), node.Ends[1]);
        Assert.Equal(SpliceCause.Moved, node.Ends[2].Cause);
    });

    /// <summary>A server that was never spoken to keeps the connection from the kernel.</summary>
    [Theory]
    [InlineData(SpliceCause.Idle)]
    [InlineData(SpliceCause.Closed)]
    public void Connection_ThatNeverSpeaks_EndsAsAnyOther(SpliceCause cause) => Segment.Run(() =>
    {
        using var node = new SplicedNode(11) { IdleSeconds = cause == SpliceCause.Idle ? 1u : 0 };
        using var world = new World();
        node.Take();
        using var client = world.Connect();
        if (cause == SpliceCause.Closed)
        {
            Until(() => node.Count.Offered + node.Count.Here == 1);
            node.Close(1);
        }

        client.ReadEnd();
        Until(() => node.Ends.Count == 1);
        Assert.Equal(cause, node.Ends[1].Cause);
    });

    [Fact]
    public void Balancer_ThatStartsBesideThousandsOfConnections_HearsAllPortsAndThenItsAddress() => Segment.Run(() =>
    {
        const int Many = 5000;
        using var node = new SplicedNode(11);
        node.Keep(Enumerable.Range(0, Many).Select(Record));
        int channel = node.Connect(new SpliceFronts([IPAddress.Parse(SplicedNode.Front)], 1, 65535));
        node.Settle();
        byte[] buffer = new byte[1024];
        int ports = 0;
        Until(() =>
        {
            SpliceWord? word;
            while ((word = SpliceChannel.Receive(channel, buffer, out _)?.Word) == SpliceWord.Port)
            {
                ports++;
            }

            return word == SpliceWord.Fronts;
        });
        _ = Linux.DataSyscalls.close(channel);
        Assert.Equal(Many, ports);
    });

    private static SpliceRecord Record(int number) => new(
        At("10.9.0.1", 40_000 + number), At(SplicedNode.Front, SplicedNode.Port),
        At(SplicedNode.Front, 10_000 + number), At(SplicedNode.Server, SplicedNode.ServerPort),
        default, default, default, default, 0);

    private static Endpoint At(string address, int port) =>
        new(WireAddress.Of(IPAddress.Parse(address)), Flow.Wire((ushort)port));
}
