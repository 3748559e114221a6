using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler;

/// <summary>The command crm_simulate on saved and live CIBs (its manual page names the options).</summary>
public static class CrmSimulate
{
    private const int UsageError = 64, DataError = 65, NoInput = 66;

    /// <summary>Options that take a value: every spelling, and the letter they stand for.</summary>
    private static readonly Dictionary<string, char> WithValue = new(StringComparer.Ordinal)
    {
        ["xml-file"] = 'x', ["set-datetime"] = 't', ["save-graph"] = 'G', ["save-dotfile"] = 'D', ["save-output"] = 'O',
        ["save-input"] = 'I', ["node-up"] = 'u', ["node-down"] = 'd', ["node-fail"] = 'f', ["op-inject"] = 'i',
        ["op-fail"] = 'F',
        ["quorum"] = 'q', ["watchdog"] = 'w', ["ticket-grant"] = 'g', ["ticket-revoke"] = 'r', ["ticket-standby"] = 'b',
        ["ticket-activate"] = 'e',
    };

    private static readonly Dictionary<string, char> Flags = new(StringComparer.Ordinal)
    {
        ["live-check"] = 'L', ["xml-pipe"] = 'p', ["simulate"] = 'S', ["run"] = 'R', ["in-place"] = 'X',
        ["verbose"] = 'V',
        ["show-utilization"] = 'U', ["show-scores"] = 's', ["quiet"] = 'Q', ["all-actions"] = 'a',
        // Operations under way are always shown.
        ["pending"] = 'j',
    };

    /// <summary>Runs the command; all input and output goes through the caller.</summary>
    /// <param name="args">Arguments after the command's name.</param>
    /// <param name="now">The time to use unless <c>--set-datetime</c> is given.</param>
    /// <param name="open">Opens a file, standard input for "-", the live CIB for "" (<c>-L</c>).</param>
    /// <param name="writeFile">Takes a file's name and text (<c>-G</c>, <c>-D</c>, <c>-I</c>, <c>-O</c>).</param>
    /// <param name="write">Takes what is printed.</param>
    /// <returns>
    /// The exit code: 0; 64 for wrong usage; 65 for a CIB that makes no sense; 66 for one that cannot be read.
    /// </returns>
    public static int Run(
        IReadOnlyList<string> args, DateTimeOffset now, PatternMatcher patterns, Func<string, TextReader> open,
        Action<string, string> writeFile, Action<ReadOnlySpan<char>> write)
    {
        if (Parse(args, out string error) is not { } options)
        {
            write($"crm_simulate: {error}\n");
            return UsageError;
        }

        string? time = options.Value('t');
        DateTimeOffset? set = time is null ? null : IsoDateTime.Parse(time, now);
        if (time is not null && set is null)
        {
            write($"crm_simulate: '{time}' is not a date (expected is ISO 8601, such as 2026-01-31 12:00:00Z)\n");
            return UsageError;
        }

        var failures = new List<OperationSpec>();
        foreach (string text in options.Values('F'))
        {
            if (OperationSpec.Parse(text, out error) is not { } failure)
            {
                write($"crm_simulate: {error}\n");
                return UsageError;
            }

            failures.Add(failure);
        }

        int code = Read(options, open, write, out XElement? cib);
        if (cib is null)
        {
            return code;
        }

        if (options.Value('I') is { } input)
        {
            writeFile(input, cib.ToString());
        }

        bool simulate = options.Has('S') || options.Has('X'), quiet = options.Has('Q');
        SimulateReport report = SimulateReport.Create(
            cib, set ?? now, patterns, Parts(options, failures, simulate), time);
        if (quiet)
        {
            write((options.Has('s') ? report.Scores : "") + report.Utilization);
        }
        else
        {
            foreach (ReadOnlyMemory<char> piece in report.Pieces.GetChunks())
            {
                write(piece.Span);
            }
        }

        if (options.Has('V'))
        {
            write(string.Concat(report.Transition.Problems.Select(p => $"{p}\n")));
        }

        Save(options, report, writeFile);
        return 0;
    }

    private static SimulateParts Parts(Options options, List<OperationSpec> failures, bool simulate) => new()
    {
        Summary = simulate || options.Has('R'),
        Simulate = simulate,
        Scores = options.Has('s') && !options.Has('Q'),
        Utilization = options.Has('U'),
        Failures = failures,
        InPlace = true,
        Brief = !options.Has('O') && !options.Has('X'),
        Events = new Injections
        {
            Quorum = options.Value('q'),
            Watchdog = options.Value('w'),
            NodesUp = options.Values('u'),
            NodesDown = options.Values('d'),
            NodesFailing = options.Values('f'),
            TicketsGranted = options.Values('g'),
            TicketsRevoked = options.Values('r'),
            TicketsStandby = options.Values('b'),
            TicketsActivated = options.Values('e'),
            Operations = options.Values('i'),
        },
    };

    private static void Save(Options options, SimulateReport report, Action<string, string> writeFile)
    {
        if (options.Value('G') is { } graph)
        {
            writeFile(graph, GraphXml.Write(report.Transition));
        }

        if (options.Value('D') is { } dot)
        {
            writeFile(dot, report.Dot(options.Has('a')));
        }

        if (options.Value('O') is { } output)
        {
            writeFile(output, report.CibAfter.ToString());
        }

        if (options.Has('X') && options.Value('x') is { } file and not "-")
        {
            writeFile(file, report.CibAfter.ToString());
        }
    }

    private static int Read(
        Options options, Func<string, TextReader> open, Action<ReadOnlySpan<char>> write, out XElement? cib)
    {
        cib = null;
        string? file = options.Value('x') ?? (options.Has('p') ? "-" : null);
        bool hasFile = file is not null;
        if (hasFile == options.Has('L'))
        {
            write("crm_simulate: give one of --xml-file (-x), --xml-pipe (-p) and --live-check (-L)\n");
            return UsageError;
        }

        string name = file ?? "the live CIB";
        try
        {
            using TextReader text = open(file ?? "");
            cib = CibLoader.Load(text, whole: options.Has('I') || options.Has('O') || options.Has('X'));
        }
        catch (System.Xml.XmlException e)
        {
            write($"crm_simulate: {name}: not XML: {e.Message}\n");
            return DataError;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            bool missing = e is FileNotFoundException or DirectoryNotFoundException;
            write($"crm_simulate: {name}: {(missing ? "No such file or directory" : e.Message)}\n");
            return NoInput;
        }

        if (cib.Name.LocalName != "cib" || cib.Element("configuration") is null)
        {
            write($"crm_simulate: {name}: expected is an element 'cib' with a 'configuration', found is "
                + $"'{cib.Name.LocalName}'\n");
            cib = null;
            return DataError;
        }

        return 0;
    }

    private sealed class Options
    {
        private readonly List<(char Letter, string Value)> _given = [];

        public void Add(char letter, string value = "") => _given.Add((letter, value));

        public bool Has(char letter) => _given.Exists(g => g.Letter == letter);

        public string? Value(char letter) => _given.FindLast(g => g.Letter == letter).Value;

        public string[] Values(char letter) => [.. _given.Where(g => g.Letter == letter).Select(g => g.Value)];
    }

    /// <summary>
    /// Parses the options as Pacemaker's crm_simulate does: letters may be joined, and a value may follow directly,
    /// after '=', or as the next argument.
    /// </summary>
    private static Options? Parse(IReadOnlyList<string> args, out string error)
    {
        error = "";
        var options = new Options();
        for (int i = 0; i < args.Count; i++)
        {
            string argument = args[i];
            if (argument.StartsWith("--", StringComparison.Ordinal))
            {
                string[] parts = argument[2..].Split('=', 2);
                if (WithValue.TryGetValue(parts[0], out char letter))
                {
                    if (parts.Length == 1 && i + 1 >= args.Count)
                    {
                        error = $"Missing argument for {argument}";
                        return null;
                    }

                    options.Add(letter, parts.Length == 2 ? parts[1] : args[++i]);
                    continue;
                }

                if (parts.Length == 1 && Flags.TryGetValue(parts[0], out letter))
                {
                    options.Add(letter);
                    continue;
                }

                error = $"option '{argument}' is not supported";
                return null;
            }

            if (!argument.StartsWith('-') || argument.Length < 2)
            {
                error = $"unexpected argument '{argument}'";
                return null;
            }

            for (int c = 1; c < argument.Length; c++)
            {
                char letter = argument[c];
                if (Flags.ContainsValue(letter))
                {
                    options.Add(letter);
                    continue;
                }

                if (!WithValue.ContainsValue(letter))
                {
                    error = $"option '-{letter}' is not supported";
                    return null;
                }

                if (c + 1 == argument.Length && i + 1 >= args.Count)
                {
                    error = $"Missing argument for -{letter}";
                    return null;
                }

                options.Add(letter, c + 1 < argument.Length ? argument[(c + 1)..] : args[++i]);
                break;
            }
        }

        return options;
    }
}
