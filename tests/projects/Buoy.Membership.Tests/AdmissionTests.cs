using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Host;
using Buoy.Membership.Transport;

namespace Buoy.Tests;

/// <summary>A key, or else the node list, keeps other machines out of the ring.</summary>
public sealed class AdmissionTests
{
    private const string Multicast = "interface {\nbindnetaddr: 127.0.0.0\nmcastaddr: 239.255.1.1\n}\n";

    [Theory]
    [InlineData("", 256, "sha256", true)]
    [InlineData("secauth: off", 256, "sha256", true)]
    [InlineData("crypto_hash: none", 256, "sha256", true)]
    [InlineData("secauth: on", 256, "sha256", false)]
    [InlineData("crypto_hash: sha1", 0, "sha1", false)]
    [InlineData("crypto_cipher: none\ncrypto_hash: sha1", 0, "sha1", false)]
    [InlineData("crypto_cipher: none", 0, "none", false)]
    public void Ring_HasAKey_UnlessItsCipherIsNone(string keys, int bits, string hash, bool isImplied)
    {
        var config = Parse(keys);
        Assert.Equal((new CryptoSettings(bits, hash), isImplied), (config.Crypto, config.IsKeyImplied));
    }

    [Theory]
    [InlineData("", "/missing: no such file")]
    [InlineData("crypto_cipher: none", "c.conf: crypto_cipher: none without a nodelist")]
    public void Ring_WithNeitherKeyNorList_DoesNotStart(string keys, string error) =>
        Assert.StartsWith(error, Assert.Throws<IOException>(() => Authkey.Read(Parse(keys), "/missing")).Message);

    [Fact]
    public void Node_WithAnotherKey_IsRefusedThoughNoCipherIsNamed()
    {
        using var lab = new EngineLab(2) { CryptoKeys = "" };
        string other = lab.KeyPath + "2";
        File.WriteAllBytes(other, new byte[256]);
        var first = lab.Start(1);
        lab.Start(2, keyPath: other);
        lab.Until(() => first.Engine.Status.Refused.Count > 0 || first.Sees(1, 2), "the nodes hear each other");
        Assert.False(first.Sees(1, 2));
    }

    [Theory]
    [InlineData("udp", "", "127.0.0.1")]
    [InlineData("knet", "block_unlisted_ips: no", "127.0.0.1")]
    [InlineData("knet", "", "unresolved.invalid")]
    public void RingWithoutAKey_AdmitsOnlyItsNodeList(string transport, string keys, string first)
    {
        string totem = $"totem {{\nversion: 2\ncluster_name: c\ntransport: {transport}\n{keys}\n}}\n";
        string nodes = $"node {{\nring0_addr: {first}\nnodeid: 1\n}}\nnode {{\nring0_addr: 127.0.0.2\nnodeid: 2\n}}\n";
        var config = CorosyncConfig.Parse($"{totem}nodelist {{\n{nodes}}}\n", "c.conf");
        using var loop = new EventLoop();
        using var links = new RingTransport(loop, config, static (_, _) => { }, static _ => false);
        Assert.True(links.IsListed(0, From("127.0.0.2"), isKeyless: true));
        Assert.False(links.IsListed(0, From("127.0.0.3"), isKeyless: true));
        Assert.True(links.IsListed(0, From("127.0.0.3"), isKeyless: false));

        static UdpEndpoint From(string address) => new(UdpAddress.Parse(address)!.Value, 5405);
    }

    [Fact]
    public void UnlistedNode_OfARingWithoutAKey_IsDropped()
    {
        using var lab = new EngineLab(3) { CryptoKeys = "crypto_cipher: none", TotemKeys = "block_unlisted_ips: no" };
        lab.Listed = 2;
        var first = lab.Start(1);
        lab.Listed = 3;
        lab.Start(3);
        lab.Until(() => first.Engine.Status.Counters.ContainsKey("drop.unlisted-ip") || first.Sees(1, 3), "a datagram");
        Assert.False(first.Sees(1, 3));
        Assert.True(first.Engine.IsKeyless);
    }

    private static CorosyncConfig Parse(string keys) =>
        CorosyncConfig.Parse($"totem {{\nversion: 2\n{keys}\n{Multicast}}}\n", "c.conf");
}
