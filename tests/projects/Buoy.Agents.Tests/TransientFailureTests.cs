namespace Buoy.Agents.Tests;

/// <summary>A start that failed for a reason of the moment may be tried again when the reason is gone.</summary>
public sealed class TransientFailureTests
{
    [Theory]
    [InlineData("link set v1 down", "ip=10.9.0.20", "has no carrier", "link set v1 up")]
    [InlineData("link set v0 name away", "ip=10.9.0.20 nic=v0 cidr_netmask=24", "no such interface", "link set away "
        + "name v0")]
    [InlineData("link del v0", "ip=10.9.0.20 nic=v0 cidr_netmask=24", "no such interface",
        "link add v0 type veth peer name v1|link set v1 up|link set v0 up")]
    [InlineData("addr del 10.9.0.2/24 dev v0", "ip=10.9.0.20", "no route but the default one", "addr add 10.9.0.2/24 "
        + "dev v0")]
    public void Start_FailsForAReasonOfThisNode_SaysWhenItIsGone(
        string fault, string parameters, string reason, string mended) =>
        NetNamespace.Run(() =>
        {
            using var bench = new Bench();
            var gone = new List<string>();
            bench.Executor.ReasonGone += (resource, _) => gone.Add(resource);
            (string, string)[] attributes =
                [.. parameters.Split(' ').Select(static w => (w.Split('=')[0], w.Split('=')[1]))];
            NetNamespace.Ip(fault);

            // 1 keeps the resource from this node only; 6 ("not configured") would keep it from every node.
            var failed = bench.Run(Bench.Request(AgentCatalog.IpAddress, "start", attributes: attributes));
            Assert.Equal(1, failed.Rc);
            Assert.Contains(reason, failed.ExitReason);
            Assert.Empty(gone);

            foreach (string words in mended.Split('|'))
            {
                NetNamespace.Ip(words);
            }

            bench.Loop.Until(() => gone.Count > 0);
            Assert.Equal(["r"], gone);
            Assert.Equal(0, bench.Run(Bench.Request(AgentCatalog.IpAddress, "start", attributes: attributes)).Rc);
        });

    [Fact]
    public void Monitor_CarrierFlaps_IsNoFailure() => NetNamespace.Run(() =>
    {
        using var bench = new Bench(flapMs: 600_000);
        var news = new List<int>();
        (string, string)[] attributes = [("ip", "10.9.0.20")];
        Assert.Equal(0, bench.Run(Bench.Request(AgentCatalog.IpAddress, "start", attributes: attributes)).Rc);
        bench.Executor.Execute(Bench.Request(
            AgentCatalog.IpAddress, "monitor", intervalMs: 3_600_000, attributes: attributes), r => news.Add(r.Rc));
        bench.Loop.Until(() => news.Count == 1);
        NetNamespace.Ip("link set v1 down");
        Assert.Equal(0, bench.Run(Bench.Request(AgentCatalog.IpAddress, "monitor", attributes: attributes)).Rc);
        NetNamespace.Ip("link set v1 up");
        Assert.Equal(0, bench.Run(Bench.Request(AgentCatalog.IpAddress, "monitor", attributes: attributes)).Rc);
        Assert.Equal([0], news);
    });

    [Fact]
    public void Monitor_CarrierLostOnTheLastNode_FailsOnlyWhenAnotherNodeIsThere() => NetNamespace.Run(() =>
    {
        using var bench = new Bench(flapMs: 0);
        var node = new Buoy.Network.Floating.AddressNode();
        using var agent = new IpAddressAgent(bench.Loop, bench.Options with { Addresses = node }, (_, _) => { });
        node.SetNodes([1], []);
        Assert.Equal(0, Run("start"));
        NetNamespace.Ip("link set v1 down");
        Assert.Equal(0, Run("monitor"));
        node.SetNodes([1, 2], []);
        Assert.Equal(1, Run("monitor"));

        int Run(string task)
        {
            int? rc = null;
            agent.Start(
                Bench.Request(AgentCatalog.IpAddress, task, attributes: [("ip", "10.9.0.20"), ("guard", "off")]),
                o => rc = o.Rc);
            bench.Loop.Until(() => rc is not null);
            return rc!.Value;
        }
    });

    [Fact]
    public void Note_OfAReasonThatNobodyKnows_WaitsATenthOfALongOutage()
    {
        long now = 0;
        var tries = new List<long>();
        using var failures = new TransientFailures(() => now, static (_, _) => { }, (_, _) => tries.Add(now / 1000));
        while (now < 1_000_000)
        {
            failures.Note("r", TransientFailure.Unknown);
            for (int before = tries.Count; tries.Count == before; failures.Check())
            {
                now += 1000;
            }
        }

        Assert.Equal([1, 2, 4, 8, 16, 24], tries.Take(6));
        Assert.Equal([80, 88, 97, 107], tries.Where(static t => t is >= 80 and < 110));
        Assert.Equal(60, tries[^1] - tries[^2]);
    }

    [Fact]
    public void Note_OfAFailureThatComesBackAtOnce_WaitsLongerEachTime()
    {
        long now = 0;
        var looks = new Queue<(long At, Action Look)>();
        var said = new List<long>();
        using var failures = new TransientFailures(
            () => now, (ms, look) => looks.Enqueue((now + ms, look)), (_, _) => said.Add(now));
        for (int i = 1; i <= 3; i++)
        {
            failures.Note("r", TransientFailure.Until(static () => true));
            failures.Check();
            while (said.Count < i)
            {
                Assert.InRange(now, 0, 20_000);
                var next = looks.Dequeue();
                now = next.At;
                next.Look();
            }
        }

        Assert.True(said[2] - said[1] > said[1] - said[0], string.Join(' ', said));
    }
}
