using System.Diagnostics;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// A world with the seed's cluster running in it, for one test. Skips where namespaces cannot be made or nothing is
/// built.
/// </summary>
internal sealed class LabCluster : IDisposable
{
    /// <summary>What <c>buoy check</c> gives as the longest outage when the example's active node dies.</summary>
    public const int LongestTakeoverMs = 380;

    private const int DefaultPatienceMs = 30_000;

    /// <summary>Time between two looks of a wait. A look starts processes: more would starve the cluster.</summary>
    private const int LookMs = 100;

    private LabCluster(LabWorld world, string program)
    {
        World = world;
        Program = program;
        Power = new LabPower(world);
    }

    public LabWorld World { get; }

    /// <summary>The switch that fence agents press.</summary>
    public LabPower Power { get; }

    public string Program { get; }

    public LabObserver? Client { get; private set; }

    public string First => World.Nodes[0];

    public string Second => World.Nodes[1];

    /// <summary>The seed's files with another token, ms, and Corosync's default number of retransmissions.</summary>
    public static LabFiles WithToken(int token)
    {
        var files = ExampleFiles.Load();
        return files with
        {
            CorosyncConf = files.CorosyncConf.Replace("token: 3000", $"token: {token}", StringComparison.Ordinal)
                .Replace("token_retransmits_before_loss_const: 10", "", StringComparison.Ordinal),
        };
    }

    /// <summary>The native program; skips where it is not built.</summary>
    public static string Binary()
    {
        string program = Environment.GetEnvironmentVariable("BUOY_PROGRAM")
            ?? Path.Combine(Buoy.Tests.SharedData.Repository, "out", "buoy");
        Assert.SkipUnless(File.Exists(program), "out/buoy is not built (./buoy build)");
        return program;
    }

    /// <summary>The world with its hosts; no daemon runs yet.</summary>
    public static LabCluster Bare(LabFiles? files = null, int nodes = 2)
    {
        string program = Binary();
        try
        {
            return new LabCluster(
                LabWorld.Create(program, files ?? ExampleFiles.Load(), nodes, shared: SharedData.Repository), program);
        }
        catch (LabException e) when (e.Message.StartsWith("cannot make namespaces", StringComparison.Ordinal))
        {
            Assert.Skip(e.Message);
            throw;
        }
    }

    /// <summary>
    /// Servers, daemons, client, the seed's configuration; returns when the service answers and the cluster is idle.
    /// </summary>
    /// <param name="files">Null: the seed's.</param>
    /// <param name="streams">Long-lived streams that the client holds.</param>
    /// <param name="drains">Connections are not protected, so a planned move leaves them on their node.</param>
    public static LabCluster Running(LabFiles? files = null, int streams = 0, bool drains = false)
    {
        files ??= ExampleFiles.Load();
        var cluster = Bare(files);
        cluster.World.IsSpliceOff |= drains;
        try
        {
            cluster.StartServers();
            cluster.StartDaemons();

            // A node serves alone when the other one is later than its start-up window.
            cluster.AwaitAllOnline();
            cluster.Configure(files.ClusterCrm);
            cluster.StartClient(streams);
            Assert.True(cluster.Client!.WaitUp(DefaultPatienceMs), "the service does not answer\n" + cluster.Logs());
            cluster.WaitIdle();
            cluster.Client.EndInterval("start");
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    public void StartServers()
    {
        for (int i = 1; i <= 3; i++)
        {
            World.StartServer(i);
        }
    }

    public void StartDaemons()
    {
        foreach (string node in World.Nodes)
        {
            World.StartDaemon(node);
        }
    }

    public void StartClient(int streams) => Client = new LabObserver(World, Program, streams);

    public void Configure(string crm)
    {
        WaitFor(() => Online(First).Length > 0, "the daemon answers");
        var r = World.Buoy(First, crm, "crm", "configure");
        Assert.True(r.Status == 0, $"crm configure: {r.Status}\n{r.Output}{r.Errors}\n{Logs()}");
    }

    /// <summary>
    /// Names between the brackets of crm_mon's "Online:" as a node sees it; empty where the daemon does not answer.
    /// </summary>
    public string[] Online(string node)
    {
        string text = World.Buoy(node, null, "crm_mon", "-1").Output;
        int at = text.IndexOf("Online: [ ", StringComparison.Ordinal);
        return at < 0 ? [] : text[(at + 10)..text.IndexOf(" ]", at, StringComparison.Ordinal)].Split(' ');
    }

    /// <summary>
    /// Waits until every node sees every node online. One node's view is not enough: it lists a node that has crashed
    /// until the token is lost, and the address has moved long before that.
    /// </summary>
    public void AwaitAllOnline(string what = "all nodes are online") =>
        WaitFor(() => World.Nodes.All(n => World.IsUp(n) && Online(n).Length == World.Nodes.Count), what);

    /// <summary>Waits until nothing is left to do.</summary>
    public void WaitIdle()
    {
        var r = World.Buoy(World.Nodes.First(World.IsUp), null, "crm_resource", "--wait");
        if (r.Status != 0)
        {
            Assert.Fail($"crm_resource --wait: {r.Status} {r.Output}{r.Errors}\n{Logs()}");
        }
    }

    /// <summary>The CIB that all nodes have. They are read at different moments, so a change may lie between.</summary>
    public string AwaitSameCib()
    {
        string[] cibs = [];
        WaitFor(() =>
        {
            cibs = [.. World.Nodes.Select(n => World.Buoy(n, null, "cibadmin", "-Q").Require("cibadmin -Q").Output)];
            return cibs.Distinct().Count() == 1;
        }, () => "all nodes have the same CIB\n" + string.Join('\n', cibs));
        return cibs[0];
    }

    public void WaitFor(Func<bool> condition, string what, int milliseconds = DefaultPatienceMs) =>
        WaitFor(condition, () => what, milliseconds);

    public void WaitFor(Func<bool> condition, Func<string> what, int milliseconds = DefaultPatienceMs)
    {
        var clock = Stopwatch.StartNew();
        while (!condition())
        {
            if (clock.ElapsedMilliseconds >= milliseconds)
            {
                Assert.Fail($"not within {milliseconds} ms: {what()}\n{Logs()}");
            }

            Thread.Sleep(LookMs);
        }
    }

    /// <summary>The one node that holds the floating address.</summary>
    public string Holder()
    {
        var holders = World.OwnerNodes();
        if (holders.Count != 1)
        {
            Assert.Fail($"the address is held by [{string.Join(' ', holders)}]\n{Logs()}");
        }

        return holders[0];
    }

    public string Other(string node) => node == First ? Second : First;

    public string BalancerPid(string node) =>
        World.InNode(node, ["cat", "/run/haproxy.pid"]).Require("pid file").Output.Trim();

    public string Status(string node) => World.Buoy(node, null, "crm", "status").Output;

    /// <summary>The whole log of a node's daemon.</summary>
    public string Log(string node) => World.InNode(node, ["cat", "/var/log/corosync/corosync.log"]).Output;

    /// <summary>Last lines of every running daemon, for messages.</summary>
    public string Logs() => string.Join('\n', World.Nodes.Where(World.IsUp).Select(n =>
        $"--- {n}\n"
        + World.InNode(n, ["sh", "-c", "tail -n 30 /var/log/corosync/corosync.log /var/log/buoy.out"]).Output))
        + (Client is null ? "" : $"\n--- the client: {Client.State}");

    /// <summary>Fails the test if a node that is still on has logged a bug.</summary>
    public void Dispose()
    {
        string[] search = ["grep", "-aihsP", "-f-", "/var/log/corosync/corosync.log", "/var/log/buoy.out"];
        using (World)
        using (Power)
        using (Client)
        {
            var lines = File.ReadLines(Path.Combine(SharedData.Repository, "tests/tools/bugs-in-logs.txt"));
            string pattern = string.Join('|', lines.Where(static line => line is not ['#', ..]));
            string bugs = string.Concat(World.Nodes.Select(node => World.InNode(node, search, pattern).Output));
            Assert.True(bugs.Length == 0, $"A node has logged a bug:\n{bugs}");
        }
    }
}
