using Buoy.Cib;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Tests;

/// <summary>What pcs relies on in the tools.</summary>
public sealed class PcsTests
{
    private const string Cib = """
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
          <configuration><crm_config/><nodes/><resources>
            <group id="g"><meta_attributes id="m"><nvpair id="m1" name="maintenance" value="true"/></meta_attributes>
              <primitive id="a" class="ocf" provider="heartbeat" type="Dummy"/></group>
          </resources><constraints/></configuration><status/></cib>
        """;

    [Theory]
    [InlineData(CibOperationKind.Create, """<primitive id="b" class="lsb" type="b"/>""", 2)]
    [InlineData(CibOperationKind.Delete, """<group id="g"/>""", 0)]
    public void CibFile_ThatIsChanged_IsSeenThroughAnOpenDescriptor(CibOperationKind kind, string xml, int primitives)
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, Cib);
            using var open = new StreamReader(File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
            new FileCibSource(path).Apply([new CibOperation(kind, "resources", Xml: xml)], null, "cibadmin");
            Assert.Equal(primitives, CibDocument.Parse(open.ReadToEnd()).Root.Descendants("primitive").Count());
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public void StatusXml_OfAResourceInMaintenance_HasOnlyWhatItsSchemaHas()
    {
        using var shell = new OfflineShell(Cib);
        string xml = shell.Crm(["status", "xml"]).Output;
        Assert.Contains("<group id=\"g\"", xml);
        Assert.DoesNotContain(" maintenance=", xml);
    }

    [Fact]
    public void StonithAdmin_NamesTheOptionsByWhichPcsFindsTheHistory()
    {
        using var daemon = new FakeDaemon(CibDocument.Empty().Root.ToString());
        string help = daemon.Run("stonith_admin", "--help-all").Output;
        Assert.All(["--history", "--cleanup", "--broadcast"], option => Assert.Contains(option, help));
    }

    [Theory]
    [InlineData("role")]
    [InlineData("$role")]
    public void Rule_TakesItsRoleWithOrWithoutADollar(string key)
    {
        using var shell = new OfflineShell(Cib);
        Assert.Contains("rule $role=Promoted #uname eq n2",
            shell.Crm(["-F", "configure"], $"location l g rule {key}=Promoted inf: #uname eq n2\nshow l\n").Output);
    }
}
