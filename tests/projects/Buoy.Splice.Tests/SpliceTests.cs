namespace Buoy.Splice.Tests;

/// <summary>Whole connections through real kernels: a client, two balancers and a server on one segment.</summary>
public sealed class SpliceTests
{
    [Fact]
    public void Connection_GoesOnWithoutItsSockets_AndIsCounted() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Take();
        using var client = world.Connect();
        client.Ask(1, 100);
        Until(() => node.Records.Count == 1);
        client.Ask(101, 50_000);
        client.Dispose();
        Until(() => node.Ends.Count == 1);
        Assert.Equal(new SpliceEnd(50_100, 50_100, SpliceCause.Ended), node.Ends[1]);
        Assert.Empty(node.Refusals);
    });

    [Fact]
    public void Node_Dies_ConnectionGoesOnAtTheOther() => Segment.Run(() =>
    {
        using var first = new SplicedNode(11);
        using var second = new SplicedNode(12);
        using var world = new World();
        first.Take();
        var clients = world.Talk(40);
        Until(() => first.Records.Count + first.Refusals.Count == clients.Count);
        Assert.Empty(first.Refusals);
        second.Keep(first.Records.Values);
        first.Die();
        second.Take();
        world.ForgetNeighbours();
        clients.ForEach(c => c.Ask(1001, 100_000));
        clients.ForEach(c => c.Dispose());
    });

    /// <summary>
    /// Neither a killed balancer nor a new daemon is noticed, and the new daemon knows what is there.
    /// </summary>
    [Fact]
    public void BalancerAndDaemon_EndAndConnectionsGoOn() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Take();
        var clients = world.Talk(10);
        Until(() => node.Records.Count == clients.Count);
        node.KillBalancer();
        clients.ForEach(c => c.Ask(1001, 10_000));
        node.RestartDaemon();
        clients.ForEach(c => c.Ask(11_001, 10_000));
        Until(() => node.Count.Here + node.Count.Kept == clients.Count);
        clients.ForEach(c => c.Dispose());
        Until(() => node.Count.Here == 0);
    });

    /// <summary>
    /// The balancer's time-outs hold for a connection that it no longer sees: both ends read the end of the stream.
    /// </summary>
    [Fact]
    [Long(Tier.RealTime)]
    public void Connection_ThatIsIdle_IsClosedAsASocketWouldBe() => Segment.Run(() =>
    {
        using var node = new SplicedNode(11) { IdleSeconds = 2 };
        using var world = new World();
        node.Take();
        using var client = world.Connect();
        client.Ask(1, 5000);
        Until(() => node.Records.Count == 1);
        client.Ask(5001, 5000);
        client.ReadEnd();
        Until(() => node.Ends.Count == 1);
        Assert.Equal(new SpliceEnd(10_000, 10_000, SpliceCause.ClientIdle), node.Ends[1]);
        Until(() => world.Served == 1);
    });

    /// <summary>
    /// Hand-overs under traffic that never pauses, while packets get lost: no byte is wrong, missing or doubled.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(5)]
    [Long(Tier.RealTime)]
    public void HandOver_UnderTrafficWithLoss_LosesNoByte(int percent) => HandOver(percent, rounds: 1);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(5)]
    [Long(Tier.Soak)]
    public void HandOver_OfManyRounds_LosesNoByte(int percent) => HandOver(percent, rounds: 25);

    private static void HandOver(int percent, int rounds) => Segment.Run(() =>
    {
        const int together = 20;
        using var node = new SplicedNode(11);
        using var world = new World();
        node.Take();
        world.Lose(percent);
        for (int round = 0; round < rounds; round++)
        {
            // Each client talks at once. A lost SYN of another one takes a second, and silent clients are refused.
            var clients = new Client[together];
            var work = Enumerable.Range(0, together).Select(i => Task.Factory.StartNew(
                () =>
                {
                    var c = clients[i] = world.Connect();

                    // Small questions, and streams both ways.
                    for (int at = 1; at < 200_000; at += i % 2 == 0 ? 997 : 100_000)
                    {
                        c.Ask(at, i % 2 == 0 ? 64 : 100_000);
                    }
                },
                TaskCreationOptions.LongRunning)).ToArray();

            // This balancer closes what is refused, so a refusal explains a client's error.
            var error = Record.Exception(() => Task.WaitAll(work));
            Assert.Empty(node.Refusals);
            Assert.Null(error);
            Array.ForEach(clients, c => c.Dispose());
            Until(() => node.Ends.Count == (round + 1) * together);
        }

        Assert.Empty(node.Refusals);
        Assert.All(node.Ends.Values, e => Assert.Equal(SpliceCause.Ended, e.Cause));
    });

    internal static void Until(Func<bool> condition) =>
        Assert.True(SpinWait.SpinUntil(condition, 60_000), "what was waited for did not happen within 60 s");
}
