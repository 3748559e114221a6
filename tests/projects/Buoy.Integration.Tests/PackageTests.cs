using Buoy.Features.Demo.Lab;
using Buoy.Features.Floor;

namespace Buoy.Integration.Tests;

/// <summary>The packages hold what the manual promises, and lintian finds no error in them.</summary>
public sealed class PackageTests
{
    private static readonly string Images = $"{SharedData.Repository}/tests/projects/Buoy.Integration.Tests/Images";

    [Fact]
    public void Package_OfThisProgram_HasItsPartsAndNoErrors()
    {
        string folder = Directory.CreateTempSubdirectory("buoy-package-").FullName;
        try
        {
            string[] made = Make(folder, "--deb");
            Assert.Equal(3, made.Length);
            string all = Files(made[0]), balancer = Files(made[1]), cluster = Files(made[2]);
            foreach (string file in (string[])["usr/bin/buoy", "usr/sbin/haproxy", "usr/sbin/crm",
                "usr/lib/systemd/system/buoy.service", "usr/lib/sysusers.d/buoy.conf", "usr/lib/tmpfiles.d/buoy.conf",
                "usr/share/man/man8/crm_mon.8.gz", "usr/share/bash-completion/completions/buoy",
                "usr/share/buoy/etc/haproxy/errors/503.http", "usr/share/buoy/etc/logrotate.d/corosync",
                "usr/share/buoy/etc/default/haproxy", "usr/share/doc/buoy/docs/dev/design/ring.md",
                "usr/share/doc/buoy/examples/haproxy.cfg"])
            {
                Assert.Contains($"./{file}", all);
            }

            Assert.DoesNotMatch("(?<!examples.*)/(crm|corosync|pacemaker)", balancer);
            Assert.DoesNotContain("buoy.service", balancer);
            Assert.DoesNotMatch(@"haproxy(\.service|\.1|\.8| ->)", cluster);
            Assert.DoesNotContain("buoy-balancer.service", cluster);

            Assert.All(made, p => Assert.Contains("libpcre2-8-0", LabProcess.Run(["dpkg-deb", "-f", p]).Output));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    [Long(Tier.Soak)]
    public void ArchiveImageAndRpm_OfThisProgram_HaveTheirParts()
    {
        _ = SharedData.RequireProgram("rpmbuild");
        string folder = Directory.CreateTempSubdirectory("buoy-package-").FullName;
        try
        {
            string[] made = Make(folder);
            Assert.Equal(7, made.Length);
            LabProcess.Run(["sh", "-c", $"cd {folder} && sha256sum -c SHA256SUMS"]).Require("checksums");
            Assert.Contains(".dbg.gz", File.ReadAllText(Path.Combine(folder, "SHA256SUMS")));
            LabProcess.Run(["zgrep", "-cae", @"-linux-gnu/libpcre2-8\.so\.0", made[4]]).Require("PCRE2 in the image");
            LabProcess.Run(["zgrep", "-ca", "usr/share/doc/libc6/copyright", made[4]]).Require("glibc's notice");
            Assert.All(made[3..5], static file =>
                LabProcess.Run(["zgrep", "-ca", "contributors (YamlDotNet)", file]).Require($"notices in {file}"));

            string rpm = LabProcess.Run(["rpm", "--dbpath", folder, "-qpc", "--requires", "--conflicts", made[5]])
                .Require("rpm").Output;
            Assert.All((string[])["libssl.so.3", "\npacemaker\n", "/etc/sysconfig/haproxy"],
                w => Assert.Contains(w, rpm));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    [Long(Tier.Soak)]
    public void Package_OfThisProgram_PassesLintian()
    {
        string lintian = SharedData.RequireProgram("lintian");
        string folder = Directory.CreateTempSubdirectory("buoy-package-").FullName;
        try
        {
            Assert.DoesNotMatch("(?m)^E:", LabProcess.Run([lintian, Make(folder, "--deb")[0]], null, 600_000).Output);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public void Program_IsPositionIndependentWithFullRelro() => AssertHardened(LabCluster.Binary());

    [Theory]
    [InlineData("amd64", "fpu sse2 pni cx16", "lacks: popcnt ssse3 sse4_1 sse4_2\n")]
    [InlineData("amd64", "fpu sse2 pni ssse3 cx16 sse4_1 sse4_2 popcnt", null)]
    [InlineData("arm64", "fp asimd", null)]
    public void Package_OnTooOldAProcessor_IsRefusedBeforeItIsUnpacked(string arch, string flags, string? refusal)
    {
        string cpuinfo = Path.GetTempFileName();
        File.WriteAllText(cpuinfo, $"flags\t\t: {flags}\n");
        var result = LabProcess.Run(
        [
            "unshare", "-rm", "sh", "-c", "mount --bind $0 /proc/cpuinfo && DPKG_MAINTSCRIPT_ARCH=$1 $2 install 2>&1",
            cpuinfo, arch, Path.Combine(SharedData.Repository, "packaging", "debian", "preinst"),
        ]);
        File.Delete(cpuinfo);
        Assert.Equal(refusal is null ? 0 : 1, result.Status);
        Assert.Contains(refusal ?? "", result.Output, StringComparison.Ordinal);
        Assert.Equal(refusal is not null, result.Output.Contains("install them again", StringComparison.Ordinal));
    }

    /// <summary>apt upgrades only to a higher version. The releases' programs wrote theirs into their state.</summary>
    [Fact]
    public void Version_IsHigherThanThatOfEveryRelease()
    {
        string[] states = Directory.GetFiles(
            Path.Combine(SharedData.Repository, "tests", "released"), "cib-0.raw", SearchOption.AllDirectories);
        Assert.NotEmpty(states);
        Assert.All(states, file => Assert.True(Version.Parse(ThisProgram.Version)
            > Version.Parse(Cib.CibDocument.Parse(File.ReadAllText(file)).Property("dc-version")!.Split('-')[0])));
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Image_OfThisProgram_ServesTheFloatingIp()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        string folder = Directory.CreateTempSubdirectory("buoy-package-").FullName;
        try
        {
            string run = $"{Images}/image.sh";
            var said = LabProcess.Run([run, Make(folder)[4]], null, 70_000).Require("image");
            Assert.Equal("hello from a pod\n", said.Output);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Theory]
    [InlineData("amd64", "x86_64")]
    [InlineData("arm64", "aarch64")]
    [Long(Tier.Soak)]
    public void Package_ForAProcessor_RunsOnItAndNeedsAnOldCLibraryOnly(string arch, string processor)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        _ = Buoy.Tests.SharedData.RequireProgram($"{processor}-linux-gnu-gcc");
        string qemu = Buoy.Tests.SharedData.RequireProgram($"qemu-{processor}");
        string root = Buoy.Tests.SharedData.Repository;
        string folder = Directory.CreateTempSubdirectory("buoy-package-").FullName;
        try
        {
            string[] made = LabProcess.Run([$"{root}/buoy", "package", "--arch", arch, "--out", folder, "--fast"], null,
                1_800_000).Require("package").Output.Split('\n');
            Assert.Matches($@"Architecture: {arch}\n(?s:.*)libc6 \(>= 2\.([12]\d|3[01])\)",
                LabProcess.Run(["dpkg-deb", "-f", made[0]]).Output);
            AssertHardened($"{root}/out/{arch}/buoy");
            LabProcess.Run([$"{Images}/emulated.sh", made[4], qemu], null, 200_000)
                .Require("emulation");

            // Beside this machine's own image, a client gets the one for its processor.
            string layout = Path.Combine(folder, "layout"), own = Make(Path.Combine(folder, "own"))[4];
            LabProcess.Run([$"{root}/packaging/image-index.sh", layout, own, made[4]]).Require("index");
            Assert.Equal($"{arch}\n", LabProcess.Run([SharedData.RequireProgram("skopeo"), "--override-arch", arch,
                "inspect", "--format", "{{.Architecture}}", $"oci:{layout}"]).Require("skopeo").Output);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Theory]
    [InlineData("amd64")]
    [InlineData("arm64")]
    [Long(Tier.Soak)]
    public void OldCLibrary_WithoutDebian11OnTheMirror_ComesFromCondaForge(string arch)
    {
        _ = SharedData.RequireProgram("micromamba");
        string folder = Directory.CreateTempSubdirectory("buoy-package-").FullName;
        try
        {
            string script = Path.Combine(SharedData.Repository, "packaging", "old-libc.sh");
            string sysroot = LabProcess.Run(
                ["env", $"XDG_CACHE_HOME={folder}", $"BUOY_MIRROR=file:{folder}", script, arch], null, 600_000)
                .Require("old-libc.sh").Output.TrimEnd();
            Assert.True(File.Exists(Path.Combine(sysroot, "lib64", "libc-2.28.so")), sysroot);
            Assert.True(File.Exists(Path.Combine(sysroot, "usr", "lib64", "Scrt1.o")), sysroot);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static void AssertHardened(string program)
    {
        string elf = LabProcess.Run(["env", "LC_ALL=C", "readelf", "-hldW", program]).Require("readelf").Output;
        Assert.All((string[])["Type: +DYN", "GNU_RELRO", "BIND_NOW", "GNU_STACK .* RW "], p => Assert.Matches(p, elf));
        Assert.DoesNotContain("TEXTREL", elf);
    }

    private static string[] Make(string folder, params string[] options)
    {
        // To compress the real symbols would take half of the time.
        string program = Path.Combine(Directory.CreateDirectory(Path.Combine(folder, "program")).FullName, "buoy");
        File.Copy(LabCluster.Binary(), program);
        File.WriteAllText(program + ".dbg", "symbols");
        _ = Buoy.Tests.SharedData.RequireProgram("dpkg-deb");
        string script = Path.Combine(Buoy.Tests.SharedData.Repository, "packaging", "package.sh");
        return LabProcess.Run(
            ["env", $"BUOY_PROGRAM={program}", script, "--out", folder, "--version", "1.2.3", "--fast", .. options],
            null, 300_000).Require("package").Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static string Files(string package) =>
        LabProcess.Run(["dpkg-deb", "-c", package]).Require("contents").Output;
}
