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
