using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Buoy.Shell.Tests;

/// <summary>
/// Sessions of <c>crm configure</c> in configure/*.txt, each with what crmsh 4.4.1 made of it: exit status, the level
/// and line of each message, the CIB (as a digest) and what <c>show</c> prints then; SCRATCH stands for a file that it
/// may write. Those that differ on purpose stand in configure/differences.tsv with their reason. BUOY_REWRITE=1 asks
/// the installed crm anew and writes the files; BUOY_REWRITE=new asks it only about sessions that have no result yet.
/// </summary>
public sealed partial class RecordedSessions
{
    private static readonly string Folder =
        Path.Combine(SharedData.Repository, "tests/projects/Buoy.Shell.Tests", "configure");

    private static readonly string Start = File.ReadAllText(Path.Combine(Folder, "start.xml"));

    public static TheoryData<string> Files() =>
        [.. Directory.EnumerateFiles(Folder, "*.txt").Select(f => Path.GetFileNameWithoutExtension(f))
            .Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Files))]
    public void Configure_OfSessions_MakesWhatCrmshMade(string file)
    {
        SharedData.Require("/usr/lib/ocf/resource.d/heartbeat/Dummy");
        SharedData.Require("/usr/lib/ocf/resource.d/pacemaker/Stateful");
        string path = Path.Combine(Folder, file + ".txt");
        List<Session> sessions = [.. Session.Read(File.ReadAllText(path))];
        if (sessions.Any(s => s.Input.Contains("stonith:fence_dummy", StringComparison.Ordinal)))
        {
            _ = SharedData.RequireProgram("fence_dummy");
        }

        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") is { Length: > 0 } which)
        {
            string crm = SharedData.RequireProgram("crm");
            File.WriteAllText(path, string.Concat(sessions.AsParallel().AsOrdered().WithDegreeOfParallelism(4)
                .Select(s => which == "new" && s.Result.Length > 0 ? s : Original(crm, s))));
            return;
        }

        RequireSame([.. sessions.Where(s => !NeedsPacemaker(s))]);
    }

    [Fact]
    [Long(Tier.Compare)]
    public void Configure_OfSessionsWithRemoteNodes_MakesWhatCrmshMade()
    {
        SharedData.Require("/usr/lib/ocf/resource.d/pacemaker/remote");
        List<Session> sessions = [.. Directory.EnumerateFiles(Folder, "*.txt")
            .SelectMany(f => Session.Read(File.ReadAllText(f))).Where(NeedsPacemaker)];
        Assert.NotEmpty(sessions);
        RequireSame(sessions);
    }

    /// <summary>This agent is installed only with Pacemaker's daemons.</summary>
    private static bool NeedsPacemaker(Session session) =>
        session.Input.Contains("ocf:pacemaker:remote", StringComparison.Ordinal);

    private static void RequireSame(List<Session> sessions)
    {
        HashSet<string> known =
            [.. File.ReadLines(Path.Combine(Folder, "differences.tsv")).Select(l => l.Split('\t')[0])];
        var problems = new List<string>();
        foreach (Session s in sessions)
        {
            using var shell = new OfflineShell(Start);
            (int status, string output, string error) = shell.Crm([.. s.Options, "configure"],
                s.Input.Replace("SCRATCH", shell.Scratch, StringComparison.Ordinal));
            Session ours = s.With(status, error + output, shell.CibText, () => shell.Crm(["configure", "show"]).Output);
            if ((ours.ToString() != s.ToString()) != known.Contains(s.Name))
            {
                problems.Add(known.Contains(s.Name) ? $"{s.Name} is the same now: take it out of differences.tsv"
                    : $"expected\n{s}found\n{ours}{CrmResult.Canonical(XElement.Parse(shell.CibText))}");
            }
        }

        Assert.True(problems.Count == 0,
            $"{problems.Count} of {sessions.Count} differ\n{string.Join("\n", problems)}");
    }

    private static Session Original(string crm, Session session)
    {
        using var shell = new OfflineShell(Start);
        (int status, string said) = Run([.. session.Options, "configure"],
            session.Input.Replace("SCRATCH", shell.Scratch, StringComparison.Ordinal));
        return session.With(status, said, shell.CibText, () => Run(["configure", "show"], "").Said);

        (int Status, string Said) Run(string[] words, string input)
        {
            var start = new ProcessStartInfo(crm, ["-D", "plain", .. words])
            {
                RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            };
            (start.Environment["CIB_file"], start.Environment["LC_ALL"], start.Environment["TZ"]) =
                (shell.CibFile, "C.UTF-8", "UTC");
            using Process p = Process.Start(start)!;
            Task<string> errors = p.StandardError.ReadToEndAsync();
            p.StandardInput.Write(input);
            p.StandardInput.Close();
            string output = p.StandardOutput.ReadToEnd();
            p.WaitForExit();
            return (p.ExitCode, Colour().Replace(errors.Result + output, ""));
        }
    }

    [GeneratedRegex("\\x1b\\[[0-9;]*m")]
    private static partial Regex Colour();

    /// <summary>
    /// A session and what came of it: <c>=== NAME [OPTION]</c>, the input, <c>--- STATUS</c>, messages, and where the
    /// CIB changed <c>--- DIGEST</c> and the text that show prints.
    /// </summary>
    internal sealed record Session(string Name, string[] Options, string Input, string Result)
    {
        public static IEnumerable<Session> Read(string text)
        {
            foreach (string part in text.Split("=== ", StringSplitOptions.RemoveEmptyEntries))
            {
                int head = part.IndexOf('\n'), result = part.IndexOf("\n--- ", StringComparison.Ordinal) + 1;
                string[] words = part[..head].Split(' ');
                result = result > 0 ? result : part.Length;
                yield return new Session(words[0], words[1..], part[(head + 1)..result], part[result..]);
            }
        }

        public Session With(int status, string said, string cib, Func<string> show)
        {
            string canonical = CrmResult.Canonical(XElement.Parse(cib));
            string messages = CrmResult.Messages(said);
            string result = $"--- {status}\n{(messages.Length > 0 ? messages + "\n" : "")}";
            if (canonical != CrmResult.Canonical(XElement.Parse(Start)))
            {
                string digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(canonical)))[..12];
                result += $"--- {digest}\n{show().TrimEnd()}\n";
            }

            return this with { Result = result };
        }

        public override string ToString() => $"=== {string.Join(' ', [Name, .. Options])}\n{Input}{Result}";
    }
}
