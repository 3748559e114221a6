using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// Faults on a live cluster of three nodes with fencing. What it runs is a process that holds a lock which all nodes
/// see: the kernel refuses a second one, and the agent writes that down. After each fault Pacemaker's crm_simulate has
/// nothing left to do either.
/// </summary>
[Long(Tier.RealTime)]
public sealed class FaultTests
{
    private const string Children = "77777";

    /// <summary>
    /// A script of the class lsb. A file hold-ACTION stops it at the next such action, wherever that is, until the test
    /// takes away what it becomes (at-ACTION.NODE); FAULT.NODE makes one action there do wrong.
    /// </summary>
    private const string Agent = """
        #!/bin/sh
        S=$(cat /etc/shared); pid=/run/only.pid; me=$(hostname)
        note() { echo "$me $*" >> "$S/journal"; }
        runs() { [ -e $pid ] && p=$(cat $pid) && [ -d /proc/$p ] && ! grep -q '^State:.Z' /proc/$p/status; }
        fault() { mv "$S/$1.$me" "$S/was-$1" 2>/dev/null; }
        if mv "$S/hold-$1" "$S/at-$1.$me" 2>/dev/null; then
          while [ -e "$S/at-$1.$me" ]; do sleep 0.05; done
        fi
        if fault "$1-hangs"; then sleep CHILDREN & sleep CHILDREN; fi
        if fault "$1-lies"; then exit 0; fi
        case "$1" in
        start)
          runs && exit 0
          exec 9>>"$S/lock"
          flock -n 9 || { note twice; exit 1; }
          setsid sleep 100000 </dev/null >/dev/null 2>&1 &
          echo $! > $pid
          exec 9>&-
          note starts
          if fault leaves-children; then sleep CHILDREN & fi ;;
        stop)
          if runs; then kill -9 $p; while runs; do sleep 0.02; done; note stops; fi
          rm -f $pid ;;
        status) runs || exit 3 ;;
        runs) runs && echo yes ;;
        esac
        exit 0

        """;

    [Fact]
    public void Agent_HangsLiesOrLeavesChildren_OneRunsInTheEnd()
    {
        using var c = Running();
        string at = Runner(c);
        Fault(c, "status-hangs", at);
        c.WaitFor(() => File.Exists(Shared(c, "was-status-hangs")), "a monitor hangs");
        c.WaitFor(() => Journal(c).Contains($"{at} stops"), "what does not answer is stopped");
        Settle(c, "a monitor that hung");

        at = Runner(c);
        Fault(c, "start-lies", at);
        Kill(c, at);
        c.WaitFor(() => File.Exists(Shared(c, "was-start-lies")), "it is started again, as the agent says");
        Settle(c, "a start that did nothing");

        at = Runner(c);
        string other = c.World.Nodes.First(n => n != at);
        Fault(c, "status-lies", other);
        c.World.Buoy(at, null, "crm_resource", "--refresh", "-r", "only", "-N", other).Require("refresh");
        c.WaitFor(() => File.Exists(Shared(c, "was-status-lies")), "a probe finds it on a second node");
        Settle(c, "a probe that lied");

        at = Runner(c);
        foreach (string node in c.World.Nodes)
        {
            Fault(c, "leaves-children", node);
        }

        Fault(c, "start-hangs", at);
        Kill(c, at);
        c.WaitFor(() => File.Exists(Shared(c, "was-start-hangs")), "a start hangs");
        c.WaitFor(() => File.Exists(Shared(c, "was-leaves-children")), "a start leaves a child with its output open");
        Settle(c, "a start that hung, and one that left a child");
        Assert.NotEqual(at, Runner(c));
        Assert.Equal("", Sleeping(c, at));
    }

    [Fact]
    public void Daemon_KilledAtEachStepOfAMove_OneRunsInTheEnd()
    {
        using var c = Running();
        foreach ((string step, bool dc) in
            ((string, bool)[])[("stop", false), ("start", false), ("status", false), ("start", true)])
        {
            string from = Runner(c), to = c.World.Nodes.First(n => n != from);
            File.WriteAllText(Shared(c, $"hold-{step}"), "");
            c.World.Buoy(from, null, "crm_resource", "--move", "-r", "only", "-N", to).Require("move");
            string[] held = [];
            c.WaitFor(() => (held = Directory.GetFiles(Shared(c, ""), $"at-{step}.*")).Length > 0,
                $"{step} is under way");
            string victim = dc ? Controller(c, from) : Path.GetExtension(held[0])[1..];
            c.World.Signal(victim, "KILL", c.World.InNode(victim, ["cat", "/run/buoy/cluster.pid"]).Output.Trim())
                .Require("kill");
            StartAgain(c, victim);
            File.Delete(held[0]);
            Settle(c, $"{victim}'s daemon killed at {step}");
            c.World.Buoy(from, null, "crm_resource", "--clear", "-r", "only").Require("clear");
            c.WaitIdle();
        }
    }

    [Fact]
    public void Node_Crashes_AlsoTheDcs_IsFencedByTheSecondLevel_WhileAlertsHang()
    {
        using var c = Running("""
            alert hang /etc/hang
            fencing_topology ipmi switch

            """);
        foreach (string node in (string[])[Controller(c, c.First), Runner(c)])
        {
            int before = c.Power.Done.Count;
            c.World.Crash(node);
            c.WaitFor(() => c.Power.Done.Count > before, "it is fenced");
            Settle(c, $"{node} crashed");
            Assert.Equal($"reboot {node}", c.Power.Done[before]);
        }
    }

    /// <summary>Three nodes, two devices (the first does not work), one resource.</summary>
    private static LabCluster Running(string more = "")
    {
        var c = LabCluster.Bare(ExampleFiles.Load() with { CorosyncConf = ConformanceWorld.Conf() }, nodes: 3);
        try
        {
            string script = Shared(c, "only");
            File.WriteAllText(script, Agent.Replace("CHILDREN", Children, StringComparison.Ordinal));
            File.WriteAllText(Shared(c, "journal"), "");
            foreach (string node in c.World.Nodes)
            {
                c.World.InNode(node, ["sh", "-c", """
                    mkdir -p /etc/init.d; cp "$1/only" /etc/init.d/only; echo "$1" > /etc/shared
                    printf '#!/bin/sh\nsleep 1000\n' > /etc/hang; chmod 755 /etc/init.d/only /etc/hang
                    """, "sh", Shared(c, "")]).Require("the agent");
            }

            c.StartDaemons();
            c.AwaitAllOnline();
            foreach (var (device, broken) in ((string, string)[])[("ipmi", "1"), ("switch", "0")])
            {
                c.World.Buoy(c.First, null, "cibadmin", "-C", "-o", "resources", "-X", $"""
                    <primitive id="{device}" class="stonith" type="fence_lab"><instance_attributes id="{device}-i">
                    <nvpair id="{device}-h" name="pcmk_host_list" value="{string.Join(' ', c.World.Nodes)}"/>
                    <nvpair id="{device}-b" name="broken" value="{broken}"/></instance_attributes></primitive>
                    """).Require("a fence device");
            }

            c.Configure($"""
                property stonith-enabled=true no-quorum-policy=stop stonith-timeout=20
                primitive only lsb:only op monitor interval=1s timeout=3s op start timeout=3s op stop timeout=10s
                {more}
                """);
            Settle(c, "the start");
            return c;
        }
        catch
        {
            c.Dispose();
            throw;
        }
    }

    /// <summary>A file that the test and all nodes see under the same path.</summary>
    private static string Shared(LabCluster c, string name) =>
        Path.Combine(c.World.Scratch, name);

    private static string[] Journal(LabCluster c) => File.ReadAllLines(Shared(c, "journal"));

    private static void Fault(LabCluster c, string fault, string node) =>
        File.WriteAllText(Shared(c, $"{fault}.{node}"), "");

    /// <summary>Nodes that run it, as their kernels say.</summary>
    private static string[] Runners(LabCluster c) => [.. c.World.Nodes.Where(n => c.World.IsUp(n)
        && c.World.InNode(n, ["/etc/init.d/only", "runs"]).Output.Contains("yes", StringComparison.Ordinal))];

    private static string Runner(LabCluster c) => Assert.Single(Runners(c));

    /// <summary>Kills the resource, not its agent.</summary>
    private static void Kill(LabCluster c, string node) =>
        c.World.InNode(node, ["sh", "-c", "kill -9 $(cat /run/only.pid)"]).Require("kill");

    private static string Controller(LabCluster c, string asked) =>
        c.World.Buoy(asked, null, "crmadmin", "-D").Require("crmadmin").Output.Trim().Split(' ')[^1];

    /// <summary>Children that an agent left behind.</summary>
    private static string Sleeping(LabCluster c, string node) => c.World.InNode(node, ["sh", "-c",
        $"grep -l '[{Children[0]}]{Children[1..]}' /proc/[0-9]*/cmdline 2>/dev/null"]).Output.Trim();

    /// <summary>As systemd does; the others may have been faster and taken its power.</summary>
    private static void StartAgain(LabCluster c, string node)
    {
        int before = c.Power.Done.Count;
        try
        {
            c.World.StartDaemon(node);
        }
        catch (LabException e)
        {
            c.WaitFor(() => c.Power.Done.Count > before, $"{node} was fenced: {e.Message}");
        }
    }

    /// <summary>All are here, nothing is left to do, for Pacemaker neither, and nothing ever ran twice.</summary>
    private static void Settle(LabCluster c, string when)
    {
        c.WaitFor(() => c.World.Nodes.All(n => c.World.IsUp(n) && c.Online(n).Length == 3),
            $"all are online after {when}");
        c.WaitFor(() => Runners(c).Length == 1, $"it runs after {when}");
        c.WaitIdle();
        Assert.True(!Journal(c).Any(l => l.EndsWith("twice", StringComparison.Ordinal)),
            $"after {when}:\n{string.Join('\n', Journal(c))}\n{c.Logs()}");
        if (File.Exists("/usr/sbin/crm_simulate"))
        {
            OriginalTests.NothingToDo("/usr/sbin/crm_simulate", c, $"after {when}");
        }
    }
}
