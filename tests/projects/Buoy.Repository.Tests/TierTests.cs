using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// What can be seen of the tiers' rules in the tests' sources: <c>./buoy test</c> draws only from fixed seeds, and a
/// test has one tier. Types and members are told apart by their indentation.
/// </summary>
public sealed partial class TierTests
{
    /// <summary>The one draws for all others; the other has the forbidden words as texts.</summary>
    private static readonly string[] Exempt =
        ["projects/Common/FixedSamples.cs", "projects/Buoy.Repository.Tests/TierTests.cs"];

    [Fact]
    public void Sources_OfTheTests_DrawFromFixedSeedsAndHaveOneTier()
    {
        string tests = Path.Combine(SharedData.Repository, "tests");
        string[] problems = [.. RepositoryFiles.Below(tests).Except(Exempt)
            .Where(static f => f.EndsWith(".cs", StringComparison.Ordinal))
            .SelectMany(f => Problems(File.ReadAllLines(Path.Combine(tests, f))).Select(p => $"tests/{f}:{p}"))];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("class A|{|    void T() => Gen.Int.Sample(i => true);|}", "3: .Sample(")]
    [InlineData("class A|{|    int N => Random.Shared.Next();|}", "3: Random.Shared")]
    [InlineData("class A|{|    void T()|    {|        F(new Random());|    }|}", "5: new Random()")]
    [InlineData("class A|{|    Random _random = new();|}", "3: Random _random = new()")]
    [InlineData("class A|{|    void T() => Gen.Int.SampleFixed(i => F(new Random(i)));|}", null)]
    [InlineData("class A|{|    // not Random.Shared|}", null)]
    [InlineData("[Long(Tier.Soak)]|class A|{|    void T() => F(new Random());|}", null)]
    [InlineData("class A|{|    [Fact, Long(Tier.Soak)]|    void T()|    {|        F(new Random());|    }|}", null)]
    [InlineData("class A|{|    [Long(Tier.Soak)]|    void T() { }||    void U() => F(new Random());|}", "6: new")]
    [InlineData("[Long(Tier.Soak)]|class A|{|}||class B|{|    void T() => F(new Random());|}", "8: new")]
    [InlineData("[Long(Tier.Soak)]|class A : C;||[Long(Tier.Compare)]|class B : C;", null)]
    [InlineData("[Long(Tier.Soak)]|class A|{|    [Long(Tier.Compare)]|    void T() { }|}", "4: a second tier")]
    public void Problems_OfASource_AreFoundAtTheirLine(string source, string? expected)
    {
        string[] found = [.. Problems(source.Split('|'))];
        Assert.Equal(expected is null ? 0 : 1, found.Length);
        Assert.All(found, problem => Assert.StartsWith(expected, problem, StringComparison.Ordinal));
    }

    private static IEnumerable<string> Problems(string[] lines)
    {
        bool typeIsLong = false, memberIsLong = false;
        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i];
            if (line.TrimStart().StartsWith("//", StringComparison.Ordinal))
            {
                continue;
            }

            if (line == "}" || (line.EndsWith(';') && line[0] != ' '))
            {
                (typeIsLong, memberIsLong) = (false, false);
            }
            else if (line.Length == 0 && i + 1 < lines.Length && MemberLine().IsMatch(lines[i + 1]))
            {
                memberIsLong = false;
            }
            else if (Mark().IsMatch(line))
            {
                if (typeIsLong)
                {
                    yield return $"{i + 1}: a second tier, for the class has one";
                }

                (typeIsLong, memberIsLong) = line[0] == '[' ? (true, false) : (typeIsLong, true);
            }

            if (!typeIsLong && !memberIsLong && Unseeded().Match(line) is { Success: true } found)
            {
                yield return $"{i + 1}: {found.Value} differs from run to run: use SampleFixed or new Random(seed), "
                    + "or mark the test [Long(Tier.Soak)]";
            }
        }
    }

    [GeneratedRegex(@"^ {4}\S")]
    private static partial Regex MemberLine();

    [GeneratedRegex(@"^ *\[(.*, *)?Long\(Tier\.")]
    private static partial Regex Mark();

    [GeneratedRegex(@"\.Sample(Async|Parallel|ModelBased|Metamorphic)?\(|\bRandom\.Shared\b|\bnew (System\.)?Random\(\)"
        + @"|\bRandom\?? \w+( \{.*\})? = new\(\)")]
    private static partial Regex Unseeded();
}
