using System.Diagnostics;
using System.Text.RegularExpressions;
using Buoy.Catalog;

namespace Buoy.Repository.Tests;

/// <summary>
/// A program that follows the manual of the last release keeps working: all that its lists in tests/released have is
/// still there. A line goes out of a list only where users gain, with the upgrade step in the changelog.
/// </summary>
public sealed class ReleasedTests
{
    private static readonly string Folder = Path.Combine(SharedData.Repository, "tests", "released");

    private static readonly string Release = Path.Combine(Folder, "73a14406");

    [Fact]
    public void Surface_OfTheRelease_IsStillThere()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        foreach (string needed in (string[])["unshare", "curl", "socat"])
        {
            _ = SharedData.RequireProgram(needed);
        }

        string program = Environment.GetEnvironmentVariable("BUOY_PROGRAM") is { Length: > 0 } named ? named
            : Path.Combine(SharedData.Repository, "out", "buoy");
        Assert.SkipUnless(File.Exists(program), "the program is not built: ./buoy build, or BUOY_PROGRAM");
        using var p = Process.Start(new ProcessStartInfo("bash", [Path.Combine(Folder, "surface.sh"), program])
        {
            RedirectStandardOutput = true,
        })!;
        var present = p.StandardOutput.ReadToEnd().Split('\n').ToHashSet();
        string[] gone = [.. Lines("surface.txt").Except(present)];
        Assert.True(gone.Length == 0, $"{gone.Length} lines of surface.txt in tests/released are gone:\n"
            + string.Join('\n', gone.Take(100)));
    }

    [Fact]
    public void Keywords_OfTheRelease_AreStillTaken()
    {
        var present = Taken(Path.Combine(SharedData.Repository, "docs/reference/haproxy-keywords.md"));
        Assert.Empty(Taken(Path.Combine(Release, "haproxy-keywords.md")).Except(present));
    }

    [Fact]
    public void MetricsParametersAndVariables_OfTheRelease_AreStillThere()
    {
        string src = Path.Combine(SharedData.Repository, "src");
        string[] present =
        [
            .. ReferenceTests.AllMetrics().SelectMany(static m => m.Labels.Select(l => $"label {m.Name} {l}")
                .Append($"metric {m.Name} {m.Kind.ToString().ToLowerInvariant()}")),
            .. BuiltInAgents.All.SelectMany(static a => a.Parameters.Select(p => $"parameter {a.Name} {p.Name}")),

            // Of a variable only this can be seen here: a source still has its name as a string.
            .. RepositoryFiles.Below(src).Where(static f => f.EndsWith(".cs", StringComparison.Ordinal))
                .SelectMany(f => Regex.Matches(File.ReadAllText(Path.Combine(src, f)), "\"([A-Z][A-Za-z_]+)\""))
                .Select(static m => $"variable {m.Groups[1]}"),
        ];
        Assert.Equal([], Lines("names.txt").Except(present));
    }

    /// <summary><c>BUOY_REWRITE=json:FILE</c> writes the list of a new release.</summary>
    [Fact]
    public void JsonFields_OfTheRelease_AreStillThere()
    {
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE")?.Split(':', 2) is ["json", var path])
        {
            File.WriteAllLines(path, JsonFields.All());
        }

        Assert.Equal([], Lines("json.txt").Except(JsonFields.All()));
    }

    private static string[] Lines(string list)
    {
        string[] lines = File.ReadAllLines(Path.Combine(Release, list));
        Assert.NotEmpty(lines);
        return lines;
    }

    /// <summary>"section keyword" of those that are supported or accepted.</summary>
    private static HashSet<string> Taken(string file)
    {
        var taken = new HashSet<string>();
        (string section, bool takes) = ("", false);
        foreach (string line in File.ReadLines(file))
        {
            if (line.StartsWith("## ", StringComparison.Ordinal))
            {
                section = line[3..];
            }
            else if (line.EndsWith(':'))
            {
                takes = line is "Supported:" or "Accepted:" or "Warned:";
            }
            else if (takes && line.StartsWith('`'))
            {
                taken.UnionWith(line.Split('`', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                    .Select(k => $"{section} {k}"));
            }
        }

        return taken;
    }
}
