using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Buoy.Tests;

/// <summary>
/// Reads Prometheus' text format 0.0.4 by its rules, as strictly as the scraper does and stricter than it where the
/// format's page says "must" or "only": any line that breaks one fails the test with its text.
/// </summary>
internal static partial class MetricReader
{
    /// <summary>One sample; its labels as a text <c>name=value</c>, joined by commas, in the order written.</summary>
    internal sealed record Sample(string Name, string Labels, double Value);

    /// <summary>A metric and its samples.</summary>
    internal sealed record Family(string Name, string Type, string Help, List<Sample> Samples);

    /// <summary>All metrics by name.</summary>
    public static Dictionary<string, Family> Read(string text)
    {
        var all = new Dictionary<string, Family>();
        var seen = new HashSet<(string, string)>();
        Family? current = null;
        string? help = null, of = null;
        Assert.True(text.Length == 0 || text[^1] == '\n', "the last line does not end with a line feed");
        foreach (string line in text.Split('\n').SkipLast(1))
        {
            if (Help().Match(line) is { Success: true } h)
            {
                Assert.True(of is null, $"two HELP lines follow each other: {line}");
                (of, help) = (h.Groups[1].Value, Unescaped(h.Groups[2].Value, quotes: false, line));
            }
            else if (Type().Match(line) is { Success: true } t)
            {
                Assert.True(of == t.Groups[1].Value, $"no HELP of the same name stands before: {line}");
                current = new Family(of, t.Groups[2].Value, help!, []);
                Assert.True(all.TryAdd(of, current), $"the metric was there before: {line}");
                of = null;
            }
            else
            {
                var s = SampleLine().Match(line);
                Assert.True(s.Success, $"not a line of the format: {line}");
                Assert.True(s.Groups["name"].Value == current?.Name && of is null,
                    $"does not stand under its own TYPE: {line}");
                var labels = s.Groups["label"].Captures.Zip(s.Groups["value"].Captures).ToList();
                Assert.True(labels.DistinctBy(l => l.First.Value).Count() == labels.Count, $"a label twice: {line}");
                string joined = string.Join(
                    ',', labels.Select(l => $"{l.First.Value}={Unescaped(l.Second.Value, quotes: true, line)}"));
                Assert.True(seen.Add((current.Name, joined)), $"the same sample twice: {line}");
                current.Samples.Add(new Sample(current.Name, joined, Number(s.Groups["number"].Value)));
            }
        }

        Assert.True(of is null, $"nothing follows the HELP of {of}");
        Assert.All(all.Values, f => Assert.NotEmpty(f.Samples));
        return all;
    }

    /// <summary>
    /// What Prometheus asks of names that are chosen anew: prefix, base units, and <c>_total</c> for counters only.
    /// </summary>
    public static void CheckNames(IEnumerable<Family> families)
    {
        foreach (var f in families)
        {
            Assert.StartsWith("buoy_", f.Name, StringComparison.Ordinal);
            Assert.True(f.Name.EndsWith("_total", StringComparison.Ordinal) == (f.Type == "counter"),
                $"{f.Name} is a {f.Type}");
            Assert.DoesNotMatch("_(ms|milliseconds|minutes|hours|kb|mb|kilobytes|megabytes|percent)(_|$)", f.Name);
            Assert.EndsWith(".", f.Help, StringComparison.Ordinal);
        }
    }

    private static double Number(string text) => text switch
    {
        "+Inf" => double.PositiveInfinity,
        "-Inf" => double.NegativeInfinity,
        "NaN" => double.NaN,
        _ => double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture),
    };

    private static string Unescaped(string text, bool quotes, string line)
    {
        var s = new StringBuilder();
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] != '\\')
            {
                s.Append(text[i]);
                continue;
            }

            char next = ++i < text.Length ? text[i] : ' ';
            Assert.True(next is '\\' or 'n' || (next == '"' && quotes), $"an unknown escape: {line}");
            s.Append(next == 'n' ? '\n' : next);
        }

        return s.ToString();
    }

    [GeneratedRegex("^# HELP ([a-zA-Z_:][a-zA-Z0-9_:]*) (.*)$")]
    private static partial Regex Help();

    [GeneratedRegex("^# TYPE ([a-zA-Z_:][a-zA-Z0-9_:]*) (counter|gauge)$")]
    private static partial Regex Type();

    [GeneratedRegex(
        """^(?<name>[a-zA-Z_:][a-zA-Z0-9_:]*)(\{((,|(?<=\{))(?<label>(?!__)[a-zA-Z_][a-zA-Z0-9_]*)="(?<value>([^"\\]|\\.)*)")+\})? """
        + """(?<number>[+-]Inf|NaN|[+-]?[0-9]+(\.[0-9]+)?([eE][+-]?[0-9]+)?)$""")]
    private static partial Regex SampleLine();
}
