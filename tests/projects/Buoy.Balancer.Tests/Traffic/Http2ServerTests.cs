using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>
/// The scenarios of tests/balancer/http2: gRPC, nginx, WebSockets and a scripted HTTP/2 server give the same results
/// behind Buoy and behind HAProxy 3.2.
/// </summary>
public sealed class Http2ServerTests
{
    /// <summary>Debian's, which has Debian's modules.</summary>
    private const string Python = "/usr/bin/python3";

    private static readonly (string Package, string Module)[] Modules =
        [("grpcio", "grpc"), ("h2", "h2"), ("websockets", "websockets")];

    private static readonly CaseFiles Files = new("tests/balancer/http2", ".txt");

    public static TheoryData<string> Scenarios => [.. Files.Names];

    [Theory, MemberData(nameof(Scenarios))]
    [Long(Tier.Compare)]
    public void Ours(string scenario) => Play(scenario, Deployed.Script, VtcRuns.Ours(), "balancer");

    [Theory, MemberData(nameof(Scenarios))]
    [Long(Tier.Reference)]
    public void HAProxy(string scenario) => Play(scenario, Deployed.Script, NewestOriginal.Require());

    /// <summary><c>BUOY_TRAFFIC=FROM-TO</c> names other seeds.</summary>
    [Fact]
    [Long(Tier.Compare)]
    public void GeneratedTraffic_IsTreatedAsByHAProxy()
    {
        string seeds = Environment.GetEnvironmentVariable("BUOY_TRAFFIC") ?? "1-200";
        var (said, errors) = Run("differential.py",
            [seeds, $"{Deployed.Script} {NewestOriginal.Require()}", $"{Deployed.Script} {VtcRuns.Ours()} balancer"]);
        Assert.True(said.StartsWith("0 of ", StringComparison.Ordinal), said + errors);
    }

    private static void Play(string scenario, params string[] balancer)
    {
        var (said, errors) = Run("scenarios.py", [scenario, .. balancer]);
        string expected = File.ReadAllText(Files[scenario]);
        Assert.True(said == expected, $"expected:\n{expected}\nsaid:\n{said}\n{errors}");
    }

    private static (string Output, string Errors) Run(string file, string[] arguments)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        foreach (string needed in (string[])["unshare", "ip", "curl", "nginx"])
        {
            _ = SharedData.RequireProgram(needed);
        }

        foreach (var (package, module) in Modules)
        {
            Assert.SkipUnless(
                Directory.Exists($"/usr/lib/python3/dist-packages/{module}"), $"python3-{package} is not installed");
        }

        string script = Path.Combine(SharedData.Repository, "tests/balancer/http2", file);
        using var p = System.Diagnostics.Process.Start(new ProcessStartInfo(
            "unshare", ["-npf", "--kill-child", "--mount-proc", Python, "-B", script, .. arguments])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var errors = p.StandardError.ReadToEndAsync();
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return (said, errors.Result);
    }
}
