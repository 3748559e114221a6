using System.Text.RegularExpressions;

namespace Buoy.Catalog;

/// <summary>
/// Takes the quoted words out of a balancer's messages about its files, whether Buoy or HAProxy wrote them. A line that
/// cannot be parsed may hold a password, and only root's terminal may show that. The place and the reason stay.
/// </summary>
public static partial class BalancerMessages
{
    private const string Hidden = "'...'";

    /// <summary>Whether the line is such a message. The indented lines after it repeat a line of the file.</summary>
    public static bool IsAboutFiles(string line) => Start().IsMatch(line);

    public static bool IsIndented(string line) => line is [' ' or '\t', ..];

    /// <summary>Other lines of the text stay as they are.</summary>
    public static string WithoutQuotedWords(string text)
    {
        List<string> kept = [];
        bool followsMessage = false;
        foreach (string line in text.Split('\n'))
        {
            if (followsMessage && IsIndented(line) && !IsAboutFiles(line))
            {
                continue;
            }

            var start = Start().Match(line);
            followsMessage = start.Success;
            kept.Add(start.Success ? line[..start.Index] + Hide(line[start.Index..]) : line);
        }

        return string.Join('\n', kept);
    }

    private static string Hide(string message)
    {
        string hidden = Quoted().Replace(message, word => IsKnown(message, word) ? word.Value : Hidden);
        return HiddenList().Replace(hidden, Hidden);
    }

    private static bool IsKnown(string message, Match word)
    {
        var known = Known().Match(message, word.Index);
        return known.Success && known.Length == word.Length;
    }

    /// <summary>A message without a file and line is about names, such as that of a missing backend.</summary>
    [GeneratedRegex(@"\b(config : |parsing )(?=.*\[[^\[\]]+:\d+\])")]
    private static partial Regex Start();

    /// <summary>
    /// The word can have quotes of its own, so it ends at the last quote before the next word, or with the line.
    /// </summary>
    [GeneratedRegex("""(?<!\w)('((?!\s').)*'|"((?!\s").)*"|<((?!\s<).)*>|['"].*)|(?<=JWT algorithm: ).+""",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Quoted();

    /// <summary>Matches a file's path, the name of a proxy or a host, or the keyword that the parser has understood.
    /// </summary>
    [GeneratedRegex(@"\G(['<]/(etc|var|usr|opt|srv|run|home|root|mnt|tmp)/[\w./@+*:-]*['>]"
        + @"|(?<=\bfile )['<][\w./@+*-]+['>]|(?<=did you mean )'[a-z0-9.-]+'|'(if|unless|(mode|option) [a-z-]+)'"
        + @"|(?<=\b(frontend|backend|[pP]roxy|listen|server|section|resolve address) )'[\w.:/-]+'"
        + @"|'(server|bind) [\w.:/@*,\[\]-]+'"
        + @"|'[a-z][a-z0-9. -]*'(?= (expects|is ignored|ignored|cannot handle|section|rules?)\b))",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Known();

    [GeneratedRegex(@"'\.\.\.'(, '\.\.\.')+")]
    private static partial Regex HiddenList();
}
