using Buoy.Agents.Announcing;

namespace Buoy.Agents.Tests;

public sealed class AnnounceTests
{
    [Fact]
    public void IncludedFilter_CountsAsAChangeOfTheRoutingDaemon()
    {
        var directory = Directory.CreateTempSubdirectory();
        long before = BgpSessions.LastChange(directory.FullName);
        File.WriteAllText($"{directory.CreateSubdirectory("conf.d")}/filter.conf", "");
        long after = BgpSessions.LastChange(directory.FullName);
        directory.Delete(recursive: true);
        Assert.True(after > before);
    }

    [Theory]
    [InlineData("announce=bgp", "parameter announce=\"bgp\": expected arp, route, command, probe or agent")]
    [InlineData("announce=command", "parameter announce_command is mandatory")]
    [InlineData("announce_command=/bin/x", "expected announce=command beside it")]
    [InlineData("announce=probe probe_port=70000", "expected a number from 1 to 65535")]
    [InlineData("announce=route guard=false", "expected true with announce=route")]
    [InlineData("forward=gre", "expected segment or tunnel")]
    public void Parameter_ThatIsWrong_IsRefused(string parameters, string message)
    {
        Assert.Null(Read(parameters, out var failure));
        Assert.Contains(message, failure.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("announce=route CRM_meta_clone_max=3", true)]
    [InlineData("announce=route", false)]
    [InlineData("CRM_meta_clone_max=3", false)]
    public void OnlyAClone_WithARoute_IsShared(string parameters, bool isShared) =>
        Assert.Equal(isShared, Read(parameters, out _)!.Announce.IsShared);

    [Theory]
    [InlineData("a BGP --- up 08:00:01 Established\nb BGP --- start 08:00:01 Active", null)]
    [InlineData("k Kernel master4 up 08:00:01\nb BGP --- start 08:00:01 Connect", "X has no established BGP session")]
    [InlineData("k Kernel master4 up 08:00:01", "X has no BGP neighbour")]
    [InlineData("o OSPF master4 up 08:00:01 Running", null)]
    [InlineData("{\n \"state\":\"Established\",\n \"peerState\":\"OK\"}", null)]
    [InlineData("{\n \"state\":\"Idle\",\n \"connectionsEstablished\":1}", "X has no established BGP session")]
    public void Sessions_AreReadFromBirdAndFrr(string output, string? problem) =>
        Assert.Equal(problem, BgpSessions.Judge("X", output, 4));

    [Theory]
    [InlineData("a BGP --- up 1 Established\n  Channel ipv6\n    State: UP\nb BGP --- start 1 Active\n  Channel ipv4")]
    [InlineData("a BGP --- up 1 Established\n  Channel ipv4\n    State:  DOWN\n  Channel ipv6\n    State: UP")]
    [InlineData("a BGP --- up 1 Established\n  Channel ipv6\n  Channel ipv4\n    State: UP\n    Output filter: REJECT")]
    [InlineData("{\n\"ipv4Unicast\":{\n \"state\":\"Idle\"}\n,\n\"ipv6Unicast\":{\n \"state\":\"Established\"}}")]
    public void Session_OfTheOtherFamily_DoesNotCount(string output) => Assert.Equal(
        ("X has no established BGP session that exports IPv4", null),
        (BgpSessions.Judge("X", output, 4), BgpSessions.Judge("X", output, 6)));

    [Theory]
    [InlineData("b", false)]
    [InlineData("none", true)]
    public void Route_ThatNoSessionExports_IsRememberedUntilTheFilesChange(string exporter, bool isMissing)
    {
        var (exports, address) = (new BgpExports(), System.Net.IPAddress.Parse("192.0.2.1"));
        for (long now = 0; now < 10_000; now += 1000)
        {
            if (exports.Next(new() { [address] = ["a", "b"] }, stamp: 1, now) is var (_, session))
            {
                exports.OnResponse(address, session == exporter, now);
            }
        }

        Assert.Null(exports.Next([], stamp: 1, 20_000));
        Assert.Equal(isMissing, exports.IsMissing(address));
        Assert.Null(exports.Next([], stamp: 2, 21_000));
        Assert.Empty(exports.Missing);
    }

    private static IpAddressParameters? Read(string parameters, out Outcome failure) => IpAddressParameters.Read(
        $"ip=192.0.2.1 {parameters}".Split(' ').Select(static p => p.Split('=')).ToDictionary(p => p[0], p => p[1]),
        out failure);
}
