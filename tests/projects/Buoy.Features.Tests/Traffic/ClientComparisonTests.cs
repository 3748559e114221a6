using Buoy.Control;
using Buoy.Features.Traffic.Judging;
using Buoy.Metrics.Traffic;
using static Buoy.Metrics.Traffic.RequestOutcome;

namespace Buoy.Features.Tests;

/// <summary>A site gets 20 requests a second. Its commit comes after 30 s, and is judged as by the daemon.</summary>
public sealed class ClientComparisonTests
{
    private const int CommitMs = 30_000, FrameMs = 200, Seeds = 40;

    /// <summary>Returns what a request gets at some time after the commit, which is negative before it.</summary>
    private delegate RequestOutcome Fate(Random random, int ms, int server);

    [Theory]
    [InlineData(60, ServerError, 0.3, 40)]
    [InlineData(60, ResponseTimeout, 0.125, 37)]
    [InlineData(60, ClientError, 0.2, 39)]
    [InlineData(60, ClientTimeout, 0.2, 39)]
    [InlineData(60, Denied, 0.5, 40)]
    [InlineData(1_000_000, ServerError, 0.3, 40)]
    [InlineData(1_000_000, ClientError, 1, 40)]
    [InlineData(1, ConnectFailed, 1, 40)]
    [InlineData(1, ResponseTimeout, 0.3, 40)]
    [InlineData(3, ClientError, 1, 40)]
    public void Change_ThatFailsClients_IsFound(int addresses, RequestOutcome outcome, double share, int atLeast)
    {
        var verdicts = Judge(addresses, (random, ms, _) => ms >= 0 && random.NextDouble() < share ? outcome : Served);
        Assert.InRange(verdicts.Count(v => v.Jump?.Cause.Cause == outcome), atLeast, Seeds);
    }

    [Theory]
    [InlineData(60)]
    [InlineData(1)]
    [InlineData(1_000_000)]
    public void Site_ThatAlwaysFailsSome_IsNotBlamed(int addresses) => Assert.All(
        Judge(addresses, (dice, _, _) => dice.Next(100) switch { < 2 => ServerError, < 9 => ClientError, _ => Served }),
        v => Assert.Null(v.Jump));

    [Theory]
    [InlineData(60, 1, ServerError)]
    [InlineData(60, 2, Denied)]
    [InlineData(60, 30, ClientError)]
    [InlineData(1_000_000, 1, ServerError)]
    [InlineData(1, 1, ServerError)]
    [InlineData(0, 1, Denied)]
    public void Flood_ThatBeginsToFailAtTheCommit_TakesNothingBack(int addresses, int loud, RequestOutcome outcome)
    {
        // Many addresses are a scanner that comes with the commit. A few were served until then.
        IEnumerable<ClientResult> Noise(Random random, int ms) => loud > 2 && ms < 0 ? [] : Enumerable.Range(0, 10)
            .Select(i => Result(uint.MaxValue - (uint)random.Next(loud), i % 3, ms < 0 ? Served : outcome));
        Fate fate = (random, _, _) => random.Next(50) == 0 ? ServerError : Served;
        Assert.All(Judge(addresses, fate, Noise, seeds: 16), v => Assert.Null(v.Jump));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Server_ThatFailsAlone_TakesTheCommitBackOnlyIfItsLineHasChanged(bool hasChanged) => Assert.All(
        Judge(60, (_, ms, server) => ms > 300 && server == 1 ? NoResponse : Served, changed: hasChanged ? 1 : -1),
        v => Assert.Equal(hasChanged ? "web/1" : null, v.Jump?.Cause.Server));

    [Theory]
    [InlineData(NoResponse, false)]
    [InlineData(ResponseTimeout, true)]
    public void Server_ThatFailsAloneAfterNewTimeouts_CountsOnlyIfItTimesOut(RequestOutcome outcome, bool counts)
    {
        var ledger = new ClientLedger();
        ledger.Add(1, Enumerable.Range(0, 200).Select(i => Result((uint)i, i % 3, Served)), 0);
        ledger.Mark(100);
        var after = Enumerable.Range(0, 60).Select(i => Result((uint)i, i % 3, i % 3 == 1 ? outcome : Served));
        ledger.Add(2, after.Select(result => result with { Timeouts = 1 }), 200);
        Assert.Equal(counts, ledger.Compare(300)!.Judge(new(0, false)).Jump is not null);
    }

    [Fact]
    public void Servers_ThatHaveFlappedBefore_TakeNothingBack() => Assert.All(
        Judge(60, (_, ms, _) => (ms + CommitMs) % 10_000 < 3000 ? NoResponse : Served), v => Assert.Null(v.Jump));

    [Fact]
    public void Denials_ThatAreAnnounced_TakeNothingBack() => Assert.All(
        Judge(60, (_, ms, _) => ms < 0 ? Served : Denied, expectsDenials: true), v => Assert.Null(v.Jump));

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(9, 0, false)]
    [InlineData(100, 39, true)]
    [InlineData(100, 40, false)]
    public void Judge_WaitsOnlyForClientsThatAreToCome(int before, int after, bool waits)
    {
        var ledger = new ClientLedger();
        ledger.Add(1, Enumerable.Range(0, before).Select(i => Result((uint)i, 0, Served)), 0);
        ledger.Mark(100);
        Assert.Null(ledger.Compare(100));
        ledger.Add(2, Enumerable.Range(0, after).Select(i => Result((uint)i, 0, Served)), 200);
        Assert.Equal(waits, ledger.Compare(300)!.Judge(new(0, false)).IsOpen);
        Assert.False(ledger.Compare(200 + ClientComparison.MaxMs)!.Judge(new(0, false)).IsOpen);
    }

    [Fact]
    public void Denials_ThatAnEarlierCommitHasBrought_TakeNoLaterOneBack()
    {
        static IEnumerable<ClientResult> WithLogin() =>
            Enumerable.Range(0, 60).Select(i => Result((uint)i, 0, i % 3 == 0 ? Denied : Served));
        var ledger = new ClientLedger();
        ledger.Add(1, Enumerable.Range(0, 3000).Select(i => Result((uint)i % 60, 0, Served)), 0);
        ledger.Add(2, WithLogin(), 0);
        for (int process = 3; process < 40; process++)
        {
            ledger.Mark(process);
            ledger.Add(process, WithLogin(), process);
            Assert.Null(ledger.Compare(process)!.Judge(new(0, false)).Jump);
        }
    }

    [Fact]
    public void Failures_OfACommitThatWentBack_ExcuseNoLaterOne()
    {
        var ledger = new ClientLedger();
        for (int process = 1; process < 20; process += 2)
        {
            ledger.Add(process, Enumerable.Range(0, 50).Select(i => Result((uint)i, i % 3, Served)), process);
            ledger.Mark(process);
            ledger.Add(process + 1, Enumerable.Range(0, 50).Select(i => Result((uint)i, i % 3, NoResponse)), process);
            Assert.Equal(0, ledger.Compare(process)!.Judge(new(0, false)).Jump?.PercentBefore);
            Assert.True(ledger.TakeBack());
        }
    }

    private static ClientResult Result(uint client, int server, RequestOutcome outcome, ulong settings = 0) =>
        new(new("site", "web", outcome == Denied ? "" : $"web/{server}", outcome, 0), client, settings, 0, 1);

    private static List<ClientVerdict> Judge(
        int addresses, Fate fate, Func<Random, int, IEnumerable<ClientResult>>? noise = null, int changed = -1,
        bool expectsDenials = false, int seeds = Seeds) => [.. Enumerable.Range(0, seeds).Select(seed =>
    {
        var random = new Random(seed);
        var ledger = new ClientLedger();
        int turn = 0;
        for (int ms = -CommitMs; ; ms += FrameMs)
        {
            if (ms == 0)
            {
                ledger.Mark(CommitMs);
            }

            var results = Enumerable.Range(0, addresses == 0 ? 0 : 4).Select(_ => turn++ % 3).Select(server => Result(
                (uint)random.Next(addresses), server, fate(random, ms, server), ms >= 0 && server == changed ? 1u : 0));
            ledger.Add(ms < 0 ? 1 : 2, [.. results, .. noise?.Invoke(random, ms) ?? []], CommitMs + ms);
            if (ledger.Compare(CommitMs + ms)?.Judge(new(1000, expectsDenials)) is { IsOpen: false } verdict)
            {
                return verdict;
            }
        }
    })];
}
