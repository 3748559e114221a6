using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;
using Buoy.Tests;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>
/// The files of tests/shapes, written as people write them for API servers, web sites, databases and message brokers:
/// what clients, servers, the log and the statistics see is the same with ours and with the original. By hand:
/// tests/shapes/run.sh.
/// </summary>
[Long(Tier.Compare)]
public sealed class ShapeTests(SideBySide runs) : IClassFixture<SideBySide>
{
    private static readonly CaseFiles Files = new("shapes", ".cfg");

    public static TheoryData<string> Shapes => [.. Files.Names];

    [Theory, MemberData(nameof(Shapes))]
    public void Shape_IsAsInTheOriginal(string shape)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        foreach (string needed in (string[])["haproxy", "unshare", "python3", "ip"])
        {
            _ = SharedData.RequireProgram(needed);
        }

        string ours = VtcRuns.Ours();
        runs.Require("shapes", Files.Names, shape, name => Play(name, ours));
    }

    /// <summary>What differs.</summary>
    private static string Play(string shape, string ours)
    {
        string script = Path.Combine(SharedData.Repository, "tests", "shapes", "run.sh");
        using var p = System.Diagnostics.Process.Start(new ProcessStartInfo(script, [shape])
        {
            RedirectStandardOutput = true, Environment = { ["HAPROXY"] = ours },
        })!;
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return p.ExitCode == 0 ? "" : $"exit {p.ExitCode}\n{said}";
    }
}
