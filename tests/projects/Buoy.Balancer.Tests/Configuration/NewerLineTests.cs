using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>Mistakes in lines that came after 2.6. The right ones are in <c>scripts/new_*.sh</c>.</summary>
public sealed class NewerLineTests
{
    [Theory]
    [InlineData("global\n ocsp-update.mode yes", "expects 'on' or 'off' but got 'yes'")]
    [InlineData("global\n ocsp-update.maxdelay 5", "(300) must not be above")]
    [InlineData("global\n ocsp-update.httpproxy a:b", "expects <address>[:port]")]
    [InlineData("global\n http-err-codes 400-700", "but got '400-700'")]
    [InlineData("global\n http-fail-codes", "expects ranges")]
    [InlineData("log-profile p\n on end drop", "but got 'end'")]
    [InlineData("log-profile p\n on any format", "but got 'format'")]
    [InlineData("log stdout profile p local0", "unable to find the log-profile 'p'")]
    [InlineData("log-steps accept,end", "but got 'accept,end'")]
    [InlineData("log-format %(a:real)ST", "unexpected output type 'real'")]
    [InlineData("log-format %(a)", "truncated line")]
    [InlineData("option forwarded for-expr", "'-expr <expr>'")]
    [InlineData("http-request pause", "expects a time")]
    [InlineData("http-request set-retries 101", "from 0 to 100")]
    [InlineData("http-request deny if { acl(none) }", "ACL 'none' not found")]
    [InlineData("http-request set-var(txn.a) src,when(late)", "expects error, forwarded")]
    [InlineData("http-request set-var(txn.a) fc_pp_tlv(256)", "from 0 to 255")]
    [InlineData("http-request set-var(txn.a) path,bytes", "expects an offset")]
    [InlineData("http-request set-var(txn.a) path,bytes(x)", "neither a whole number nor a variable")]
    [InlineData("backend b\n http-request set-timeout client 10", "no frontend capability")]
    [InlineData("compression direction up", "'request', 'response' or 'both'")]
    [InlineData("filter bwlim-in a limit 1k", "'limit' and 'key'")]
    [InlineData("filter spoe config /absent", "there is no file '/absent'")]
    [InlineData("http-request send-spoe-group e g", "no SPOE engine 'e'")]
    [InlineData("http-request set-bandwidth-limit a", "bandwidth filter 'a'")]
    [InlineData("log backend@b local0", "no backend 'b' in 'mode log'")]
    [InlineData("server f 127.0.0.1:1 proto fcgi", "'use-fcgi-app'")]
    [InlineData("server f 127.0.0.1:1 set-proxy-v2-tlv-fmt(256) a", "from 0 to 255")]
    public void Line_WithAMistake_IsRefusedWithWhatIsExpected(string line, string said)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, $"listen l\n mode http\n bind 127.0.0.1:1\n {line}\n");
        var result = ConfigurationLoader.Load([path], new LoadOptions());
        File.Delete(path);
        Assert.Null(result.Config);
        Assert.Contains(said, string.Join('\n', result.Diagnostics.Select(d => d.Text)));
    }
}
