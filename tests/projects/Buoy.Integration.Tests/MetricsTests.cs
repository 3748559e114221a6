namespace Buoy.Integration.Tests;

/// <summary>What a monitoring system sees of a failover, by the exporter on a node that lives.</summary>
[Long(Tier.RealTime)]
public sealed class MetricsTests
{
    private const string Ask = """
        exec 3<>/dev/tcp/127.0.0.1/9664; printf 'GET %s HTTP/1.1\r\nHost: a\r\n\r\n' "$1" >&3; cat <&3
        """;

    [Fact]
    public void Exporter_WhileANodeIsLostAndTheDaemonStops_TellsIt()
    {
        using var c = LabCluster.Bare();
        c.StartDaemons();
        c.Configure("property stonith-enabled=false no-quorum-policy=ignore\n"
            + $"primitive vip IPaddr2 params ip={c.World.Network.Vip} cidr_netmask=24 op monitor interval=10s\n");
        c.WaitFor(() => c.World.OwnerNodes().Count == 1 && c.Online(c.First).Length == 2, "the address is up");
        c.WaitIdle();
        string lost = c.Holder(), asked = c.Other(lost);
        c.World.InNode(asked, ["sh", "-c", "setsid \"$1\" metrics --listen 127.0.0.1:9664 </dev/null >/dev/null 2>&1 &",
            "sh", c.Program]).Require("exporter");
        string Held(string node) =>
            $"buoy_address_held{{resource=\"vip\",address=\"{c.World.Network.Vip}\",node=\"{node}\"}}";
        c.WaitFor(() => Scrape().Contains(Held(lost) + " 1\n", StringComparison.Ordinal), () => Scrape());
        Assert.StartsWith("HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n", Scrape());
        Assert.StartsWith("HTTP/1.1 404 ", Scrape("/"));
        Assert.Contains($"buoy_node_can_take_over{{node=\"{asked}\"}} 1\n", Scrape());

        c.World.Crash(lost);
        c.WaitFor(() => Scrape() is var s && s.Contains(Held(asked) + " 1\n", StringComparison.Ordinal)
            && s.Contains($"buoy_node_online{{node=\"{lost}\"}} 0\n", StringComparison.Ordinal)
            && s.Contains("\nbuoy_last_failover_seconds ", StringComparison.Ordinal), () => Scrape());

        c.World.InNode(asked, ["sh", "-c", "kill $(cat /run/buoy/cluster.pid)"]).Require("stop");
        c.WaitFor(() => Scrape().Contains("\nbuoy_up 0\n", StringComparison.Ordinal), () => Scrape());
        Assert.Contains("buoy_up 0\n", c.World.Buoy(asked, null, "metrics").Require("metrics without a daemon").Output);

        string Scrape(string path = "/metrics") => c.World.InNode(asked, ["bash", "-c", Ask, "bash", path]).Output;
    }
}
