using System.Diagnostics;
using Buoy.Demo;
using Buoy.Lab.Pattern;

namespace Buoy.Lab.Failover;

/// <summary>
/// The example's cluster, whose token is 3 s, with an address that the standby answers for before the ring has decided:
/// what that brings when the holder dies, and what it costs when nothing has.
/// </summary>
internal static class EarlyStories
{
    private const string Address = "virtual-ip-resource";

    /// <summary>Longer than the token, and than a sender's timer has grown while nobody answered.</summary>
    private const int SettleMs = 6000;

    private const int CalmMs = 60_000, CutMs = 1000;
    private static readonly PatternClient.Held s_held = new(Streams: 40, Idle: 40, Slow: 0, Busy: 20);

    public static IReadOnlyList<Story> All { get; } =
    [
        new("crash", "active node dies", s => Crash(s, bootsAtOnce: false)) { MayFail = true },
        new("reboot", "it is back before the token is over", s => Crash(s, bootsAtOnce: true)) { MayFail = true },
        new("cut", "active node is cut off for a second", Cut) { MayFail = true },
        new("calm", "nothing happens for a minute", Calm),
    ];

    private static IEnumerable<Round> Crash(Stage stage, bool bootsAtOnce)
    {
        using var lab = Running(stage);
        for (int i = 0; i < stage.Rounds; i++)
        {
            string active = lab.Holder(), other = lab.Other(active);
            AwaitStandby(lab, other);
            lab.AwaitProtected(active, s_held.Count);
            _ = lab.Read();
            _ = lab.ReadOwners();
            var clock = Stopwatch.StartNew();
            lab.World.Crash(active);
            lab.Until(() => lab.World.Holders().Contains(other), "the other node has the address");
            double back = clock.Elapsed.TotalMilliseconds;
            lab.Pause(bootsAtOnce ? 0 : SettleMs);
            lab.World.Boot(active);
            lab.World.StartDaemon(active);
            lab.AwaitBoth();
            lab.Pause(bootsAtOnce ? SettleMs : 0);
            yield return new Round(lab.Read(), lab.ReadOwners()) { BackMs = back };
        }
    }

    private static IEnumerable<Round> Cut(Stage stage)
    {
        using var lab = Running(stage);
        for (int i = 0; i < stage.Rounds; i++)
        {
            string active = lab.Holder();
            AwaitStandby(lab, lab.Other(active));
            lab.AwaitProtected(active, s_held.Count);
            _ = lab.Read();
            _ = lab.ReadOwners();
            lab.World.Block(active, true);
            lab.Pause(CutMs);
            lab.World.Block(active, false);
            lab.Pause(SettleMs);
            lab.AwaitBoth();
            if (lab.Holder() != active)
            {
                stage.Log($"the address moved from {active}");
            }

            yield return new Round(lab.Read(), lab.ReadOwners());
        }
    }

    private static IEnumerable<Round> Calm(Stage stage)
    {
        using var lab = Running(stage);
        string active = lab.Holder();
        AwaitStandby(lab, lab.Other(active));
        _ = lab.Read();
        _ = lab.ReadOwners();
        for (int i = 0, before = 0; i < stage.Rounds; i++)
        {
            lab.Pause(CalmMs);
            int takes = lab.World.Nodes.Sum(n => int.Parse(lab.World.InNode(
                n, ["grep", "-c", "is answered here for now", "/var/log/corosync/corosync.log"]).Output));
            if (takes > before)
            {
                string load = File.ReadAllText("/proc/loadavg").Split(' ')[0];
                stage.Log($"{takes - before} needless takeovers; load {load}");
                before = takes;
            }

            yield return new Round(lab.Read(), lab.ReadOwners());
        }
    }

    private static FailoverLab Running(Stage stage)
    {
        var lab = FailoverLab.Running(stage, SeedFiles.Load(), s_held, splices: true);
        try
        {
            lab.Crm(lab.First, "resource", "param", Address, "set", "early_takeover", "true");
            lab.WaitIdle();
            return lab;
        }
        catch
        {
            lab.Dispose();
            throw;
        }
    }

    /// <summary>A balancer waits there, and has heard of its servers.</summary>
    private static void AwaitStandby(FailoverLab lab, string node)
    {
        lab.Until(() => lab.World.InNode(node, ["sh", "-c", "ls /run/buoy/balancer-*.standby"]).Status == 0,
            "a balancer waits on the standby");
        lab.Pause(2000);
    }
}
