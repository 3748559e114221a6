using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Linux.Netlink;

namespace Buoy.Network;

/// <summary>
/// Encodes and decodes rtnetlink messages (netlink(7), rtnetlink(7)), without I/O. Decoding checks every length: it
/// stops at a message that does not fit into the datagram, and never reads outside a message.
/// </summary>
public static class NetlinkCodec
{
    private const int AddressBodyBytes = 8, LinkBodyBytes = 16, RouteBodyBytes = 12;
    private const ushort NewLinkType = 16, DelLinkType = 17, GetLinkType = 18;
    private const ushort NewAddressType = 20, DelAddressType = 21, GetAddressType = 22;
    private const ushort NewRouteType = 24, DelRouteType = 25, GetRouteType = 26;
    private const ushort NewNeighbourType = 28, GetNeighbourType = 30, NeighbourBodyBytes = 12;
    private const ushort Ack = 4, Dump = 0x300, Replace = 0x100, Exclusive = 0x200, Create = 0x400;
    private const byte FamilyIPv4 = 2, FamilyIPv6 = 10;

    /// <summary>Asks for one interface, by its index or else by its name.</summary>
    public static byte[] LookupLink(uint sequence, int index, string? name)
    {
        var w = new NetlinkWriter(GetLinkType, 0, sequence, LinkBodyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(w.Body[4..], index);
        return (name is null ? w : w.Text(3, name)).Finish();
    }

    /// <summary>Asks for one IPv6 address, on any interface.</summary>
    public static byte[] LookupAddress(uint sequence, IPAddress address) =>
        new NetlinkWriter(GetAddressType, 0, sequence, [FamilyIPv6, 0, 0, 0, 0, 0, 0, 0])
            .Attribute(1, address.GetAddressBytes()).Finish();

    /// <summary>Dump of all interfaces.</summary>
    public static byte[] DumpLinks(uint sequence) =>
        new NetlinkWriter(GetLinkType, Dump, sequence, LinkBodyBytes).Finish();

    /// <summary>Dump of all addresses of a family (unspecified = both).</summary>
    public static byte[] DumpAddresses(uint sequence, AddressFamily family)
    {
        var w = new NetlinkWriter(GetAddressType, Dump, sequence, AddressBodyBytes);
        w.Body[0] = Family(family);
        return w.Finish();
    }

    /// <summary>Dump of all routes of a family.</summary>
    public static byte[] DumpRoutes(uint sequence, AddressFamily family)
    {
        var w = new NetlinkWriter(GetRouteType, Dump, sequence, RouteBodyBytes);
        w.Body[0] = Family(family);
        return w.Finish();
    }

    /// <summary>Dump of an interface's neighbours; with 0, of all.</summary>
    public static byte[] DumpNeighbours(uint sequence, int link) =>
        new NetlinkWriter(GetNeighbourType, Dump, sequence, NeighbourBodyBytes).Number(8, (uint)link).Finish();

    /// <summary>Asks which route the kernel takes to <paramref name="destination"/>.</summary>
    /// <param name="asEntry">The response is the route as its table has it (RTM_F_FIB_MATCH).</param>
    public static byte[] LookupRoute(
        uint sequence, IPAddress destination, IPAddress? source = null, uint mark = 0, bool asEntry = false)
    {
        const ushort sourceAttribute = 2, markAttribute = 16;
        var w = new NetlinkWriter(GetRouteType, 0, sequence, RouteBodyBytes);
        w.Body[0] = Family(destination.AddressFamily);
        w.Body[9] = asEntry ? (byte)0x30 : default;
        byte[] bytes = destination.GetAddressBytes();
        w.Body[1] = (byte)(bytes.Length * 8);
        w.Attribute(1, bytes);
        if (source is not null)
        {
            w.Body[2] = w.Body[1];
            w.Attribute(sourceAttribute, source.GetAddressBytes());
        }

        return (mark == 0 ? w : w.Number(markAttribute, mark)).Finish();
    }

    /// <summary>Sets an interface administratively up.</summary>
    public static byte[] SetLinkUp(uint sequence, int index, LinkFlags cleared = default)
    {
        var w = new NetlinkWriter(NewLinkType, Ack, sequence, LinkBodyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(w.Body[4..], index);
        BinaryPrimitives.WriteUInt32LittleEndian(w.Body[8..], (uint)LinkFlags.Up);
        BinaryPrimitives.WriteUInt32LittleEndian(w.Body[12..], (uint)(LinkFlags.Up | cleared));
        return w.Finish();
    }

    /// <summary>
    /// Sets promote_secondaries (kernel ip-sysctl). Removing an interface's primary IPv4 address then promotes the next
    /// address of its subnet, instead of removing them all.
    /// </summary>
    public static byte[] PromoteSecondaries(uint sequence, int index) => ConfigureIPv4(sequence, index, 20, 1);

    /// <summary>
    /// Sets arp_announce=2, so that an interface's ARP requests use its primary address as the sender.
    /// </summary>
    public static byte[] AnnouncePrimary(uint sequence, int index) => ConfigureIPv4(sequence, index, 18, 2);

    /// <summary>With 1, an interface accepts packets from this node's own addresses (accept_local).</summary>
    public static byte[] AcceptLocal(uint sequence, int index, uint value) => ConfigureIPv4(sequence, index, 23, value);

    /// <summary>Sets a permanent neighbour entry; without a MAC address, deletes it.</summary>
    public static byte[] SetNeighbour(uint sequence, int index, IPAddress address, Guard.MacAddress? mac)
    {
        const ushort add = 28, delete = 29, createOrReplace = 0x500, destination = 1, linkAddress = 2;
        const byte permanent = 0x80;
        var w = mac is null ? new NetlinkWriter(delete, Ack, sequence, NeighbourBodyBytes)
            : new NetlinkWriter(add, Ack | createOrReplace, sequence, NeighbourBodyBytes);
        byte[] bytes = address.GetAddressBytes();
        w.Body[0] = bytes.Length == 4 ? FamilyIPv4 : FamilyIPv6;
        w.Body[8] = permanent;
        BinaryPrimitives.WriteInt32LittleEndian(w.Body[4..], index);
        w.Attribute(destination, bytes);
        return (mac is { } known ? w.Attribute(linkAddress, known.ToBytes()) : w).Finish();
    }

    private static byte[] ConfigureIPv4(uint sequence, int index, ushort setting, uint value)
    {
        const ushort specification = 26, configuration = 1, nested = 0x8000;
        var w = new NetlinkWriter(NewLinkType, Ack, sequence, LinkBodyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(w.Body[4..], index);
        // IFLA_AF_SPEC { AF_INET { IFLA_INET_CONF { IPV4_DEVCONF_…: value } } }
        int outer = w.Open(specification | nested), family = w.Open(FamilyIPv4 | nested);
        int inner = w.Open(configuration | nested);
        w.Number(setting, value).Close(inner);
        w.Close(family);
        w.Close(outer);
        return w.Finish();
    }

    /// <summary>
    /// Adds an address; with <paramref name="replace"/> an existing one gets the new flags and lifetimes.
    /// </summary>
    public static byte[] AddAddress(uint sequence, AddressInfo address, bool replace)
    {
        ushort how = (ushort)(Ack | Create | (replace ? Replace : Exclusive));
        var w = new NetlinkWriter(NewAddressType, how, sequence, AddressBodyBytes);
        AddressBody(w, address);
        if (address.Broadcast is { } broadcast)
        {
            w.Attribute(4, broadcast.GetAddressBytes());
        }

        if (address.Label is { } label)
        {
            w.Attribute(3, Encoding.UTF8.GetBytes(label + "\0"));
        }

        Span<byte> four = stackalloc byte[4];
        BinaryPrimitives.WriteUInt32LittleEndian(four, (uint)address.Flags);
        w.Attribute(8, four);
        if (address.PreferredLifetime != AddressInfo.Forever || address.ValidLifetime != AddressInfo.Forever)
        {
            Span<byte> cache = stackalloc byte[16];
            BinaryPrimitives.WriteUInt32LittleEndian(cache, address.PreferredLifetime);
            BinaryPrimitives.WriteUInt32LittleEndian(cache[4..], address.ValidLifetime);
            w.Attribute(6, cache);
        }

        if (address.Protocol != 0)
        {
            w.Attribute(11, [address.Protocol]);
        }

        return w.Finish();
    }

    /// <summary>Removes an address of that prefix length from its interface.</summary>
    public static byte[] DeleteAddress(uint sequence, AddressInfo address)
    {
        var w = new NetlinkWriter(DelAddressType, Ack, sequence, AddressBodyBytes);
        AddressBody(w, address);
        return w.Finish();
    }

    /// <summary>
    /// Adds or removes a route of type "local", with which this node accepts packets to <paramref name="address"/>
    /// although no interface has that address. Its own metric keeps it separate from the kernel's local route.
    /// </summary>
    /// <param name="link">The route's interface. For a removal, 0 matches any interface.</param>
    /// <param name="metric">With 0, an IPv4 route goes before the kernel's own instead of replacing it.</param>
    /// <param name="source">The source address of this node's own connections to the address.</param>
    /// <param name="protocol">The routing protocol that identifies the route's creator. 4 is "static".</param>
    public static byte[] LocalRoute(
        uint sequence, IPAddress address, int link, uint metric, bool add, IPAddress? source = null, byte protocol = 4)
    {
        const byte localTable = 255, hostScope = 254, local = 2;
        int createFlag = add ? Create : 0;
        int replaceFlag = add && metric > 0 ? Replace : 0;
        ushort how = (ushort)(Ack | createFlag | replaceFlag);
        var w = new NetlinkWriter(add ? NewRouteType : DelRouteType, how, sequence, RouteBodyBytes);
        byte[] bytes = address.GetAddressBytes();
        w.Body[0] = Family(address.AddressFamily);
        w.Body[1] = (byte)(bytes.Length * 8);
        w.Body[4] = localTable;
        w.Body[5] = protocol;
        w.Body[6] = bytes.Length == 4 ? hostScope : (byte)0;
        w.Body[7] = local;
        w.Attribute(1, bytes);
        Span<byte> four = stackalloc byte[4];
        if (link != 0)
        {
            BinaryPrimitives.WriteInt32LittleEndian(four, link);
            w.Attribute(4, four);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(four, metric);
        w.Attribute(6, four);
        return (source is null ? w : w.Attribute(7, source.GetAddressBytes())).Finish();
    }

    /// <summary>Adds a route to one address through an interface, or removes one of any metric.</summary>
    /// <param name="link">The route's interface, or 0 to remove the route.</param>
    public static byte[] HostRoute(uint sequence, IPAddress address, int link, byte table, byte protocol, uint metric)
    {
        const byte linkScope = 253, anyScope = 255, unicast = 1;
        byte[] bytes = address.GetAddressBytes();
        bool removes = link == 0;
        ushort type = removes ? DelRouteType : NewRouteType;
        ushort flags = (ushort)(removes ? Ack : Ack | Create | Exclusive);
        byte scope = removes ? anyScope : linkScope;
        byte family = Family(address.AddressFamily);
        var w = new NetlinkWriter(type, flags, sequence,
            [family, (byte)(bytes.Length * 8), 0, 0, table, protocol, scope, unicast, 0, 0, 0, 0]).Attribute(1, bytes);
        return (removes ? w : w.Number(4, (uint)link).Number(6, metric)).Finish();
    }

    /// <summary>Reads every whole message of a datagram, in order.</summary>
    public static void Read(ReadOnlySpan<byte> datagram, ICollection<NetlinkMessage> into)
    {
        while (NetlinkFrame.Next(ref datagram, out var frame))
        {
            into.Add(One(frame));
        }
    }

    private static NetlinkMessage One(NetlinkFrame frame)
    {
        ushort type = frame.Type;
        var body = frame.Body;
        var nothing = new NetlinkMessage(NetlinkKind.Other, frame.Sequence) { Interrupted = frame.IsInterrupted };
        switch (type)
        {
            case NetlinkFrame.Error when frame.Errno is { } errno:
                return nothing with { Kind = NetlinkKind.Ack, Errno = errno };
            case NetlinkFrame.Done:
                return nothing with { Kind = NetlinkKind.DumpDone };
            case NewLinkType or DelLinkType:
                var change = type == NewLinkType ? NetlinkKind.NewLink : NetlinkKind.RemovedLink;
                if (ReadLink(body) is { } link)
                {
                    return nothing with { Kind = change, Link = link };
                }

                return nothing;
            case NewAddressType or DelAddressType:
                var kind = type == NewAddressType ? NetlinkKind.NewAddress : NetlinkKind.RemovedAddress;
                if (ReadAddress(body) is { } address)
                {
                    return nothing with { Kind = kind, Address = address };
                }

                return nothing;
            case NewNeighbourType:
                return nothing with { Neighbour = ReadNeighbour(body) };
            case NewRouteType:
                if (ReadRoute(body) is { } route)
                {
                    return nothing with { Kind = NetlinkKind.Route, Route = route };
                }

                return nothing;
            default:
                return nothing;
        }
    }

    private static NeighbourInfo? ReadNeighbour(ReadOnlySpan<byte> body)
    {
        // NUD_STALE; NUD_REACHABLE, NUD_DELAY, NUD_PROBE, NUD_PERMANENT.
        const byte stale = 0x04, fresh = 0x02 | 0x08 | 0x10 | 0x80;
        if (body.Length < NeighbourBodyBytes || (body[8] & (stale | fresh)) == 0)
        {
            return null;
        }

        IPAddress? address = null;
        Guard.MacAddress? mac = null;
        var rest = body[NeighbourBodyBytes..];
        while (NetlinkFrame.NextAttribute(ref rest, out ushort type, out var value))
        {
            switch (type, value.Length)
            {
                case (1, 4 or 16):
                    address = new IPAddress(value);
                    break;
                case (2, Guard.MacAddress.Bytes):
                    mac = Guard.MacAddress.From(value);
                    break;
            }
        }

        if (address is null || mac is null)
        {
            return null;
        }

        return new NeighbourInfo(
            BinaryPrimitives.ReadInt32LittleEndian(body[4..]), address, mac.Value, (body[8] & fresh) != 0);
    }

    private static LinkInfo? ReadLink(ReadOnlySpan<byte> body)
    {
        // Ignore messages with an address family. A bridge sends those about its ports, including RTM_DELLINK for a
        // port that only leaves the bridge.
        if (body.Length < LinkBodyBytes || body[0] != 0)
        {
            return null;
        }

        string? name = null;
        byte[] mac = [];
        int mtu = 0;
        bool isPort = false;
        var rest = body[LinkBodyBytes..];
        while (NetlinkFrame.NextAttribute(ref rest, out ushort type, out var value))
        {
            switch (type)
            {
                case 1:
                    mac = value.ToArray();
                    break;
                case 3:
                    name = Text(value);
                    break;
                case 4 when value.Length >= 4:
                    mtu = BinaryPrimitives.ReadInt32LittleEndian(value);
                    break;
                case 18:
                    // IFLA_INFO_SLAVE_KIND in IFLA_LINKINFO. The members of a VRF keep their addresses.
                    isPort = Text(NetlinkFrame.Attribute(value, 4)) is not ("" or "vrf");
                    break;
            }
        }

        if (name is null)
        {
            return null;
        }

        return new LinkInfo(
            BinaryPrimitives.ReadInt32LittleEndian(body[4..]), name,
            (LinkFlags)BinaryPrimitives.ReadUInt32LittleEndian(body[8..]), mtu,
            BinaryPrimitives.ReadUInt16LittleEndian(body[2..]), mac) { IsPort = isPort };
    }

    private static AddressInfo? ReadAddress(ReadOnlySpan<byte> body)
    {
        if (body.Length < AddressBodyBytes)
        {
            return null;
        }

        int size = AddressSize(body[0]);
        if (size == 0)
        {
            return null; // neither IPv4 nor IPv6
        }

        IPAddress? address = null, local = null, broadcast = null;
        string? label = null;
        uint flags = body[2], preferred = AddressInfo.Forever, valid = AddressInfo.Forever;
        byte protocol = 0;
        var rest = body[AddressBodyBytes..];
        while (NetlinkFrame.NextAttribute(ref rest, out ushort type, out var value))
        {
            switch (type)
            {
                case 1 when value.Length == size:
                    address = new IPAddress(value);
                    break;
                case 2 when value.Length == size:
                    local = new IPAddress(value);
                    break;
                case 3:
                    label = Text(value);
                    break;
                case 4 when value.Length == size:
                    broadcast = new IPAddress(value);
                    break;
                case 6 when value.Length >= 8:
                    preferred = BinaryPrimitives.ReadUInt32LittleEndian(value);
                    valid = BinaryPrimitives.ReadUInt32LittleEndian(value[4..]);
                    break;
                case 8 when value.Length >= 4:
                    flags = BinaryPrimitives.ReadUInt32LittleEndian(value);
                    break;
                case 11 when value.Length >= 1:
                    protocol = value[0];
                    break;
            }
        }

        if ((local ?? address) is not { } own)
        {
            return null;
        }

        return new AddressInfo(
                BinaryPrimitives.ReadInt32LittleEndian(body[4..]), own, body[1])
            {
                Peer = own.Equals(address) ? null : address,
                Broadcast = broadcast,
                Label = label,
                Flags = (AddressFlags)flags,
                Scope = body[3],
                Protocol = protocol,
                PreferredLifetime = preferred,
                ValidLifetime = valid,
            };
    }

    private static RouteInfo? ReadRoute(ReadOnlySpan<byte> body)
    {
        if (body.Length < RouteBodyBytes)
        {
            return null;
        }

        int size = AddressSize(body[0]);
        if (size == 0 || body[1] > size * 8)
        {
            return null;
        }

        var destination = new IPAddress(new byte[size]);
        IPAddress? gateway = null;
        uint table = body[4], metric = 0;
        int index = 0;
        var rest = body[RouteBodyBytes..];
        while (NetlinkFrame.NextAttribute(ref rest, out ushort type, out var value))
        {
            switch (type)
            {
                case 1 when value.Length == size:
                    destination = new IPAddress(value);
                    break;
                case 4 when value.Length >= 4:
                    index = BinaryPrimitives.ReadInt32LittleEndian(value);
                    break;
                case 5 when value.Length == size:
                    gateway = new IPAddress(value);
                    break;
                case 6 when value.Length >= 4:
                    metric = BinaryPrimitives.ReadUInt32LittleEndian(value);
                    break;
                case 18 when value.Length > 2:
                    // RTA_VIA: the gateway has an address of the other family.
                    gateway = new IPAddress(new byte[size]);
                    break;
                case 15 when value.Length >= 4:
                    table = BinaryPrimitives.ReadUInt32LittleEndian(value);
                    break;
            }
        }

        return new RouteInfo(destination, body[1], index, gateway, table, body[6], body[7], metric);
    }

    private static void AddressBody(NetlinkWriter w, AddressInfo address)
    {
        byte[] bytes = address.Address.GetAddressBytes();
        w.Body[0] = Family(address.Address.AddressFamily);
        w.Body[1] = address.PrefixLength;
        w.Body[2] = (byte)address.Flags;
        w.Body[3] = address.Scope;
        BinaryPrimitives.WriteInt32LittleEndian(w.Body[4..], address.Interface);
        w.Attribute(2, bytes);
        w.Attribute(1, address.Peer?.GetAddressBytes() ?? bytes);
    }

    private static string Text(ReadOnlySpan<byte> value)
    {
        int end = value.IndexOf((byte)0);
        return Encoding.UTF8.GetString(end < 0 ? value : value[..end]);
    }

    private static byte Family(AddressFamily family) => family switch
    {
        AddressFamily.InterNetwork => FamilyIPv4,
        AddressFamily.InterNetworkV6 => FamilyIPv6,
        AddressFamily.Unspecified => 0,
        _ => throw new ArgumentException($"address family {family}: expected IPv4 or IPv6", nameof(family)),
    };

    private static int AddressSize(byte family) => family switch { FamilyIPv4 => 4, FamilyIPv6 => 16, _ => 0 };
}
