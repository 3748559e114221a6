using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>
/// The examples, and the files of tests/balancer/shapes, which are written as people write them.
/// tests/balancer/conformance/twin.sh compares what clients, servers, the log and the statistics see with Buoy and with
/// HAProxy 3.2.
/// </summary>
public sealed class ShapeTests(SideBySide runs) : IClassFixture<SideBySide>
{
    private const string Ties = "tests/balancer/conformance/twin/ties.cfg";

    /// <summary>HAProxy has no udp-lb section, and the twin has no stand-ins for FastCGI and SPOE.</summary>
    private static IEnumerable<string> Files =>
        new CaseFiles("tests/balancer/shapes", ".cfg").Names
            .Select(static name => $"tests/balancer/shapes/{name}.cfg")
            .Concat(new CaseFiles("examples", ".cfg", "udp", "fastcgi", "spoe").Names
                .Select(static name => $"examples/{name}.cfg")).Append(Ties);

    /// <summary>The files take turns, so that the gate sees each of these in its time.</summary>
    private static readonly string[][] Machines = [["--threads=16"], []];

    public static TheoryData<string> Shapes => [.. Files];

    [Theory, MemberData(nameof(Shapes))]
    [Long(Tier.Compare)]
    public void Shape_IsAsInTheOriginal(string shape)
    {
        string ours = RequireBoth();
        runs.Require("shapes", Files, shape, file =>
            Difference(ours, file, Machines[Files.ToList().IndexOf(file) % Machines.Length]));
    }

    [Theory, MemberData(nameof(Shapes))]
    [Long(Tier.Soak)]
    public void Shape_With16Threads_IsAsInTheOriginal(string shape)
    {
        string ours = RequireBoth();
        runs.Require("16 threads", Files, shape, file => Difference(ours, file, Machines[0]));
    }

    [Theory]
    [InlineData("stick on src")]
    [InlineData("use-server")]
    [InlineData("inspect-delay")]
    [Long(Tier.Soak)]
    public void Twin_WithATieOrAWaitThatOnlyHaproxyHas_NamesTheOtherServer(string rule)
    {
        var (status, text) = Twin(RequireBoth(), Ties, Plant(Ties, rule));
        Assert.Contains("\nserver at", text);
        Assert.Equal(1, status);
    }

    [Fact]
    [Long(Tier.Compare)]
    public void Twin_WithARuleThatOnlyHaproxyHas_NamesTheDifference()
    {
        const string Shape = "tests/balancer/shapes/api_limits.cfg";
        var (status, text) = Twin(RequireBoth(), Shape, Plant(Shape, "X-Frame-Options"));
        Assert.Contains("\nclient header x-frame-options", text);
        Assert.Equal(1, status);
    }

    private static string Plant(string shape, string text) => "--plant=" + (1 + Array.FindIndex(
        File.ReadAllLines(Path.Combine(SharedData.Repository, shape)), line => line.Contains(text)));

    private static string Difference(string ours, string file, string[] options) =>
        Twin(ours, [file, .. options]) is (not 0, var text) ? $"{string.Join(' ', options)}\n{text}." : "";

    private static string RequireBoth()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        _ = NewestOriginal.Require();
        return VtcRuns.Ours();
    }

    private static (int Status, string Text) Twin(string ours, params string[] arguments)
    {
        string script = Path.Combine(SharedData.Repository, "tests/balancer/conformance", "twin.sh");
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
