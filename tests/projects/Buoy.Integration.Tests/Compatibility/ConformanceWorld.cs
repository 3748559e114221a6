using System.Diagnostics;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// Three machines for the conformance suite. On the engine "corosync" each of them runs Debian's corosync, in
/// namespaces
/// and with a /dev/shm and /run of its own; on "ring" nothing but the engine under test. The corosync.conf is the same.
/// </summary>
internal sealed class ConformanceWorld : IDisposable
{
    /// <summary>Tokens, ms: for tests that wait for its loss, and one that outlasts a busy machine's stall.</summary>
    public const int ShortToken = 1000, LongToken = 3000;

    private const int PatienceMs = 20_000, PollMs = 50;

    /// <summary>knet's links come up after some pings, which a long token would make rare.</summary>
    private const string QuickLinks =
        "\n  interface {\n    linknumber: 0\n    knet_ping_interval: 200\n    knet_ping_timeout: 3000\n  }";

    private readonly LabCluster _lab;
    private readonly List<ConformanceNode> _nodes = [];

    private ConformanceWorld(LabCluster lab, string engine) => (_lab, Engine) = (lab, engine);

    public string Engine { get; }

    public LabWorld World => _lab.World;

    public string Program => _lab.Program;

    /// <summary>corosync.conf for both: knet's place, three nodes, encrypted.</summary>
    public static string Conf(int token = ShortToken, string moreTotem = "") => $$"""
        totem {
          version: 2
          cluster_name: conformance
          token: {{token}}
          crypto_cipher: aes256
          crypto_hash: sha256{{moreTotem}}
        }
        nodelist {
        {{string.Join('\n', Enumerable.Range(1, 3).Select(i => $"  node {{\n    ring0_addr: {LabNetwork.Seed.Node(i)}\n    "
            + $"nodeid: {i}\n    name: {LabNetwork.NodeName(i)}\n  }}"))}}
        }
        quorum {
          provider: corosync_votequorum
        }
        logging {
          to_stderr: no
          to_syslog: no
          to_logfile: yes
          logfile: /var/log/corosync/corosync.log
        }
        """;

    /// <summary>The machines, with corosync running where the engine needs it. Skips where that cannot be.</summary>
    /// <param name="engine">ring or corosync.</param>
    /// <param name="token">As in corosync.conf, ms.</param>
    /// <param name="running">On how many of the machines corosync is started.</param>
    public static ConformanceWorld Create(string engine, int token = ShortToken, int running = 3)
    {
        if (engine == "corosync")
        {
            Buoy.Tests.SharedData.RequireProgram("corosync");
            Assert.SkipUnless(Environment.IsPrivilegedProcess, "Debian's corosync in namespaces needs root");
        }

        string conf = Conf(token, token > ShortToken ? QuickLinks : "");
        var lab = LabCluster.Bare(ExampleFiles.Load() with { CorosyncConf = conf }, nodes: 3);
        var world = new ConformanceWorld(lab, engine);
        try
        {
            string[] hosts = [.. lab.World.Nodes.Take(engine == "corosync" ? running : 0)];
            foreach (string host in hosts)
            {
                lab.World.InNode(host, ["corosync"]).Require("corosync");
            }

            foreach (string host in hosts)
            {
                world.WaitForCorosync(host);
            }

            return world;
        }
        catch
        {
            world.Dispose();
            throw;
        }
    }

    /// <summary>Waits until the real daemon answers.</summary>
    private void WaitForCorosync(string host)
    {
        var clock = Stopwatch.StartNew();
        while (World.InNode(host, ["corosync-cmapctl", "-g", "runtime.config.totem.token"]).Status != 0)
        {
            Assert.True(clock.ElapsedMilliseconds < PatienceMs, "corosync does not answer: "
                + World.InNode(host, ["cat", "/var/log/corosync/corosync.log"]).Output);
            Thread.Sleep(PollMs);
        }
    }

    /// <summary>Starts the engine under test on machine 1, 2 or 3.</summary>
    public ConformanceNode Start(int number)
    {
        string host = LabNetwork.NodeName(number);
        var node = new ConformanceNode([.. World.NodePrefix(host), LabTools.Self, "engine", Engine], host);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Starts a process that may join a group, of our daemon or of corosync, on machine 1, 2 or 3.</summary>
    public ConformanceNode StartGroup(int number)
    {
        string host = LabNetwork.NodeName(number);
        var node = new ConformanceNode([.. World.NodePrefix(host), LabTools.Self, "group", Engine], host);
        _nodes.Add(node);
        return node;
    }

    /// <summary>A corosync tool on a machine: ours, or the original, by the engine.</summary>
    public LabResult Tool(string host, params string[] words) => Engine == "corosync"
        ? World.InNode(host, ["env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", .. words]) : World.Buoy(host, null, words);

    public void Until(Func<bool> condition, string what)
    {
        var clock = Stopwatch.StartNew();
        while (!condition())
        {
            Assert.True(clock.ElapsedMilliseconds < PatienceMs, $"not reached: {what}\n{Everything()}");
            Thread.Sleep(PollMs);
        }
    }

    /// <summary>All three, in one view.</summary>
    public ConformanceNode[] StartAll()
    {
        ConformanceNode[] all = [Start(1), Start(2), Start(3)];
        foreach (var n in all)
        {
            n.Until(() => n.Sees(1, 2, 3), "one view of three\n" + Everything());
        }

        return all;
    }

    /// <summary>Cuts a machine off from the others, and back.</summary>
    public void Cut(int number, bool cut) => World.InHost("lan",
        ["bridge", "link", "set", "dev", $"p-n{number}", "state", cut ? "0" : "3"]).Require("bridge link set");

    public string Everything() => string.Join('\n', _nodes.Select(n => n.Everything()));

    public void Dispose()
    {
        _nodes.ForEach(n => n.Dispose());
        _lab.Dispose();
    }
}
