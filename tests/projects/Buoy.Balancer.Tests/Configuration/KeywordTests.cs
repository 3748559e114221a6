using System.Diagnostics;
using System.Reflection;
using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.RuleParsers;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>
/// The tables of keywords: printed to docs/reference/haproxy-keywords.md, and complete as the original knows them.
/// </summary>
public sealed class KeywordTests
{
    [Fact]
    public void Document_OfKeywords_IsPrintedFromTheTables()
    {
        string path = Path.Combine(SharedData.Repository, "docs/reference/haproxy-keywords.md");
        string text = Print();
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "1")
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, text);
        }

        Assert.Equal(text, File.ReadAllText(path));
    }

    [Fact]
    [Long(Tier.Compare)]
    public async Task Tables_HoldEveryKeywordTheOriginalRegisters()
    {
        string haproxy = NewestOriginal.Require();
        string config = Path.GetTempFileName();
        try
        {
            File.WriteAllText(config, "backend b\n");
            using var p = Process.Start(new ProcessStartInfo(haproxy, ["-dKcfg", "-c", "-f", config])
            {
                RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            var error = p.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
            string[] lines = (await p.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken)).Split('\n');
            await error;
            await p.WaitForExitAsync(TestContext.Current.CancellationToken);
            var missing = Registered(lines).Where(k => !k.Table.ContainsKey(k.Keyword))
                .Select(k => k.Keyword).ToArray();
            Assert.True(lines.Length > 100, "the original lists no keywords");
            Assert.Empty(missing);
        }
        finally
        {
            File.Delete(config);
        }
    }

    private static IEnumerable<(IReadOnlyDictionary<string, KeywordStatus> Table, string Keyword)> Registered(
        string[] lines)
    {
        string section = "";
        foreach (string line in lines)
        {
            if (line.Length > 0 && line[0] != '\t')
            {
                section = line;
                continue;
            }

            string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            if (words.Length == 0)
            {
                continue;
            }

            switch (section, words[0])
            {
                case ("global", _):
                    yield return (Keywords.Global, words[0]);
                    break;
                case ("listen", "bind"):
                    yield return (Keywords.Bind,
                        words[2] == "ssl" && words.Length > 3 && words[3][0] != '+' ? words[3] : words[2]);
                    break;
                case ("listen", "server"):
                    yield return (Keywords.Server, words[3]);
                    break;
                case ("listen", "option"):
                    yield return (Keywords.Options, words[1]);
                    break;
                case ("listen", _):
                    yield return (Keywords.Proxy, words[0]);
                    break;
            }
        }
    }

    private static string Print()
    {
        var text = new StringBuilder("""
            # Keywords of haproxy.cfg

            Printed from `src/Buoy.Balancer/Language/Keywords.cs` by a test.

            - **Supported** keywords are read, and Buoy has code for them. Some [differ from HAProxy's](differences.md):
              `close-spread-time`, for instance, takes only `infinite`.
            - **Accepted** ones have no effect. They tune HAProxy's speed or memory, or features that do not run.
            - **Warned** ones have an effect in HAProxy and none here. A warning says what happens instead. It does not
              count for `zero-warning` or `-dW`, so the file still starts.
            - **Refused** ones cause an alert that they are not supported yet.

            A ✓ marks a keyword with [a test](../dev/testing.md#probes), which tries what HAProxy's manual says of it
            on both programs. An unmarked keyword may lack a detail of that manual, so test it. For options of `bind` and
            `server`, the mark covers frontends and backends. `buoy migrate` names a file's keywords without a test.

            """.ReplaceLineEndings("\n"));
        var unmarked = ConformanceKeywords.All.ToHashSet();
        string Marked(string title, string name)
        {
            string place = title.Split(' ')[0] switch
            {
                "defaults," => "", "Actions" => "action ", "Fetches" => "fetch ", "Converters" => "converter ",
                var word => $"{word} ",
            };
            return unmarked.Remove(place + name) ? $"`{name}`✓" : $"`{name}`";
        }

        foreach (var (title, table) in Keywords.All)
        {
            text.Append($"\n## {title}\n");
            foreach (var status in Enum.GetValues<KeywordStatus>())
            {
                var words = table.Where(k => k.Value == status).Select(k => Marked(title, k.Key)).ToArray();
                if (words.Length > 0)
                {
                    text.Append($"\n{status}:\n{Wrap(words)}");
                }
            }
        }

        void List(string title, string note, IEnumerable<string> names) => text.Append(
            $"\n## {title}\n\n{note}\n\n{Wrap(names.Order(StringComparer.Ordinal).Select(n => Marked(title, n)))}");
        var actions = (System.Collections.IDictionary)typeof(ActionTable)
            .GetField("Table", BindingFlags.NonPublic | BindingFlags.Static)!.GetValue(null)!;
        List("Actions", "[Extensions](extensions.md) and bandwidth limits add their own.",
            actions.Keys.Cast<string>().Select(static key => key.TrimEnd('(')).Distinct());
        List("Fetches", "A few [have no value or another one](differences.md).",
            SampleRegistry.AllFetches.Select(static f => f.Name));
        List("Converters", "Lua scripts can add more.", SampleRegistry.AllConverters.Select(static c => c.Name));
        List("Further probes", "These keywords have a test, and no entry of their own above.", [.. unmarked]);
        text.Append("\n## Lines outside of proxies\n\nOnly these options of `bind` and `server` apply in the following "
            + "places. A message names any other.\n`ssl` stands for all options of TLS.\n\n| place | options |\n"
            + "| --- | --- |\n");
        text.AppendJoin("", typeof(LineKind).GetFields().Select(static f => (LineKind)f.GetValue(null)!)
            .Select(static k => $"| {k.Name} | {k.Options.Replace(" ", ", ")} |\n"));
        return text.ToString();
    }

    private static string Wrap(IEnumerable<string> words)
    {
        var text = new StringBuilder();
        int column = 0;
        foreach (string w in words)
        {
            if (column + w.Length + 1 > 118)
            {
                text.Append('\n');
                column = 0;
            }

            text.Append(column > 0 ? " " : "").Append(w);
            column += w.Length + 1;
        }

        return text.Append('\n').ToString();
    }
}
