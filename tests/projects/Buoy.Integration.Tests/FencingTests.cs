using Buoy.Features.Demo.Lab;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>Fencing for real: a fence agent takes the power of a node in the lab before what it ran starts
/// elsewhere.</summary>
[Long(Tier.RealTime)]
public sealed class FencingTests
{
    private static readonly bool Installed = File.Exists("/usr/lib/ocf/resource.d/pacemaker/Dummy");

    /// <summary>A fence device as XML: the agent lies where only the daemon looks for it.</summary>
    private static string Device(string id, params (string Name, string Value)[] parameters) => $"""
        <primitive id="{id}" class="stonith" type="fence_lab"><instance_attributes id="{id}-i">{string.Concat(parameters
            .Append(("pcmk_host_list", "hapx-node01 hapx-node02"))
            .Select(p => $"<nvpair id=\"{id}-{p.Item1}\" name=\"{p.Item1}\" value=\"{p.Item2}\"/>"))}
        </instance_attributes></primitive>
        """;

    /// <summary>An address and a Dummy together, fence devices, and fencing on.</summary>
    private static LabCluster Running(string crm, params string[] devices)
    {
        Assert.SkipUnless(Installed, "ocf:pacemaker:Dummy is not installed");
        var net = LabNetwork.Seed;
        var c = LabCluster.Bare();
        try
        {
            c.StartDaemons();
            c.AwaitAllOnline();
            foreach (string device in devices)
            {
                c.World.Buoy(c.First, null, "cibadmin", "-C", "-o", "resources", "-X",
                    device).Require("a fence device");
            }

            // A node that boots and is alone for longer than dc-deadtime fences the one that lived.
            c.Configure($"""
                property stonith-enabled=true no-quorum-policy=ignore stonith-timeout=20 dc-deadtime=20s
                primitive vip ocf:heartbeat:IPaddr2 params ip={net.Vip} cidr_netmask={net.Bits} nic={net.Nic} op monitor interval=5s
                primitive thing ocf:pacemaker:Dummy op monitor interval=5s
                group served vip thing
                {crm}

                """);
            c.WaitFor(() => Runner(c).Length == 1, "it runs");
            c.WaitIdle();
            return c;
        }
        catch
        {
            c.Dispose();
            throw;
        }
    }

    /// <summary>Nodes with power that run the resource: what its state file says, not what the cluster
    /// believes.</summary>
    private static string[] Runner(LabCluster c) => [.. c.World.Nodes.Where(n => c.World.IsUp(n)
        && c.World.InNode(n, ["sh", "-c",
            "ls /run/Dummy-thing.state /run/resource-agents/Dummy-thing.state 2>/dev/null"]).Output.Length > 0)];

    [Fact]
    public void CutOffNode_IsFenced_AndItsResourceNeverRunsTwice()
    {
        using var c = Running("", Device("switch", ("pcmk_delay_base", "hapx-node01:10s;hapx-node02:0s")));
        // Both want the other's power; the delay lets the first node live.
        c.World.Split(true);
        c.WaitFor(
            () =>
            {
                if (Runner(c).Length > 1 || c.World.OwnerNodes().Count > 1)
                {
                    Assert.Fail("it runs twice\n" + c.Logs());
                }

                return c.Power.Done.Count > 0;
            }, "one of them is fenced");
        c.World.Split(false);
        c.AwaitAllOnline("it is back");

        // The node may be back before the fence agent has ended.
        string success = $"reboot of {c.Second} successful: delegate={c.First}, client=pacemaker-controld";
        c.WaitFor(() => History().Contains(success, StringComparison.Ordinal), () => $"it is on record: {History()}");
        c.WaitIdle();
        Assert.Single(Runner(c));
        Assert.Equal(Runner(c), c.World.OwnerNodes());
        Assert.Equal(["reboot hapx-node02"], c.Power.Done);

        string History() => c.World.Buoy(c.First, null, "stonith_admin", "-H", "*").Output;
    }

    [Fact]
    public void FirstLevelFails_SecondFences()
    {
        // Off: a node that reboots may be back before anything has started elsewhere, and gets it again.
        using var c = Running("property stonith-action=off\nfencing_topology ipmi switch",
            Device("ipmi", ("broken", "1")), Device("switch"));
        string from = Runner(c)[0], other = c.Other(from);
        c.World.Crash(from);
        c.WaitFor(() => c.Power.Done.Count > 0, "the second level fences");
        c.WaitFor(() => Runner(c).SequenceEqual([other]), "it runs on the other node");
        Assert.Equal([$"off {from}"], c.Power.Done);
        Assert.Contains("the switch does not answer", c.World.InNode(other, ["cat",
            "/var/log/corosync/corosync.log"]).Output);
    }

    [Fact]
    public void AgentThatHangs_AlsoWhenItShallStop_CostsItsNode_AndAHangingAlertHoldsUpNothing()
    {
        using var c = Running("property stonith-action=off", Device("switch"));
        string from = Runner(c)[0], other = c.Other(from);
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["sh", "-c",
                "printf '#!/bin/sh\nsleep 1000\n' > /etc/hang; chmod 755 /etc/hang"]).Require("alert");
        }

        c.World.Buoy(c.First, null, "cibadmin", "-C", "-o", "configuration", "-X",
            """<alerts><alert id="hang" path="/etc/hang"/></alerts>""").Require("cibadmin");
        // A parameter that the agent takes without a restart, on one node only: from now on it sleeps.
        c.World.Buoy(c.First, null, "cibadmin", "-M", "-c", "-o", "resources", "-X", $"""
            <primitive id="thing"><instance_attributes id="slow" score="9"><rule id="slow-r" score="INFINITY">
            <expression id="slow-e" attribute="#uname" operation="eq" value="{from}"/></rule>
            <nvpair id="slow-s" name="op_sleep" value="60"/></instance_attributes>
            <operations><op id="thing-stop" name="stop" interval="0" timeout="2s"/>
            <op id="thing-reload" name="reload-agent" interval="0" timeout="2s"/></operations></primitive>
            """).Require("cibadmin");
        c.WaitFor(() => c.Power.Done.Count > 0, "the node is fenced");
        c.WaitFor(() => Runner(c).SequenceEqual([other]), "it runs on the other node");
        Assert.Equal([$"off {from}"], c.Power.Done);
        c.World.Buoy(other, null, "cibadmin", "--delete", "--xpath",
            "//instance_attributes[@id='slow']").Require("mended");

        // It may move back, and a stop that is merely slow must not cost the other node.
        c.World.Buoy(other, null, "cibadmin", "--delete", "--xpath", "//op[@id='thing-stop']").Require("time to stop");
        c.World.Boot(from);
        c.World.StartDaemon(from);
        c.AwaitAllOnline("it is back");
        c.WaitIdle();
        if (File.Exists("/usr/sbin/crm_simulate"))
        {
            OriginalTests.NothingToDo("/usr/sbin/crm_simulate", c, "after a fencing");
        }
    }
}
