using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Tests;

/// <summary>
/// Command lines of tools/*.txt, run by the original tools and by ours on copies of the same CIB: exit status, results,
/// whether there is a complaint, and the CIB afterwards must be the same. Errors and advice are in each program's own
/// words. A line that differs with a reason stands in tools/differences.tsv; BUOY_REWRITE=1 prints all that differ.
/// </summary>
public sealed partial class ToolCases
{
    private static readonly string Folder =
        Path.Combine(SharedData.Repository, "tests/projects/Buoy.Shell.Tests/tools");

    [Theory]
    [InlineData("resource")]
    [InlineData("attribute")]
    [InlineData("cibadmin")]
    [InlineData("others")]
    [InlineData("mon")]
    [InlineData("contract")]
    [InlineData("verify")]
    [Long(Tier.Compare)]
    public void Tools_OnTheSameCib_DoWhatTheOriginalsDo(string file)
    {
        SharedData.RequireProgram("crm_resource");
        SharedData.Require("/usr/lib/ocf/resource.d/pacemaker/Dummy");
        Dictionary<string, string> known = File.ReadLines(Path.Combine(Folder, "differences.tsv"))
            .Select(l => l.Split('\t')).Where(p => p.Length == 2).ToDictionary(p => p[0], p => p[1]);
        string[] lines = [.. File.ReadLines(Path.Combine(Folder, file + ".txt")).Where(l => l.Length > 0)];
        var problems = new List<string>();
        Parallel.ForEach(lines, new ParallelOptions { MaxDegreeOfParallelism = 4 }, line =>
        {
            string ours = Normal(new Side(original: false).Run(line)),
                theirs = Normal(new Side(original: true).Run(line));
            bool differs = ours != theirs;
            if (differs != known.ContainsKey(line))
            {
                lock (problems)
                {
                    problems.Add(differs ? $"$ {line}\nexpected:\n{theirs}\nfound:\n{ours}"
                        : $"$ {line}\nis the same now: take it out of differences.tsv");
                }
            }
        });
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "1")
        {
            File.WriteAllLines(Path.Combine(Path.GetTempPath(), $"buoy-tools-{file}.txt"), problems.Order());
        }

        Assert.True(problems.Count == 0, $"{problems.Count} of {lines.Length} differ\n"
            + string.Join("\n\n", problems.Order().Take(5)));
    }

    /// <summary>Without what is of the run.</summary>
    private static string Normal(string text) => AgentTimes().Replace(Folders().Replace(text, "DIR"), "TIME");

    [GeneratedRegex(@"/tmp/buoy-side[^/\s]*")]
    private static partial Regex Folders();

    /// <summary>As agents write them; both runs need not fall into one second.</summary>
    [GeneratedRegex(@"[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d (?=[A-Z]+: )")]
    private static partial Regex AgentTimes();

    /// <summary>A folder with a CIB file, and tools that work on it.</summary>
    private sealed partial class Side(bool original)
    {
        private readonly string _folder = Directory.CreateTempSubdirectory("buoy-side").FullName;

        public string Run(string line)
        {
            string cib = Path.Combine(_folder, "cib.xml");
            File.WriteAllText(cib, CibDocument.Parse(File.ReadAllText(Path.Combine(Folder, "base.xml"))).ToXml());
            string before = File.ReadAllText(cib);
            var moments = new Moments(line);
            var said = new System.Text.StringBuilder();
            try
            {
                foreach (string command in line.Split(" && "))
                {
                    (int status, string output, string error) = Command(Words(command));
                    string results = Results(command, status, output);
                    said.Append(results).Append(results.Length > 0 && !results.EndsWith('\n') ? "\n" : "");
                    bool hasComplaint = error.Trim().Length > 0 || (status != 0 && results != output);
                    said.Append(hasComplaint ? "complains\n" : "");
                    said.Append("= ").Append(status).Append('\n');
                }

                return moments.Replace(said + Changes(before, File.ReadAllText(cib)));
            }
            finally
            {
                Directory.Delete(_folder, recursive: true);
            }
        }

        /// <summary>A tool's output without its errors and advice.</summary>
        private static string Results(string command, int status, string output)
        {
            if (command.Contains("crm_ticket", StringComparison.Ordinal) && status == 4)
            {
                return "";
            }

            if (output.Contains("CIB_shadow", StringComparison.Ordinal))
            {
                return output[output.LastIndexOf("\n  ", StringComparison.Ordinal)..];
            }

            return Sentences().Replace(output, "");
        }

        [GeneratedRegex(@"^WARNING: .*\n(\t.*\n)*|(?<=<errors>)(?s:.*?)(?=</errors>)", RegexOptions.Multiline)]
        private static partial Regex Sentences();

        /// <summary>The configuration and status afterwards, where they changed.</summary>
        private static string Changes(string before, string after)
        {
            var old = XElement.Parse(before);
            var now = XElement.Parse(after);
            return string.Concat(new[] { "configuration", "status" }.Where(s =>
                CibText.Compact(old.Element(s)!) != CibText.Compact(now.Element(s)!)).Select(s =>
                CibText.Format(now.Element(s)!)));
        }

        /// <summary>Words as a shell splits them, with both kinds of quotes.</summary>
        private static List<string> Words(string command)
        {
            List<string> words = [];
            string word = "";
            char quote = '\0';
            foreach (char c in command + " ")
            {
                if (quote != '\0' ? c == quote : c is '\'' or '"')
                {
                    quote = quote == '\0' ? c : '\0';
                }
                else if (c == ' ' && quote == '\0')
                {
                    if (word.Length > 0)
                    {
                        words.Add(word);
                    }

                    word = "";
                }
                else
                {
                    word += c;
                }
            }

            return words;
        }

        private (int Status, string Output, string Error) Command(List<string> words)
        {
            var variables = new Dictionary<string, string>
            {
                ["CIB_file"] = Path.Combine(_folder, "cib.xml"), ["CIB_shadow_dir"] = _folder,
            };
            while (words[0].Contains('=') && !words[0].StartsWith('-'))
            {
                string[] pair = words[0].Split('=', 2);
                variables[pair[0]] = pair[1];
                words.RemoveAt(0);
            }

            string input = "";
            string? to = null;
            for (int i = words.Count - 2; i > 0; i--)
            {
                if (words[i] is "<" or ">")
                {
                    string file = Path.Combine(_folder, words[i + 1]);
                    input = words[i] == "<" ? File.ReadAllText(file) : input;
                    to = words[i] == ">" ? file : to;
                    words.RemoveRange(i, 2);
                }
            }

            (int Status, string Output, string Error) r = words[0] == "cat" ? (0, File.ReadAllText(
                Path.Combine(_folder, words[1])), "")
                : original ? Original(words, variables, input) : Ours(words, variables, input);
            if (to is not null)
            {
                File.WriteAllText(to, r.Output);
                r.Output = "";
            }

            return r;
        }

        private (int Status, string Output, string Error) Ours(
            List<string> words, Dictionary<string, string> variables, string input)
        {
            // Files are named as a shell in the folder would.
            List<string> args = [.. words.Skip(1).Select(w => FileName().Replace(w, _folder + "/$0"))];
            var services = new ShellServices
            {
                ControlSocket = "/nonexistent/cluster.sock", IsTerminal = () => false,
                Variable = name => variables.GetValueOrDefault(name),
            };
            var output = new StringWriter();
            var error = new StringWriter();
            int status = Tools.ToolTable.Create(services)[words[0]]([.. args], new StringReader(input), output, error);
            return (status, Plain(output.ToString()), Plain(error.ToString()));

            string Plain(string text) => text.Replace(_folder + "/", "", StringComparison.Ordinal);
        }

        [GeneratedRegex(@"(?<=^|--output-to=)[a-z]+\.(xml|txt|html)$")]
        private static partial Regex FileName();

        private (int Status, string Output, string Error) Original(
            List<string> words, Dictionary<string, string> variables, string input)
        {
            string program = File.Exists("/usr/lib/pacemaker/" + words[0]) ? "/usr/lib/pacemaker/" + words[0]
                : "/usr/sbin/" + words[0];
            var start = new ProcessStartInfo(File.Exists(program) ? program : "/usr/bin/" + words[0], words.Skip(1))
            {
                WorkingDirectory = _folder, RedirectStandardInput = true, RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            foreach ((string name, string value) in variables)
            {
                start.Environment[name] = value;
            }

            start.Environment["TZ"] = "UTC";
            start.Environment["LC_ALL"] = "C";
            using Process p = Process.Start(start)!;
            p.StandardInput.Write(input);
            p.StandardInput.Close();
            Task<string> errors = p.StandardError.ReadToEndAsync();
            string output = p.StandardOutput.ReadToEnd();
            p.WaitForExit();
            return (p.ExitCode, Plain(output), Plain(errors.Result));

            string Plain(string text) => text.Replace(_folder + "/", "", StringComparison.Ordinal)
                .Replace("/usr/sbin/", "", StringComparison.Ordinal);
        }
    }
}
