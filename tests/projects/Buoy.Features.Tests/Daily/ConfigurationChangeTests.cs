using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Features.Addresses;
using Buoy.Features.Migrate;

namespace Buoy.Features.Tests;

/// <summary>What <c>buoy address</c> and <c>buoy migrate --apply</c> make of a configuration.</summary>
public sealed class ConfigurationChangeTests
{
    private const string A = "primitive a IPaddr2 params ip=192.0.2.1 cidr_netmask=24 nic=eth1",
        B = "primitive b IPaddr2 params ip=192.0.2.2";

    [Theory]
    [InlineData("192.0.2.9", "eth1")]
    [InlineData("198.51.100.9", null)]
    [InlineData("2001:db8::9", null)]
    public void NewAddress_FollowsTheFirst_AndSharesItsInterfaceInItsSubnet(string address, string? nic)
    {
        var cib = Cib($"{A} drain_limit=7s");
        new AddressPlan(cib).Add(IPAddress.Parse(address), null);
        var added = new CibResources(cib).Find("address-2")!;
        Assert.Equal((address, nic, "7s"), (added.Value("ip"), added.Value("nic"), added.Value("drain_limit")));
        Assert.Contains("a", new ResourceDependencies(cib, onOneNode: true).Of(added.Id));
        Assert.Empty(CibDocument.Over(cib).Problems());
    }

    [Fact]
    public void Configuration_ThatIsNotUnderstood_IsLeftToCrm() => Assert.All<Action>(
        [
            static () => new AddressPlan(Cib(A, B)).Add(IPAddress.Loopback, null),
            static () => new AddressPlan(Cib(A, B, "group g a b")).Release("a"),
            static () => new AddressPlan(Cib(A, B, "colocation c inf: b a")).Release("a"),
        ], static change => Assert.Contains("crm configure edit", Assert.Throws<CibException>(change).Message));

    [Fact]
    public void SecondConversion_ChangesWhatItWrote_AndKeepsTheRest()
    {
        var live = Cib($"{A} drain_limit=9s reset_delay=3s", B, "location own a 5: lb1");
        var merge = new ConversionMerge();
        merge.Merge(Cib($"{A} drain_limit=7s", B), Cib($"{A}0 drain_limit=7s"), live);
        var only = Assert.Single(new CibResources(live).Primitives);
        Assert.Equal(("eth10", "9s", "3s"), (only.Value("nic"), only.Value("drain_limit"), only.Value("reset_delay")));
        Assert.Single(live.Descendants("rsc_location"));
        Assert.EndsWith("drain_limit", Assert.Single(merge.Kept));
    }

    [Fact]
    public void Address_ThatEntersOrLeavesAGroup_KeepsTheOperatorsValues()
    {
        var (live, alone, grouped) = (Cib($"{A} reset_delay=9s"), Cib(A), Cib(A, B, "group g a b"));
        foreach (var (earlier, next, parent) in new[] { (alone, grouped, "group"), (grouped, alone, "resources") })
        {
            new ConversionMerge().Merge(earlier, next, live);
            var address = Assert.Single(new CibResources(live).Primitives, static r => r.Id == "a");
            Assert.Equal(("9s", parent), (address.Value("reset_delay"), address.Element.Parent!.Name.LocalName));
        }
    }

    private static XElement Cib(params string[] lines) =>
        ConversionValidator.ReadCrm($"property stonith-enabled=no\n{string.Join('\n', lines)}\n").Root;
}
