using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>Outside of proxies, an option of a bind or server line applies, or a message names it.</summary>
public sealed class ServiceLineTests
{
    private const string Peers = "peers p\n bind :1\n server me\n";

    [Theory]
    [InlineData("stats socket :1 ssl crt missing.pem", "ssl")]
    [InlineData("peers p\n bind :1 quic-cc-algo cubic\n server me", "quic-cc-algo")]
    [InlineData("backend b\n mode log\n server s udp@127.0.0.1:2 source 127.0.0.5", "source")]
    [InlineData("stats socket :1 maxconn 3", "maxconn")]
    [InlineData("peers p\n bind :1 accept-proxy\n server me", "accept-proxy")]
    [InlineData("peers p\n bind :1 interface missing0\n server me", "interface missing0")]
    [InlineData(Peers + " server s 127.0.0.1:2 weight 999", "weight")]
    [InlineData(Peers + " server s 127.0.0.1:2 socks4 127.0.0.1:3", "socks4")]
    [InlineData(Peers + " server s 127.0.0.1:2 source 0.0.0.0 usesrc clientip", "usesrc")]
    [InlineData("ring r\n server s 127.0.0.1:2 disabled", "disabled")]
    [InlineData("resolvers r\n nameserver n tcp@127.0.0.1:2 check", "check")]
    [InlineData("backend b\n mode log\n server s 127.0.0.1:2 socks4 127.0.0.1:3", "socks4")]
    public void Option_WithoutEffect_IsNamedAndTheFileStarts(string lines, string option)
    {
        var loaded = Load(lines);
        Assert.NotNull(loaded.Config);
        Assert.Contains(loaded.Diagnostics, d => d.Advisory && d.Text.Contains($"'{option}' is ignored"));
    }

    [Theory]
    [InlineData("stats socket :1 ssl verify required", "'verify required'")]
    [InlineData("stats socket :1 level root", "'root'")]
    [InlineData("peers p\n bind :1 ssl ca-file missing.pem\n server me", "missing.pem")]
    [InlineData("log-forward f\n dgram-bind :1 ssl", "'ssl'")]
    public void Protection_ThatCannotApply_StopsTheStart(string lines, string named)
    {
        var loaded = Load(lines);
        Assert.Null(loaded.Config);
        Assert.Contains(loaded.Diagnostics, d => !d.Advisory && d.Text.Contains(named));
    }

    private static LoadResult Load(string lines)
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, $"global\n localpeer me\n{lines}\n");
        var loaded = ConfigurationLoader.Load([file]);
        File.Delete(file);
        return loaded;
    }
}
