using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>
/// The scripts of tests/balancer/scripts: what an operator types, with ours and with the original. Each prints what its
/// lines that begin with <c>#></c> say. <c>#buoy></c> and <c>#haproxy></c> are lines of one program only.
/// <c>#words></c> is a line of Buoy's, in whose place HAProxy prints one in its own words. Scripts named <c>ours_*</c>
/// run only with Buoy. Those in <c>3.4</c> have that HAProxy as their original. By hand: <c>HAPROXY=…
/// tests/balancer/scripts/run.sh NAME</c>.
/// </summary>
public sealed class ScriptTests(SideBySide runs) : IClassFixture<SideBySide>
{
    private static readonly CaseFiles Files =
        new("tests/balancer/scripts", ".sh", "acme_lib", "compare", "lib", "run", "tls_lib", "tls_shapes");

    public static TheoryData<string> Scripts => Files.Rows;

    [Theory, MemberData(nameof(Scripts))]
    public void Ours(string script)
    {
        RequireTools();
        RequireCiphers(script);
        RequirePackages(script);
        string ours = VtcRuns.Ours();
        runs.Require($"ours {Files.IsRealTime(script)}", Files.InTierOf(script), script, s => AsHaproxy(s, ours));
    }

    public static TheoryData<string> LuaScripts => [.. WithLua];

    private static IEnumerable<string> WithLua => Files.Names.Where(static s =>
        !Files.IsRealTime(s) && File.ReadAllText(Files[s]).Contains("liblua5.4-0", StringComparison.Ordinal));

    /// <summary>Where a script is interrupted must not change any result.</summary>
    [Theory, MemberData(nameof(LuaScripts))]
    public void Ours_WithAYieldAfterEveryLuaInstruction(string script)
    {
        RequireTools();
        RequirePackages(script);
        string ours = VtcRuns.Ours();
        runs.Require("yields", WithLua, script, s => AsHaproxy(s, ours, "tune.lua.forced-yield 1"));
    }

    /// <summary>Scripts in which Buoy talks to a program of Debian unstable.</summary>
    [Theory]
    [InlineData("tls_peers", "usr/sbin/haproxy")]
    [InlineData("pebble", "usr/bin/pebble")]
    [InlineData("deploy_hook", "usr/bin/acme.sh")]
    [Long(Tier.Compare)]
    public void Ours_WithAnotherProgram(string script, string program)
    {
        RequireTools();
        _ = NewestOriginal.Require(program);
        string wrong = AsHaproxy($"compare/{script}", VtcRuns.Ours());
        Assert.True(wrong.Length == 0, wrong);
    }

    [Theory]
    [InlineData("go_transfers", "go")]
    [InlineData("retrying_clients", "go", "chromium")]
    [Long(Tier.Compare)]
    public void Ours_WithRealClients(string script, params string[] programs)
    {
        RequireTools();
        _ = NewestOriginal.Require();
        Array.ForEach(programs, static program => SharedData.RequireProgram(program));
        string wrong = AsHaproxy($"compare/{script}", VtcRuns.Ours());
        Assert.True(wrong.Length == 0, wrong);
    }

    public static TheoryData<string> CommonScripts => [.. Common];

    private static IEnumerable<string> Common =>
        Files.Names.Where(static s => !Path.GetFileName(s).StartsWith("ours_", StringComparison.Ordinal));

    [Theory, MemberData(nameof(CommonScripts))]
    [Long(Tier.Reference)]
    public void Original(string script)
    {
        RequireTools();
        RequireCiphers(script);
        RequirePackages(script);
        string haproxy = NeedsRelease34(script) ? NewestOriginal.RequireRelease34() : NewestOriginal.Require();
        runs.Require(haproxy, Common.Where(s => NeedsRelease34(s) == NeedsRelease34(script)), script,
            s => Difference(s, haproxy));
    }

    private static bool NeedsRelease34(string script) => script.StartsWith("3.4/", StringComparison.Ordinal);

    private static void RequireTools()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        foreach (string needed in (string[])["unshare", "curl", "openssl", "socat", "python3", "prlimit", "setpriv"])
        {
            _ = SharedData.RequireProgram(needed);
        }
    }

    /// <summary>Those that a line <c># Needs: …</c> names.</summary>
    private static void RequirePackages(string script)
    {
        foreach (string name in File.ReadLines(Files[script]).Where(static l => l.StartsWith("# Needs: "))
            .SelectMany(static l => l.Split(' ')[2..]))
        {
            const string Installed = "/var/lib/dpkg/info";
            Assert.SkipUnless(Directory.Exists(Installed) && Directory.GetFiles(Installed, $"{name}*.list") is [_, ..],
                $"the package {name} is not installed");
        }
    }

    /// <summary>Some systems' OpenSSL comes without DHE, and then the client cannot ask for it.</summary>
    private static void RequireCiphers(string script)
    {
        if (script == "tls/new_dhe")
        {
            using var p = System.Diagnostics.Process.Start(
                new ProcessStartInfo("openssl", ["ciphers", "DHE-RSA-AES128-GCM-SHA256"])
                {
                    RedirectStandardOutput = true, RedirectStandardError = true,
                })!;
            p.WaitForExit();
            Assert.SkipUnless(p.ExitCode == 0, "this machine's OpenSSL has no DHE cipher suites");
        }
    }

    private static string AsHaproxy(string script, string ours, string moreGlobal = "")
    {
        using var scratch = new Control.Scratch();
        File.CreateSymbolicLink(scratch["haproxy"], ours);
        return Difference(script, scratch["haproxy"], moreGlobal);
    }

    private static string Difference(string script, string haproxy, string moreGlobal = "")
    {
        var start = new ProcessStartInfo(Files["run"], [script])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
            Environment =
            {
                ["HAPROXY"] = haproxy, ["BUOY_ORIGINALS"] = NewestOriginal.Root, ["MORE_GLOBAL"] = moreGlobal,
            },
        };
        using var p = System.Diagnostics.Process.Start(start)!;
        var errors = p.StandardError.ReadToEndAsync();
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        bool isHaproxy = Path.GetExtension(haproxy) == ".sh";
        string[] marks = ["#>", "#words>", isHaproxy ? "#haproxy>" : "#buoy>"];
        List<string[]> lines = [.. File.ReadLines(Files[script]).Select(static l => l.Split(' ', 2))
            .Where(l => l.Length == 2 && marks.Contains(l[0]))];
        string[] printed = said.Split('\n');
        string expected = string.Concat(lines.Select((line, i) =>
            (isHaproxy && line[0] == "#words>" ? printed.ElementAtOrDefault(i) : line[1]) + "\n"));
        return said == expected ? "" : $"expected:\n{expected}\nsaid:\n{said}\n{errors.Result}";
    }
}
