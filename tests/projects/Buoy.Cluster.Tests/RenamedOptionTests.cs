using System.Xml.Linq;

namespace Buoy.Cluster.Tests;

/// <summary>Where both names of a cluster option are set, the controller follows the new one, as the scheduler does.
/// </summary>
public sealed class RenamedOptionTests
{
    private const string Fenced = FencedWorld.Device + FencedWorld.Thing;

    [Fact]
    public void MaxAttempts_ByTheNewName_EndTheTries()
    {
        var w = new FencedWorld(Fenced, options: Set("stonith-max-attempts", "99") + Set("fencing-max-attempts", "1"))
        {
            Fence = static (_, _) => 1,
        };
        CutOffHolder(w);
        w.Cluster.Run(60_000);
        Assert.InRange(w.Fenced.Count, 1, 2);
    }

    [Fact]
    public void Timeout_ByTheNewName_IsTheDevicesTime()
    {
        var w = new FencedWorld(Fenced, options: Set("stonith-timeout", "900s") + Set("fencing-timeout", "7s"));
        var given = new List<long>();
        w.Cluster.AgentMs = r =>
        {
            given.AddRange(r.Task == "reboot" ? [r.TimeoutMs] : []);
            return 5;
        };
        CutOffHolder(w);
        w.Cluster.Run(1_000);
        Assert.InRange(Assert.Single(given), 1, 7_000);
    }

    [Fact]
    public void WatchdogTimeout_ByTheNewName_IsWaitedFor()
    {
        var w = new FencedWorld(FencedWorld.Thing, watchdogMs: 5_000,
            options: Set("stonith-watchdog-timeout", "10s") + Set("fencing-watchdog-timeout", "30s"));
        w.PowerOff($"node{w.Holder()}");
        w.Cluster.Run(29_000);
        Assert.Empty(w.Holders());
        w.Cluster.Run(3_000);
        Assert.Single(w.Holders());
    }

    [Theory]
    [InlineData("stop", "panic", true)]
    [InlineData("panic", "stop", false)]
    public void Reaction_ByTheNewName_EndsAFencedNode(string old, string value, bool panics)
    {
        var w = new FencedWorld(Fenced, options: Set("fence-reaction", old) + Set("fencing-reaction", value))
        {
            Lies = true,
        };
        uint holder = CutOffHolder(w);
        w.Cluster.Run(1_000);
        w.Cluster.View(1, 2, 3);
        w.Cluster.Run(100);
        Assert.Equal(panics, w.Cluster.Nodes[holder].Fenced?.Panic);
    }

    /// <summary>Its history is all that tells the scheduler what the fencing has to end.</summary>
    [Fact]
    public void ShutdownLock_WithFencingByTheNewName_KeepsTheHistoryOfALostNode()
    {
        var w = new FencedWorld(Fenced, fencing: false,
            options: Set("shutdown-lock", "true") + Set("fencing-enabled", "true")) { Fence = static (_, _) => 1 };
        uint holder = CutOffHolder(w);
        w.Cluster.Run(1_000);
        var cib = w.Cluster.Nodes.Values.First(n => n.Id != holder).Controller.Cib;
        Assert.Contains(cib.Descendants("node_state").Where(n => (string?)n.Attribute("id") == $"{holder}")
            .Descendants("lrm_resource"), r => (string?)r.Attribute("id") == "vip");
    }

    private static uint CutOffHolder(FencedWorld w)
    {
        uint holder = w.Holder();
        w.Split([holder], [.. w.Cluster.Nodes.Keys.Where(n => n != holder)]);
        return holder;
    }

    private static string Set(string name, string value) => $"""<nvpair id="{name}" name="{name}" value="{value}"/>""";
}
