using System.Diagnostics;
using System.Security.Cryptography;
using Buoy.Demo;
using Buoy.Lab.Pattern;
using Buoy.Linux;

namespace Buoy.Lab.Failover;

/// <summary>What must never give the address two owners.</summary>
internal static class FaultStories
{
    /// <summary>Longer than two leases, and than any second decision takes.</summary>
    private const int SettleMs = 2500;

    /// <summary>A fault may come at any moment of the token's way and of a lease.</summary>
    private const int AnyMomentMs = 700;

    private static readonly PatternClient.Held s_none = new(0, 0, 0, 0);

    public static IReadOnlyList<Story> All { get; } =
    [
        new("crash-3000", "active node dies, token 3000", s => Crash(s, 3000)) { MayFail = true },
        new("crash-1000", "active node dies, token 1000", s => Crash(s, 1000)) { MayFail = true },
        new("crash-300", "active node dies, token 300", s => Crash(s, 300)) { MayFail = true },
        new("ring-cut", "only the ring is cut, then mended", Cut) { MayFail = true },
        new("hangs", "active daemon stopped, then woken", s => Daemon(s, "STOP")) { MayFail = true },
        new("killed", "active daemon killed, started again", s => Daemon(s, "KILL")) { MayFail = true },
        new("both", "both nodes started at once", s => Both(s, lossy: false)) { MayFail = true },
        new("both-lossy", "the same, a third of ARP lost", s => Both(s, lossy: true)) { MayFail = true },
        new("stranger", "a stranger has the address", Stranger) { MayFail = true },
        new("router", "a router answers for it (proxy ARP)", Router) { MayFail = true },
    ];

    private static IEnumerable<Round> Crash(Stage stage, int token)
    {
        using var lab = FailoverLab.Running(stage, FailoverLab.WithToken(token), s_none);
        for (int i = 0; i < stage.Rounds; i++)
        {
            string active = lab.Holder(), other = lab.Other(active);
            string station = lab.Station(other);
            long at = Begin(lab);
            lab.World.Crash(active);
            lab.Until(() => lab.World.Holders().Count == 1, "the other node has the address");
            lab.Pause(SettleMs);
            var round = End(lab, station, at);
            lab.World.Boot(active);
            lab.World.StartDaemon(active);
            lab.AwaitBoth();
            yield return round;
        }
    }

    private static IEnumerable<Round> Cut(Stage stage)
    {
        using var lab = FailoverLab.Running(stage, FailoverLab.WithToken(1000), s_none);
        for (int i = 0; i < stage.Rounds; i++)
        {
            string active = lab.Holder();
            _ = Begin(lab);
            Each(lab, "cut", "5405");
            lab.Until(() => lab.World.Nodes.All(n => lab.Online(n) == 1), "each node is alone in its view");
            lab.Pause(SettleMs);
            Each(lab, "mend");
            lab.AwaitBoth();
            if (lab.Holder() != active)
            {
                stage.Log($"ring-cut: the address moved from {active}");
            }

            yield return new Round(lab.Read(), lab.ReadOwners());
        }
    }

    private static IEnumerable<Round> Daemon(Stage stage, string signal)
    {
        using var lab = FailoverLab.Running(stage, FailoverLab.WithToken(300), s_none);
        for (int i = 0; i < stage.Rounds; i++)
        {
            string active = lab.Holder(), other = lab.Other(active), pid = lab.DaemonPid(active);
            string station = lab.Station(other);
            long at = Begin(lab);
            lab.World.Signal(active, signal, pid).Require(signal);
            lab.Until(() => lab.World.Holders().Contains(other), "the other node has the address");
            lab.Pause(SettleMs);
            if (signal == "STOP")
            {
                lab.World.Signal(active, "CONT", pid).Require("CONT");
            }
            else
            {
                lab.World.StartDaemon(active);
            }

            lab.AwaitBoth();
            yield return End(lab, station, at);
        }
    }

    private static IEnumerable<Round> Both(Stage stage, bool lossy)
    {
        using var lab = FailoverLab.Running(stage, SeedFiles.Load(), s_none);
        for (int i = 0; i < stage.Rounds; i++)
        {
            foreach (string node in lab.World.Nodes)
            {
                lab.World.Crash(node);
            }

            foreach (string node in lab.World.Nodes)
            {
                lab.World.Boot(node);
            }

            if (lossy)
            {
                // The namespace outlives a crash, and so does what loses its packets.
                Each(lab, "mend");
                Each(lab, "lose");
            }

            _ = lab.Read();
            _ = lab.ReadOwners();
            var clock = Stopwatch.StartNew();
            foreach (string node in lab.World.Nodes)
            {
                lab.World.StartDaemon(node);
            }

            lab.Until(() => lab.World.Holders().Count == 1, "the address is up");
            double back = clock.Elapsed.TotalMilliseconds;
            lab.AwaitBoth();
            yield return new Round(lab.Read(), lab.ReadOwners()) { BackMs = back };
        }
    }

    private static IEnumerable<Round> Stranger(Stage stage)
    {
        var files = SeedFiles.Load();
        for (int i = 0; i < stage.Rounds; i++)
        {
            using var lab = FailoverLab.Bare(stage, files);
            string[] take = ["ip", "addr", "add", $"{lab.World.Network.Vip}/32", "dev", "eth0"];
            lab.World.InHost(LabNetwork.Servers[2], take).Require("ip addr add");
            lab.StartOwners();
            Start(lab, files);
            lab.Until(() => lab.World.Buoy(lab.First, null, "crm", "status").Output
                .Contains("is no node of this cluster", StringComparison.Ordinal), "the conflict is shown");
            lab.WaitIdle();
            if (lab.World.Holders().Count > 0)
            {
                stage.Log("stranger: a node has taken the address");
            }

            yield return new Round(PatternFigures.None, lab.ReadOwners());
        }
    }

    private static IEnumerable<Round> Router(Stage stage)
    {
        var files = SeedFiles.Load();
        for (int i = 0; i < stage.Rounds; i++)
        {
            using var lab = FailoverLab.Bare(stage, files);
            string router = LabNetwork.Servers[2];
            lab.World.InHost(router, ["sh", "-ec", $"""
                ip link add far0 type veth peer name far1
                ip link set far0 up; ip link set far1 up
                ip route add {lab.World.Network.Vip}/32 dev far0
                echo 1 >/proc/sys/net/ipv4/ip_forward
                echo 1 >/proc/sys/net/ipv4/conf/eth0/proxy_arp
                """]).Require("proxy ARP");
            lab.StartOwners(lab.World.InHost(router, ["cat", "/sys/class/net/eth0/address"]).Output.Trim());
            Start(lab, files);
            lab.Until(() => lab.World.Holders().Count == 1, "the address is up");
            lab.AwaitBoth();
            yield return new Round(PatternFigures.None, lab.ReadOwners());
        }
    }

    private static void Start(FailoverLab lab, LabFiles files)
    {
        foreach (string node in lab.World.Nodes)
        {
            lab.World.StartDaemon(node);
        }

        lab.Configure(files.ClusterCrm);
    }

    /// <summary>Everything seen so far is forgotten; the moment, ms of the monotonic clock.</summary>
    private static long Begin(FailoverLab lab)
    {
        lab.Pause(RandomNumberGenerator.GetInt32(AnyMomentMs));
        _ = lab.Read();
        _ = lab.ReadOwners();
        return EventLoop.Now;
    }

    private static Round End(FailoverLab lab, string station, long begun)
    {
        var owners = lab.ReadOwners();
        return new Round(lab.Read(), owners)
        {
            BackMs = owners.First.TryGetValue(station, out long answered) ? answered - begun : null,
        };
    }

    private static void Each(FailoverLab lab, params string[] words)
    {
        foreach (string node in lab.World.Nodes)
        {
            lab.World.InNode(node, [LabTools.Self, .. words]).Require(words[0]);
        }
    }
}
