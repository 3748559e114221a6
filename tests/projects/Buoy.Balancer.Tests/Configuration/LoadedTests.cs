using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>What files become, where no message tells.</summary>
public sealed class LoadedTests
{
    private const string Defaults = "defaults\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n";
    private const string Listen = "listen a\n bind 127.0.0.1:1\n";

    /// <summary>The numbers are the original's, asked over its statistics.</summary>
    [Theory]
    [InlineData("", "backend b\n", "a1 b2")]
    [InlineData("global\n stats socket /tmp/none\n", "backend b\n", "a2 b3")]
    [InlineData("global\n stats timeout 5s\n", "backend b\n", "a2 b3")]
    [InlineData("", "backend b\nglobal\n stats socket /tmp/none\nbackend c\n", "a1 b2 c4")]
    [InlineData("", "backend b\n id 1\nbackend c\n", "a2 b1 c4")]
    [InlineData("", "backend b\n id 2\nbackend c\n", "a1 b2 c3")]
    public void Proxies_AreNumberedAsInTheOriginal(string before, string behind, string expected)
    {
        var result = ConfigurationCase.Load(before + Defaults + Listen + behind);
        Assert.Equal(expected, string.Join(' ', result.Config!.Proxies.Select(p => $"{p.Name}{p.Id}")));
    }

    [Fact]
    public void Program_HasItsCommandAndOptions()
    {
        var result = ConfigurationCase.Load(Defaults + Listen
            + "program watcher\n command tail -f /dev/null\n no option start-on-reload\n user root\n");
        var program = Assert.Single(result.Config!.Programs);
        Assert.Equal(("watcher", "tail -f /dev/null", 0, false),
            (program.Name, string.Join(' ', program.Command), program.User, program.StartOnReload));
    }

    [Theory]
    [InlineData("10.0.0.9/8", "10.1.2.3", true)]
    [InlineData("10.0.0.9/8", "11.1.2.3", false)]
    [InlineData("10.1.0.0/255.255.0.0", "10.1.9.9", true)]
    [InlineData("10.1", "10.0.0.1", true)]
    [InlineData("127.0.0.1", "::ffff:127.0.0.1", false)]
    [InlineData("::1", "::1", true)]
    [InlineData("fe80::/10", "fe81::1", true)]
    [InlineData("fe80::/10", "10.1.2.3", false)]
    public void Network_HasItsAddresses(string network, string address, bool has) =>
        Assert.Equal(
            has, AddressNetwork.Parse(network)!.Contains(System.Net.IPAddress.Parse(address).GetAddressBytes()));

    [Fact]
    public void EncryptedPassword_WithoutTheLibrary_IsRefused()
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, "userlist people\n user ann insecure-password x\n user bob password $5$a$b\n"
                + Defaults + Listen);
            var result = ConfigurationLoader.Load([path], new LoadOptions { CanHash = false });
            Assert.Null(result.Config);
            Assert.Contains("user 'bob' cannot be checked", result.Diagnostics[0].Text);
        }
        finally
        {
            File.Delete(path);
        }
    }
}
