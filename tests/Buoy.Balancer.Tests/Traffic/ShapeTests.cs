using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;
using Buoy.Tests;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>
/// The examples, and the files of tests/shapes, which are written as people write them. tests/conformance/twin.sh
/// compares what clients, servers, the log and the statistics see with Buoy and with HAProxy 3.2.
/// </summary>
[Long(Tier.Compare)]
public sealed class ShapeTests(SideBySide runs) : IClassFixture<SideBySide>
{
    /// <summary>HAProxy has no udp-lb section, and the twin has no stand-ins for FastCGI and SPOE.</summary>
    private static IEnumerable<string> Files =>
        new CaseFiles("shapes", ".cfg").Names.Select(static name => $"tests/shapes/{name}.cfg")
            .Concat(new CaseFiles("../examples", ".cfg", "udp", "fastcgi", "spoe").Names
                .Select(static name => $"examples/{name}.cfg"));

    public static TheoryData<string> Shapes => [.. Files];

    [Theory, MemberData(nameof(Shapes))]
    public void Shape_IsAsInTheOriginal(string shape)
    {
        string ours = RequireBoth();
        runs.Require("shapes", Files, shape, file => Twin(ours, file) is (not 0, var text) ? text + "." : "");
    }

    [Fact]
    public void Twin_WithARuleThatOnlyHaproxyHas_NamesTheDifference()
    {
        const string Shape = "tests/shapes/api_limits.cfg";
        int line = 1 + Array.FindIndex(
            File.ReadAllLines(Path.Combine(SharedData.Repository, Shape)), static l => l.Contains("X-Frame-Options"));
        var (status, text) = Twin(RequireBoth(), Shape, $"--plant={line}");
        Assert.Contains("\nclient header x-frame-options", text);
        Assert.Equal(1, status);
    }

    private static string RequireBoth()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        _ = NewestOriginal.Require();
        return VtcRuns.Ours();
    }

    private static (int Status, string Text) Twin(string ours, params string[] arguments)
    {
        string script = Path.Combine(SharedData.Repository, "tests", "conformance", "twin.sh");
        using var p = System.Diagnostics.Process.Start(new ProcessStartInfo(script, arguments)
        {
            RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = SharedData.Repository,
            Environment = { ["BUOY"] = ours, ["BUOY_ORIGINALS"] = NewestOriginal.Root },
        })!;
        var errors = p.StandardError.ReadToEndAsync();
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return (p.ExitCode, said + errors.Result);
    }
}
