using System.Diagnostics;
using System.Net;
using Buoy.Demo;
using Buoy.Lab.Pattern;

namespace Buoy.Lab.Failover;

/// <summary>Planned moves, and what may happen while old connections drain.</summary>
internal static class MoveStories
{
    /// <summary>Behind the last word of a move: late connections are looked for 1.5 s after it, and 0.4 s
    /// before.</summary>
    private const int SettleMs = 2500;

    private static readonly PatternClient.Held s_usual = new(Streams: 25, Idle: 25, Slow: 0, Busy: 0);

    /// <summary>2000, and 20 that ask 200 times a second each.</summary>
    private static readonly PatternClient.Held s_many = new(Streams: 25, Idle: 975, Slow: 1000, Busy: 20);

    public static IReadOnlyList<Story> All { get; } =
    [
        new("standby", "crm node standby, to and fro", s => Moves(s, s_usual, Standby)),
        new("many", "the same, 2000 long-lived, under load", s => Moves(s, s_many, Standby)),
        new("ipv6", "the same with an IPv6 address", s => Moves(s, s_usual, Standby, ipv6: true)),
        new("move", "crm resource move", s => Moves(s, s_usual, Move)),
        new("stop", "the active node's cluster stopped, started", s => Moves(s, s_usual, Stop)),
        new("maintenance", "daemon restarted in maintenance", s => Moves(s, s_usual, Maintenance)),
        new("upgrade", "program replaced, node by node", Upgrade),
        new("reload", "balancer -W reloaded, program replaced", Reload),
        new("new-dies", "new holder dies while the old one drains", s => Deaths(s, newOne: true)) { MayFail = true },
        new("old-dies", "old holder dies while it drains", s => Deaths(s, newOne: false)) { MayEnd = true },
    ];

    private static IEnumerable<Round> Moves(
        Stage stage, PatternClient.Held held, Action<FailoverLab> move, bool ipv6 = false)
    {
        using var lab = ipv6 ? FailoverLab.Running(stage, FailoverLab.WithIPv6(), held, LabNetwork.Seed6)
            : FailoverLab.Running(stage, SeedFiles.Load(), held);
        foreach (var round in Moves(stage, lab, () => move(lab)))
        {
            yield return round;
        }
    }

    private static IEnumerable<Round> Moves(Stage stage, FailoverLab lab, Action move)
    {
        lab.Pause(SettleMs);
        for (int i = 0; i < stage.Rounds; i++)
        {
            _ = lab.Read();
            _ = lab.ReadOwners();
            var clock = Stopwatch.StartNew();
            move();
            lab.Pause(SettleMs);
            var seen = lab.Read();
            var owners = lab.ReadOwners();
            lab.Pause((int)clock.ElapsedMilliseconds);
            yield return new Round(seen, owners) { Quiet = lab.Read() };
        }
    }

    private static void Standby(FailoverLab lab)
    {
        string active = lab.Holder();
        lab.Crm(active, "node", "standby", active);
        lab.WaitIdle();
        Expect(lab, lab.Other(active));
        lab.Crm(active, "node", "online", active);
        lab.WaitIdle();
    }

    private static void Move(FailoverLab lab)
    {
        string active = lab.Holder(), other = lab.Other(active);
        lab.Crm(active, "resource", "move", "virtual-ip-resource", other);
        lab.WaitIdle();
        Expect(lab, other);
        lab.Crm(active, "resource", "clear", "virtual-ip-resource");
        lab.WaitIdle();
    }

    private static void Stop(FailoverLab lab)
    {
        string active = lab.Holder();
        lab.StopDaemon(active);
        Expect(lab, lab.Other(active));
        lab.World.StartDaemon(active);
        lab.AwaitBoth();
    }

    private static void Maintenance(FailoverLab lab)
    {
        string active = lab.Holder();
        lab.Crm(active, "configure", "property", "maintenance-mode=true");
        lab.WaitIdle();
        lab.StopDaemon(active);
        lab.World.StartDaemon(active);
        lab.AwaitBoth();
        lab.Crm(active, "configure", "property", "maintenance-mode=false");
        lab.WaitIdle();
        Expect(lab, active);
    }

    /// <summary>As a package manager does it: another file takes the program's place while it runs, then the daemon is
    /// restarted.</summary>
    private static IEnumerable<Round> Upgrade(Stage stage)
    {
        string folder = Directory.CreateTempSubdirectory("buoy-bench-").FullName;
        try
        {
            string program = Path.Combine(folder, "buoy");
            File.Copy(stage.Program, program);
            using var lab = FailoverLab.Running(stage with { Program = program }, SeedFiles.Load(), s_usual);
            void All()
            {
                Replace(program);
                foreach (string node in (string[])[lab.Other(lab.Holder()), lab.Holder()])
                {
                    lab.StopDaemon(node);
                    lab.World.StartDaemon(node);
                    lab.AwaitBoth();
                }
            }

            foreach (var round in Moves(stage, lab, All))
            {
                yield return round;
            }
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static void Replace(string program)
    {
        File.Copy(program, program + ".new");
        File.Move(program + ".new", program, overwrite: true);
    }

    /// <summary>No cluster: the balancer alone, with a master, as its own service would run it.</summary>
    private static IEnumerable<Round> Reload(Stage stage)
    {
        string folder = Directory.CreateTempSubdirectory("buoy-bench-").FullName;
        try
        {
            string program = Path.Combine(folder, "buoy");
            File.Copy(stage.Program, program);
            using var lab = FailoverLab.Bare(stage with { Program = program }, SeedFiles.Load());
            string node = lab.First;
            const string start = "setsid \"$1\" balancer -W -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid "
                + "</dev/null >>/var/log/buoy.out 2>&1 &";
            lab.World.InNode(node, ["sh", "-c", start, "sh", program]).Require("start of the balancer");
            lab.Watch(IPAddress.Parse(lab.World.Network.Node(1)), s_usual);
            lab.StartOwners();
            void Once()
            {
                Replace(program);
                var file = lab.World.InNode(node, ["cat", "/run/haproxy.pid"]).Require("pid file");
                lab.World.Signal(node, "USR2", file.Output.Split('\n')[0]).Require("reload");
            }

            foreach (var round in Moves(stage, lab, Once))
            {
                yield return round;
            }
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static IEnumerable<Round> Deaths(Stage stage, bool newOne)
    {
        for (int i = 0; i < stage.Rounds; i++)
        {
            // A world for each: clients that were lost once are connected where the next round wants none of them.
            using var lab = FailoverLab.Running(stage, FailoverLab.WithToken(300), s_usual);
            string active = lab.Holder(), other = lab.Other(active);
            _ = lab.Read();
            _ = lab.ReadOwners();
            lab.Crm(active, "node", "standby", active);
            lab.WaitIdle();
            Expect(lab, other);
            lab.Pause(SettleMs);
            string dies = newOne ? other : active;
            lab.World.Crash(dies);
            var clock = Stopwatch.StartNew();
            var seen = PatternFigures.None;
            lab.Until(() =>
            {
                seen = seen.And(lab.Read());
                return newOne ? lab.World.Holders() is [var h] && h == active
                    : seen.Ended >= s_usual.Count && seen.Alive == s_usual.Count;
            }, newOne ? "the old holder has the address again" : "all clients have been told, and are connected again");
            double back = clock.Elapsed.TotalMilliseconds;
            lab.World.Boot(dies);
            lab.World.StartDaemon(dies);
            lab.AwaitBoth();
            lab.Crm(active, "node", "online", active);
            lab.WaitIdle();
            lab.Pause(SettleMs);
            seen = seen.And(lab.Read());
            yield return new Round(seen, lab.ReadOwners()) { BackMs = back };
        }
    }

    private static void Expect(FailoverLab lab, string holder)
    {
        if (lab.Holder() is var there && there != holder)
        {
            throw new LabException($"the address is at {there}, expected {holder}\n{lab.Logs()}");
        }
    }
}
