using System.Net;
using static Buoy.Splice.Tests.SpliceTests;

namespace Buoy.Splice.Tests;

/// <summary>Only the node that sees a connection's packets may judge it, and only by what it has seen.</summary>
public sealed class OwnershipTests
{
    [Fact]
    public void Takeover_OfAConnectionOlderThanItsTimeOut_BeginsTheTimeOutAnew() => Segment.Run(() =>
    {
        using var host = new SegmentHost(11);
        using var kernel = host.Do(() => SpliceKernel.Open([]));
        using var injector = new PacketInjector(kernel);
        var connections = new SplicedConnections(kernel, new SpliceTable(kernel), injector, new Nobody());
        var record = Record(1) with { Settings = new(new(20_000, 0), new(20_000, 0), 0, 0) };
        Assert.True(connections.Put(record, default, now: 0));
        _ = connections.Take(record.Front.Address, now: 3_600_000);
        connections.Sweep(3_619_999);
        Assert.False(connections.IsBusy);
        connections.Sweep(3_620_000);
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
    public void KeptRecords_AtTheActiveNode_AreEndedUnlessTheyLiveThere() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        node.Keep([Record(1)]);
        node.Take();
        node.Begun(Record(1));
        node.Begun(Record(2));
        node.Compare([Record(1), Record(2)]);
        node.Settle();
        Assert.Equal(Record(1), Assert.Single(node.Records.Values));
        Assert.Equal((0, 1, 0), node.Count);
    });

    [Fact]
    public void KeptRecords_AtANodeThatHasRebooted_AreTaken_AndReplaceNoNewerOne() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        node.Keep([Record(1)]);
        node.Compare([Record(1) with { Source = Record(3).Source }, Record(2)]);
        node.Settle();
        Assert.Equal((0, 0, 2), node.Count);
        node.Drop([Record(1)]);
        node.Settle();
        Assert.Equal((0, 0, 1), node.Count);
    });

    [Fact]
    public void Takeover_OfAConnectionThatBothPeersDeny_EndsIt_AlsoIfOneAnsweredAtFirst() => Segment.Run(() =>
    {
        using var host = new SegmentHost(11);
        using var kernel = host.Do(() => SpliceKernel.Open([]));
        using var injector = new PacketInjector(kernel);
        var connections = new SplicedConnections(kernel, new SpliceTable(kernel), injector, new Nobody());
        Assert.True(connections.Put(Record(1), default, now: 0));
        int place = Assert.Single(connections.Take(Record(1).Front.Address, now: 0)).Place;
        kernel[place].Client.Flags |= SideFlags.Placed | SideFlags.StrayReset;
        kernel[place].Server.Flags |= SideFlags.StrayReset;
        connections.Sweep(3000);
        Assert.True(connections.IsBusy);
    });

    [Fact]
    public void Connection_WhoseTwoFinsPassDifferentNodes_Ends() => Segment.Run(() =>
    {
        using var first = new SplicedNode(11);
        using var second = new SplicedNode(12);
        using var world = new World();
        first.Take();
        using var client = world.Talk(1)[0];
        Until(() => first.Records.Count == 1);
        second.Keep(first.Records.Values);
        world.MayClose.Reset();
        client.SendEnd();
        Until(() => world.Served == 1);
        first.Die();
        second.Take();
        world.ForgetNeighbours();
        world.MayClose.Set();
        client.ReadEnd();
        Until(() => !second.Ends.IsEmpty);
    });

    /// <summary>The last ACKs go to the node that has the address, so a passive one would wait for them in vain.
    /// </summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void ClosedConnection_WaitsForItsLastAck_OnlyOnTheActiveNode(bool isActive, int left) => Segment.Run(() =>
    {
        using var host = new SegmentHost(11);
        using var kernel = host.Do(() => SpliceKernel.Open([]));
        using var injector = new PacketInjector(kernel);
        var connections = new SplicedConnections(kernel, new SpliceTable(kernel), injector, new Nobody());
        Assert.True(connections.Put(Record(1), default, now: 0));
        int place = Assert.Single(connections.Take(Record(1).Front.Address, now: 0)).Place;
        kernel[place].Client.Flags |= SideFlags.Placed | SideFlags.SaidEnd;
        kernel[place].Server.Flags |= SideFlags.Placed | SideFlags.SaidEnd;
        kernel[place].Server.Sequence += 1;
        connections.Sweep(0);
        if (!isActive)
        {
            connections.Give(Record(1).Front.Address);
        }

        connections.Sweep(3000);
        Assert.Equal(left, connections.Count.All);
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
    [InlineData(SpliceCause.ClientIdle)]
    [InlineData(SpliceCause.Closed)]
    public void Connection_ThatNeverSpeaks_EndsAsAnyOther(SpliceCause cause) => Segment.Run(() =>
    {
        using var node = new SplicedNode(11) { IdleSeconds = cause == SpliceCause.ClientIdle ? 1u : 0 };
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
        int channel = node.Connect(new ProtectionScope([IPAddress.Parse(SplicedNode.Front)], 1, 65535));
        node.Settle();
        byte[] buffer = new byte[1024];
        int ports = 0;
        Until(() =>
        {
            SpliceMessageKind? word;
            while ((word = SpliceChannel.Receive(channel, buffer, out _)?.Kind) == SpliceMessageKind.Port)
            {
                ports++;
            }

            return word == SpliceMessageKind.Fronts;
        });
        _ = Linux.DataSyscalls.close(channel);
        Assert.Equal(Many, ports);
    });

    [Fact]
    public void Takeover_GivesTheConnectionToTheBalancerThere_WithItsServerAndItsBytes() => Segment.Run(() =>
    {
        using var first = new SplicedNode(11);
        using var second = new SplicedNode(12);
        using var world = new World();
        first.Take();
        using var client = world.Talk(1)[0];
        Until(() => first.Records.Count == 1);

        // The successor never hears of these bytes, and counts them by the sequence numbers.
        second.Keep(first.Records.Values);
        client.Ask(1001, 30_000);
        first.Die();
        second.Take();
        world.ForgetNeighbours();
        Until(() => !second.Adopted.IsEmpty);
        var adopted = Assert.Single(second.Adopted);
        Assert.Equal((7ul, SplicedNode.Port), (adopted.Settings.ServerKey, adopted.Entries[1].Number));
        client.Ask(31_001, 500);
        second.Close(adopted.Tag);
        client.ReadEnd();
        Until(() => world.Served == 1 && !second.Ends.IsEmpty);
        Assert.Equal(new SpliceEnd(31_500, 31_500, SpliceCause.Closed), second.Ends[adopted.Tag]);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NextBalancer_AdoptsTheConnections_AlsoOfAFormerDaemon(bool daemonToo) => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Take();
        using var client = world.Talk(1)[0];
        Until(() => node.Records.Count == 1);
        node.KillBalancer();
        if (daemonToo)
        {
            node.RestartDaemon();
        }

        node.StartBalancer();
        Until(() => !node.Adopted.IsEmpty);
        var adopted = Assert.Single(node.Adopted);
        Assert.Equal(
            (7ul, 1000ul, 1000ul), (adopted.Settings.ServerKey, adopted.End.FromClient, adopted.End.FromServer));
    });

    [Fact]
    public void Address_ThatIsStopped_TellsBothEnds() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Take();
        using var client = world.Talk(1)[0];
        Until(() => node.Records.Count == 1);
        node.Stop();
        client.ReadEnd();
        Until(() => world.Served == 1 && node.Records.IsEmpty);
    });

    [Fact]
    public void Node_ThatLosesASplitBrain_LeavesTheConnectionToTheOther() => Segment.Run(() =>
    {
        using var first = new SplicedNode(11);
        using var second = new SplicedNode(12);
        using var world = new World();
        first.Take();
        using var client = world.Talk(1)[0];
        Until(() => first.Records.Count == 1);
        second.Keep(first.Records.Values);
        first.Host.Do(() => NetNamespace.Ip($"addr del {SplicedNode.Front}/32 dev eth0"));
        second.Take();
        world.ForgetNeighbours();
        first.Stop(certain: false);
        first.Settle();
        Until(() => first.Count.Here == 0);
        client.Ask(1001, 10_000);
    });

    [Fact]
    public void Record_ThatIsSentAhead_IsEnoughForATakeover() => Segment.Run(() =>
    {
        using var first = new SplicedNode(11);
        using var second = new SplicedNode(12);
        using var world = new World();
        first.Take();
        using var client = world.Talk(1)[0];
        Until(() => first.Records.Count == 1);
        var (record, isLate) = first.Announced.Last();
        Assert.False(isLate);
        second.Keep([record]);
        first.Die();
        second.Take();
        world.ForgetNeighbours();
        client.Ask(1001, 10_000);
    });

    [Theory]
    [InlineData(KernelSlots.Few + 10)]
    [InlineData(KernelSlots.Block + 10)]
    public void Connection_BeyondTheFirstBlock_PassesAndOutlivesItsDaemon(int many) => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Keep(Enumerable.Range(0, many).Select(i =>
            Record(0) with { Client = At("10.9.0.77", i), Source = At("10.9.0.78", i) }));
        node.Take();
        node.Settle();
        using var client = world.Talk(1)[0];
        Until(() => node.Records.Count == 1);
        client.Ask(1001, 10_000);
        node.KillBalancer();
        node.RestartDaemon();
        node.StartBalancer();
        Until(() => !node.Adopted.IsEmpty);
        Assert.Equal((0, 1, many), node.Count);
        Assert.Equal(7ul, Assert.Single(node.Adopted).Settings.ServerKey);
        client.Ask(11_001, 10_000);
    });

    private static SpliceRecord Record(int number) => new(
        At("10.9.0.1", 40_000 + number), At(SplicedNode.Front, SplicedNode.Port),
        At(SplicedNode.Front, 10_000 + number), At(SplicedNode.Server, SplicedNode.ServerPort),
        default, default, default, default, default);

    private static Endpoint At(string address, int port) =>
        new(WireAddress.Of(IPAddress.Parse(address)), Flow.Wire((ushort)port));

    private sealed class Nobody : ISpliceOwner
    {
        public void Returned(in SpliceOffer offer, UnprotectedReason reason, SpliceCause cause) { }

        public void Protected(in SpliceRecord record) { }

        public void Assign(SplicedConnection connection) { }

        public void Left(Claim claim, in SpliceEnd end) { }

        public void Ended(in SpliceRecord record) { }

        public void Forgotten(in SpliceRecord record) { }

        public Links? LinksOf(in SpliceRecord record) => null;
    }
}
