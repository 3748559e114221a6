using System.Buffers.Binary;
using System.Net;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Builds and parses the probes and announcements of one address on one link: ARP (RFC 5227) for IPv4, neighbour
/// discovery (RFC 4861, probes as in RFC 4862 section 5.4) for IPv6.
/// </summary>
/// <remarks>
/// Members append a tag to the packet, in bytes that Ethernet would pad anyway, for what no field can carry: "BUOY",
/// one byte (1: probe, 2: watch, 3: claim), and the epoch (8 bytes, network order). Other hosts ignore these bytes.
/// IPv6 carries the same as an option of type 253 (RFC 4727). The tag decides which member yields, and is trusted only
/// with a member's MAC address. Whoever can forge that can answer for the address anyway.
/// </remarks>
internal abstract class GuardWire
{
    private const int TagBytes = 13;

    /// <summary>The Ethernet protocol.</summary>
    public abstract ushort Protocol { get; }

    /// <summary>The destination MAC address of a packet to all hosts.</summary>
    public abstract byte[] Everybody { get; }

    /// <summary>Returns the ARP or the neighbour discovery implementation, by the address's family.</summary>
    public static GuardWire For(IPAddress address, LinkInfo link)
    {
        if (Announcer.ProtocolFor(address) == PacketSocket.ProtocolArp)
        {
            return new ArpWire(address, link.Mac);
        }

        return new NeighbourWire(address, link);
    }

    /// <summary>The IPv6 multicast group that belongs to <see cref="Everybody"/>. Empty for IPv4.</summary>
    public virtual byte[] Group => [];

    /// <summary>Builds a packet of the given kind.</summary>
    /// <param name="cannotServe">The lowest bit of a byte after the tag, or before it in the IPv6 option.</param>
    /// <param name="standing">The other bits of that byte, in a claim only.</param>
    public abstract byte[] Encode(
        AddressPacketKind kind, ulong term, bool cannotServe = false, Standing standing = Standing.Unknown);

    /// <summary>A request for a neighbour's MAC address, with the floating IP as its sender.</summary>
    public abstract byte[] Request(IPAddress neighbour, ulong term);

    /// <summary>Parses a packet. Returns null if it is not about the address.</summary>
    public abstract AddressPacket? Decode(ReadOnlySpan<byte> packet);

    /// <summary>Builds the tag that members append to their packets.</summary>
    protected static byte[] EncodeTag(AddressPacketKind kind, ulong term)
    {
        byte[] tag = new byte[TagBytes];
        "BUOY"u8.CopyTo(tag);
        tag[4] = (byte)(kind + 1);
        BinaryPrimitives.WriteUInt64BigEndian(tag.AsSpan(5), term);
        return tag;
    }

    protected static byte EncodeFlags(AddressPacketKind kind, bool cannotServe, Standing standing) =>
        (byte)(Convert.ToByte(cannotServe) | (kind == AddressPacketKind.Claim ? (int)standing << 1 : 0));

    protected static Standing StandingIn(byte flags) =>
        flags >> 1 <= (int)Standing.ServingInMajority ? (Standing)(flags >> 1) : Standing.Unknown;

    /// <summary>Reads the tag. Returns null if there is none, as in the packets of other hosts.</summary>
    protected static (AddressPacketKind Kind, ulong Term)? ReadTag(ReadOnlySpan<byte> tag)
    {
        if (tag.Length >= TagBytes && tag.StartsWith("BUOY"u8) && tag[4] is >= 1 and <= 3)
        {
            return ((AddressPacketKind)(tag[4] - 1), BinaryPrimitives.ReadUInt64BigEndian(tag[5..]));
        }

        return null;
    }

    private sealed class ArpWire(IPAddress address, byte[] mac) : GuardWire
    {
        public override ushort Protocol => PacketSocket.ProtocolArp;

        public override byte[] Everybody => ArpPacket.BroadcastMac.ToArray();

        public override byte[] Encode(
            AddressPacketKind kind, ulong term, bool cannotServe = false, Standing standing = Standing.Unknown)
        {
            var packet = kind == AddressPacketKind.Claim ? ArpPacket.AnnounceRequest(mac, address)
                : ArpPacket.Probe(mac, address);
            return [.. packet.ToBytes(), .. EncodeTag(kind, term), EncodeFlags(kind, cannotServe, standing)];
        }

        public override byte[] Request(IPAddress neighbour, ulong term) =>
        [
            .. (ArpPacket.Probe(mac, neighbour) with { SenderAddress = address }).ToBytes(),
            .. EncodeTag(AddressPacketKind.Claim, term),
        ];

        public override AddressPacket? Decode(ReadOnlySpan<byte> packet)
        {
            if (ArpPacket.Read(packet) is not { } p)
            {
                return null;
            }

            var tag = ReadTag(packet[ArpPacket.Bytes..]);
            var from = MacAddress.From(p.SenderMac);
            if (p.SenderAddress.Equals(address))
            {
                bool hasFlags = tag is not null && packet.Length > ArpPacket.Bytes + TagBytes;
                return new AddressPacket(AddressPacketKind.Claim, from, tag?.Term ?? 0)
                {
                    IsUntagged = tag is null,
                    Standing = hasFlags ? StandingIn(packet[ArpPacket.Bytes + TagBytes]) : Standing.Unknown,
                };
            }

            if (!p.IsReply && p.SenderAddress.Equals(IPAddress.Any) && p.TargetAddress.Equals(address))
            {
                return new AddressPacket(
                        tag?.Kind == AddressPacketKind.Watch ? AddressPacketKind.Watch : AddressPacketKind.Probe, from,
                        tag?.Term ?? 0)
                    {
                        CannotServe = tag is not null && packet[(ArpPacket.Bytes + TagBytes)..] is [1, ..],
                    };
            }

            return null;
        }
    }

    private sealed class NeighbourWire(IPAddress address, LinkInfo link) : GuardWire
    {
        private const byte Solicitation = 135, Advertisement = 136, Experiment = 253;
        private const int HeaderBytes = 40, FixedBytes = 24;
        private readonly byte[] _address = address.GetAddressBytes();

        public override ushort Protocol => PacketSocket.ProtocolIPv6;

        /// <summary>
        /// The MAC address of the solicited-node group (RFC 4291 section 2.7.1), to which the address's owner listens.
        /// </summary>
        public override byte[] Everybody => [0x33, 0x33, 0xFF, .. _address.AsSpan(13)];

        public override byte[] Group => [0xFF, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xFF, .. _address.AsSpan(13)];

        public override byte[] Encode(
            AddressPacketKind kind, ulong term, bool cannotServe = false, Standing standing = Standing.Unknown)
        {
            byte[] option = [Experiment, 2, EncodeFlags(kind, cannotServe, standing), .. EncodeTag(kind, term)];
            if (kind == AddressPacketKind.Claim)
            {
                return NeighbourAdvertisement.ToBytes(link.Mac, address, NeighbourAdvertisement.IsRouter(link), option);
            }

            byte[] p = new byte[HeaderBytes + FixedBytes + option.Length];
            p[0] = 0x60;
            p[5] = (byte)(p.Length - HeaderBytes);
            p[6] = 58;
            p[7] = 255;
            Group.CopyTo(p, 24);
            p[40] = Solicitation;
            _address.CopyTo(p, 48);
            option.CopyTo(p, 64);
            BinaryPrimitives.WriteUInt16BigEndian(p.AsSpan(42), NeighbourAdvertisement.Checksum(p));
            return p;
        }

        public override byte[] Request(IPAddress neighbour, ulong term) =>
            NeighbourSolicitation.ToBytes(link.Mac, address, neighbour);

        public override AddressPacket? Decode(ReadOnlySpan<byte> p)
        {
            if (p.Length < HeaderBytes + FixedBytes)
            {
                return null;
            }

            bool isIcmpV6FromLink = p[0] >> 4 == 6 && p[6] == 58 && p[7] == 255;
            if (!isIcmpV6FromLink || p[40] is not (Solicitation or Advertisement)
                || !p.Slice(48, 16).SequenceEqual(_address))
            {
                return null;
            }

            ReadOnlySpan<byte> mac = default;
            (AddressPacketKind Kind, ulong Term)? tag = null;
            byte flags = 0;
            for (var rest = p[(HeaderBytes + FixedBytes)..]; rest.Length >= 8 && rest[1] > 0;)
            {
                int length = Math.Min(rest[1] * 8, rest.Length);
                if (rest[0] is 1 or 2)
                {
                    mac = rest.Slice(2, MacAddress.Bytes);
                }
                else if (rest[0] == Experiment && length >= 16)
                {
                    tag = ReadTag(rest[3..length]);
                    flags = tag is null ? flags : rest[2];
                }

                rest = rest[length..];
            }

            if (Classify(p, mac, tag) is not { } seen)
            {
                return null;
            }

            return seen with { CannotServe = (flags & 1) != 0, IsUntagged = tag is null, Standing = StandingIn(flags) };
        }

        /// <summary>
        /// Returns what a packet means for the address. A probe has no option with its sender's MAC address. A member's
        /// probe is recognised by its tag, and those of other hosts are ignored.
        /// </summary>
        private static AddressPacket? Classify(
            ReadOnlySpan<byte> p, ReadOnlySpan<byte> mac, (AddressPacketKind Kind, ulong Term)? tag)
        {
            bool probe = p[40] == Solicitation && p.Slice(8, 16).IndexOfAnyExcept((byte)0) < 0;
            if (mac.Length == MacAddress.Bytes && p[40] == Advertisement)
            {
                return new AddressPacket(AddressPacketKind.Claim, MacAddress.From(mac), tag?.Term ?? 0);
            }

            if (probe && tag is { Kind: not AddressPacketKind.Claim } m)
            {
                return new AddressPacket(m.Kind, default, m.Term);
            }

            return null;
        }
    }
}
