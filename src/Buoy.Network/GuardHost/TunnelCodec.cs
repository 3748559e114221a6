using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Buoy.Linux.Netlink;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Builds the rtnetlink requests of a <see cref="Tunnel"/> (linux/if_link.h, pkt_cls.h, tc_mirred.h).
/// </summary>
internal static class TunnelCodec
{
    private const ushort NewLink = 16, DeleteLink = 17, NewNeighbour = 28, NewQueue = 36, NewFilter = 44;
    private const ushort Ack = 4, Replace = 0x100, Create = 0x400, Nested = 0x8000, Kind = 1, Options = 2;
    private const uint Ingress = 0xFFFF_FFF1, IngressHandle = 0xFFFF_0000;

    /// <summary>Larger than any client's packet. The outer packets are fragmented where the path needs it.</summary>
    private const uint Mtu = 16_000;

    public static byte[] AddDevice(uint sequence, string name, byte[] mac, uint id, ushort port, AddressFamily family)
    {
        const ushort address = 1, linkName = 3, mtu = 4, information = 18;
        const ushort vxlanId = 1, learning = 7, vxlanPort = 15, local6 = 17, checksum = 18;
        const uint noArp = (uint)LinkFlags.NoArp;
        var w = new NetlinkWriter(NewLink, Ack | Create, sequence, Words(0, 0, noArp, noArp));
        int all = w.Text(linkName, name).Attribute(address, mac).Number(mtu, Mtu).Open(information | Nested);
        int data = w.Text(Kind, "vxlan").Open(Options | Nested);
        w.Number(vxlanId, id).Attribute(learning, [0]).Attribute(checksum, [1])
            .Attribute(vxlanPort, [(byte)(port >> 8), (byte)port]);
        if (family == AddressFamily.InterNetworkV6)
        {
            w.Attribute(local6, new byte[16]);
        }

        w.Close(data);
        w.Close(all);
        return w.Finish();
    }

    public static byte[] DeleteDevice(uint sequence, int device) =>
        new NetlinkWriter(DeleteLink, Ack, sequence, Words(0, (uint)device, 0, 0)).Finish();

    /// <summary>
    /// Builds the request that sends frames for a MAC address to the IP address <paramref name="end"/>.
    /// </summary>
    public static byte[] SetEnd(uint sequence, int device, MacAddress mac, IPAddress end)
    {
        const uint bridge = 7, permanent = 0x80, self = 2 << 16;
        const ushort destination = 1, linkAddress = 2;
        return new NetlinkWriter(NewNeighbour, Ack | Create | Replace, sequence,
                Words(bridge, (uint)device, permanent | self))
            .Attribute(linkAddress, mac.ToBytes()).Attribute(destination, end.GetAddressBytes()).Finish();
    }

    public static byte[] AddIngress(uint sequence, int device) =>
        new NetlinkWriter(NewQueue, Ack | Create, sequence, Words(0, (uint)device, IngressHandle, Ingress, 0))
            .Text(Kind, "ingress").Finish();

    /// <summary>
    /// Builds the filter that redirects packets for the address, as if they had arrived at the interface
    /// <paramref name="link"/>.
    /// </summary>
    public static byte[] AddRedirect(uint sequence, int device, IPAddress address, int link)
    {
        const ushort selector = 5, actions = 7, first = 1, parameters = 2;
        const uint terminal = 1, stolen = 4, toIngress = 3, preference = 1 << 16;
        byte[] bytes = address.GetAddressBytes();
        var (protocol, at) = bytes.Length == 4 ? ((ushort)0x0800, 16) : ((ushort)0x86DD, 24);
        var w = new NetlinkWriter(NewFilter, Ack | Create, sequence,
            Words(0, (uint)device, 0, IngressHandle, preference | BinaryPrimitives.ReverseEndianness(protocol)));
        int options = w.Text(Kind, "u32").Open(Options);

        // struct tc_u32_sel, and a struct tc_u32_key for each word of the address.
        w.Attribute(selector, Words([terminal | ((uint)bytes.Length / 4 << 16), 0, 0, 0,
            .. bytes.Chunk(4).SelectMany((word, i) =>
                (uint[])[uint.MaxValue, BitConverter.ToUInt32(word), (uint)(at + (4 * i)), 0])]));
        int list = w.Open(actions), action = w.Open(first), mirred = w.Text(Kind, "mirred").Open(Options | Nested);
        w.Attribute(parameters, Words(0, 0, stolen, 0, 0, toIngress, (uint)link));
        foreach (int nest in (int[])[mirred, action, list, options])
        {
            w.Close(nest);
        }

        return w.Finish();
    }

    private static byte[] Words(params ReadOnlySpan<uint> words) => MemoryMarshal.AsBytes(words).ToArray();
}
