using System.Net;
using System.Net.Sockets;

namespace Buoy.Linux.Tests;

/// <summary>Nodes that are listed by their own host names meet in tests/cluster/e2e/switch, on every run.</summary>
public sealed class HostAddressesTests
{
    [Theory]
    [InlineData("192.0.2.7")]
    [InlineData("2001:db8::7")]
    [InlineData("fe80::7%1")]
    public void Resolve_Literal_GivesItOnce(string text) =>
        Assert.Equal([IPAddress.Parse(text)], HostAddresses.Resolve(text));

    [Fact]
    public void Resolve_NoName_Throws() => Assert.Throws<SocketException>(() => HostAddresses.Resolve(""));
}
