using Buoy.Control;
using Buoy.Features.Alerts.Planning;

namespace Buoy.Features.Tests;

public sealed class AlertPlannerTests
{
    private const int Hour = 3600, SeedCount = 60;

    private static readonly string[] Statuses = ["", "", "a", "b", "a b", "c critical", "a c critical"];

    private readonly AlertCluster _cluster = new();

    public static TheoryData<int> Seeds => [.. Enumerable.Range(
        int.TryParse(Environment.GetEnvironmentVariable("BUOY_SEED_FROM"), out int from) ? from : 0, SeedCount)];

    [Fact]
    public void Problem_IsSentAfter30Seconds_AndItsRecoveryAfter10()
    {
        _cluster.Run("", 60).Run("a", 2 * Hour).Run("", Hour);
        Assert.Equal(["a", ""], _cluster.Messages);
        Assert.Equal([90, 70 + (2 * Hour)], _cluster.Got.Select(static got => got.At));
    }

    [Fact]
    public void ShortProblems_SendNothing() =>
        Assert.Empty(_cluster.Run("a critical", 30).Run("", 5).Run("a", 30).Run("", 60).Got);

    [Fact]
    public void Changes_BesideALastingProblem_AreSentIfTheyLast() => Assert.Equal(
        ["a", "a b", "a", "a b", "a b critical"],
        _cluster.Run("a", 60).Run("a b", 25).Run("a", 60).Run("a b", 60).Run("a", 60).Run("a b", 60)
            .Run("a b critical", 60).Messages);

    [Theory]
    [InlineData("")]
    [InlineData("a")]
    public void Crash_AndWhatItLeaves_MakeOneMessage(string lasting)
    {
        _cluster.Run("", 60).Run("a", 5).Crash();
        _cluster.Run("a", 15).Run(lasting, Hour);
        Assert.Equal([lasting], _cluster.Messages);
        Assert.Single(_cluster.Got[0].Delivery.Incidents);
    }

    [Fact]
    public void Crash_IsSentEvenIfTheStatusNeverSettles()
    {
        _cluster.Crash();
        Assert.Single(_cluster.Run("a", 20).Run("", 5).Run("a", 20).Run("", 5).Got);
    }

    [Fact]
    public void Incident_FromBeforeTheRecipient_IsNotSent()
    {
        _cluster.Crash();
        _cluster.Incidents[0] = _cluster.Incidents[0] with { At = _cluster.Incidents[0].At.AddSeconds(-1) };
        Assert.Empty(_cluster.Run("", 120).Got);
    }

    [Theory]
    [InlineData(-2 * Hour)]
    [InlineData(-48 * Hour)]
    public void Crash_ThatAWrongClockHasDated_IsSent(int error)
    {
        _cluster.OtherClockError = error;
        _cluster.Run("", 60).Crash();
        Assert.Single(Assert.Single(_cluster.Run("", 120).Got).Delivery.Incidents);
    }

    [Fact]
    public void Crash_WhileAllClocksAreBehind_IsSentAfterTheirCorrection()
    {
        _cluster.Run("", 60).Jump(-2 * Hour).Crash();
        Assert.Single(Assert.Single(_cluster.Run("", 10).Jump(2 * Hour).Run("", 120).Got).Delivery.Incidents);
    }

    [Fact]
    public void Crash_DuringAMute_IsNotSentForAClockThatIsAhead()
    {
        _cluster.OtherClockError = 2 * Hour;
        _cluster.Mute(600);
        _cluster.Crash();
        Assert.Empty(_cluster.Run("", 3 * Hour).Got);
    }

    [Fact]
    public void Outage_PassesTheLimitThatWarningsHaveReached()
    {
        Enumerable.Range(0, 5).ToList().ForEach(_ => _cluster.Run("a", 60).Run("", 60));
        Assert.Equal([false, false, false, false, false, true],
            _cluster.Got.Select(static got => got.Delivery.IsLastOfHour));
        Assert.Equal(["c critical"], _cluster.Run("c critical", 60).Run("", 60).Run("c critical", 60).Messages.Skip(6));
    }

    [Fact]
    public void NextSender_KnowsWhatWasSent()
    {
        _cluster.Run("a", 60).Split([2, 3]);
        _cluster.Run("a", 60).Run("", 60);
        Assert.Equal(["a", ""], _cluster.Messages);
        Assert.Equal([1u, 2u], _cluster.Got.Select(static got => got.Node));
    }

    [Fact]
    public void Partitions_EachSend_AndTheirMergeSendsOneRecovery()
    {
        _cluster.Run("", 60).Split([1], [2, 3]);
        _cluster.Run("a", 60).Split([2, 3, 1]);
        Assert.Equal(["a", "a", ""], _cluster.Run("", 60).Messages);
    }

    [Fact]
    public void Failure_OfOneNode_IsMadeGoodByTheNext()
    {
        _cluster.Failing.Add(1);
        Assert.Equal(2u, Assert.Single(_cluster.Run("a", 45).Got).Node);
        Assert.Empty(_cluster.Report.Failures);
    }

    [Fact]
    public void Failure_OfAllNodes_IsReportedAndRepeatedWithThePresentState()
    {
        _cluster.Failing.UnionWith([1, 2, 3]);
        _cluster.Run("a", Hour);
        Assert.Equal(["lb1", "lb2", "lb3"], _cluster.Report.Failures.Select(static failure => failure.Node));
        Assert.InRange(_cluster.Attempts, 30, 60);
        _cluster.Failing.Clear();
        Assert.Equal(["b"], _cluster.Run("b", 400).Messages.TakeLast(1));
        Assert.Empty(_cluster.Report.Failures);
    }

    [Fact]
    public void RetryAfter_HoldsForAllNodes()
    {
        _cluster.Failing.Add(1);
        _cluster.RetryAfter = TimeSpan.FromMinutes(10);
        Assert.Equal(1, _cluster.Run("a", 600).Attempts);
        Assert.Single(_cluster.Run("a", 60).Got);
    }

    [Fact]
    public void Mute_DropsIncidents_AndKeepsALastingProblem()
    {
        _cluster.Mute(600);
        _cluster.Crash();
        var got = Assert.Single(_cluster.Run("a", Hour).Got);
        Assert.Equal((600, 0), (got.At, got.Delivery.Incidents.Count));
    }

    [Fact]
    public void Heartbeat_IsCalledEachMinuteWhileClientsAreServed_AlsoInAMute()
    {
        var cluster = new AlertCluster(RecipientKind.Heartbeat);
        cluster.Mute(Hour);
        cluster.Run("", 60).Run("a", 60).Run("a critical", 180).Run("", 5);
        Assert.Equal([5, 60, 115, 300], cluster.Got.Select(static got => got.At));
    }

    /// <summary>The bound holds across changes of the sender, because all members have the same records.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Flapping_GivesSixMessagesAnHour_AndTheLastHasThePresentState(int seed)
    {
        var random = new Random(seed);
        string fault = Statuses[random.Next(2, Statuses.Length)];
        while (_cluster.Seconds < 3 * Hour)
        {
            _cluster.Split([.. ((uint[])[1, 2, 3]).OrderBy(_ => random.Next())]);
            _cluster.Run(fault, random.Next(5, 200)).Run("", random.Next(5, 200));
        }

        string last = random.Next(2) == 0 ? fault : "";
        Assert.Equal(last, _cluster.Run(last, Hour + 60).Messages.Last());
        Assert.Equal(AlertPlanner.MaxPerHour, _cluster.Got.Max(first => InHourFrom(first.At)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void AnyHistory_HasOneSenderInEachPartition_IsSilentInAMute_AndEndsWithThePresentState(int seed)
    {
        uint[][][] splits = [[[1, 2, 3]], [[3, 1, 2]], [[1], [2, 3]], [[2, 1], [3]], [[1], [2], [3]], [[3, 2]]];
        var random = new Random(seed);
        long mutedUntil = 0;
        for (int round = 0; round < 60; round++)
        {
            uint[][] partitions = splits[random.Next(splits.Length)];
            _cluster.Split(partitions);
            _cluster.Failing.Clear();
            _cluster.Failing.UnionWith(((uint[])[1, 2, 3]).Where(_ => random.Next(4) == 0));
            if (random.Next(15) == 0)
            {
                _cluster.Mute(600);
                mutedUntil = _cluster.Seconds + 600;
            }

            if (random.Next(10) == 0)
            {
                _cluster.Crash();
            }

            int before = _cluster.Got.Count;
            var got = _cluster.Run(Statuses[random.Next(Statuses.Length)], random.Next(5, 600)).Got.Skip(before);
            Assert.All(got, message => Assert.True(message.At >= mutedUntil));
            Assert.Distinct(got.Select(m => (m.At, Array.FindIndex(partitions, members => members.Contains(m.Node)))));
        }

        _cluster.Failing.Clear();
        _cluster.Split([2, 3, 1]);
        string last = Statuses[random.Next(Statuses.Length)];
        Assert.Equal(last, _cluster.Run(last, Hour + 700).Messages.Last());
        int count = _cluster.Got.Count;
        Assert.Equal(count, _cluster.Run(last, Hour).Got.Count);
    }

    private int InHourFrom(long at) => _cluster.Got.Count(got => got.At >= at && got.At <= at + Hour);
}
