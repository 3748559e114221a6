using System.Diagnostics;
using System.Globalization;
using Buoy.Demo;
using Buoy.Lab.Pattern;

namespace Buoy.Lab.Failover;

/// <summary>Nodes that die, in turn, below connections that the kernel passes on: none may end.</summary>
internal static class SpliceStories
{
    /// <summary>Longer than a sender's timer has grown while nobody answered.</summary>
    private const int SettleMs = 6000;

    /// <summary>Longer than the example's <c>timeout client</c>.</summary>
    private const int OldMs = 21_000;

    /// <summary>
    /// Idle connections for one balancer process, whose maxconn is half its limit of descriptors. More come after a
    /// reload.
    /// </summary>
    private const int Batch = 7000;

    private static readonly PatternClient.Held s_hundred = new(Streams: 40, Idle: 35, Slow: 0, Busy: 20, Uploads: 5);

    public static IReadOnlyList<Story> All { get; } =
    [
        Deaths("one", "1 connection", new(Streams: 0, Idle: 0, Slow: 0, Busy: 1)),
        Deaths("hundred", "100: down, up, questions, idle ones", s_hundred),
        Deaths("ipv6", "the same with IPv6", s_hundred, ipv6: true),
        Deaths("lossy", "the same, 1 % of packets lost", s_hundred, percent: 1),
        Deaths("old", "the same, older than their time-outs", s_hundred, ageMs: OldMs),
        Deaths("thousands", "5000, 65 of them active", s_hundred with { Idle = 4435, Slow = 500 }),
        Deaths("many", "20000, 65 of them active", s_hundred with { Idle = 19_435, Slow = 500 }),
    ];

    private static Story Deaths(
        string name, string what, PatternClient.Held held, bool ipv6 = false, int percent = 0, int ageMs = 0) =>
        new(name, what, s => Deaths(s, held, ipv6, percent, ageMs)) { MayFail = true };

    private static IEnumerable<Round> Deaths(Stage stage, PatternClient.Held held, bool ipv6, int percent, int ageMs)
    {
        var first = held with { Idle = held.Idle % Batch };
        using var lab = ipv6
            ? FailoverLab.Running(stage, Servers6(FailoverLab.WithIPv6()), first, LabNetwork.Seed6, splices: true)
            : FailoverLab.Running(stage, SeedFiles.Load(), first, splices: true);
        for (int i = 0; i < held.Idle / Batch; i++)
        {
            lab.World.Buoy(lab.Holder(), null, "reload").Require("buoy reload");
            lab.AddIdle(Batch);
        }

        if (percent > 0)
        {
            Lose(lab, percent);
        }

        for (int i = 0; i < stage.Rounds; i++)
        {
            string active = lab.Holder(), other = lab.Other(active);
            lab.AwaitProtected(active, held.Count);
            lab.Pause(ageMs);
            _ = lab.Read();
            _ = lab.ReadOwners();
            var clock = Stopwatch.StartNew();
            lab.World.Crash(active);
            lab.Until(() => lab.World.Holders() is [var holder] && holder == other, "the other node has the address");
            double back = clock.Elapsed.TotalMilliseconds;
            lab.Pause(SettleMs);
            var seen = lab.Read();
            var owners = lab.ReadOwners();
            lab.World.Boot(active);
            lab.World.StartDaemon(active);
            lab.AwaitBoth();
            _ = lab.Read();
            lab.Pause(SettleMs);
            yield return new Round(seen, owners) { BackMs = back, Quiet = lab.Read() };
        }
    }

    /// <summary>A connection that changes its family on its way stays with the balancer.</summary>
    private static LabFiles Servers6(LabFiles files) => files with
    {
        HaproxyCfg = LabNetwork.Servers.Select(static (name, i) => (Name: name, Number: i + 1))
            .Aggregate(files.HaproxyCfg, static (text, s) => text.Replace(
                $"{s.Name}:6443", $"{LabNetwork.Prefix6}2{s.Number}:6443", StringComparison.Ordinal)),
    };

    /// <summary>The client loses packets that arrive and that leave.</summary>
    private static void Lose(FailoverLab lab, int percent)
    {
        string port = lab.World.Network.Port.ToString(CultureInfo.InvariantCulture);
        string rules = $$"""
            table ip lab {
              chain in { type filter hook input priority 0; tcp sport {{port}} numgen random mod 100 < {{percent}} drop; }
              chain out { type filter hook output priority 0; tcp dport {{port}} numgen random mod 100 < {{percent}} drop; }
            }
            """;
        lab.World.InHost("client", ["nft", rules]).Require("rules that lose packets (nftables is needed)");
    }
}
