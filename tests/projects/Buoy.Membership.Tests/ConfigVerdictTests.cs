using System.Diagnostics;
using Buoy.Membership.Configuration;

namespace Buoy.Tests;

/// <summary>
/// Whether a corosync.conf is taken or refused, line by line as Corosync does. <c>verdicts.txt</c> has the lines, each
/// put into its place of a sound file; a verdict with ! is ours alone, for the reason behind it.
/// </summary>
public sealed class ConfigVerdictTests
{
    private static readonly string File = Path.Combine(
        SharedData.Repository, "tests/projects/Buoy.Membership.Tests/verdicts.txt");

    private sealed record Verdict(bool Ours, bool Theirs, string Place, string Text)
    {
        public static Verdict Parse(string line)
        {
            bool ours = line.StartsWith("ok", StringComparison.Ordinal);
            string text = line[20..];
            int reason = text.IndexOf("   # ", StringComparison.Ordinal);
            return new Verdict(ours, line[2] == '!' ? !ours : ours, line[4..20]
                .Trim(), reason < 0 ? text : text[..reason]);
        }

        /// <summary>The whole file with these lines in their place.</summary>
        public string Configuration(string key)
        {
            string lines = Text.Replace(" | ", "\n", StringComparison.Ordinal)
                .Replace("KEY", key, StringComparison.Ordinal) + "\n";
            string[] place = Place.Split(' ');
            string In(string name) => place[^1] == name ? lines : "";
            return "totem {\nversion: 2\ncluster_name: x\n"
                + (place.Length > 1 ? $"transport: {place[0]}\n" : "") + In("totem")
                + (place[^1] == "interface" ? $"interface {{\n{lines}}}\n" : "")
                + "}\nnodelist {\nnode {\nring0_addr: 127.0.0.1\nnodeid: 1\nname: a\n" + In("node")
                + "}\nnode {\nring0_addr: 127.0.0.2\nnodeid: 2\nname: b\n}\n}\nquorum {\nprovider: "
                + "corosync_votequorum\n"
                + In("quorum") + "}\nlogging {\n" + In("logging") + "}\n" + In("file");
        }
    }

    private static Verdict[] All =>
        [.. System.IO.File.ReadLines(File).Where(l => l.Length > 0 && l[0] != '#').Select(Verdict.Parse)];

    [Fact]
    public void Parse_OfEachLine_AsItsVerdict()
    {
        var wrong = new List<string>();
        foreach (var v in All)
        {
            string? error = null;
            try
            {
                CorosyncConfig.Parse(v.Configuration("/etc/corosync/authkey"), "c.conf");
            }
            catch (CorosyncConfigException e)
            {
                error = e.Message;
            }

            if (error is null != v.Ours)
            {
                wrong.Add($"{v.Place} {v.Text}: {error ?? "taken"}");
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    [Long(Tier.Reference)]
    public async Task Corosync_OnEachLine_SaysWhatIsWritten()
    {
        string corosync = SharedData.RequireProgram("corosync");
        string folder = Directory.CreateTempSubdirectory("buoy-verdicts-").FullName;
        try
        {
            string key = Path.Combine(folder, "key");
            System.IO.File.WriteAllBytes(key, new byte[256]);
            var wrong = new System.Collections.Concurrent.ConcurrentQueue<string>();
            await Parallel.ForEachAsync(All.Index(), TestContext.Current.CancellationToken, async (line, cancelled) =>
            {
                var (number, v) = line;
                string path = Path.Combine(folder, $"{number}.conf");
                await System.IO.File.WriteAllTextAsync(path, v.Configuration(key), cancelled);
                using var process = Process.Start(new ProcessStartInfo(corosync, ["-t", "-c", path])
                {
                    RedirectStandardError = true, RedirectStandardOutput = true,
                })!;
                string errors = await process.StandardError.ReadToEndAsync(cancelled);
                await process.WaitForExitAsync(cancelled);
                if (process.ExitCode == 0 != v.Theirs)
                {
                    wrong.Enqueue($"{v.Place} {v.Text}: {process.ExitCode} {errors}");
                }
            });

            Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
