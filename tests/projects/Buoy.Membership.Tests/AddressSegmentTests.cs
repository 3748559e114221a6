using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;
using Buoy.Membership.Transport;

namespace Buoy.Tests;

/// <summary>This node's own address on the segment of a floating one.</summary>
public sealed class AddressSegmentTests
{
    /// <summary>ADDRESS/BITS on DEVICE, one after another.</summary>
    private static UdpInterface[] Here(string text) => [.. text.Split(' ').Chunk(2).Select(w =>
    {
        string[] parts = w[0].Split('/');
        var address = UdpAddress.Parse(parts[0])!.Value;
        int size = address.IsV6
            ? 128 : 32, bits = int.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture);
        UInt128 all = address.IsV6 ? UInt128.MaxValue : uint.MaxValue;
        return new UdpInterface(w[1], 1, address, new UdpAddress(all & (all << (size - bits)), address.IsV6), 1500);
    })];

    [Theory]
    [InlineData("10.1.0.50/24 eth0 10.1.0.1/24 eth0", "10.1.0.1")]
    [InlineData("10.1.0.50/24 eth0", null)] // its own address is away: the ring waits for it
    public void Link_WithBindNetAddr_IsNeverBoundToAFloatingAddress(string here, string? expected)
    {
        using var loop = new EventLoop();
        var config = CorosyncConfig.Parse("totem {\n version: 2\n transport: udp\n interface {\n bindnetaddr: "
            + "10.1.0.0\n mcastaddr: 239.1.1.1\n }\n}\n", "c");
        using var link = new UdpLink(loop, 0, (_, _) => { }, () => { }, a => a == UdpAddress.Parse("10.1.0.50"));
        link.Use(config, new AddressBook(loop, _ => { }));
        var found = link.FindLocal(Here(here), null);
        Assert.Equal(expected, found.IsNone ? null : found.ToString());
    }

    [Theory]
    [InlineData("10.1.0.50", "10.1.0.1/24 eth0 10.9.0.1/24 ring", "10.1.0.1")]
    // The floating one is no own address:
    [InlineData("10.1.0.50", "10.1.0.50/24 eth0 10.1.0.1/24 eth0 10.9.0.1/24 ring", "10.1.0.1")]
    [InlineData("10.1.0.50", "10.1.0.50/24 eth0 10.9.0.1/24 ring", null)]
    [InlineData("10.9.0.50", "10.1.0.1/24 eth0 10.9.0.1/24 ring", null)] // the ring runs there already
    [InlineData("10.8.0.50", "10.8.0.1/24 ring 10.9.0.1/24 ring", null)] // another network on the same wire
    [InlineData("10.9.0.50 10.1.0.50", "10.1.0.1/24 eth0 10.9.0.1/24 ring", "10.1.0.1")]
    // All nodes order alike:
    [InlineData("10.2.0.50 10.1.0.50", "10.2.0.1/24 eth1 10.1.0.1/24 eth0 10.9.0.1/24 ring", "10.1.0.1")]
    [InlineData("192.0.2.50@eth0", "10.1.0.1/24 eth0 10.9.0.1/24 ring", "10.1.0.1")] // only the interface tells
    [InlineData("fd01::50", "fe80::1/64 eth0 fd01::1/64 eth0 10.9.0.1/24 ring", "fd01::1")]
    [InlineData("192.0.2.50", "172.17.0.1/16 docker0 10.9.0.1/24 ring 10.3.0.1/24 up2", "10.3.0.1")] // routed
    [InlineData("10.9.0.50", "10.9.0.1/24 ring 10.3.0.1/24 up2", null)]
    public void Find_OfTheSegment_OwnStaticAddressBesideTheRing(string floating, string here, string? expected)
    {
        var moved = floating.Split(' ').Select(f => f.Split('@')).Select(f =>
            new FloatingAddress(UdpAddress.Parse(f[0])!.Value, f.ElementAtOrDefault(1))).ToList();
        Assert.Equal(expected,
            AddressSegment.Find(moved, Here(here), [UdpAddress.Parse("10.9.0.1")!.Value], ["ring", "up2"])?.ToString());
    }
}
