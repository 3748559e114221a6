using Buoy.Agents;
using Buoy.Agents.Fencing;
using Buoy.Cluster.Controller;

namespace Buoy.Cluster.Tests;

/// <summary>
/// Nodes behind a power switch, on virtual time: a fence agent takes one down, and the ring sees it 50 ms later. A
/// cut-off node goes on running what it ran until its power is cut.
/// </summary>
internal sealed class FencedWorld
{
    public const string Device = """
        <primitive id="power" class="stonith" type="fence_x"><instance_attributes id="power-i">
          <nvpair id="power-i-c" name="pcmk_host_check" value="none"/></instance_attributes></primitive>
        """;

    public const string Thing = """
        <primitive id="vip" class="ocf" provider="heartbeat" type="Dummy">
          <operations><op name="monitor" interval="20s" timeout="20s" id="vip-monitor"/></operations></primitive>
        """;

    private const long SeenAfterMs = 50;
    private readonly Dictionary<uint, SimulatedNode> _all = [];

    public FencedWorld(string resources, int nodes = 3, string options = "", bool fencing = true,
        long watchdogMs = 0)
    {
        uint[] ids = [.. Enumerable.Range(1, nodes).Select(i => (uint)i)];
        Cluster = new SimulatedCluster
        {
            ExpectedVotes = nodes, WatchdogMs = watchdogMs, Scheduler = static () =>
                new ClusterScheduler(), Editor = CibEditing.Apply,
            Agent = Act, AgentMs = r => r.Task is "reboot" or "off" ? FenceMs : 5,
        };
        foreach (uint id in ids)
        {
            string disk = DangerTests.Disk(resources, ids).Replace("value=\"ignore\"", "value=\"stop\"")
                .Replace("</cluster_property_set>", options + "</cluster_property_set>");
            Cluster.Disk[id] = !fencing ? disk
                : disk.Replace("name=\"stonith-enabled\" value=\"false\"", "name=\"stonith-enabled\" value=\"true\"");
            Boot(id);
        }

        Cluster.View(ids);
        Rest();
    }

    public SimulatedCluster Cluster { get; }

    public long FenceMs { get; set; } = 100;

    /// <summary>Status of a device for a node; 0 takes it down.</summary>
    public Func<string, string, int?> Fence { get; set; } = static (_, _) => 0;

    /// <summary>Status of a device that lets a node in.</summary>
    public Func<string, int?> Unfence { get; set; } = static _ => 0;

    /// <summary>The agent says it was done, but the node runs on.</summary>
    public bool Lies { get; set; }

    /// <summary>Status of a resource's agent; null: as it is.</summary>
    public Func<SimulatedNode, AgentRequest, int?> Fault { get; set; } = static (_, _) => null;

    public List<string> Fenced { get; } = [];

    public void Boot(uint id) => _all[id] = Cluster.Boot(id);

    public void RestartDaemon(uint id) => _all[id] = Cluster.RestartDaemon(id);

    /// <summary>All nodes with power that run it, whether the cluster sees them or not.</summary>
    public List<string> Holders(string resource = "vip") =>
        [.. _all.Values.Where(n => HasPower(n) && n.Running.Contains(resource)).Select(n => n.Name)];

    public void OneAtMost() =>
        Assert.True(Holders().Count <= 1, $"twice: {string.Join(' ', Holders())}\n{string.Join('\n', Cluster.Log)}");

    public uint Holder()
    {
        var holders = Holders();
        Assert.True(holders.Count == 1, $"runs on [{string.Join(' ', holders)}]\n{string.Join('\n', Cluster.Log)}");
        return _all.Values.Single(n => n.Name == holders[0]).Id;
    }

    /// <summary>The majority agrees, and nothing is left to do.</summary>
    public void Rest(long limitMs = 5_000)
    {
        Cluster.Run(2 * SimulatedCluster.MessageMs);
        Cluster.RunUntil(() => Cluster.Nodes.Values.Where(n => !n.Left && Member(n)).All(n =>
            n.Controller.Idle), limitMs);
    }

    /// <summary>The network splits: each part forms its own view.</summary>
    public void Split(params uint[][] parts)
    {
        foreach (uint[] part in parts)
        {
            Cluster.View(part);
        }
    }

    public void PowerOff(string name)
    {
        var node = _all.Values.Single(n => n.Name == name);
        if (!HasPower(node))
        {
            return;
        }

        uint[] rest = [.. node.Members.Where(m => m != node.Id && Cluster.Nodes.ContainsKey(m))];
        bool seen = rest.Any(r => Cluster.Nodes[r].Members.Contains(node.Id));
        Cluster.Crash(node.Id);
        if (seen)
        {
            Cluster.At(SeenAfterMs, () =>
            {
                uint[] left = [.. rest.Where(Cluster.Nodes.ContainsKey)];
                if (left.Length > 0 && Cluster.Nodes[left[0]].Members.Contains(node.Id))
                {
                    Cluster.View(left);
                }
            });
        }
    }

    private bool Member(SimulatedNode n) => n.Members.Length * 2 > Cluster.ExpectedVotes || Cluster.ExpectedVotes == 2;

    private static bool HasPower(SimulatedNode n) => !n.Dead;

    private int? Act(SimulatedNode n, AgentRequest r)
    {
        if (r.Agent.Class != "stonith" || r.Task is not ("reboot" or "off"))
        {
            return r.Task == FenceTask.Query ? 0 : r.Task == "on" ? Unfence(n.Name) : Fault(n, r) ?? n.Run(r);
        }

        string target = r.Attributes[FenceTask.Target];
        string device = r.Attributes[FenceTask.Device];
        int? rc = Fence(device, target);
        Fenced.Add($"{target} by {device}{(rc == 0 ? "" : " failed")}");
        if (rc == 0 && !Lies)
        {
            PowerOff(target);
        }

        return rc;
    }
}
