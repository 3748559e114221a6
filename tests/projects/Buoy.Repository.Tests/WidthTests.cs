using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// Lines of C# are as long as .editorconfig says at most; texts between three quotes are as they are. <c>wide.txt</c>
/// names files from before that; it only shrinks. BUOY_REWRITE=wide writes it anew, for a merge of older branches.
/// </summary>
public sealed partial class WidthTests
{
    [Fact]
    public void Lines_OfAllSources_KeepTheWidth()
    {
        string root = RoomTests.Root();
        int width = int.Parse(
            Width().Match(File.ReadAllText(Path.Combine(root, ".editorconfig"))).Groups[1].Value,
            CultureInfo.InvariantCulture);
        string list = Path.Combine(Path.GetDirectoryName(Here())!, "wide.txt");
        string[] listed = File.ReadAllLines(list);
        var wide = new Dictionary<string, int>();
        foreach (string file in new[] { "src", "tests" }
            .SelectMany(f => Directory.EnumerateFiles(Path.Combine(root, f), "*.cs", SearchOption.AllDirectories))
            .Select(f => Path.GetRelativePath(root, f))
            .Where(
                f => !f.Contains("/obj/", StringComparison.Ordinal) && !f.Contains("/bin/", StringComparison.Ordinal)))
        {
            if (FirstWide(File.ReadLines(Path.Combine(root, file)), width) is int line)
            {
                wide[file] = line;
            }
        }

        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "wide")
        {
            File.WriteAllLines(list, listed = [.. wide.Keys.Order(StringComparer.Ordinal)]);
        }

        Assert.Equal([], wide.Where(w => !listed.Contains(w.Key))
            .Select(w => $"{w.Key}:{w.Value} has more than {width} columns"));
        Assert.Equal(
            [], listed.Where(f => !wide.ContainsKey(f)).Select(f => $"{f} keeps the width: take it out of wide.txt"));
    }

    [Theory]
    [InlineData("12345\n123456", 2)]
    [InlineData("12345", null)]
    [InlineData("\"\"\"\n123456\n\"\"\"\n12345", null)]
    public void FirstWide_OfAText_IsTheLine(string text, int? expected) =>
        Assert.Equal(expected, FirstWide(text.Split('\n'), 5));

    private static int? FirstWide(IEnumerable<string> lines, int width)
    {
        int number = 0;
        bool text = false;
        foreach (string line in lines)
        {
            number++;
            bool border = Quotes().Count(line) % 2 == 1;
            if (!text && !border && line.Length > width)
            {
                return number;
            }

            text ^= border;
        }

        return null;
    }

    private static string Here([CallerFilePath] string path = "") => path;

    [GeneratedRegex(@"max_line_length\s*=\s*(\d+)")]
    private static partial Regex Width();

    [GeneratedRegex("\"\"\"+")]
    private static partial Regex Quotes();
}
