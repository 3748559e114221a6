using Buoy.Features.Check;

namespace Buoy.Integration.Tests;

/// <summary>buoy check on the seed's own files.</summary>
public sealed class CheckTests
{
    [Fact]
    public void Seed_BudgetAndTraps_AreNamedWithTheirPlace()
    {
        // A node has the user haproxy and the error pages, which the example names; this machine may not.
        using var c = LabCluster.Bare(nodes: 1);
        string folder = Path.Combine(Buoy.Tests.SharedData.Repository, "examples", "seed");
        var (status, said, errors) = c.World.Buoy(c.First, null, "check", "--files", folder);
        Assert.True(status == 0 && errors.Length == 0, $"{status}\n{errors}{said}");
        string[] expected =
        [
            "a node dies                        3.08 s (token 3000 ms)", "6.0 s (inter 2000 ms, fall 3)",
            "12.0 s: each check waits 2000 ms",
            "a node receives nothing            6.68 s (token, consensus 3600 ms)",
            "idle for 20 s is closed",
            "'option tcp-check' without rules", "'check-ssl verify none'", "'option ssl-hello-chk'",
            "'timeout tunnel 1h'",
            "'default-server on-marked-down shutdown-sessions'", "'option redispatch 1'", "admin:admin",
            "uses multicast", "partition causes split brain", "two_node turns wait_for_all on",
            "virtual-ip-resource follows haproxy-resource",
        ];
        Assert.All(expected, e => Assert.Contains(e, said, StringComparison.Ordinal));
        Assert.Contains("haproxy.cfg:", said, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("primitive hooks ocf:buoy:Notify params on_active=true op monitor interval=1s", 0)]
    [InlineData("primitive balancer ocf:heartbeat:haproxy", 1)]
    public void HaproxyCfg_IsNeededOnlyWithABalancer(string resource, int expected)
    {
        using var c = LabCluster.Bare(nodes: 1);
        var folder = Directory.CreateTempSubdirectory("buoy-check");
        try
        {
            File.Copy(Path.Combine(Buoy.Tests.SharedData.Repository, "examples", "seed", "corosync.conf"),
                Path.Combine(folder.FullName, "corosync.conf"));
            File.WriteAllText(Path.Combine(folder.FullName, "cluster.crm"),
                $"property stonith-enabled=false\nprimitive address IPaddr2 params ip=192.0.2.20\n{resource}\n");
            var (status, said, errors) = c.World.Buoy(c.First, null, "check", "--files", folder.FullName);
            Assert.Equal((expected, expected == 1), (status, errors.Contains("haproxy.cfg: no such file")));
            Assert.DoesNotContain("shorter interval", said, StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void Budget_WithHaproxyAsASystemService_CountsItsStartAndItsMonitor()
    {
        var cib = Buoy.Cib.CibDocument.Empty();
        cib.Root.Element("configuration")!.Element("resources")!.Add(System.Xml.Linq.XElement.Parse("""
            <primitive id="lb" class="systemd" type="haproxy">
              <operations><op id="m" name="monitor" interval="20"/></operations>
            </primitive>
            """));
        var budget = DetectionTimes.Of(new CheckedFiles(null, null, cib)).ToDictionary();
        Assert.StartsWith("about 1.5 s", budget["planned move, cluster stop"], StringComparison.Ordinal);
        Assert.StartsWith("21.5 s", budget["the balancer dies"], StringComparison.Ordinal);
    }

    [Fact]
    public void Budget_WithFencing_CountsItsDelays()
    {
        var cib = Buoy.Cib.CibDocument.Empty();
        cib.Root.Element("configuration")!.Element("resources")!.Add(System.Xml.Linq.XElement.Parse("""
            <primitive id="power" class="stonith" type="fence_ipmilan">
              <instance_attributes id="i"><nvpair id="d" name="pcmk_delay_base" value="a:0;b:5s"/></instance_attributes>
            </primitive>
            """));
        var ring = Buoy.Membership.Configuration.CorosyncConfig.Load(
            Path.Combine(Buoy.Tests.SharedData.Repository, "examples", "seed", "corosync.conf"));
        Assert.Equal("8.08 s and the time of the fence agent (token 3000 ms, fence delays 5000 ms)",
            DetectionTimes.Of(new CheckedFiles(null, ring, cib)).ToDictionary()["a node dies"]);
    }

    /// <summary>
    /// What the advice says is written into the file: it must start, here and with HAProxy, and be enough.
    /// </summary>
    [Theory]
    [InlineData("option httpchk GET /readyz", "check check-ssl verify none")]
    [InlineData("option ssl-hello-chk", "check")]
    [Long(Tier.Compare)]
    public void Advice_Followed_StartsAndLeavesNothingOfTheServersToSay(string option, string check)
    {
        string seed = Path.Combine(Buoy.Tests.SharedData.Repository, "examples", "seed");
        string folder = Directory.CreateTempSubdirectory("buoy-advice").FullName;
        try
        {
            Array.ForEach(Directory.GetFiles(seed), f => File.Copy(f, Path.Combine(folder, Path.GetFileName(f))));
            string file = Path.Combine(folder, "haproxy.cfg");
            var lines = File.ReadLines(file)
                .Where(l => !l.Contains("errorfile") && !l.Contains("chroot") && !l.Contains("user haproxy")
                && !l.Contains("group haproxy"));
            File.WriteAllText(file, string.Join('\n', lines).Replace(" check ", $" {check} ", StringComparison.Ordinal)
                .Replace("  option tcp-check",
                $"  {option}\n  timeout tunnel 1h\n  option redispatch 1\n  default-server on-marked-down "
                    + $"shutdown-sessions", StringComparison.Ordinal) + "\n");
            using var output = new StringWriter();
            using var error = new StringWriter();
            int status = Composition.CommandTree.Run(["check", "--files", folder], output, error);
            Assert.True(status == 0 && error.ToString().Length == 0, $"{status}\n{error}{output}");
            Assert.DoesNotContain(
                "kubernetes-master-nodes", output.ToString().Split("Warnings")[1], StringComparison.Ordinal);
            using var haproxy = System.Diagnostics.Process.Start(new System.Diagnostics.ProcessStartInfo(
                Buoy.Tests.NewestOriginal.Require(), ["-c", "-q", "-f", file]) { RedirectStandardError = true })!;
            string said = haproxy.StandardError.ReadToEnd();
            haproxy.WaitForExit();
            Assert.True(haproxy.ExitCode == 0, said);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public void UnknownParameter_OfABuiltInAgent_IsNamed()
    {
        var cib = Cib.CibDocument.Parse("""
            <cib><configuration><crm_config/><nodes/><resources>
            <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="a">
            <nvpair id="b" name="ip" value="192.0.2.1"/><nvpair id="c" name="protecton" value="auto"/>
            </instance_attributes></primitive>
            <primitive id="other" class="ocf" provider="site" type="Own"><instance_attributes id="d">
            <nvpair id="e" name="any" value="1"/></instance_attributes></primitive>
            </resources><constraints/></configuration></cib>
            """);
        var trap = Assert.Single(
            ConfigWarnings.Of(new CheckedFiles(null, null, cib)), t => t.Text.Contains("is not known"));
        Assert.Equal(("address", "parameter \"protecton\" is not known, and has no effect"), (trap.Place, trap.Text));
        Assert.StartsWith("did you mean protection?", trap.Advice);
    }

    [Theory]
    [InlineData("fencing-enabled=false", true)]
    [InlineData("stonith-enabled=FALSE", true)]
    [InlineData("stonith-enabled=false fencing-enabled=true", false)]
    public void SplitWithoutFencing_ByEitherName_IsATrap(string properties, bool named)
    {
        var pairs = $"{properties} no-quorum-policy=ignore".Split(' ').Select(p => p.Split('='))
            .Select(p => $"<nvpair id='{p[0]}' name='{p[0]}' value='{p[1]}'/>");
        var cib = Cib.CibDocument.Parse($"""
            <cib><configuration><crm_config><cluster_property_set id="o">{string.Concat(pairs)}</cluster_property_set>
            </crm_config><nodes/><resources/><constraints/></configuration></cib>
            """);
        Assert.Equal(named, ConfigWarnings.Of(new CheckedFiles(null, null, cib))
            .Any(t => t.ToString().Contains("partition causes split brain", StringComparison.Ordinal)));
    }

    [Fact]
    public void Folder_WithoutFiles_SaysWhichAreMissing()
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        Assert.Equal(1, Composition.CommandTree.Run(["check", "--files", "/no/such/folder"], output, error));
        Assert.Contains("haproxy.cfg", error.ToString(), StringComparison.Ordinal);
    }
}
