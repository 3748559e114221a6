using System.Globalization;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// The seed's cluster, whose token is 3 s, with an address that the standby may answer for early. <c>BUOY_ROUNDS</c>
/// says how many crashes are compared, by turns with and without; the test's output has the figures.
/// </summary>
[Long(Tier.RealTime)]
public sealed class EarlyTakeoverTests
{
    private const int PatienceMs = 30_000;

    private static int Rounds => int.TryParse(
        Environment.GetEnvironmentVariable("BUOY_ROUNDS"), CultureInfo.InvariantCulture, out int rounds) ? rounds : 1;

    [Fact]
    public void NodeCrashes_StandbyAnswersBeforeTheToken_AndTheStartChangesNothing()
    {
        using var c = LabCluster.Running();
        for (int round = 0; round < 2 * Rounds; round++)
        {
            bool early = round % 2 == 0;
            string active = c.Holder(), other = c.Other(active);
            Allow(c, early);
            c.WaitFor(() => Waits(c, other) == early, early ? "a balancer waits" : "none waits");
            if (early)
            {
                // Its servers are known, and it is heard.
                Thread.Sleep(2000);
            }

            string waiting = early ? Waiting(c, other) : "";
            _ = c.Client!.EndInterval("before");
            c.World.Crash(active);
            Assert.True(c.Client.WaitUp(PatienceMs), "no answer after the crash\n" + c.Logs());
            c.WaitFor(() => c.World.InNode(other, ["cat", "/run/haproxy.pid"]).Status == 0, "the balancer is started");
            c.WaitIdle();
            Thread.Sleep(1000);
            var seen = c.Client.EndInterval("crash");
            TestContext.Current.TestOutputHelper?.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"early {early}: outage {seen.OutageMs:0} ms, {seen.Failed} of {seen.Requests} requests failed"));
            Assert.Equal(other, c.Holder());
            if (early)
            {
                Assert.True(seen.OutageMs <= LabCluster.LongestTakeoverMs,
                    $"an outage of {seen.OutageMs} ms, more than {LabCluster.LongestTakeoverMs}\n{c.Logs()}");

                // The process that answered first is the resource's.
                Assert.Equal(waiting, c.BalancerPid(other));
            }

            c.World.Boot(active);
            c.World.StartDaemon(active);
            c.AwaitAllOnline("the crashed node is online again");
            c.WaitIdle();
            Assert.Equal(other, c.Holder());
        }
    }

    [Fact]
    public void HolderIsCutOffForASecond_StandbyAnswers_GivesBack_AndNoConnectionEnds()
    {
        // After 1.4 s TCP repeats so late that the client takes a stream for dead.
        const int Streams = 5, CutMs = 1000;
        using var c = LabCluster.Running(streams: Streams);
        string active = c.Holder(), other = c.Other(active);
        Allow(c, true);
        string balancer = c.BalancerPid(active);
        c.WaitFor(() => Waits(c, other), "a balancer waits");

        // Its servers are known, and it is heard.
        Thread.Sleep(2000);
        _ = c.Client!.EndInterval("before");
        int logged = c.Log(other).Length;
        c.World.BlockFor(active, CutMs);
        Assert.True(c.Client.WaitUp(PatienceMs), "no answer after the cut\n" + c.Logs());
        c.WaitFor(() => c.Log(other)[logged..].Contains("is answered here for now", StringComparison.Ordinal),
            "the standby has answered");

        // It gives way to the holder's beat or to its announcement, whichever it hears first.
        c.WaitFor(() => c.World.OwnerNodes().SequenceEqual([active]), "the address is given back");
        Thread.Sleep(4000);
        c.WaitIdle();
        var seen = c.Client.EndInterval("cut");
        TestContext.Current.TestOutputHelper?.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"outage {seen.OutageMs:0} ms, {seen.Failed} of {seen.Requests} requests failed, {seen.LongEnded} ended"));
        Assert.Equal((active, balancer), (c.Holder(), c.BalancerPid(active)));
        Assert.True(seen.LongEnded == 0, $"{seen.LongEnded} streams ended\n{c.Logs()}");
        Assert.DoesNotContain("fail-count-", c.World.Buoy(other, null, "cibadmin", "-Q", "-o", "status").Output,
            StringComparison.Ordinal);
    }

    private static void Allow(LabCluster c, bool early)
    {
        c.World.Buoy(c.World.Nodes.First(c.World.IsUp), null, "crm", "resource", "param", "virtual-ip-resource", "set",
            "early_takeover", early ? "true" : "false").Require("early_takeover");
        c.WaitIdle();
        Assert.True(c.Client!.WaitUp(PatienceMs), c.Logs());
    }

    private static string Waiting(LabCluster c, string node) =>
        c.World.InNode(node, ["sh", "-c", "head -1 /run/buoy/balancer-haproxy-resource.workers"]).Output.Trim();

    internal static bool Waits(LabCluster c, string node) => Waiting(c, node).Length > 0;
}
