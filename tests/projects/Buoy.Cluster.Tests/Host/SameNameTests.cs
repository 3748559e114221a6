namespace Buoy.Cluster.Tests;

/// <summary>Node 1 has the name of node 3, and a copy of its disk.</summary>
public sealed class SameNameTests
{
    private readonly SimulatedCluster _c = new() { NameOf = static id => id == 2 ? "a" : "b" };

    public SameNameTests()
    {
        _c.Disk[2] = _c.Disk[3] = """
            <cib epoch="5" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes><node id="2" uname="a"/>
            <node id="3" uname="b"><instance_attributes id="nodes-3"><nvpair id="r" name="rack" value="x"/>
            </instance_attributes></node></nodes><resources/><constraints/></configuration><status/></cib>
            """;
        _c.Boot(2);
        _c.Boot(3);
        Meet(2, 3);
        _c.Disk[1] = _c.Disk[3];
    }

    [Fact]
    public void Member_ReplacesTheAbsentNodeOfItsName_AndGetsItsAttributes()
    {
        _c.Crash(3);
        Meet(2);
        _c.Boot(1);
        Meet(1, 2);
        AssertOnly(1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Clone_DisplacesNobody(bool hasRunAlone)
    {
        var clone = _c.Boot(1);
        if (hasRunAlone)
        {
            Meet(1);
        }

        Meet(1, 2, 3);
        Assert.True(clone.Left);
        AssertOnly(3);
    }

    private void Meet(params uint[] ids)
    {
        _c.View(ids);
        _c.Run(30_000);
    }

    private void AssertOnly(uint id) => Assert.All([_c.Nodes[2].Controller, _c.Nodes[id].Controller], controller =>
    {
        var entries = controller.Cib.Descendants().Where(static e => (string?)e.Attribute("uname") == "b").ToList();
        Assert.Equal([id, id], entries.Select(static e => (uint)e.Attribute("id")!));
        Assert.Equal("x", (string?)entries[0].Descendants("nvpair").Single().Attribute("value"));
        Assert.Equal(0, controller.Divergences);
    });
}
