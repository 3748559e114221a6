using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;
using Buoy.Catalog;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>What the log, the status and the alerts get of the parser's messages.</summary>
public sealed class QuotedWordTests
{
    private const string Proxy = "listen l\n  mode http\n  bind 127.0.0.1:1";

    /// <summary>Each is what a slip makes of the secret. Its parts are qzx and wvy.</summary>
    private static readonly string[] Secrets =
    [
        "qzxwvy", "qzx wvy", "a qzx wvy", "qzx'wvy", "qzx\"wvy", "\"qzx' wvy\" wvy", "\"qzx$ wvy\"", "qzx%wvy",
        "qzx%[wvy", "qzx%[wvy]", "qzx%{wvy", "qzx(wvy", "qzx)wvy", "qzx,wvy", "qzx\\xwvy", "qzx\nwvy", "qzx>wvy wvy",
        "qzx { wvy", "qzx if wvy", "\"${qzx wvy\"", "-qzxwvy", "/qzx/wvy wvy",
    ];

    [Theory]
    [InlineData(Proxy, "stats auth admin:@")]
    [InlineData(Proxy, "stats enable @")]
    [InlineData(Proxy, "stats aut admin:@")]
    [InlineData(Proxy, "dynamic-cookie-key @")]
    [InlineData(Proxy, "http-request set-header Authorization @")]
    [InlineData(Proxy, "http-request set-header X-Signature %[path,hmac(sha256,@),hex]")]
    [InlineData(Proxy, "http-request set-var(txn.a) str(@)")]
    [InlineData(Proxy, "http-request set-var(txn.a) path,jwt_verify(@,HS256)")]
    [InlineData(Proxy, "http-request set-var(txn.a) path,aes_gcm_dec(128,@,@,@)")]
    [InlineData(Proxy, "http-request deny unless { req.hdr(x-key) -m str @ }")]
    [InlineData(Proxy, "http-request deny unless { req.hdr(x-key) -m reg @ }")]
    [InlineData(Proxy, "http-request deny unless { req.hdr(x-key) @")]
    [InlineData(Proxy, "http-request redirect location /a?key=@")]
    [InlineData(Proxy, "acl good urlp(key) -m int @")]
    [InlineData(Proxy, "acl good urlp(key) -m bin @")]
    [InlineData(Proxy, "http-check send hdr Authorization @")]
    [InlineData(Proxy, "option httpchk GET /?key=@")]
    [InlineData(Proxy, "option mysql-check user @")]
    [InlineData(Proxy, "tcp-check send AUTH @")]
    [InlineData(Proxy, "tcp-check send-binary @")]
    [InlineData(Proxy, "server s 127.0.0.1:1 agent-send @")]
    [InlineData("userlist u", "user a insecure-password @")]
    [InlineData("userlist u", "user a @")]
    [InlineData("global", "setenv KEY @")]
    [InlineData("global", "cluster-secret @")]
    [InlineData("global", "set-var proc.key str(@)")]
    [InlineData("global", "stats auth admin:@")]
    public void SlipInALineWithASecret_ShowsNoPartOfIt(string section, string line)
    {
        var all = Secrets.Select(secret => Messages($"{section}\n  {line.Replace("@", secret)}\n")).ToList();
        Assert.Contains(all, static text => text.Contains("qzx") || text.Contains("wvy"));
        var shown = all.Select(BalancerMessages.WithoutQuotedWords).ToList();
        Assert.Equal("", string.Join('\n', shown.Where(static text => text.Contains("qzx") || text.Contains("wvy"))));
        Assert.Equal(shown, shown.Select(BalancerMessages.WithoutQuotedWords));
    }

    [Theory]
    [InlineData("nonsense", "cfg:4] : unknown keyword '...' in 'listen' section")]
    [InlineData("timeout connect", "cfg:4] : 'timeout connect' expects")]
    [InlineData("bind :2 ssl crt /etc/haproxy/missing.pem", "'/etc/haproxy/missing.pem'")]
    [InlineData("acl a src -f /etc/haproxy/missing.list", "/etc/haproxy/missing.list")]
    [InlineData("bind :2 ssl crt missing.pem", "'missing.pem'")]
    [InlineData("timeot client 1s", "did you mean 'timeout'")]
    [InlineData("use_backend missing", "'missing'")]
    [InlineData("mode tcp\n  option httplog", "'option httplog' needs 'mode http', so proxy 'l' logs")]
    public void PlaceReasonAndFile_Stay(string line, string expected) =>
        Assert.Contains(expected, BalancerMessages.WithoutQuotedWords(Messages($"{Proxy}\n  {line}\n")));

    [Fact]
    public void OtherLines_StayAsTheyAre()
    {
        const string Text = "[WARNING]  (1) : backend 'web' has no server\n  \"GET /a HTTP/1.1\"";
        Assert.Equal(Text, BalancerMessages.WithoutQuotedWords(Text));
    }

    private static string Messages(string configuration)
    {
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], configuration);
        var diagnostics = ConfigurationLoader.Load([scratch["cfg"]]).Diagnostics;
        return string.Join('\n', diagnostics.Select(static d => d.Format(1))).Replace(scratch.Folder, "/etc");
    }
}
