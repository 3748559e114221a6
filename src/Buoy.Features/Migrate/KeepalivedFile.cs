using System.Globalization;
using System.Net;
using System.Text;
using Buoy.Linux.Files;

namespace Buoy.Features.Migrate;

/// <summary>A line of keepalived.conf(5): its words, and the statements in its braces.</summary>
internal sealed record KeepalivedStatement(IReadOnlyList<string> Words, int Line)
{
    /// <summary>The statements in its braces.</summary>
    public List<KeepalivedStatement> Inner { get; } = [];

    /// <summary>Its keyword.</summary>
    public string Name => Words[0];

    /// <summary>The word after the keyword, or an empty string.</summary>
    public string Value => Words.Count > 1 ? Words[1] : "";

    /// <summary>The included file that contains it, or null for keepalived.conf itself.</summary>
    public string? IncludedFile { get; set; }

    /// <summary>Its location, for messages.</summary>
    public string Place => IncludedFile is null ? $"line {Line}" : $"{IncludedFile}:{Line}";

    /// <summary>Whether it has been converted. A statement without this mark is reported to the user.</summary>
    public bool IsTaken { get; private set; }

    /// <summary>Why it is not converted, or null if no reason was given.</summary>
    public string? Refusal { get; private set; }

    /// <summary>A note for the user about a statement that is converted.</summary>
    public string? Remark { get; set; }

    /// <summary>
    /// Whether it is a vrrp_script that <see cref="KeepalivedLocalServers"/> generated, which is known to check the
    /// service.
    /// </summary>
    public bool ChecksService { get; init; }

    /// <summary>The statements within, at any depth.</summary>
    public IEnumerable<KeepalivedStatement> All() => Inner.SelectMany(static s => s.All().Prepend(s));

    /// <summary>The first statement within that has one of the keywords.</summary>
    public KeepalivedStatement? Find(params string[] names) => Inner.Find(s => names.Contains(s.Name));

    /// <summary>
    /// The last statement within that has one of the keywords. For most repeated lines, keepalived uses the last.
    /// </summary>
    public KeepalivedStatement? Last(params string[] names) => Inner.FindLast(s => names.Contains(s.Name));

    /// <summary>Finds a statement, and marks it as carried over.</summary>
    public KeepalivedStatement? Take(params string[] names) => Find(names)?.Mark();

    /// <summary>All statements within that have one of the keywords, marked as carried over.</summary>
    public List<KeepalivedStatement> TakeAll(params string[] names) =>
        [.. Inner.Where(s => names.Contains(s.Name)).Select(static s => s.Mark())];

    /// <summary>The entries of the lists with these keywords, marked as carried over.</summary>
    public List<KeepalivedStatement> TakeEntries(params string[] names) =>
        [.. TakeAll(names).SelectMany(static list => list.Inner).Select(static s => s.Mark())];

    public KeepalivedStatement Mark()
    {
        IsTaken = true;
        return this;
    }

    /// <summary>Marks it with all that is within.</summary>
    public void MarkAll() => Mark().Inner.ForEach(static s => s.MarkAll());

    public void Refuse(string why)
    {
        if (Refusal is null)
        {
            Refusal = why;
        }
        else if (!Refusal.Contains(why, StringComparison.Ordinal))
        {
            Refusal = $"{Refusal}; {why}";
        }
    }

    /// <summary>Returns the word after the given one, or null.</summary>
    public string? After(string word) => Words.SkipWhile(w => w != word).Skip(1).FirstOrDefault();

    /// <exception cref="FormatException">The text, by default the statement's value, is no such number.</exception>
    public int Number(int low, int high, string? text = null)
    {
        if (int.TryParse(text ?? Value, CultureInfo.InvariantCulture, out int n) && n >= low && n <= high)
        {
            return n;
        }

        throw Wrong(text ?? Value, $"a number from {low} to {high}");
    }

    /// <summary>Converts its value from seconds, which may have a fraction, to milliseconds.</summary>
    public int Milliseconds() => TryMilliseconds() ?? throw Wrong(Value, "seconds");

    public int? TryMilliseconds()
    {
        if (decimal.TryParse(Value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal seconds)
            && seconds <= 86_400)
        {
            return (int)(seconds * 1000);
        }

        return null;
    }

    public IPAddress Address(string text) =>
        KeepalivedFile.ParseAddress(text) ?? throw new FormatException($"{Place}: '{text}' is no address"
            + (text.Split('.').Any(static n => n is ['0', _, ..]) ? ", expected no leading zeros" : ""));

    public FormatException Wrong(string found, string expected) =>
        new($"{Place}: {Name} has '{found}', expected {expected}");
}

/// <summary>Reads keepalived.conf into statements.</summary>
internal static class KeepalivedFile
{
    /// <summary>
    /// The nesting limit, because statements are processed recursively. keepalived's own blocks have five levels.
    /// </summary>
    private const int MaxLevels = 32;

    /// <summary>Throws <see cref="FormatException"/> with the line number of an unmatched brace.</summary>
    public static KeepalivedStatement Parse(string text)
    {
        if (text.Length > InputFile.MaxMebibytes << 20)
        {
            throw new FormatException($"it is too large, expected at most {InputFile.MaxMebibytes} MiB");
        }

        var root = new KeepalivedStatement(["file"], 0);
        var open = new Stack<KeepalivedStatement>([root]);
        int number = 0;
        foreach (string line in text.Split('\n'))
        {
            number++;
            var words = new List<string>();
            foreach (string word in Split(line))
            {
                if (word is not ("{" or "}"))
                {
                    words.Add(word);
                    continue;
                }

                var last = words.Count > 0 ? new KeepalivedStatement([.. words], number)
                    : open.Peek().Inner.LastOrDefault();
                if (words.Count > 0)
                {
                    open.Peek().Inner.Add(last!);
                    words.Clear();
                }

                if (word == "{" && open.Count > MaxLevels)
                {
                    throw new FormatException($"line {number}: braces are nested more than {MaxLevels} levels deep");
                }

                if (word == "{")
                {
                    open.Push(last ?? throw new FormatException($"line {number}: '{{' without a keyword before it"));
                }
                else if (open.Count > 1)
                {
                    open.Pop();
                }
                else
                {
                    throw new FormatException($"line {number}: '}}' without a '{{'");
                }
            }

            if (words.Count > 0)
            {
                open.Peek().Inner.Add(new KeepalivedStatement(words, number));
            }
        }

        if (open.Count != 1)
        {
            throw new FormatException($"line {open.Peek().Line}: the '{{' of {open.Peek().Name} has no '}}'");
        }

        return root;
    }

    /// <summary>
    /// Returns null for an invalid address, and also for forms such as 10.0.0.050, which .NET would read as octal.
    /// </summary>
    public static IPAddress? ParseAddress(string text)
    {
        if (IPAddress.TryParse(text, out var ip) && (text.Contains(':') || $"{ip}" == text))
        {
            return ip;
        }

        return null;
    }

    /// <summary>
    /// Throws if bytes that are not UTF-8 reached the conversion. The decoder has replaced them, which would change a
    /// command or a path.
    /// </summary>
    /// <param name="converted">The converted text. Invalid bytes that do not appear in it do no harm.</param>
    /// <param name="prefix">The beginning of the error message.</param>
    public static void RequireUtf8(KeepalivedStatement file, string converted, string prefix)
    {
        var wrong = file.All().FirstOrDefault(static s => s.Words.Any(static word => word.Contains('\ufffd')));
        if (wrong is not null && converted.Contains('\ufffd'))
        {
            throw new FormatException(
                $"{prefix}{wrong.Place}: expected UTF-8; convert the file, as with iconv -f latin1");
        }
    }

    /// <summary>Words, quoted texts and braces; # and ! begin a comment.</summary>
    private static IEnumerable<string> Split(string line)
    {
        int i = 0;
        while (i < line.Length)
        {
            char c = line[i];
            if (char.IsWhiteSpace(c))
            {
                i++;
            }
            else if (c is '#' or '!')
            {
                yield break;
            }
            else if (c is '{' or '}')
            {
                i++;
                yield return c.ToString();
            }
            else if (c is '"' or '\'')
            {
                var text = new StringBuilder();
                for (i++; i < line.Length && line[i] != c; i++)
                {
                    if (c == '"' && line.AsSpan(i) is ['\\', '"' or '\\', ..])
                    {
                        i++;
                    }

                    text.Append(line[i]);
                }

                i++;
                yield return text.ToString();
            }
            else
            {
                int end = i;
                while (end < line.Length && !char.IsWhiteSpace(line[end]) && !"{}#!".Contains(line[end]))
                {
                    end++;
                }

                yield return line[i..end];
                i = end;
            }
        }
    }
}
