using System.Diagnostics;

namespace Buoy.Balancer.Tests.Vtc;

/// <summary>
/// The programs of tests/balancer/vtc under Debian's varnishtest, with ours and with the original: a program that the
/// original does not pass says nothing about ours. By hand: tests/balancer/vtc/run.sh.
/// </summary>
public sealed class VtcTests(SideBySide runs) : IClassFixture<SideBySide>
{
    private static readonly CaseFiles Files = new("tests/balancer/vtc", ".vtc");

    public static TheoryData<string> Programs => Files.Rows;

    public static TheoryData<string> Names => [.. Common];

    /// <summary>A line <c># Only Buoy: REASON</c> says what HAProxy does instead.</summary>
    private static IEnumerable<string> Common => Files.Names.Where(
        static name => !File.ReadAllText(Files[name]).Contains("\n# Only Buoy: ", StringComparison.Ordinal));

    [Theory, MemberData(nameof(Programs))]
    public void Ours(string program) =>
        Require($"ours {Files.IsRealTime(program)}", Files.InTierOf(program), program, VtcRuns.Ours());

    [Theory, MemberData(nameof(Names))]
    [Long(Tier.Reference)]
    public void Original(string program) =>
        Require("haproxy", Common, program, NewestOriginal.Require());

    private void Require(string group, IEnumerable<string> programs, string program, string balancer)
    {
        string driver = SharedData.RequireProgram("varnishtest");
        runs.Require(group, programs, program, name => VtcRuns.Run(driver, balancer, Files[name]));
    }
}

/// <summary>Runs programs of varnishtest.</summary>
internal static class VtcRuns
{
    /// <summary>Seconds that one program may take. varnishtest waits half of it for a message.</summary>
    private const int Limit = 100;

    /// <summary>BUOY_PROGRAM, or else the native program if no source is newer. Only that runs in a chroot.</summary>
    internal static string Ours()
    {
        if (Environment.GetEnvironmentVariable("BUOY_PROGRAM") is { Length: > 0 } named)
        {
            return named;
        }

        string native = Path.Combine(SharedData.Repository, "out", "buoy");
        var sources = Directory.EnumerateFiles(
            Path.Combine(SharedData.Repository, "src"), "*.cs", SearchOption.AllDirectories)
            .Where(f => !f.Contains("/obj/", StringComparison.Ordinal));
        bool isBuilt = File.Exists(native) && sources.Max(File.GetLastWriteTimeUtc) <= File.GetLastWriteTimeUtc(native);
        Assert.SkipUnless(isBuilt, "the program is not built: ./buoy build, or BUOY_PROGRAM");
        return native;
    }

    /// <summary>The program's log where it did not pass; a program that skipped itself did not pass either.</summary>
    internal static string Run(string driver, string balancer, string program)
    {
        string folder = Directory.CreateTempSubdirectory("vtc").FullName; // short: a socket's path ends at 107 bytes
        string link = Path.Combine(folder, "haproxy");
        File.CreateSymbolicLink(link, balancer);
        try
        {
            string log = Log(driver, AsDeployed(link, program), folder, program);
            if (log.Contains($"#    top  TEST {program} passed", StringComparison.Ordinal))
            {
                return "";
            }

            // Reports are cut, so what failed comes first.
            var errors = log.Split('\n').Where(static line => line.StartsWith("----", StringComparison.Ordinal));
            return string.Join('\n', [$"{program} did not pass", .. errors, log]);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>varnishtest takes no command, so this writes a program that runs it.</summary>
    private static string AsDeployed(string balancer, string program)
    {
        if (File.ReadAllText(program).Contains("\n# Unconfined: ", StringComparison.Ordinal))
        {
            return balancer;
        }

        string wrapper = balancer + ".sh";
        File.WriteAllText(wrapper, $"#!/bin/sh\nexec '{Deployed.Script}' '{balancer}' \"$@\"\n");
        File.SetUnixFileMode(wrapper, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        return wrapper;
    }

    private static string Log(string driver, string balancer, string folder, string program)
    {
        var start = new ProcessStartInfo("env", ["--default-signal=INT,TERM", driver, "-t", $"{Limit}", program])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        };
        start.Environment["TMPDIR"] = folder;
        start.Environment["HAPROXY_PROGRAM"] = balancer;
        start.Environment["BUOY_ORIGINALS"] = NewestOriginal.Root;
        start.Environment["HAPROXY_ARGS"] = "-dM";
        using var process = Process.Start(start)!;
        var error = process.StandardError.ReadToEndAsync();
        string log = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return log + error.Result;
    }
}
