using Buoy.Shell.Levels;

namespace Buoy.Shell.Help;

/// <summary>
/// The shell's help. Each command has its syntax, a description, and an example that can be typed as it is. The texts
/// are in the other files of this directory, one table for each level.
/// </summary>
internal static partial class HelpTexts
{
    public const string Usage =
        """
        usage: crm [-h] [--version] [-f FILE] [-F] [-w] [-c CIB] [-D STYLE] [SUBCOMMAND ...]

          -f, --file FILE    read commands from FILE
          -F, --force        commit in spite of warnings and complaints
          -w, --wait         wait until the cluster has done what was ordered
          -c, --cib CIB      begin with a shadow copy of the configuration
          -D, --display      plain, color, color-always; colours appear only on a terminal

        Without a subcommand, commands are read from the input.
        CIB_file=PATH works on a CIB file instead of the cluster.
        Begin with: crm help

        """;

    /// <summary>Commands that each level has.</summary>
    private static readonly Dictionary<string, Entry> General = Read(
        """
        cd [LEVEL]
          Goes to another level. Two dots are the one above.
          > cd ../resource
        help [COMMAND]
          Explains a command, or lists those of this level.
          > help status
        ls
          Lists the commands of this level.
          > ls
        quit
          Ends the shell. Changes of the configuration are committed first.
          > quit
        up
          Goes back a level. Changes of the configuration are committed first.
          > up
        """);

    private static readonly Dictionary<string, (string About, Dictionary<string, Entry> Entries)> Levels = new()
    {
        [""] = ("The top of the shell. A level can be entered (configure), or one of its commands given at once "
            + "(configure show).", Read(Top)),
        ["configure"] =
            ("Changes are made on a copy and handed to the cluster together, with commit or when the level is "
            + "left.", Read(Configure + "\n" + ConfigureMore)),
        ["resource"] = ("What runs: start, stop, move, clean up.", Read(Resource)),
        ["node"] = ("The machines of the cluster.", Read(Node)),
        ["cluster"] = ("This node's part in the cluster.", Read(Cluster)),
        ["corosync"] = ("The ring that carries the cluster's messages.", Read(Corosync)),
        ["link"] = ("The networks that the ring runs over, in this node's corosync.conf.", Read(Link)),
        ["sbd"] = ("Fencing by watchdog, for three or more nodes. No shared disk is used.", Read(Sbd)),
        ["ra"] = ("Resource agents: the programs that start, stop and check.", Read(Ra)),
        ["options"] = ("How this shell behaves.", Read(Options)),
        ["maintenance"] = ("Hands off: the cluster watches, but changes nothing.", Read(Maintenance)),
        ["cibstatus"] = ("What would the cluster do if … Nothing of this reaches the cluster.", Read(CibStatus)),
        ["cib"] = ("Copies of the configuration to try things on.", Read(Cib)),
        ["script"] = ("Whole services from a few values.", Read(Script)),
        ["template"] = ("Configurations with gaps, to be filled in with an editor.", Read(Template)),
        ["site"] = ("This cluster among several that share resources.", Read(Site)),
        ["assist"] = ("Configurations that take several commands.", Read(Assist)),
    };

    /// <summary>How a command is written, what it does, and examples.</summary>
    private sealed record Entry(string Usage, string Text, IReadOnlyList<string> Examples);

    /// <summary>Returns the first sentence of a command's help, or an empty string if it has none.</summary>
    public static string Line(string level, string command)
    {
        if (Find(level, command) is not { } e)
        {
            return "";
        }

        return e.Text.Split(". ")[0].Split('\n')[0].TrimEnd('.', ';');
    }

    /// <summary>help [COMMAND]</summary>
    public static bool Show(TextWriter output, Messages messages, Level level, List<string> words)
    {
        // In a path such as "configure primitive", the leading words select the command's level.
        string name = level.Name;
        foreach (string word in words.SkipLast(1).Where(Levels.ContainsKey))
        {
            name = word;
        }

        if (words.Count == 0 || (words.Count == 1 && level.IsLevel(words[0]) && Levels.ContainsKey(words[0])))
        {
            Level of = words.Count == 0 ? level : level.MakeLevel(words[0]);
            All(output, of);
            if (words.Count == 1 && Find(name, words[0]) is { } about)
            {
                output.Write(Examples(about));
            }

            return true;
        }

        if (words is ["overview"])
        {
            foreach ((string of, (string about, Dictionary<string, Entry> entries)) in Levels)
            {
                output.Write($"{(of.Length > 0 ? of : "crm")}: {about.Split('\n')[0]}\n");
                foreach (string c in entries.Keys.Order(StringComparer.Ordinal))
                {
                    output.Write($"\t{c,-16} {Line(of, c)}".TrimEnd() + "\n");
                }
            }

            return true;
        }

        string command = words[^1];
        Entry? entry = Find(name, command) ?? Levels.Values.Select(l => l.Entries.GetValueOrDefault(command))
            .FirstOrDefault(e => e is not null);
        if (entry is null)
        {
            if (level.Commands.Contains(command))
            {
                output.Write($"{command}\nNot supported.\n");
                return true;
            }

            messages.Error(
                $"{(name.Length > 0 ? name + "." : "")}help: No help found for '{command}'! 'overview' lists "
                + "all help entries");
            return false;
        }

        output.Write($"{entry.Usage}\n\n{entry.Text}\n{Examples(entry)}");
        return true;
    }

    private static string Examples(Entry entry) => $"\nExample{(entry.Examples.Count == 1 ? "" : "s")}:\n"
        + string.Concat(entry.Examples.Select(e => $"    {e}\n"));

    private static Entry? Find(string level, string command) =>
        (Levels.TryGetValue(level, out var l) ? l.Entries.GetValueOrDefault(command) : null)
            ?? General.GetValueOrDefault(command);

    private static void All(TextWriter output, Level level)
    {
        output.Write(Levels.TryGetValue(level.Name, out var l) ? l.About + "\n\nCommands:\n" : "Commands:\n");
        foreach (string c in level.Commands.Order(StringComparer.Ordinal))
        {
            string first = Find(level.Name, c) is null ? "(not supported)" : Line(level.Name, c);
            output.Write($"\t{c,-16} {first}".TrimEnd() + "\n");
        }

        output.Write("\n");
        foreach (string c in General.Keys)
        {
            output.Write($"\t{c,-16} {Line("", c)}\n");
        }

        output.Write("\nhelp COMMAND shows details, with an example.\n");
    }

    /// <summary>
    /// Parses a help table. An unindented line is a command's syntax, indented lines describe it, and lines that start
    /// with &gt; are examples.
    /// </summary>
    private static Dictionary<string, Entry> Read(string table)
    {
        var entries = new Dictionary<string, Entry>(StringComparer.Ordinal);
        string? usage = null;
        List<string> text = [];
        List<string> examples = [];
        foreach (string line in table.Split('\n').Append("end"))
        {
            if (line.StartsWith("  > ", StringComparison.Ordinal))
            {
                examples.Add(line[4..]);
            }
            else if (line.StartsWith("  ", StringComparison.Ordinal))
            {
                text.Add(line[2..]);
            }
            else if (line.Length > 0)
            {
                if (usage is not null)
                {
                    entries[usage.Split(' ')[0]] = new Entry(usage, string.Join('\n', text), examples);
                }

                usage = line;
                text = [];
                examples = [];
            }
        }

        return entries;
    }
}
