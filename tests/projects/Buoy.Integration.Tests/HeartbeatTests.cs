using System.Globalization;
using Buoy.Features.Demo.Lab;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// The heartbeat role among real processes, at a token of 300 ms. That it stops vouching for a daemon that hangs, and
/// takes leave of one that is killed, is seen in <see cref="GuardTests"/>.
/// </summary>
[Long(Tier.Soak)]
[Collection(Alone.Name)]
public sealed class HeartbeatTests
{
    private const int Token = 300;

    /// <summary>
    /// Who stops a daemon goes before all others, or it would stand still for as long as the machine is busy.
    /// </summary>
    private const string Stop = """
        p=$(cat /run/buoy/cluster.pid); first=; chrt -f 50 true 2>/dev/null && first="chrt -f 50"
        exec $first sh -c 'kill -STOP "$1"; sleep 0.45; kill -CONT "$1"; sleep 0.4' sh "$p"
        """;

    /// <summary>
    /// Large messages fill the daemons' heaps, so that they collect all the time; and every second one of them stands
    /// still for longer than token, as in a collection of a large heap or without a processor.
    /// </summary>
    [Fact]
    public void Token300_HeapUnderPressureAndDaemonsThatStandStill_NoViewChanges()
    {
        const int Stops = 4;
        using var c = LabCluster.Bare(LabCluster.WithToken(Token));
        c.StartDaemons();
        c.AwaitAllOnline("one view");
        c.WaitFor(
            () => c.Logs().Split("sends heartbeats for this daemon").Length == 3, "both have a heartbeat process");
        string ring = Ring(c);
        var loads = c.World.Nodes.Select(n => LabProcess.Start(
            [.. c.World.NodePrefix(n), LabTools.Self, "ringload", "ring", "2", "64000", "4",
                "/run/buoy/cluster.pid"],
            redirectInput: true)).ToList();
        for (int i = 0; i < Stops; i++)
        {
            string node = c.World.Nodes[i % 2];
            c.World.InNode(node, ["sh", "-c", Stop]).Require("a daemon that stands still");
        }

        foreach (var load in loads)
        {
            string[] told = (load.StandardOutput.ReadLine() ?? "").Split(' ');
            Assert.True(told is ["load", ..]
                && double.Parse(told[2], CultureInfo.InvariantCulture) > 0, string.Join(' ', told));
            load.WaitForExit();
            load.Dispose();
        }

        Assert.Equal(ring, Ring(c));
    }

    private static string Ring(LabCluster c) =>
        c.World.Buoy(c.First, null, "corosync-quorumtool", "-s").Require("quorumtool")
        .Output.Split('\n').Single(l => l.StartsWith("Ring ID:", StringComparison.Ordinal));
}
