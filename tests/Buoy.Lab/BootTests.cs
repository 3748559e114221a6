using Buoy.Lab;

namespace Buoy.LabTests;

/// <summary>
/// Two machines boot a plain Debian, install the package, serve an address, reboot, and one is powered off
/// (<c>tests/boot/run.sh</c>). Minutes each.
/// </summary>
[Long(Tier.Soak)]
public sealed class BootTests
{
    private const int LongestMs = 1_200_000, CannotBoot = 77;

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
    public void Machines_ThatInstallThePackage_ServeTheAddressThroughReboots(string way, string kind = "files")
    {
        string program = LabCluster.Binary(), repository = Buoy.Tests.SharedData.Repository;
        string folder = Directory.CreateTempSubdirectory("buoy-boot-").FullName;
        try
        {
            string package = LabProcess.Run(["env", $"BUOY_PROGRAM={program}",
                Path.Combine(repository, "packaging", "package.sh"), "--out", folder, "--fast"], null, LongestMs)
                .Require("package").Output.Split('\n')[0];
            var r = LabProcess.Run(
                [Path.Combine(repository, "tests", "boot", "run.sh"), package, way, kind], null, LongestMs);
            Assert.SkipWhen(r.Status == CannotBoot, r.Output.TrimEnd().Split('\n')[^1]);
            Assert.True(r.Status == 0, r.Output + r.Errors);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
