using System.Net;
using System.Text.Json;
using Buoy.Control;
using Buoy.Features.Traffic;
using Buoy.Network.Guard;
using Buoy.Replication;

namespace Buoy.Features.Tests;

/// <summary>What the counters of real clients conclude.</summary>
public sealed class ClientCounterTests
{
    private const uint Regular = 1, Other = 2;

    /// <param name="seconds">
    /// A letter each. The regular client is answered (a), only reaches a server (o), fails (f), leaves in silence (s),
    /// is not accepted (x), or makes half a handshake (h). Another one is answered (b) or not accepted (y). A crowd is
    /// not accepted (c). Nobody comes for a second (.) or a minute (_).
    /// </param>
    [Theory]
    [InlineData("aaa", PortState.Served)]
    [InlineData("aaa_", PortState.Idle)]
    [InlineData("ooo", PortState.NotChecked)]
    [InlineData("aaa_ooo", PortState.Idle)]
    [InlineData("ooossss", PortState.NotChecked)]
    [InlineData("aoooosss", PortState.NotAnswered)]
    [InlineData("aaasss", PortState.NotAnswered)]
    [InlineData("aaassssssssss", PortState.NotAnswered)]
    [InlineData("fff", PortState.NotAnswered)]
    [InlineData("ffaffaff", PortState.Served)]
    [InlineData("f_f_f", PortState.Idle)]
    [InlineData("aaaxx", PortState.Served)]
    [InlineData("aaaxx.x", PortState.NotAccepted)]
    [InlineData("aaa_xxx", PortState.NotAccepted)]
    [InlineData("aaaxxxa", PortState.Served)]
    [InlineData("aaaxxx_", PortState.Idle)]
    [InlineData("aaa_hhhhh", PortState.Idle)]
    [InlineData("aaa_yyyyy", PortState.Idle)]
    [InlineData("aaaabb_yyyyy", PortState.Idle)]
    [InlineData("xxxccc", PortState.Idle)]
    [InlineData("aaaccc", PortState.NotAccepted)]
    [InlineData("aaa_ccc", PortState.Idle)]
    public void Port_IsJudgedByItsClients(string seconds, PortState expected)
    {
        var (port, now) = (new PortTraffic(80, []), 0L);
        foreach (char second in seconds)
        {
            now += second == '_' ? 60_000 : 1000;
            var flow = new FlowKey(second is 'b' or 'y' ? Other : Regular, (ushort)(now / 1000), 80);
            int If(string letters) => letters.Contains(second) ? 1 : 0;
            port.Poll(second switch
            {
                '.' or '_' => [],
                'h' => [(flow, false), (flow, true)],
                'c' => Enumerable.Range(10, 10).Select(n => (flow with { Client = (uint)n }, false)),
                _ => [(flow, false)],
            }, [new ClientCounts(new(IPAddress.Any, 80), If("abofs"), If("abos"), If("ab"), If("f"), If("s"),
                (uint)flow.Client)], now);
        }

        Assert.Equal(expected, port.Report.Shown);
    }

    /// <summary>The floating IP passes through a node where nobody gets a response, and comes to a third.</summary>
    [Theory]
    [InlineData(1, false, PortState.NotAnswered)]
    [InlineData(0, true, PortState.NotAnswered)]
    [InlineData(0, false, PortState.NotChecked)]
    public void SilentPort_Fails_UnlessItMayBeOneWay(int earlierResponses, bool isKubernetes, PortState expected)
    {
        List<PortReport> ports = [new(80, PortState.Served, 1, 1, earlierResponses)];
        for (uint node = 1; node <= 2; node++)
        {
            var traffic = new AddressTraffic(static _ => false, Assert.Fail);
            traffic.Learn(node, new("vip", "", "", ports, new Dictionary<string, bool>()), 0);
            for (int now = 1000; now <= 3000; now += 1000)
            {
                ports = traffic.Poll(static _ => true, [], [new(new(IPAddress.Any, 80), 1, 1, 0, 0, 1, Regular)], now,
                    mustRespond: _ => isKubernetes);
            }

            Assert.Equal(expected, Assert.Single(ports).Shown);
        }
    }

    /// <summary>Each second has so many clients that are answered, that fail, and that only reach a server.</summary>
    [Theory]
    [InlineData("half of them fail", new[] { 10, 0, 0 }, new[] { 5, 5, 0 }, 50)]
    [InlineData("half of them hang", new[] { 10, 0, 0 }, new[] { 5, 0, 5 }, 50)]
    [InlineData("one server of three fails", new[] { 9, 0, 0 }, new[] { 6, 3, 0 }, 67)]
    [InlineData("a few fail", new[] { 20, 0, 0 }, new[] { 18, 2, 0 }, null)]
    [InlineData("half have always failed", new[] { 5, 5, 0 }, new[] { 5, 5, 0 }, null)]
    [InlineData("port checks begin", new[] { 5, 0, 0 }, new[] { 5, 0, 20 }, null)]
    [InlineData("checks and scanners stay at night", new[] { 90, 2, 3 }, new[] { 1, 2, 3 }, null)]
    public void ShareOfResponses_IsComparedWithTheUsualOne(string name, int[] before, int[] after, int? percent)
    {
        var (port, now) = (new PortTraffic(80, []), 0L);
        Run(port, before, 60);
        foreach (var node in (PortTraffic[])[port, new(80, [], port.Report.Usual!.Value)])
        {
            Run(node, after, 3);
            Assert.Null(node.Report.Drop);
            Run(node, after, 120);
            Assert.Equal((name, percent), (name, node.Report.Drop?.Now));
            Run(node, before, 10);
            Assert.Null(node.Report.Drop);
        }

        void Run(PortTraffic on, int[] c, int seconds) => Enumerable.Range(0, seconds).ToList().ForEach(_ =>
            on.Poll([], [new(new(IPAddress.Any, 80), c.Sum(), c[0] + c[2], c[0], c[1], 0, Regular)], now += 1000));
    }

    [Fact]
    public void Report_OfTheLargestSite_FitsTheRingAndKeepsFailures()
    {
        List<PortReport> ports = [.. Enumerable.Range(10_001, 256).Select(static p =>
            new PortReport(p, p == 10_256 ? PortState.NotAccepted : PortState.Served, int.MaxValue, int.MaxValue, 0)
            {
                Regulars = [.. Enumerable.Repeat(uint.MaxValue, 32)],
                Usual = new(600, 1e-9f / 3, 1e-9f / 3, 1e-9f / 3), Drop = new(50, 100),
            })];
        var sent = TrafficReports.Bounded(
            [.. Enumerable.Repeat(new TrafficReport("vip", "", "", ports, new Dictionary<string, bool>()), 500)]);
        byte[] message = JsonSerializer.SerializeToUtf8Bytes(sent, ControlJson.Default.ListTrafficReport);
        Assert.InRange(message.Length, 1, 3 << 18);
        Assert.Equal(500, message.AsSpan().Count("10256"u8));
    }

    /// <summary>The move saves port 80 with its 100 clients, and loses port 81.</summary>
    [Theory]
    [InlineData(true, 500, true)]
    [InlineData(true, 5, false)]
    [InlineData(false, 500, false)]
    public void Move_IsTakenBack_IfItWasForALackAndCostsMore(bool wasImpaired, int lost, bool isMarked)
    {
        var traffic = new AddressTraffic(_ => wasImpaired, Assert.Fail);
        traffic.Learn(1, Report(PortState.NotAccepted, PortState.Served), 0);
        traffic.Poll(static _ => true, [], [], 1000);
        traffic.Probation.Poll(Report(PortState.Served, PortState.NotAccepted), static _ => (null, []), 5000);
        Assert.Equal(isMarked, traffic.Probation.Rollback is not null);

        TrafficReport Report(PortState first, PortState second) => new("vip", "", "",
            [new(80, first, 100, 100, 100), new(81, second, lost, lost, lost)], new Dictionary<string, bool>());
    }

    /// <param name="steps">
    /// Ten seconds each: the port here, the port on the previous node (served, failing, idle, or no address), and the
    /// kinds for which that node serves nobody.
    /// </param>
    [Theory]
    [InlineData("f-", true)]
    [InlineData("s- f-", false)]
    [InlineData("i- i- i- i- i- i- f-", false)]
    [InlineData("f- -s -i -i -i -i -i -i", true)]
    [InlineData("f- -s s-", false)]
    [InlineData("f- -f", false)]
    [InlineData("f-g -sg -ig -ig", true)]
    [InlineData("f-g -ig -ig", false)]
    [InlineData("f- -s -ig", false)]
    public void Move_IsTakenBack_OnlyWhileThatHelps(string steps, bool isMarked)
    {
        var (trial, now) = (new MoveProbation(), 0L);
        trial.Begin(1, [80], [], now);
        foreach (string step in steps.Split(' '))
        {
            trial.Poll(Report(step[0]), _ => (Report(step[1]), [.. step[2..].Select(k => $"{k}")]), now += 10_000);
        }

        Assert.Equal(isMarked, trial.Rollback is not null);

        static TrafficReport? Report(char state) => state == '-' ? null : new("vip", "", "",
            [new(80, (PortState)"isf".IndexOf(state), 0, 0, 0)], new Dictionary<string, bool>());
    }
}
