using System.Xml.Linq;

namespace Buoy.Cib.Tests;

public sealed class CibResourcesTests
{
    private static readonly CibResources Resources = new(XElement.Parse("""
        <cib><configuration><resources>
          <template id="t" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="t-i"><nvpair id="t-nic" name="nic" value="eth1"/></instance_attributes>
            <operations><op id="t-m" name="monitor" interval="10s"/><op id="t-s" name="start"/></operations>
          </template>
          <group id="g">
            <instance_attributes id="g-i">
              <nvpair id="g-nic" name="nic" value="eth2"/><nvpair id="g-e" name="early_takeover" value="false"/>
            </instance_attributes>
            <primitive id="vip" template="t"><instance_attributes id="vip-i">
              <nvpair id="vip-ip" name="ip" value=" 10.0.0.5 "/><nvpair id="vip-nic" name="nic" value=""/>
            </instance_attributes></primitive>
          </group>
          <primitive id="script" class="ocf" provider="heartbeat" type="IPv6addr">
            <instance_attributes id="s-i"><rule id="r"/><nvpair id="s-a" name="ipv6addr" value="fd00::5"/>
            </instance_attributes>
          </primitive>
          <primitive id="foreign" class="ocf" provider="site" type="IPaddr2">
            <instance_attributes id-ref="vip-i"/>
          </primitive>
          <primitive id="lb" class="ocf" provider="heartbeat" type="haproxy">
            <instance_attributes id="lb-i"><nvpair id-ref="vip-ip"/></instance_attributes>
          </primitive>
        </resources></configuration></cib>
        """));

    [Theory]
    [InlineData("vip", true, "10.0.0.5")]
    [InlineData("script", false, "fd00::5")]
    [InlineData("foreign", false, "10.0.0.5")]
    [InlineData("lb", false, "")]
    public void FloatingIps_OfEachAgent_AreFound(string id, bool builtIn, string addresses)
    {
        var primitive = Resources.Find(id)!;
        Assert.Equal((builtIn, addresses), (primitive.IsBuiltInFloatingIp, string.Join(' ', primitive.Addresses)));
    }

    [Fact]
    public void Parameters_OfTemplateGroupAndReferences_AreInherited()
    {
        var vip = Resources.Find("vip")!;
        Assert.Equal(["eth1", "eth2"], vip.Values("nic").Select(static p => p.Value));
        Assert.Equal("false", vip.Value("early_takeover"));
        Assert.Equal(["10s"], vip.MonitorIntervals);
        Assert.Equal("10.0.0.5", Resources.Find("lb")!.Value("ip"));
        Assert.Equal([new("fd00::5", true)], Resources.Find("script")!.Values("ipv6addr"));
    }
}
