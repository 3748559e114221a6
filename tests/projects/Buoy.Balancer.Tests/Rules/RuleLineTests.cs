using Buoy.Balancer.Tests.Configuration;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>
/// Lines of rules, right and wrong (lines.txt, <c>\n</c> between two lines of one case), each in a frontend or, behind
/// <c>backend:</c>, in a backend: the verdict is HAProxy's. Lines behind <c>ours:</c> say what we
/// refuse.
/// </summary>
public sealed class RuleLineTests
{
    [Fact]
    [Long(Tier.Compare)]
    public void Load_OfEachLine_SaysWhatTheOriginalSays()
    {
        NewestOriginal.Require();
        using var scratch = new Control.Scratch();
        string path = scratch["cfg"];
        Assert.All(Lines().Where(l => !l.StartsWith("ours:", StringComparison.Ordinal)), line =>
        {
            File.WriteAllText(path, Configuration(line));
            ConfigurationCase.Compare(ConfigurationCase.Original(path), ConfigurationCase.Ours(path), line);
        });
    }

    [Fact]
    public void Load_OfEachUnsupportedLine_RefusesIt()
    {
        using var scratch = new Control.Scratch();
        string[] lines = [.. Lines().Where(l => l.StartsWith("ours:", StringComparison.Ordinal))];
        Assert.NotEmpty(lines);
        Assert.All(lines, line =>
        {
            File.WriteAllText(scratch["cfg"], Configuration(line[5..]));
            Assert.Contains("is not supported yet", ConfigurationCase.Ours(scratch["cfg"]));
        });
    }

    private static string[] Lines() =>
        [.. File.ReadLines(Path.Combine(Path.GetDirectoryName(RulePair.Folder)!, "lines.txt"))
            .Where(l => l.Trim().Length > 0 && l[0] != '#')];

    private static string Configuration(string text)
    {
        bool backend = text.StartsWith("backend:", StringComparison.Ordinal);
        bool tcp = text.StartsWith("tcp:", StringComparison.Ordinal);
        text = backend ? text[8..] : tcp ? text[4..] : text;
        string head = $"defaults\n  mode {(tcp ? "tcp" : "http")}\n  timeout client 1s\n  timeout server 1s\n  timeout "
            + "connect 1s\n";
        string lines = string.Concat(text.Split("\\n").Select(l => $"  {l.Trim()}\n"));
        return head + (backend ? "frontend f\n  bind :18080\nbackend b\n" : "frontend f\n  bind :18080\n") + lines;
    }
}
