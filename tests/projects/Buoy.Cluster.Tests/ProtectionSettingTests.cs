using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>IPaddr2's parameter protection, and its default in new clusters and in older ones.</summary>
public sealed class ProtectionSettingTests
{
    private const string Ip = """<nvpair id="ip" name="ip" value="192.0.2.1"/>""";

    [Theory]
    [InlineData("", ProtectionMode.Auto, false)]
    [InlineData("on", ProtectionMode.On, true)]
    [InlineData(" OFF ", ProtectionMode.Off, true)]
    public void Parameter_WinsOverTheDefault(string value, ProtectionMode mode, bool isGiven)
    {
        var setting = Read(Address(Pair(value)));
        Assert.Equal(("vip", "192.0.2.1", mode, isGiven, null),
            (setting.Resource, $"{setting.Address}", setting.Mode, setting.IsGiven, setting.Problem));
    }

    [Fact]
    public void Parameter_OfAGroupOrATemplate_CountsUnlessTheResourceHasItsOwn()
    {
        string set = $"""<instance_attributes id="outer">{Pair("off", "shared")}</instance_attributes>""";
        Assert.Equal(ProtectionMode.Off, Read($"""<group id="g">{set}{Address()}</group>""").Mode);
        Assert.Equal(ProtectionMode.On, Read($"""<group id="g">{set}{Address(Pair("on"))}</group>""").Mode);
        Assert.Equal(ProtectionMode.Off, Read($"""
            <template id="t" class="ocf" provider="heartbeat" type="IPaddr2">{set}</template>
            <primitive id="vip" template="t"><instance_attributes id="i">{Ip}</instance_attributes></primitive>
            """).Mode);
        Assert.Equal(ProtectionMode.Off, Read($"""
            <primitive id="d" class="ocf" provider="heartbeat" type="Dummy">{set}</primitive>
            {Address("""<nvpair id-ref="shared"/>""")}
            """).Mode);
    }

    [Fact]
    public void Parameter_UnderARule_IsAProblemAndOff()
    {
        var setting = Read(Address("""<rule id="r" score="0"/>""" + Pair("on")));
        Assert.Equal(ProtectionMode.Off, setting.Mode);
        Assert.Contains("depends on a rule", setting.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Change_ToAWrongValue_IsRefused()
    {
        var c = Cluster(New(), New());
        long wrong = c.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: Address(Pair("yes"))));
        long right = c.Apply(1, new CibOperation(CibOperationKind.Create, "resources", Xml: Address(Pair("on"))));
        c.Run();
        Assert.Equal(new ControlResponse(ControlStatus.Invalid, "",
            "vip: parameter protection=\"yes\": expected auto, on or off, or kubernetes"), c.Answers[wrong]);
        Assert.Equal(ControlStatus.Ok, c.Answers[right].Status);
    }

    [Fact]
    public void NewCluster_Protects_AfterAnEraseAndARestart_AndItsConfigurationDoesNotShowIt()
    {
        var c = Cluster(New(), New());
        Replace(c, DangerTests.Disk(Address(), 1, 2));
        Restart(c, 1, 2);
        AssertProtects(c, ProtectionMode.Kubernetes);
        Assert.DoesNotContain("protect", c.Nodes[1].Controller.Cib.ToString(), StringComparison.Ordinal);
        Assert.Empty(CibDocument.Parse(c.Disk[1]).Validate());
    }

    [Theory]
    [InlineData("b901071d")]
    [InlineData("44f5f870")]
    [InlineData("33c0b20d")]
    public void ClusterOfALaterRelease_KeepsAuto_AlsoOnTheNodeThatJoinedIt(string release)
    {
        var c = Cluster(New(),
            File.ReadAllText(Path.Combine(SharedData.Repository, $"tests/released/{release}/state/cib/cib.xml")));
        AssertProtects(c, ProtectionMode.Auto);
        Restart(c, 1);
        AssertProtects(c, ProtectionMode.Auto);
    }

    [Fact]
    public void ClusterOfTheSixthRelease_KeepsKubernetes() => AssertProtects(Cluster(New(),
        File.ReadAllText(Path.Combine(SharedData.Repository, "tests/released/f1068cb9/state/cib/cib.xml"))),
        ProtectionMode.Kubernetes);

    [Theory]
    [InlineData("state")]
    [InlineData("6d3d760d/state")]
    public void ReleasedCluster_DoesNotProtect_WithAFreshNodeAndAfterAnEraseAndARestart(string folder)
    {
        string stored = File.ReadAllText(Path.Combine(SharedData.Repository, "tests/released", folder, "cib/cib.xml"));
        var c = Cluster(New(), stored);
        AssertProtects(c, ProtectionMode.Off);
        Restart(c, 1);
        AssertProtects(c, ProtectionMode.Off);
        c.Boot(2);
        c.View(1, 2);
        c.Run();
        Replace(c, New());
        Restart(c, 1, 2);
        AssertProtects(c, ProtectionMode.Off);
    }

    [Fact]
    public void FreshNode_ThatRanAlone_TakesTheDefaultOfTheOlderClusterThatItJoins()
    {
        var c = Cluster(New());
        AssertProtects(c, ProtectionMode.Kubernetes);
        c.Boot(2, DangerTests.Disk(Address(), 1, 2));
        c.View(1, 2);
        c.Run();
        Assert.Single(c.Nodes[1].Controller.Cib.Descendants("primitive"));
        Restart(c, 1);
        AssertProtects(c, ProtectionMode.Off);
    }

    private static string New() => CibReplica.OfNewCluster().ToString();

    private static string Pair(string value, string id = "p") =>
        $"""<nvpair id="{id}" name="protection" value="{value}"/>""";

    private static string Address(string more = "") => $"""
        <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="i">{more}{Ip}</instance_attributes></primitive>
        """;

    private static ProtectionSetting Read(string resources) =>
        Assert.Single(ProtectionSetting.Of(XElement.Parse(DangerTests.Disk(resources)), ProtectionMode.Auto));

    private static SimulatedCluster Cluster(params string[] disks)
    {
        var c = new SimulatedCluster { Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply };
        for (uint i = 0; i < disks.Length; i++)
        {
            c.Disk[i + 1] = disks[i];
        }

        Restart(c, [.. c.Disk.Keys]);
        return c;
    }

    /// <summary>All nodes stop, and these start from what they stored.</summary>
    private static void Restart(SimulatedCluster c, params uint[] nodes)
    {
        c.Nodes.Keys.ToList().ForEach(n => c.Crash(n));
        Array.ForEach(nodes, n => c.Boot(n));
        c.View(nodes);
        c.Run();
    }

    private static void Replace(SimulatedCluster c, string cib)
    {
        foreach (var operation in (CibOperation[])
            [new(CibOperationKind.Erase, null), new(CibOperationKind.Replace, null, Xml: cib)])
        {
            long id = c.Apply(1, operation);
            c.Run();
            Assert.Equal(new ControlResponse(ControlStatus.Ok), c.Answers[id]);
        }
    }

    private static void AssertProtects(SimulatedCluster c, ProtectionMode expected) =>
        Assert.All(c.Nodes.Values, n => Assert.Equal(expected, n.Controller.DefaultProtection));
}
