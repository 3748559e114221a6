using Buoy.Membership.Totem;

namespace Buoy.Simulation;

/// <summary>A token that rests as soon as all is delivered costs few packets, and delays no message.</summary>
public sealed class TokenRestTests
{
    private static readonly Mutation Early = new() { RestsEarly = true };

    [Theory]
    [InlineData(1u)]
    [InlineData(2u)]
    public void Message_OfAnyMember_CostsTwoRotations(uint sender)
    {
        var s = Started(2);
        int tokens = 0, least = int.MaxValue;
        s.Loses = (_, _, m) => (tokens += m is TokenMessage ? 1 : 0) < 0;

        // A message that the token overtakes takes more.
        for (int i = 0; i < 20; i++, tokens = 0)
        {
            s.SendFrom(s.Node(sender), safe: false);
            s.Run(30);
            Assert.InRange(tokens, 0, 12);
            least = Math.Min(least, tokens);
        }

        Assert.InRange(least, 2, 4);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Message_AtAnyMoment_NeverWaitsForTheHoldTime(bool safe)
    {
        var s = Started(3);
        for (int i = 0; i < 300; i++)
        {
            s.Run(s.Random.Next(12));
            AssertDeliveredSoon(s, (uint)s.Random.Next(1, 4), safe);
        }
    }

    [Fact]
    public void Request_ThatIsLost_IsRepeated()
    {
        var s = Started(2);
        AssertDeliveredSoon(s, 1, safe: false);
        s.Run(8);
        int requests = 0;
        s.Loses = (_, _, m) => m is HoldCancelMessage && requests++ == 0;
        AssertDeliveredSoon(s, 2, safe: false);
        Assert.Equal(2, requests);
    }

    [Fact]
    public void Sweep_OfSeeds_KeepsEveryInvariant() => Assert.Empty(
        Enumerable.Range(1, 100).Select(seed => SeedRun.Run(seed, Early, out _, brief: true).Failure).OfType<string>());

    private static void AssertDeliveredSoon(Simulation s, uint sender, bool safe)
    {
        int[] before = [.. s.Nodes.Select(Deliveries)];
        s.SendFrom(s.Node(sender), safe);
        Assert.True(s.RunUntil(() => s.Nodes.All(n => Deliveries(n) > before[n.Id - 1]), s.Parameters.Hold - 5));

        static int Deliveries(SimulatedNode n) => n.Log.OfType<Delivered>().Count();
    }

    private static Simulation Started(int nodes)
    {
        var s = new Simulation(1, nodes, Early);
        s.StartAll();
        Assert.True(s.RunUntil(s.IsOneRing, 3000));
        s.Run(500);
        return s;
    }
}
