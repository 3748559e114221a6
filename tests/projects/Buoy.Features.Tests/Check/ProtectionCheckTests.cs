using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Check;

namespace Buoy.Features.Tests;

/// <summary>What buoy check says on connection protection.</summary>
public sealed class ProtectionCheckTests
{
    private const string Plain = "server s 192.0.2.11:6443", Database = "server s 192.0.2.11:5432";

    [Theory]
    [InlineData("", Plain)]
    [InlineData("on", Database)]
    [InlineData("off", Database)]
    [InlineData("off", Plain + " tcp-ut 5s")]
    [InlineData("", "mode http\n" + Database)]
    public void Backend_ThatIsProtectedOrNotMeantToBe_IsNotNamed(string mode, string lines) =>
        Assert.Empty(Check(mode, lines));

    [Theory]
    [InlineData(Database, "on")]
    [InlineData("server s 192.0.2.9:80", "auto")]
    public void Backend_ThatTheDefaultLeavesOut_IsNamedWithTheCommand(string lines, string mode) => Assert.Equal(
        $"if their servers accept 192.0.2.1 as a client: 'crm resource param vip set protection {mode}'",
        Assert.Single(Check("", lines)).Advice);

    [Fact]
    public void Backend_ThatAutoLeavesOut_IsNamedWithTheWayToProtectIt()
    {
        var trap = Assert.Single(Check("auto", Database));
        Assert.StartsWith("protection=auto leaves b out, because it uses PostgreSQL's port 5432", trap.Text,
            StringComparison.Ordinal);
        Assert.Equal("let its servers accept 192.0.2.1 as a client, then 'crm resource param vip set protection on'",
            trap.Advice);
    }

    [Theory]
    [InlineData(Plain + " tcp-ut 5s", "tcp-ut")]
    [InlineData("source 0.0.0.0\n" + Plain, "source")]
    [InlineData("option nolinger\n" + Plain, "option nolinger")]
    [InlineData("tcp-request content set-tos 8\n" + Plain, "set-tos or set-mark")]
    [InlineData("tcp-request connection set-fc-mark 8\n" + Plain, "set-tos or set-mark")]
    [InlineData("server s /run/s.sock", "a Unix socket")]
    [InlineData("server s 0.0.0.0:80", "no fixed server address")]
    [InlineData("server s 192.0.2.11", "no fixed server port")]
    [InlineData(Plain + " socks4 192.0.2.3:1080", "socks4")]
    [InlineData(Plain + " ssl verify none", "ssl")]
    public void Option_ThatKeepsConnectionsInTheBalancer_IsNamed(string lines, string keyword) => Assert.Equal(
        $"connections through b are not protected: it has {keyword}", Assert.Single(Check("on", lines)).Text);

    [Fact]
    public void OlderCluster_WithoutTheParameter_IsAdvisedToSetIt()
    {
        var daemon = new MembershipReport
        {
            NodeId = 1, NodeName = "n1", ClusterName = "c", Transport = "knet", RingSeq = 4, RingRep = 1, State = "",
            Quorate = true, QuorumProvider = "", ExpectedVotes = 1, HighestExpected = 1, TotalVotes = 1, Quorum = 1,
            Flags = [], Members = [], Links = [], Counters = new Dictionary<string, long>(),
        };
        Assert.All([daemon, daemon with { ProtectionDetails = new("off", [], [], false) }], d => Assert.StartsWith(
            "'crm resource param vip set protection auto'", Assert.Single(Check("", Plain, d)).Advice,
            StringComparison.Ordinal));
    }

    [Fact]
    public void RunningCluster_ReportsWhatTheBalancerHasFound_AndNotTheFile()
    {
        static List<ConfigWarning> With(params BackendReport[] found) => Check("on", Plain + " tcp-ut 5s",
            Memberships.Pair with { ProtectionDetails = new("on", [], [], false) { Backends = found } });
        Assert.Empty(With());
        Assert.Equal("connections through b are not protected: from 192.0.2.1 on n2 to 192.0.2.11, why",
            Assert.Single(With(new BackendReport("b", "n2", "192.0.2.1", "ipsec", "why", "192.0.2.11"))).Text);
    }

    [Fact]
    public void WrongValue_IsNamed() =>
        Assert.Contains("expected auto, on or off", Assert.Single(Check("yes", Plain)).Text, StringComparison.Ordinal);

    private static List<ConfigWarning> Check(string mode, string lines, MembershipReport? daemon = null)
    {
        var cib = CibDocument.Empty();
        cib.Apply([new CibOperation(CibOperationKind.Create, "resources", Xml: $"""
            <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">
              <nvpair id="a" name="ip" value="192.0.2.1"/><nvpair id="p" name="protection" value="{mode}"/>
            </instance_attributes></primitive>
            """)]);
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, $"listen b\nbind :8000\n{lines}\n");
            var loaded = ConfigurationLoader.Load([path]);
            Assert.True(loaded.Config is not null, string.Join('\n', loaded.Diagnostics));
            return [.. SpliceWarnings.Of(new CheckedFiles(loaded.Config, null, cib), daemon)];
        }
        finally
        {
            File.Delete(path);
        }
    }
}
