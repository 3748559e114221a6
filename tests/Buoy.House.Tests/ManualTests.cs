using System.Text.RegularExpressions;
using Buoy.Tests;

namespace Buoy.House.Tests;

/// <summary>
/// What the manual has people type, in a block or within a sentence, is written in a script of <c>tests/boot</c> or is
/// listed here. Only texts are compared: nothing is run. Those scripts boot machines, and run in the Soak tier.
/// </summary>
public sealed partial class ManualTests
{
    private const string Programs = @"(\./)?(adduser|apt|buoy|chmod|corosync-\w+|crictl|crm\w*|ctr|echo|haproxy|install"
        + "|journalctl|kill|printf|systemctl|zcat) ";

    private const string NodeSetup = "../Buoy.Shell.Tests/NodeSetupTests.cs";

    private static readonly string[] Pages =
    [
        "tutorial", "concepts", "comparison", "install", "migrate", "operate", "status", "maintenance", "failover",
        "protection", "witness", "fencing", "tls", "monitoring", "console", "troubleshoot", "security", "ring",
        "timeouts",
        "settings", "pair", "routed", "clouds", "reference",
    ];

    /// <summary>Commands that a test of the lab runs instead: its file, and words of it that show this.</summary>
    private static readonly Dictionary<string, (string File, string Words)> InTheLab = new()
    {
        ["./buoy package"] = ("PackageTests.cs", "package.sh"),
        ["./buoy package --arch amd64"] = ("PackageTests.cs", "\"amd64\""),
        ["./buoy package --arch arm64"] = ("PackageTests.cs", "\"arm64\""),
        ["corosync-quorumtool -e 1"] = ("../e2e/switch/test_lone_node.py", "\"corosync-quorumtool\", \"-e\", \"1\""),
        ["./buoy demo --routed"] = ("DemoTests.cs", "\"--routed\""),
        ["apt install bird2"] = ("../lab/container.py", "bird2"),
        ["buoy init --address 10.9.9.9 --bgp 10.9.1.1 --as 65001 --peer-as 65000"] =
            ("../e2e/routed/bgp.py", "\"--address\", lab.floating, *"),
        ["buoy diff"] = ("../e2e/pair/test_files.py", "buoy(\"diff\""),
        ["buoy apply"] = ("../e2e/pair/test_files.py", "buoy(\"apply\")"),
        ["buoy apply --undo"] = ("../e2e/pair/test_files.py", "\"apply\", \"--undo\""),
        ["crm cluster diff FILE"] = ("../e2e/pair/test_files.py", "\"cluster\", \"diff\""),
        ["crm cluster copy FILE"] = ("../e2e/pair/test_files.py", "\"cluster\", \"copy\""),
        ["buoy balancer"] = ("../boot/emulated.sh", "balancer -db -f"),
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
        string scripts = string.Join('\n', Directory.GetFiles(Path.Combine(tests, "boot"))
            .SelectMany(File.ReadLines).Where(l => !l.StartsWith('#')));
        var commands = Pages.Select(p => File.ReadAllText(Path.Combine(SharedData.Repository, "docs", p + ".md")))
            .Select(text => Regex.Replace(text, "(?s)<!-- generated: commands.*?<!-- end", ""))
            .SelectMany(text => Typed().Matches(text)).Select(m => m.Value).ToHashSet();

        string[] listed = [.. InTheLab.Keys, .. Untested.Keys];
        string[] elsewhere = [.. commands.Where(c => !scripts.Contains(c, StringComparison.Ordinal))];
        string[] problems =
        [
            .. elsewhere.Except(listed).Select(c => $"the manual has '{c}', but no script of tests/boot has that text"),
            .. listed.Except(elsewhere).Select(c => $"'{c}' is listed, but a script has it or the manual does not"),
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
        Assert.All(InTheLab.Values,
            t => Assert.Contains(t.Words, File.ReadAllText(Path.Combine(tests, "Buoy.Lab", t.File))));
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{commands.Count - Untested.Count} of {commands.Count} are in the text of a test; none was run here");
    }

    /// <summary>The reference is a generated list, and indented code cannot always be wrapped.</summary>
    [Fact]
    public void Pages_OfTheManual_AreShortAndNarrow()
    {
        foreach (string page in Pages.Where(p => p != "reference"))
        {
            string[] lines = File.ReadAllLines(Path.Combine(SharedData.Repository, "docs", page + ".md"));
            Assert.True(lines.Length < 150, $"{page}.md has {lines.Length} lines: split it by task");
            int wide = Array.FindIndex(lines, l => l.Length > 120 && !l.StartsWith("    ", StringComparison.Ordinal));
            Assert.True(wide < 0, $"{page}.md:{wide + 1} has more than 120 columns");
        }
    }

    /// <summary>Code that begins with a program's name; other code is what programs print or read.</summary>
    [GeneratedRegex("(?<=^ {4})" + Programs + ".*|(?<=`)" + Programs + "[^`\n]*(?=`)", RegexOptions.Multiline)]
    private static partial Regex Typed();
}
