using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Buoy.Repository.Tests;

/// <summary>What comments and pages name is there: files of the repository, and chapters of its documents.</summary>
public sealed partial class CitationTests
{
    /// <summary>Names of files that belong to others.</summary>
    private static readonly HashSet<string> Foreign =
    [
        "peers-v2.0.txt", // HAProxy's description of its protocol
        "CONTRACT.md", // the fault lab's, which stands beside the repository
        "bench-lb.sh", // the benchmark that a user may bring along
    ];

    private static readonly string[] Folders = ["packaging", "src", "tests", "bench", "docs", "examples"];

    private static readonly string[] Files =
        [.. Folders.Select(f => Path.Combine(RoomTests.Root(), f)).Where(Directory.Exists)
            .SelectMany(f => Directory.EnumerateFiles(f, "*", SearchOption.AllDirectories))
            .Concat(Directory.EnumerateFiles(RoomTests.Root()))
            .Select(f => Path.GetRelativePath(RoomTests.Root(), f))
            .Where(
                f => !f.Contains("/obj/", StringComparison.Ordinal) && !f.Contains("/bin/", StringComparison.Ordinal))];

    [Fact]
    public void Comments_NameFilesAndChaptersThatAreThere()
    {
        var missing = new List<string>();
        foreach (string file in Files.Where(f => Path.GetExtension(f) is ".cs" or ".sh" or ".py"))
        {
            foreach ((int line, string text) in Comments(file))
            {
                missing.AddRange(Missing(text).Select(m => $"{file}:{line}: {m}"));
            }
        }

        Assert.True(missing.Count == 0, string.Join('\n', missing));
    }

    [Fact]
    public void Pages_NameFilesAndChaptersThatAreThere()
    {
        var missing = new List<string>();
        // What was released stands as it was.
        foreach (string file in Files.Where(
            f => Path.GetExtension(f) == ".md" && !f.StartsWith("tests/released/", StringComparison.Ordinal)))
        {
            string text = File.ReadAllText(Path.Combine(RoomTests.Root(), file));
            foreach (Match m in Quoted().Matches(text))
            {
                missing.AddRange(Missing(m.Value).Select(t => $"{file}: {t}"));
            }

            foreach (Match m in Link().Matches(text)
                .Where(m => !m.Groups[1].Value.Contains("://", StringComparison.Ordinal)))
            {
                string target = Path.Combine(RoomTests.Root(), Path.GetDirectoryName(file)!,
                    m.Groups[1].Length > 0 ? m.Groups[1].Value : Path.GetFileName(file));
                if (!Path.Exists(target))
                {
                    missing.Add($"{file}: a link to {m.Groups[1].Value}, which is not there");
                }
                else if (m.Groups[2].Success && !Chapters(target).Select(Anchor).Contains(m.Groups[2].Value))
                {
                    missing.Add($"{file}: a link to {m.Groups[1]}{m.Groups[2]}, which is no heading");
                }
            }
        }

        Assert.True(missing.Count == 0, string.Join('\n', missing));
    }

    /// <summary>The table of rooms in ARCHITECTURE.md tells what each one uses.</summary>
    [Fact]
    public void TableOfRooms_IsWhatTheProjectsSay()
    {
        string root = RoomTests.Root();
        string[] rows = [.. File.ReadLines(Path.Combine(root, "ARCHITECTURE.md"))
            .Where(l => Regex.IsMatch(l, @"^\| \d \| `Buoy\."))];
        string[] rooms = [.. Directory.GetDirectories(Path.Combine(root, "src")).Select(d => Path.GetFileName(d)!)
            .Where(r => r != "Buoy").Order(StringComparer.Ordinal)];
        Assert.Equal(rooms, rows.Select(r => r.Split('`')[1]).Order(StringComparer.Ordinal));
        foreach (string row in rows)
        {
            string room = row.Split('`')[1];
            string[] uses = [.. row.TrimEnd(' ', '|').Split('|')[^1].Split(',').Select(u => "Buoy." + u.Trim())
                .Where(u => u != "Buoy.–").Order(StringComparer.Ordinal)];
            Assert.Equal(
                XDocument.Load(Path.Combine(root, "src", room, room + ".csproj")).Descendants("ProjectReference")
                    .Select(r => Path.GetFileNameWithoutExtension((string)r.Attribute("Include")!))
                    .Order(StringComparer.Ordinal),
                uses);
        }
    }

    [Theory]
    [InlineData("see RoomTests.cs, and tests/projects/Buoy.Repository.Tests/*.cs", null)]
    [InlineData("(scheduler.md, \"Placement\", \"The graph\")", null)]
    [InlineData("see NoRoom.cs", "NoRoom.cs is not there")]
    [InlineData("scheduler.md, \"Placement\" to \"No such\"", "scheduler.md has no chapter \"No such\"")]
    public void Missing_OfAText_NamesWhatIsNotThere(string text, string? expected) =>
        Assert.Equal(expected is null ? [] : [expected], Missing(text));

    private static IEnumerable<string> Missing(string text)
    {
        foreach (Match m in Citation().Matches(text))
        {
            string name = m.Groups["file"].Value;
            if (Foreign.Contains(name) || Placeholder().IsMatch(name))
            {
                continue;
            }

            var pattern = new Regex(
                "(^|/|^src/Buoy\\.)" + Regex.Escape(name).Replace(@"\*", "[^/]*", StringComparison.Ordinal) + "$");
            string[] found = [.. Files.Where(f => pattern.IsMatch(f))];
            if (found.Length == 0)
            {
                yield return $"{name} is not there";
                continue;
            }

            foreach (string chapter in m.Groups["chapter"].Captures.Select(c => c.Value))
            {
                if (!found.Any(f => Chapters(f).Contains(chapter)))
                {
                    yield return $"{name} has no chapter \"{chapter}\"";
                }
            }
        }
    }

    private static IEnumerable<string> Chapters(string file) => File.ReadLines(Path.Combine(RoomTests.Root(), file))
        .Where(l => l.StartsWith('#')).Select(l => l.TrimStart('#').Trim());

    private static string Anchor(string heading) =>
        "#" + Regex.Replace(heading.ToLowerInvariant(), @"[^\w -]", "").Replace(' ', '-');

    /// <summary>Comments with the line they begin in, those of neighbouring lines as one text.</summary>
    private static IEnumerable<(int Line, string Text)> Comments(string file)
    {
        Regex mark = Path.GetExtension(file) == ".cs" ? SlashComment() : HashComment();
        var text = new StringBuilder();
        int number = 0, first = 0;
        foreach (string line in File.ReadLines(Path.Combine(RoomTests.Root(), file)))
        {
            number++;
            if (mark.Match(line) is { Success: true } m)
            {
                first = text.Length == 0 ? number : first;
                text.Append(m.Groups[1].Value.Trim()).Append(' ');
            }
            else if (text.Length > 0)
            {
                yield return (first, text.ToString());
                text.Clear();
            }
        }

        if (text.Length > 0)
        {
            yield return (first, text.ToString());
        }
    }

    [GeneratedRegex("""
        (?<![\w/.*\\-])(?<file>[\w*][\w./*-]*\.(?:md|cs|csproj|sh|py|tsv|txt))(?![\w(/])
        (?:</c>)?(?:,\ "(?<chapter>[^"]+)"(?:(?:,|\ to|\ and)\ "(?<chapter>[^"]+)")*)?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Citation();

    /// <summary>A word in capitals stands for a name that the reader chooses.</summary>
    [GeneratedRegex(@"(^|[/.-])([A-Z]{4,}|Topic)\.(?!md)")]
    private static partial Regex Placeholder();

    [GeneratedRegex("`[^`\n]+`(, \"[^\"]+\")?")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"\]\(([^)#\s]*)(#[^)]*)?\)")]
    private static partial Regex Link();

    [GeneratedRegex("^\\s*///? ?(.*)$")]
    private static partial Regex SlashComment();

    [GeneratedRegex("^\\s*#(?!!) ?(.*)$")]
    private static partial Regex HashComment();
}
