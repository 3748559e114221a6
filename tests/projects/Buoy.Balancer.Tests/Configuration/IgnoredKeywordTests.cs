using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>A valid line of HAProxy up to 3.4 takes effect, causes a warning, or is refused by name.</summary>
public sealed class IgnoredKeywordTests
{
    public static TheoryData<string> WarnedGlobals =>
        [.. Keywords.Global.Where(static k => k.Value == KeywordStatus.Warned).Select(static k => k.Key)];

    [Theory, MemberData(nameof(WarnedGlobals))]
    public void GlobalKeyword_WithoutItsEffect_Warns(string keyword) =>
        Line_WithoutItsEffect_LoadsWithOneWarning($"global\n {keyword} 1", keyword);

    [Theory]
    [InlineData("option independent-streams", "independent-streams")]
    [InlineData("bind 127.0.0.1:2 npn h2 name a", "npn")]
    [InlineData("server s 127.0.0.1:1 npn h2 weight 2", "npn")]
    [InlineData("stats show-modules", "show-modules")]
    [InlineData("bind 127.0.0.1:2-4 idle-ping 5s name a", "idle-ping")]
    [InlineData("server s 127.0.0.1:1 idle-ping 5s weight 2", "idle-ping")]
    [InlineData("server s 127.0.0.1:1 strict-maxconn weight 2", "strict-maxconn")]
    [InlineData("server-template s 3 127.0.0.1:1 check-reuse-pool", "check-reuse-pool")]
    [InlineData("global\n close-spread-time 10s", "close-spread-time")]
    [InlineData("global\n dns-accept-family auto", "dns-accept-family")]
    [InlineData("max-session-srv-conns 5", "max-session-srv-conns")]
    [InlineData("server s mptcp@127.0.0.1:1", "mptcp@")]
    [InlineData("global\n stats calculate-max-counters off", "stats calculate-max-counters")]
    [InlineData("option use-small-buffers", "use-small-buffers")]
    [InlineData("bind :2 ktls on", "ktls")]
    [InlineData("peers p\n disabled\n bind :2\n default-bind backlog 5", "default-bind")]
    [InlineData("http-request set-header a %[term_events]", "term_events")]
    public void Line_WithoutItsEffect_LoadsWithOneWarning(string line, string named)
    {
        var result = Load(line);
        var warning = Assert.Single(result.Diagnostics);
        Assert.NotNull(result.Config);
        Assert.Equal((Severity.Warning, true), (warning.Severity, warning.Advisory));
        Assert.Contains($"'{named}' is ignored: ", warning.Text);
    }

    [Theory]
    [InlineData("global\n limited-quic\n no-quic\n tune.quic.frontend.max-idle-timeout 10s")]
    [InlineData("global\n tune.lua.bool-sample-conversion normal\n lua-prepend-path /a/?.lua\n tune.lua.log.stderr on")]
    [InlineData("global\n harden.reject-privileged-ports.tcp off\n tune.stick-counters 3")]
    [InlineData("global\n dns-accept-family ipv4,ipv6\n tune.ssl.default-dh-param 2048")]
    [InlineData("global\n tune.quic.listen off\n tune.quic.fe.max-idle-timeout 10s\n tune.lua.openlibs none")]
    [InlineData("acme a\n directory http://127.0.0.1:1\n eab-key-id /dev/null\n eab-mac-key /dev/null")]
    [InlineData("quic-initial reject")]
    [InlineData("frontend t\n mode tcp\n bind :2\n option forwardfor\n http-request deny\n use_backend %[src]")]
    [InlineData("server s ${BUOY_UNSET}:${BUOY_UNSET} check")]
    [InlineData("unique-id-format %[be_name]")]
    [InlineData("http-request redirect location %[hdr(to)] ignore-empty\n http-request return status 200")]
    [InlineData("no option independent-streams")]
    public void Line_ThatChangesNothing_LoadsWithoutAMessage(string line)
    {
        var result = Load(line);
        Assert.Empty(result.Diagnostics);
        Assert.NotNull(result.Config);
    }

    [Theory]
    [InlineData("traces\n trace h1 sink stderr", "'traces section'")]
    [InlineData("bind :2 nbconn 1", "'nbconn'")]
    [InlineData("http-request set-var(txn.a) path,wt6", "'wt6'")]
    [InlineData("force-be-switch if TRUE", "'force-be-switch'")]
    [InlineData("server s 127.0.0.1:1 tcp-md5sig a", "'tcp-md5sig'")]
    [InlineData("global\n chroot auto", "'chroot auto'")]
    [InlineData("http-request set-headers-bin req.hdrs_bin", "'http-request set-headers-bin'")]
    [InlineData("http-request set-var(txn.a) fc_saved_syn", "'fc_saved_syn'")]
    [InlineData("http-request set-var(txn.a) path,ip.ttl", "'ip.ttl'")]
    [InlineData("crt-store\n load crt a.pem generate-dummy on", "'generate-dummy'")]
    [InlineData("acme a\n directory http://127.0.0.1:1\n dns-delay 5s", "'dns-delay'")]
    public void Line_ThatIsNotSupported_IsRefusedAsSuch(string line, string named) =>
        Assert.Contains($"{named} is not supported yet", Refusal(line));

    [Theory]
    [InlineData("bind quic4@:443 alpm h3", "unknown keyword 'alpm'")]
    [InlineData("bind :2 quic-force-retry", "needs a quic4@ or quic6@ address")]
    [InlineData("global\n stats socket /run/s severity-output loud", "expects none, number or string")]
    [InlineData("global\n ssl-dh-param-file /dev/null", "has none")]
    [InlineData("bind quic4@:443 ssl crt a.pem", "'a.pem'")]
    [InlineData("bind quic4@:70000", "invalid port")]
    [InlineData("global\n tune.quic.nothing 1", "unknown keyword")]
    [InlineData("http-request deny if { fc_glitch gt 99 }", "unknown fetch method")]
    [InlineData("option httpchk a b c d e", "no further word, but got 'e'")]
    [InlineData("acme a\n directory http://127.0.0.1:1\n eab-mac-alg HS1", "expects HS256")]
    [InlineData("acme a\n directory http://127.0.0.1:1\n eab-key-id /nonexistent", "cannot read the file")]
    [InlineData("acme a\n directory http://127.0.0.1:1\n eab-key-id /proc/version", "needs both")]
    [InlineData("acme a\n directory http://127.0.0.1:1\n eab-mac-key /proc/version", "expects a key in base64url")]
    public void Line_WithATypo_IsRefusedAsOne(string line, string said) => Assert.Contains(said, Refusal(line));

    [Fact]
    public void DnsAcceptFamily_ReachesEverySection() => Assert.All(
        Load("resolvers r\n nameserver a 127.0.0.1:53\nglobal\n dns-accept-family ipv4").Config!.Resolvers,
        static r => Assert.Equal(System.Net.Sockets.AddressFamily.InterNetwork, r.Family));

    private static string Refusal(string line)
    {
        var result = Load(line);
        Assert.Null(result.Config);
        return string.Join('\n', result.Diagnostics.Select(static d => d.Text));
    }

    private static LoadResult Load(string line)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, "defaults\n mode http\n timeout client 9s\n timeout server 9s\n timeout connect 9s\n"
            + $"listen l\n bind 127.0.0.1:1\n {line}\n");
        var result = ConfigurationLoader.Load([path], new LoadOptions());
        File.Delete(path);
        return result;
    }
}
