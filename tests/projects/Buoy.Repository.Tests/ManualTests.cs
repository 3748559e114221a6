using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// What the manual has people type, in a block or within a sentence, is in <c>tests/cluster/e2e/manual/commands.txt</c>
/// or is listed here. Nothing is run here: each scenario of that file fails unless its machines have run its commands.
/// </summary>
public sealed partial class ManualTests
{
    private const string Programs = @"(\./)?(adduser|apt|buoy|chmod|corosync-\w+|crictl|crm\w*|ctr|echo|haproxy|install"
        + "|journalctl|kill|printf|systemctl|zcat) ";

    private const string NodeSetup = "../Buoy.Shell.Tests/NodeSetupTests.cs";

    /// <summary>The page of measurements, and the one whose commands the area <c>kubernetes</c> runs.</summary>
    private static readonly string[] Exempt = ["reference/limits", "kubernetes"];

    private static readonly string Docs = Path.Combine(SharedData.Repository, "docs");

    private static readonly string Readme = Path.Combine(SharedData.Repository, "README.md");

    private static readonly string[] Pages =
    [
        .. Directory.GetFiles(Docs, "*.md").Concat(Directory.GetFiles(Path.Combine(Docs, "reference"), "*.md"))
            .Select(static f => Path.ChangeExtension(Path.GetRelativePath(Docs, f), null)).Except(Exempt),
    ];

    /// <summary>Commands that a test outside the lab runs: its file, and words of it that show this.</summary>
    private static readonly Dictionary<string, (string File, string Words)> Unrecorded = new()
    {
        ["./buoy package"] = ("PackageTests.cs", "package.sh"),
        ["./buoy package --arch amd64"] = ("PackageTests.cs", "\"amd64\""),
        ["./buoy package --arch arm64"] = ("PackageTests.cs", "\"arm64\""),
        ["corosync-quorumtool -e 1"] =
            ("../../cluster/e2e/switch/test_lone_node.py", "\"corosync-quorumtool\", \"-e\", \"1\""),
        ["./buoy demo"] = ("DemoTests.cs", "\"demo\", \"--keep\""),
        ["./buoy demo --routed"] = ("DemoTests.cs", "\"--routed\""),
        ["buoy cluster --engine corosync"] =
            ("Compatibility/CorosyncEngineTests.cs", "cluster --engine corosync </dev/null"),
        ["crm cluster init -n NAME"] = ("MemberTests.cs", "cluster init -y -n"),
        ["crm cluster join -c HOST --code CODE"] = ("MemberTests.cs", "cluster join -y -c"),
        ["crm cluster remove NODE"] = ("MemberTests.cs", "cluster remove"),
        ["crm corosync link add"] = ("MemberTests.cs", "corosync link add"),
        ["crm cluster health sbd"] = (NodeSetup, "cluster health sbd"),
        ["crm sbd configure watchdog-device=/dev/watchdog"] = (NodeSetup, "sbd configure watchdog-device="),
        ["crm sbd status"] = (NodeSetup, "sbd status"),
        ["crm sbd purge"] = (NodeSetup, "sbd purge"),
        ["buoy corosync-qdevice-tool -s"] = ("Witness/QnetdTests.cs", "\"corosync-qdevice-tool\", \"-s\""),
        ["crm cluster witness lease secret.json 192.168.4.21 192.168.4.22 192.168.4.23"] =
            ("Witness/LeaseTests.cs", "\"witness\", \"lease\""),
        ["buoy migrate kube-vip.yaml --node cp1=192.168.4.21 --node cp2=192.168.4.22 --node cp3=192.168.4.23"] =
            ("KubeVipTests.cs", "\"migrate\""),
    };

    /// <summary>Commands that no test runs, and why.</summary>
    private static readonly Dictionary<string, string> Untested = new()
    {
        ["crictl exec -i $(crictl ps -q --name buoy) buoy crm configure < cluster.crm"] = "it needs a kubelet",
    };

    [Fact]
    public void Commands_OfTheManual_AreRunByATest()
    {
        string tests = Path.Combine(SharedData.Repository, "tests");
        string[] record = File.ReadAllLines(Path.Combine(tests, "cluster/e2e", "manual", "commands.txt"));
        string[] recorded = [.. record.Where(l => l is [' ', ' ', not ' ', ..]).Select(l => l.Trim())];
        var commands = Pages.Select(p => File.ReadAllText(Path.Combine(SharedData.Repository, "docs", p + ".md")))
            .Select(text => Regex.Replace(text, "(?s)<!-- generated: commands.*?<!-- end", ""))
            .SelectMany(text => Typed().Matches(text)).Select(m => m.Value).ToHashSet();

        string[] listed = [.. recorded, .. Unrecorded.Keys, .. Untested.Keys];
        string[] problems =
        [
            .. commands.Except(listed).Select(c => $"the manual has '{c}': run it in a scenario of commands.txt"),
            .. listed.Except(commands).Select(c => $"'{c}' is listed, but the manual does not have it"),
            .. record.Where(l => l is [not (' ' or '#'), ..])
                .Where(s => !Directory.Exists(Path.Combine(tests, "cluster/e2e", s.Split('/')[0])))
                .Select(s => $"'{s}' of commands.txt is in no tier"),
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
        Assert.All(Unrecorded.Values,
            t => Assert.Contains(
                t.Words, File.ReadAllText(Path.Combine(tests, "projects/Buoy.Integration.Tests", t.File))));
    }

    /// <summary>The reference is a generated list, and code and table rows cannot be wrapped.</summary>
    [Fact]
    public void Pages_OfTheManual_AreNarrow()
    {
        foreach (string page in Pages.Where(p => p != "reference/commands"))
        {
            string[] lines = File.ReadAllLines(Path.Combine(SharedData.Repository, "docs", page + ".md"));
            int wide = Array.FindIndex(lines, l => l.Length > 120 && l is not (['|', ..] or [' ', ' ', ' ', ..]));
            Assert.True(wide < 0, $"{page}.md:{wide + 1} has more than 120 columns");
        }
    }

    /// <summary>README names these pages in one row. They are all that this reader needs in the first month.</summary>
    [Fact]
    public void Pages_ForAWebSite_NeedNoPacemaker()
    {
        string row = File.ReadLines(Readme).Single(static l => l.Contains("**run a web site**"));
        string[] pages = [.. Regex.Matches(row, @"docs/(\S+\.md)").Select(m => Path.Combine(Docs, m.Groups[1].Value))];
        Assert.NotEmpty(pages);
        Assert.All(pages, static page =>
            Assert.DoesNotMatch(@"\b(CIB|cibadmin|crm\w*|Kubernetes|Pacemaker)\b", File.ReadAllText(page)));
    }

    [Theory]
    [InlineData("README.md")]
    [InlineData("mkdocs.yml")]
    public void Pages_OfTheManual_AreListed(string file) => Assert.All(Pages,
        page => Assert.Contains($"docs/{page}.md", File.ReadAllText(Path.Combine(SharedData.Repository, file))));

    /// <summary>Code that begins with a program's name; other code is what programs print or read.</summary>
    [GeneratedRegex("(?<=^ {4})" + Programs + ".*|(?<=`)" + Programs + "[^`\n]*(?=`)", RegexOptions.Multiline)]
    private static partial Regex Typed();
}
