using Buoy.Composition;
using Buoy.Shell;
using Buoy.Shell.Terminal;

namespace Buoy.Install;

/// <summary>
/// <c>buoy complete LINE</c>: what may come next on a shell's command line, one candidate a line, with a tab and a
/// note.
/// </summary>
internal static class CompleteCommand
{
    /// <summary>Prints the candidates for a shell's completion function. Always returns 0.</summary>
    public static int Run(string[] args)
    {
        string line = string.Join(' ', args).TrimStart();
        string word = line[(line.LastIndexOf(' ') + 1)..];
        foreach (var c in After(line).Where(c => c.Text.StartsWith(word, StringComparison.Ordinal)))
        {
            Console.Out.Write(c.Note.Length > 0 ? $"{c.Text}\t{c.Note}\n" : c.Text + "\n");
        }

        return 0;
    }

    private static IEnumerable<Candidate> After(string line)
    {
        int blank = line.IndexOf(' ');
        if (blank < 0)
        {
            return [];
        }

        string command = Path.GetFileName(line[..blank]);
        string rest = line[(blank + 1)..].TrimStart();
        return command switch
        {
            "buoy" when !rest.Contains(' ') => CommandTree.All.Select(w => new Candidate(w.Name, w.Summary))
                .Concat(Commands.Names.Select(n => new Candidate(n))).DistinctBy(c => c.Text),
            "buoy" when CommandTree.Has(rest.Split(' ')[0]) => FromTree(rest),
            "buoy" => After(rest),
            "crm" => Crm.Complete(rest),
            _ when rest[(rest.LastIndexOf(' ') + 1)..].StartsWith('-') => Options(command),
            _ => [],
        };
    }

    /// <summary>Options are offered only after a dash, so that the shell can complete file names otherwise.</summary>
    private static IEnumerable<Candidate> FromTree(string line) => CommandTree.Root().Parse(line).GetCompletions()
        .Where(c => c.Label[0] != '/' && (c.Label[0] != '-' || line.Split(' ')[^1].StartsWith('-')))
        .Select(static c => new Candidate(c.Label, c.Detail?.Split('\n')[0] ?? ""));

    /// <summary>The options that a command's help names at the beginning of a line.</summary>
    private static IEnumerable<Candidate> Options(string command) =>
        from line in HelpText.Of(command).Split('\n')
        let text = line.TrimStart()
        where text.StartsWith('-')
        let gap = text.IndexOf("  ", StringComparison.Ordinal)
        let note = gap > 0 ? text[gap..].Trim() : ""
        from part in text.Split("  ")[0].Split([' ', ',', '='], StringSplitOptions.RemoveEmptyEntries)
        where part.StartsWith('-') && part.Length > 1
        select new Candidate(part.TrimEnd('['), note);
}
