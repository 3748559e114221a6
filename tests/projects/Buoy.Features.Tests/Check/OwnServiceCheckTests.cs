using System.Net;
using Buoy.Cib;
using Buoy.Features.Check;
using Buoy.Features.Drill;
using Buoy.Network;

namespace Buoy.Features.Tests;

/// <summary>What <c>buoy check</c> and <c>buoy drill</c> find out about a service of your own.</summary>
public sealed class OwnServiceCheckTests
{
    private static readonly IPAddress[] Floating = [IPAddress.Parse("192.0.2.20"), IPAddress.Parse("2001:db8::20")];

    [Theory]
    [InlineData("", "", true)]
    [InlineData("renamed", "", true)]
    [InlineData("vip", "", false)]
    [InlineData("none", "", false)]
    [InlineData("", "false", false)]
    public void Check_WithoutItsMark_GetsTheCommand(string mark, string isEarly, bool isNamed) => Assert.Equal(
        isNamed ? ["crm resource meta alive set service-of vip"] : [],
        ServiceWarnings.Of(Files(mark, isEarly)).Select(static trap => trap.Advice.Split('\'')[1]));

    [Theory]
    [InlineData("-A DOCKER ! -i docker0 -p tcp -m tcp --dport 80 -j DNAT --to-destination 172.17.0.2:8080", "80")]
    [InlineData("-A D -d 192.0.2.20/32 -p tcp -m tcp --dport 443 -j DNAT --to-destination 172.17.0.2", "443")]
    [InlineData("iifname != \"docker0\" tcp dport 80 counter packets 0 bytes 0 dnat to 172.17.0.2:80", "80")]
    [InlineData("tcp dport { 80, 443 } dnat ip6 to [fd00::2]:80", "80, 443")]
    [InlineData("-A D -d 127.0.0.1/32 -p tcp -m tcp --dport 80 -j DNAT --to-destination 172.17.0.2:80", null)]
    [InlineData("-A D -p udp -m udp --dport 53 -j DNAT --to-destination 172.17.0.2:53", null)]
    [InlineData("-A KUBE-SEP -p tcp -m tcp -j DNAT --to-destination 10.244.0.2:53", null)]
    [InlineData("tcp dport 80 dnat ip to 192.0.2.11:8080", null)]
    [InlineData("tcp dport 80 redirect to :8080", null)]
    public void PlannedMove_IsSaidToEndConnections_ThatNatLeadsElsewhere(string rule, string? ports)
    {
        var published = PublishedPorts.In(rule, Floating, [IPAddress.Parse("192.0.2.11")]);
        Assert.StartsWith(ports is null ? "nothing" : $"open connections to port {ports} end",
            new ServiceDetectionTimes(Files("vip", "") with { Published = published }).PlannedMove());
    }

    [Fact]
    public void MaintenanceFile_IsNotSaidToWatchTheService() => Assert.StartsWith("for ever",
        Assert.Single(new ServiceDetectionTimes(Files("", "", "test ! -e /run/maintenance")).Failures()).Text);

    [Theory]
    [InlineData("127.0.0.1:53 192.0.2.12:53 127.0.0.1:953", "53")]
    [InlineData("0.0.0.0:80 127.0.0.1:9000 192.0.2.12:9000", "80")]
    [InlineData("192.0.2.12:53", "")]
    [InlineData("0.0.0.0:80;127.0.0.1:81 192.0.2.12:81", "80")]
    public void Drill_FindsThePort_OfAServiceThatBindsEachAddress(string listeners, string ports) =>
        Assert.Equal(ports, string.Join(' ', ServicePorts.FrontendsAt(Floating[0],
            [.. listeners.Split(';').Select(static process => ("nginx",
                Array.ConvertAll(process.Split(' '), static at => new ListeningAt(IPEndPoint.Parse(at), false))))])
            .Select(static f => f.At.Port)));

    [Theory]
    [InlineData("killall -0 named", true)]
    [InlineData("/usr/local/bin/check_haproxy.sh", false)]
    [InlineData("/usr/local/bin/check.sh", false)]
    public void Drill_ReadsHaproxyCfg_OnlyForHaproxy(string script, bool isAnother) =>
        Assert.Equal(isAnother, ServicePorts.IsAnotherThanHaproxy(Files("vip", "", script).Resources!.Primitives));

    private static CheckedFiles Files(string mark, string isEarly, string script = "pgrep nginx") =>
        new(null, null, CibDocument.Parse($"""
            <cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes/><resources>
            <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">
            <nvpair id="d" name="drain_limit" value="30min"/><nvpair id="e" name="early_takeover" value="{isEarly}"/>
            </instance_attributes></primitive><clone id="all"><primitive id="alive" class="ocf" provider="buoy"
            type="Check"><meta_attributes id="m"><nvpair id="s" name="service-of" value="{mark}"/></meta_attributes>
            <instance_attributes id="p"><nvpair id="c" name="script" value="{script}"/></instance_attributes>
            </primitive></clone></resources><constraints><rsc_location id="l" rsc="vip"><rule id="r" score="200">
            <expression id="x" attribute="alive" operation="eq" value="1"/></rule></rsc_location></constraints>
            </configuration><status/></cib>
            """));
}
