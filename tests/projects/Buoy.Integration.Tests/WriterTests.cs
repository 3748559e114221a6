using System.Collections.Concurrent;
using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>Writers on three nodes at once while daemons are killed: nothing that was acknowledged is lost.</summary>
[Long(Tier.RealTime)]
[Collection(Alone.Name)]
public sealed class WriterTests
{
    private const int Writers = 200, Kills = 3;

    [Fact]
    public void ConcurrentWriters_DaemonsKilled_EveryAcknowledgedChangeIsOnAllNodes()
    {
        using var c = LabCluster.Bare(ExampleFiles.Load(), nodes: 3);
        c.StartDaemons();
        c.AwaitAllOnline();
        var acknowledged = new ConcurrentBag<int>();
        var wrong = new ConcurrentBag<string>();
        string[] sockets = [.. c.World.Nodes.Select(n => $"/proc/{c.World.NodePid(n)}/root/run/buoy/cluster.sock")];
        using var begin = new ManualResetEventSlim();
        var writers = Enumerable.Range(0, Writers).Select(w => new Thread(() =>
        {
            begin.Wait();

            // Some come just when their node's daemon is back, and has not met the others yet.
            Thread.Sleep(w % 2 * w * 5);
            Write(w, sockets, acknowledged, wrong);
        }) { IsBackground = true }).ToList();
        writers.ForEach(w => w.Start());
        begin.Set();
        for (int i = 0; i < Kills; i++)
        {
            string node = c.World.Nodes[i % 3];
            // Some more changes come between the deaths.
            int before = acknowledged.Count;
            c.WaitFor(() => acknowledged.Count > before || acknowledged.Count == Writers, "writers are answered");
            c.World.Signal(node, "9", c.World.InNode(node, ["cat",
                "/run/buoy/cluster.pid"]).Output.Trim()).Require("kill");
            c.World.StartDaemon(node);
            c.AwaitAllOnline($"{node}'s daemon is back");
        }

        writers.ForEach(w => w.Join());
        Assert.Empty(wrong);
        c.WaitIdle();
        var there = XElement.Parse(c.AwaitSameCib()).Descendants("cluster_property_set")
            .Select(s => (string?)s.Attribute("id")).ToHashSet();
        Assert.Equal(Writers, acknowledged.Distinct().Count());
        int[] lost = [.. acknowledged.Where(w => !there.Contains($"w{w}"))];
        if (lost.Length > 0)
        {
            Assert.Fail($"lost: writers {string.Join(' ', lost)}\n{string.Join('\n', c.World.Nodes.Select(c.Log))}");
        }
    }

    /// <summary>Operators, playbooks and the cluster itself change different things at once, from its first moment on.
    /// </summary>
    [Fact]
    public void CrmOnAllNodesAtOnce_DifferentObjects_NoneIsRefused()
    {
        const int Each = 8;
        using var c = LabCluster.Bare(ExampleFiles.Load(), nodes: 3);
        c.World.StartDaemon(c.First);
        c.WaitFor(() => c.World.Buoy(c.First, null, "cibadmin", "-Q").Status == 0, "the first daemon answers");
        // The session is open while the daemon writes its own options and the others join.
        using var session = LabProcess.Start([.. c.World.NodePrefix(c.First), c.Program, "crm", "configure"], true);
        session.StandardInput.Write("get_property stonith-enabled\n");
        session.StandardInput.Flush();
        Assert.Equal("true", session.StandardOutput.ReadLine());
        c.WaitFor(() => c.Online(c.First).Length == 1, "the first node is established");
        c.World.StartDaemon(c.Second);
        c.World.StartDaemon(c.World.Nodes[2]);
        c.AwaitAllOnline();
        session.StandardInput.Write("property stonith-enabled=no\nprimitive vip Dummy\ncommit\n");
        session.StandardInput.Close();
        Assert.Equal("", session.StandardOutput.ReadToEnd() + session.StandardError.ReadToEnd());
        session.WaitForExit();
        Assert.Equal(0, session.ExitCode);
        var wrong = new ConcurrentBag<string>();
        Parallel.For(0, Each * 3, new ParallelOptions { MaxDegreeOfParallelism = Each * 3 }, i =>
        {
            string node = c.World.Nodes[i % 3];
            foreach (string line in
                (string[])[$"primitive r{i} Dummy", $"property x{i}=1", $"location l{i} r{i} 5: {node}"])
            {
                var r = c.World.Buoy(node, null, ["crm", "configure", .. line.Split(' ')]);
                if (r.Status != 0)
                {
                    wrong.Add($"{line}: {r.Output}{r.Errors}");
                }
            }
        });
        Assert.Empty(wrong);

        // A change is acknowledged by the node that was asked; the first one may apply it a moment later.
        string[] all = [.. Enumerable.Range(0, Each * 3).SelectMany(
            i => (string[])[$"<primitive id=\"r{i}\"", $"name=\"x{i}\"", $"<rsc_location id=\"l{i}\""])];
        string[] missing = [];
        c.WaitFor(() =>
        {
            string cib = c.World.Buoy(c.First, null, "cibadmin", "-Q").Output;
            missing = [.. all.Where(s => !cib.Contains(s, StringComparison.Ordinal))];
            return missing.Length == 0;
        }, () => "the first node has " + string.Join(", ", missing));
    }

    /// <summary>Writes until it is acknowledged; who loses its daemon asks the next node.</summary>
    private static void Write(int writer, string[] sockets, ConcurrentBag<int> acknowledged,
        ConcurrentBag<string> wrong)
    {
        string xml = $"""
            <cluster_property_set id="w{writer}"><nvpair id="w{writer}-x" name="x{writer}" value="1"/></cluster_property_set>
            """;
        string body = JsonSerializer.Serialize(
            [new CibOperation(CibOperationKind.Create, "crm_config", Xml: xml)], CibJson.Default.ListCibOperation);
        for (int at = writer; ; at++)
        {
            using var client = ControlClient.TryConnect(sockets[at % sockets.Length]);
            var answer = client?.Call(ControlCommand.CibApply, body, ("client", $"writer{writer}"));
            if (answer?.Status is ControlStatus.Ok or ControlStatus.Exists)
            {
                acknowledged.Add(writer);
                return;
            }

            if (answer is not null && answer.Status != ControlStatus.NotConnected)
            {
                wrong.Add($"writer {writer}: {answer.Status} {answer.Error}");
                return;
            }

            Thread.Sleep(50);
        }
    }
}
