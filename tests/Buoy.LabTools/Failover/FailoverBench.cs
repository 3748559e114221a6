using System.CommandLine;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Buoy.Lab.Failover;

/// <summary>
/// <c>./buoy bench move</c>, <c>guard</c>, <c>splice</c> and <c>early</c>: planned moves, faults, nodes that die below
/// open connections, and a standby that answers before the ring has decided, on two nodes in network namespaces; and
/// what clients and a third host on the segment noticed. Each story has a world of its own, which ends with it.
/// </summary>
internal static class FailoverBench
{
    private static readonly (string Name, int Width)[] s_columns =
    [
        ("rounds", 6), ("conns", 7), ("failed", 6), ("ended", 5), ("wrong", 5), ("stall ms", 10), ("(no move)", 10),
        ("answer ms", 10), ("(no move)", 10), ("outage ms", 10), ("back ms", 10), ("late", 5), ("dual ms", 7),
    ];

    private const string Legend = """
        times: median and longest of the rounds. stall: a stream's piece on its way; answer: slowest to a question;
        outage: from one answer on a new connection to the next; back: until the other node answered for the address, or
        lost clients were connected again; late: the client itself, at worst; dual: two owners, as a third host sees it
        """;

    public static int Run(string[] args)
    {
        var stories = args is ["move", ..] ? MoveStories.All : args is ["guard", ..] ? FaultStories.All
            : args is ["splice", ..] ? SpliceStories.All : args is ["early", ..] ? EarlyStories.All : null;
        if (stories is null)
        {
            Console.Error.WriteLine(
                "buoy-lab failover: expected move, guard, splice or early, and their options (--help)");
            return 64;
        }

        var only = new Option<string>("--stories", "-s")
        {
            HelpName = "NAME,…", DefaultValueFactory = _ => string.Join(',', stories.Select(static s => s.Name)),
            Description = string.Join("; ", stories.Select(static s => $"{s.Name}: {s.What}")),
        };
        var rounds = new Option<int>("--rounds", "-r")
        {
            HelpName = "N", DefaultValueFactory = _ => 3, Description = "of each story",
        };
        string what = args[0] switch
        {
            "move" => "planned moves",
            "guard" => "faults that tempt two nodes to own the address",
            "splice" => "nodes that die below open connections",
            _ => "a standby that answers before the ring has decided",
        };
        var root = new Command(args[0], $"What clients and a third host notice of {what}. Needs root.")
        {
            only, rounds,
        };
        int status = 0;
        root.SetAction(p =>
        {
            string[] names = p.GetValue(only)!.Split(',');
            if (Array.Find(names, n => stories.All(s => s.Name != n)) is { } unknown)
            {
                string known = string.Join(", ", stories.Select(static s => s.Name));
                Console.Error.WriteLine($"buoy bench: no story '{unknown}'; known: {known}");
                status = 64;
                return;
            }

            status = Play(stories.Where(s => names.Contains(s.Name)), p.GetValue(rounds));
        });
        int usage = BuoyWord.Parse(root, args[1..]).Invoke();
        return usage != 0 ? usage : status;
    }

    private static int Play(IEnumerable<Story> stories, int rounds)
    {
        using var cancel = new CancellationTokenSource();
        void End(PosixSignalContext c)
        {
            c.Cancel = true;
            cancel.Cancel();
        }

        using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, End);
        using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, End);
        Line("", [.. s_columns.Select(static c => c.Name)]);
        int status = 0;
        foreach (var story in stories)
        {
            var seen = new List<Round>();
            void Log(string text)
            {
                status = 1;
                Console.Error.WriteLine($"buoy bench: {story.Name}, round {seen.Count + 1}: {text}");
            }

            try
            {
                foreach (var round in story.Play(new Stage(LabTools.Measured, rounds, Log, cancel.Token)))
                {
                    if (story.IsBroken(round))
                    {
                        Log($"{round.Seen}; two owners in {round.Owners.Dual} of {round.Owners.Questions} questions");
                    }

                    seen.Add(round);
                }
            }
            catch (LabException e)
            {
                Log(e.Message);
            }
            catch (OperationCanceledException)
            {
                status = 130;
            }

            Row(story, seen);
            if (status == 130)
            {
                break;
            }
        }

        Console.WriteLine(Legend);
        return status;
    }

    private static void Row(Story story, List<Round> r)
    {
        string Times(Func<Round, double?> what)
        {
            double[] all = [.. r.Select(what).OfType<double>().Order()];
            return all.Length == 0 ? "-" : string.Create(CultureInfo.InvariantCulture,
                $"{(all[(all.Length - 1) / 2] + all[all.Length / 2]) / 2:0} {all[^1]:0}");
        }

        string Sum(Func<Round, long> what) => r.Sum(what).ToString(CultureInfo.InvariantCulture);
        Line(story.What, r.Count == 0 ? ["0"] :
        [
            $"{r.Count}", Sum(static x => x.Seen.New), Sum(static x => x.Seen.Failed), Sum(static x => x.Seen.Ended),
            Sum(static x => x.Seen.Wrong),
            Times(static x => x.Quiet is null ? null : x.Seen.StallMs), Times(static x => x.Quiet?.StallMs),
            Times(static x => x.Quiet is null ? null : x.Seen.SlowestMs), Times(static x => x.Quiet?.SlowestMs),
            Times(static x => x.Seen.New == 0 ? null : x.Seen.OutageMs), Times(static x => x.BackMs),
            $"{r.Max(static x => x.Seen.LateMs):0}", Sum(static x => x.Owners.Dual * FailoverLab.AskMs),
        ]);
    }

    private static void Line(string name, IReadOnlyList<string> cells)
    {
        var padded = cells.Zip(s_columns, static (text, column) => " " + text.PadLeft(column.Width));
        Console.WriteLine($"{name,-44}" + string.Concat(padded));
        Console.Out.Flush();
    }
}
