using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;
using Buoy.Tests;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>
/// The scripts of tests/scripts: what an operator types, with ours and with the original. Each prints what its lines
/// that begin with <c>#></c> say; <c>ours_…</c> has what the original cannot,
/// <c>new_…</c> what 3.2 can. By hand:
/// <c>HAPROXY=… tests/scripts/run.sh NAME</c>.
/// </summary>
public sealed class ScriptTests
{
    private static readonly string Folder = Path.Combine(SharedData.Repository, "tests", "scripts");
    private static readonly string[] Helpers = ["lib", "run", "tls_lib", "tls_shapes"];

    public static TheoryData<string> Scripts => [.. Directory.GetFiles(Folder, "*.sh")
        .Select(f => Path.GetFileNameWithoutExtension(f)).Except(Helpers).Order(StringComparer.Ordinal)];

    [Theory, MemberData(nameof(Scripts))]
    public void Ours(string script)
    {
        string folder = Directory.CreateTempSubdirectory("buoy").FullName;
        string link = Path.Combine(folder, "haproxy");
        File.CreateSymbolicLink(link, VtcRuns.Ours());
        try
        {
            Check(script, link);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    public static TheoryData<string> CommonScripts =>
        [.. Scripts.Select(static s => s.Data).Where(static s => !s.StartsWith("ours_", StringComparison.Ordinal))];

    [Theory, MemberData(nameof(CommonScripts))]
    [Long(Tier.Reference)]
    public void Original(string script) => Check(script, script.StartsWith("new_", StringComparison.Ordinal)
        ? NewestOriginal.Require() : SharedData.RequireProgram("haproxy"));

    private static void Check(string script, string haproxy)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        foreach (string needed in (string[])["unshare", "curl", "openssl", "socat", "python3", "prlimit", "setpriv"])
        {
            _ = SharedData.RequireProgram(needed);
        }

        var start = new ProcessStartInfo(Path.Combine(Folder, "run.sh"), [script])
        {
            RedirectStandardOutput = true, RedirectStandardError = true, Environment = { ["HAPROXY"] = haproxy },
        };
        using var p = System.Diagnostics.Process.Start(start)!;
        var errors = p.StandardError.ReadToEndAsync();
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        string expected = string.Concat(
            File.ReadLines(Path.Combine(Folder, script + ".sh")).Where(static l => l.StartsWith("#> ")).Select(
                static l => l[3..] + "\n"));
        Assert.True(said == expected, $"expected:\n{expected}\nsaid:\n{said}\n{errors.Result}");
    }
}
