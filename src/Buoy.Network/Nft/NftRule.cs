using System.Net;
using System.Text;
using Buoy.Linux.Netlink;
using Buoy.Linux.Sockets;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Nft;

/// <summary>
/// Builds the expressions of one rule. Each method appends what one part of a rule in nft(8) does, so that nft can
/// print the rule and load it again. A condition that fails ends the rule.
/// </summary>
internal sealed class NftRule(string chain)
{
    /// <summary>NFT_REG32_00, and the register behind an IPv6 address in it.</summary>
    private const int First = 8, Second = 12;

    private const int Equal = 0, Unequal = 1, AtMost = 3, AtLeast = 5;
    private readonly NetlinkWriter _writer = new();

    public string Chain => chain;

    public ReadOnlySpan<byte> Expressions => _writer.Bytes;

    public NftRule Is(NftField field, byte[] value) => Load(field).Compare(Equal, value);

    public NftRule Is(NftField field, long value) => Is(field, field.Encode(value));

    /// <summary>A name that ends in * is a prefix.</summary>
    public NftRule Is(NftField field, string name, bool equal = true)
    {
        byte[] value = name is [.. var start, '*']
            ? Encoding.UTF8.GetBytes(start)
            : Encoding.UTF8.GetBytes(name.PadRight(field.Length, '\0'))[..field.Length];
        return Load(field).Compare(equal ? Equal : Unequal, value);
    }

    public NftRule IsNot(NftField field, long value) => Load(field).Compare(Unequal, field.Encode(value));

    public NftRule IsWithin(NftField field, long first, long last) =>
        Load(field).Compare(AtLeast, field.Encode(first)).Compare(AtMost, field.Encode(last));

    public NftRule Bits(NftField field, long mask, long value, bool equal = true) =>
        Load(field).Mask(field, mask, 0).Compare(equal ? Equal : Unequal, field.Encode(value));

    public NftRule Flags(int mask, int flags, bool equal = true) =>
        Is(Protocol, Tcp).Bits(TcpFlags, mask, flags, equal);

    public NftRule IsSyn() => Flags(Syn | Ack, Syn);

    /// <summary>
    /// Matches the EtherType. In a netdev table, nft recognises the fields of IP only after this match.
    /// </summary>
    public NftRule IsIp(bool v4) => Is(EtherType, v4 ? PacketSocket.ProtocolIPv4 : PacketSocket.ProtocolIPv6);

    public NftRule In(string set, params NftField[] key) => Load(key).Add("lookup", w => w.Text(1, set).U32(2, First));

    public NftRule NotIn(string set, params NftField[] key) =>
        Load(key).Add("lookup", w => w.Text(1, set).U32(2, First).U32(5, 1));

    /// <summary>
    /// Matches if the source is an address of this node, and the packet is not a copy of the node's own broadcast.
    /// </summary>
    public NftRule ClaimsLocalSource()
    {
        const int link = 1, type = 3, bySource = 1, byLink = 8, local = 2;
        return Add("fib", w => w.U32(1, First).U32(2, type).U32(3, bySource)).Compare(Equal, Mark.Encode(local))
            .Add("fib", w => w.U32(1, First).U32(2, link).U32(3, bySource | byLink)).Compare(Equal, Mark.Encode(0));
    }

    /// <summary>Adds the key to a set, or sets its expiry. With 0 it does not expire.</summary>
    public NftRule Update(string set, long ms, params NftField[] key) => Load(key)
        .Add("dynset", w => (ms > 0 ? w.U32(3, 1).U64(6, ms) : w.U32(3, 0)).Text(1, set).U32(4, First));

    public NftRule Delete(string set, NftField key) =>
        Load(key).Add("dynset", w => w.Text(1, set).U32(3, 2).U32(4, First));

    /// <param name="checksumAt">
    /// The offset of a checksum in the header that must be updated, or 0 if none changes.
    /// </param>
    public NftRule Set(NftField field, byte[] value, int checksumAt = 0) => Put(value).Store(field, checksumAt);

    public NftRule Set(NftField field, long value) => Set(field, field.Encode(value));

    public NftRule Set(NftField field, NftField from) => Load(from).Store(field, 0);

    /// <summary>Lowers the MSS option of a SYN to at most this value.</summary>
    public NftRule LowerMss(int mss) => Flags(Syn, Syn).Put(Bytes(mss, 2))
        .Add("exthdr", w => w.Attribute(2, [2]).U32(3, 2).U32(4, 2).U32(6, 1).U32(7, First));

    /// <summary>Routes a copy of the packet to the address in the given field, as if this node had sent it.</summary>
    public NftRule Duplicate(NftField to) => Load(to).Add("dup", w => w.U32(1, First));

    /// <summary>Sends a copy of the frame out of an interface.</summary>
    public NftRule Duplicate(int link) => PutLink(link).Add("dup", w => w.U32(2, First));

    /// <summary>Sends the frame out of an interface unchanged.</summary>
    public void Forward(int link) => PutLink(link).Add("fwd", w => w.U32(1, First));

    /// <summary>Sends the packet out of an interface, with a new link header and a TTL of one less.</summary>
    /// <param name="neighbour">The next hop, or null if the packet's destination is itself a neighbour.</param>
    public void Forward(int link, bool v4, IPAddress? neighbour) =>
        (neighbour is null ? Load(Destination(v4), Second) : Put(neighbour.GetAddressBytes(), Second)).PutLink(link)
        .Add("fwd", w => w.U32(1, First).U32(2, Second).U32(3, (int)NftTable.FamilyOf(v4)));

    public void TranslateSource(bool v4, IPAddress to) => Put(to.GetAddressBytes())
        .Add("nat", w => w.U32(1, 0).U32(2, (int)NftTable.FamilyOf(v4)).U32(3, First));

    /// <summary>Delivers the packet unchanged to a transparent socket on another port (TPROXY).</summary>
    public void GiveToListener(bool v4, ushort port) => Load(Destination(v4)).Put(Bytes(port, 2), Second)
        .Add("tproxy", w => w.U32(1, (int)NftTable.FamilyOf(v4)).U32(2, First).U32(3, Second));

    public void Accept() => Verdict(w => w.U32(1, 1));

    public void Drop() => Verdict(w => w.U32(1, 0));

    public void Goto(string other) => Verdict(w => w.U32(1, -4).Text(2, other));

    /// <summary>
    /// Loads an interface's index, computed from numbers that no interface has. nft would print a plain index as the
    /// interface's name, and refuse the saved ruleset at a boot before that interface exists.
    /// </summary>
    private NftRule PutLink(int link)
    {
        const int unused = 1 << 30;
        return Load(InLink).Mask(InLink, 0, link ^ unused).Mask(InLink, uint.MaxValue, unused);
    }

    private NftRule Load(params NftField[] key)
    {
        int register = First;
        foreach (var field in key)
        {
            Load(field, register);
            register += (field.Length + 3) / 4;
        }

        return this;
    }

    private NftRule Load(NftField f, int register)
    {
        if (f.Header is { } header)
        {
            return Add("payload", w => w.U32(1, register).U32(2, header).U32(3, f.Offset).U32(4, f.Length));
        }

        return Add("meta", w => w.U32(2, f.Offset).U32(1, register));
    }

    private NftRule Store(NftField f, int checksumAt)
    {
        if (f.Header is { } header)
        {
            return Add("payload", w => w.U32(5, First).U32(2, header).U32(3, f.Offset).U32(4, f.Length)
                .U32(6, Math.Sign(checksumAt)).U32(7, checksumAt));
        }

        return Add("meta", w => w.U32(2, f.Offset).U32(3, First));
    }

    private NftRule Mask(NftField f, long and, long xor) => Add("bitwise",
        w => w.U32(1, First).U32(2, First).U32(3, f.Length).Data(4, f.Encode(and)).Data(5, f.Encode(xor)));

    private NftRule Compare(int how, byte[] value) => Add("cmp", w => w.U32(1, First).U32(2, how).Data(3, value));

    private NftRule Put(byte[] value, int register = First) => Add("immediate", w => w.U32(1, register).Data(2, value));

    private void Verdict(Action<NetlinkWriter> code) =>
        Add("immediate", w => w.U32(1, 0).Nest(2, _ => w.Nest(2, code)));

    private NftRule Add(string name, Action<NetlinkWriter> attributes)
    {
        _writer.Nest(1, w => w.Text(1, name).Nest(2, attributes));
        return this;
    }
}
