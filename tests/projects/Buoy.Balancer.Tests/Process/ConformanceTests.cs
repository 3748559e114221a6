using System.Diagnostics;
using System.Text.RegularExpressions;
using Buoy.Balancer.Language;
using Buoy.Balancer.Tests.Vtc;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>The tables of tests/balancer/conformance (testing.md, "Conformance tables").</summary>
public sealed class ConformanceTests
{
    private static readonly string Tables = Path.Combine(SharedData.Repository, "tests/balancer/conformance");

    [Fact]
    public void Page_OfDifferences_IsPrintedFromTheAcceptedOnes() => Assert.Equal(
        Run(new(SharedData.RequireProgram("python3"), [Path.Combine(Tables, "accepted.py")])),
        File.ReadAllText(Path.Combine(SharedData.Repository, "docs/reference/small-differences.md")));

    [Fact]
    [Long(Tier.Compare)]
    public void Tables_OfVerdicts_HaveOnlyAcceptedDifferences() => Compare("changes", "messages", "acls", "options");

    [Fact]
    [Long(Tier.Compare)]
    public void Table_OfEndings_HasOnlyAcceptedDifferences() => Compare("endings");

    [Fact]
    [Long(Tier.Soak)]
    public void Table_OfEndings_With16Threads_HasOnlyAcceptedDifferences() =>
        Compare(["endings"], ("THREADS", "16"));

    [Fact]
    [Long(Tier.Compare)]
    public void Table_OfLimits_HasOnlyAcceptedDifferences() => Compare(["limits"], ("SAMPLE", "1"));

    [Fact]
    [Long(Tier.Soak)]
    public void Table_OfLimits_InFull_HasOnlyAcceptedDifferences() => Compare("limits");

    [Fact]
    [Long(Tier.Compare)]
    public void Table_OfCloses_HasOnlyAcceptedDifferences() => Compare("closes");

    [Fact]
    [Long(Tier.Compare)]
    public void Probes_HaveOnlyAcceptedDifferences() => Compare("probes");

    [Fact]
    public void ProbedKeywords_AreThoseThatTheProbesDeclare() => Assert.Equal(
        Directory.GetFiles(Path.Combine(Tables, "probes"), "*.py")
            .SelectMany(static file => Regex.Matches(File.ReadAllText(file), @"(?m)^@probe\((?:\s*""(.+?)"",?)+"))
            .SelectMany(static probe => probe.Groups[1].Captures).Select(static c => c.Value).Distinct().Order(),
        ConformanceKeywords.All.Order());

    [Theory]
    [InlineData("global|maxconn 9|maxpipes 9 # nice|.if 1|cache c|max-age 1", "cache max-age, global maxpipes")]
    [InlineData("defaults|no option logasap|timeout client 1|timeout client-hs 1", "option logasap, timeout client-hs")]
    [InlineData("listen l|bind :80 ssl mss 999|server track \"$A\" check maxqueue 1", "bind mss, server maxqueue")]
    [InlineData("listen l|tcp-request content track-sc1 src|http-request set-map(a) b c", "action set-map")]
    [InlineData("listen l|acl a hdr(a,1),lower b|use_backend %[path] if { rand 1 }", "converter lower, fetch rand")]
    [InlineData("no|\"\"|listen l|bind|server \"", "")]
    public void Keywords_WithoutAProbe_AreNamed(string lines, string expected) =>
        Assert.Equal(expected, string.Join(", ", ConformanceKeywords.MissingIn(lines.Split('|'))));

    [Fact]
    [Long(Tier.Compare)]
    public void TwinAndEndings_PassMypy() => Run(new(
        SharedData.RequireProgram("mypy"),
        "--config-file ../../mypy.ini --cache-dir /dev/null -p twin -p endings -p limits -p closes")
    {
        WorkingDirectory = Tables,
    });

    [Theory]
    [InlineData("server a 10.1.2.3:80 source 127.0.0.1 # old: hunter2", "server a 250.1.2.3:80 source 127.0.0.1")]
    [InlineData("acl a src 10.0.0.0/8 2001:db8::/32", "acl a src 250.0.0.0/8 fd01:db8::/32")]
    [InlineData("stats\tauth admin:hunter2", "stats auth twin:twin")]
    [InlineData("user a insecure-password 'hunter 2' groups b", "user a insecure-password twin groups b")]
    [InlineData("acl a hdr(X-Api-Key) -m str hunter2", "acl a hdr(X-Api-Key) -m str twin")]
    [InlineData(@"tcp-check send AUTH\ hunter2\r\n", @"tcp-check send AUTH\ twin\r\n")]
    public void Twin_ReplacesAddressesAndSecrets(string line, string expected)
    {
        const string Code =
            "import sys; from twin.disguise import *; print(replace_secrets(replace_addresses(sys.argv[1])), end='')";
        Assert.Equal(expected,
            Run(new(SharedData.RequireProgram("python3"), ["-Bc", Code, line]) { WorkingDirectory = Tables }));
    }

    [Fact]
    [Long(Tier.Soak)]
    public void Tables_All_HaveExactlyTheAcceptedDifferences() => Compare();

    private static void Compare(params string[] groups) => Compare(groups, []);

    private static void Compare(string[] groups, params (string Name, string Value)[] variables)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        _ = NewestOriginal.Require();
        var start = new ProcessStartInfo(Path.Combine(Tables, "run.sh"), groups);
        start.Environment["BUOY"] = VtcRuns.Ours();
        Array.ForEach(variables, variable => start.Environment[variable.Name] = variable.Value);
        _ = Run(start);
    }

    private static string Run(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using var process = System.Diagnostics.Process.Start(start)!;
        var errors = process.StandardError.ReadToEndAsync();
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, output + errors.Result);
        return output;
    }
}
