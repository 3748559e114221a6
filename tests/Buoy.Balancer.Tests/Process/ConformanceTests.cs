using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;
using Buoy.Tests;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>The tables of tests/conformance (testing.md, "Conformance tables").</summary>
public sealed class ConformanceTests
{
    private static readonly string Tables = Path.Combine(SharedData.Repository, "tests", "conformance");

    [Fact]
    public void Page_OfDifferences_IsPrintedFromTheAcceptedOnes() => Assert.Equal(
        Run(new(SharedData.RequireProgram("python3"), [Path.Combine(Tables, "accepted.py")])),
        File.ReadAllText(Path.Combine(SharedData.Repository, "docs", "differences.md")));

    [Fact]
    [Long(Tier.Compare)]
    public void Tables_OfVerdicts_HaveOnlyAcceptedDifferences() => Compare("changes", "messages", "acls", "options");

    [Fact]
    [Long(Tier.Compare)]
    public void Table_OfEndings_HasOnlyAcceptedDifferences() => Compare("endings");

    [Fact]
    [Long(Tier.Compare)]
    public void TwinAndEndings_PassMypy() => Run(new(
        SharedData.RequireProgram("mypy"), "--config-file ../mypy.ini --cache-dir /dev/null -p twin -p endings")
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

    private static void Compare(params string[] groups)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        _ = NewestOriginal.Require();
        _ = Run(new(Path.Combine(Tables, "run.sh"), groups) { Environment = { ["BUOY"] = VtcRuns.Ours() } });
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
