using Buoy.Lab;

namespace Buoy.LabTests;

/// <summary>
/// Two machines boot a plain Debian, install the package, serve an address, reboot, and one is powered off
/// (<c>tests/boot/run.sh</c>). Minutes each.
/// </summary>
[Long(Tier.Soak)]
public sealed class BootTests
{
    private const int LongestMs = 3_000_000, CannotBoot = 77;

    /// <summary>The ways to a cluster that the manual describes, what it tells of running one, and mistakes.</summary>
    [Theory]
    [InlineData("tutorial")]
    [InlineData("operate")]
    [InlineData("operate", "init")]
    [InlineData("balancer")]
    [InlineData("upgrade")]
    [InlineData("mistakes")]
    [InlineData("manual")]
    [InlineData("manual", "init")]
    [InlineData("third")]
    [InlineData("originals")]
    [InlineData("archive")]
    [InlineData("pod")]
    [InlineData("init")]
    [InlineData("cloud")]
    public void Machines_ThatInstallThePackage_ServeTheAddressThroughReboots(string way, string kind = "files") =>
        WithPackage(package => [Script("run.sh"), package, way, kind]);

    /// <summary>To Buoy and back under load; each package beside each set of Debian's; pcs.</summary>
    [Theory]
    [InlineData("switch.py")]
    [InlineData("packages.py")]
    [InlineData("pcs.py")]
    public void Machines_WithTheReplacedPrograms_PassTheScript(string script)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        WithPackage(package => ["python3", "-B", Script(script), Path.GetDirectoryName(package)!]);
    }

    private static string Script(string name) => Path.Combine(Buoy.Tests.SharedData.Repository, "tests", "boot", name);

    private static void WithPackage(Func<string, string[]> command)
    {
        string program = LabCluster.Binary(), repository = Buoy.Tests.SharedData.Repository;
        string folder = Directory.CreateTempSubdirectory("buoy-boot-").FullName;
        try
        {
            string package = LabProcess.Run(["env", $"BUOY_PROGRAM={program}",
                Path.Combine(repository, "packaging", "package.sh"), "--out", folder, "--fast"], null, LongestMs)
                .Require("package").Output.Split('\n')[0];
            var r = LabProcess.Run(command(package), null, LongestMs);
            Assert.SkipWhen(r.Status == CannotBoot, r.Output.TrimEnd().Split('\n')[^1]);
            Assert.True(r.Status == 0, r.Output + r.Errors);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
