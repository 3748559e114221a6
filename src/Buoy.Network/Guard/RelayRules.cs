using System.Net;

namespace Buoy.Network.Guard;

/// <summary>
/// Rules by which the new holder of an address passes the old connections of another station on to it, before its own
/// kernel would answer "no such connection". No forwarding, no connection tracking, no tunnel: the packets leave by the
/// link they came from, with that station's link address on them. Pure.
/// <code>
/// table netdev buoy-vip-from-020000000001 {
///   set old { client, ports; timeout }          what the station listed
///   set new { client, ports; timeout }          only while neighbours still learn who has the address now
///   chain pass { hook ingress; TCP to the address:
///     first packet of a connection: delete it from @old
///     in @old: to the station }
///   chain late { hook ingress, after pass:      empty once the station has listed everything
///     first packet of a connection, or the answer to one: add it to @new, accept
///     in @new: accept
///     any other: to the station }
/// }
/// </code>
/// The second chain is for connections that the old holder accepted between its list and the moment in which their
/// client learnt of the new one: whoever began with this node was seen to begin. Of a connection that this node begins
/// from the address (<c>source</c>, splicing), the ingress sees the server's answer first.
/// </summary>
internal sealed class RelayRules
{
    private const string Old = "old", New = "new", Pass = "pass", Late = "late";
    private const uint MetaProtocol = 1, MetaTransport = 16;
    private const byte Tcp = 6, Syn = 0x02, Ack = 0x10;
    private const uint FlagsAt = 13, MaxFlows = 1 << 20, MaxNew = 1 << 18;

    /// <summary>
    /// A connection that began with the new holder is known for longer than neighbours take to learn.
    /// </summary>
    private const int NewMs = 60_000;
    private readonly string _table;
    private readonly byte[] _address;
    private readonly LinkAddress _to;
    private readonly bool _v4;

    /// <summary>Rules of an address, for the connections of one station.</summary>
    public RelayRules(string resource, IPAddress address, LinkAddress to)
    {
        _table = $"{LeaseRules.Prefix}{resource}{Mark}{to.Value:x12}";
        _address = address.GetAddressBytes();
        _v4 = _address.Length == 4;
        _to = to;
    }

    /// <summary>Between a resource's name and a station in the names of the tables.</summary>
    public const string Mark = "-from-";

    /// <summary>The table, which has rules while connections are passed on.</summary>
    public (byte Family, string Table) Table => (NftBatch.FamilyNetdev, _table);

    private uint KeyBytes => (uint)FlowKey.Bytes(_v4);

    /// <summary>Lays the rules, in place of any of that name.</summary>
    /// <param name="link">Interface of the address.</param>
    /// <param name="name">Its name.</param>
    /// <param name="own">Its link address.</param>
    /// <param name="old">Connections of the station.</param>
    /// <param name="here">
    /// Connections that this node has with the address already; null: without the second chain.
    /// </param>
    /// <param name="ms">After that the connections are not passed on any more.</param>
    /// <param name="flags">Of the table.</param>
    public NftBatch Lay(
        uint sequence, int link, string name, LinkAddress own, IEnumerable<FlowKey> old, IEnumerable<FlowKey>? here,
        long ms,
        uint flags = 0)
    {
        const byte family = NftBatch.FamilyNetdev;
        var b = new NftBatch(sequence);
        b.AddTable(family, _table);
        b.DeleteTable(family, _table);
        b.AddTable(family, _table, flags);
        b.AddChangingSet(family, _table, Old, KeyBytes, MaxFlows, ms);
        b.AddChangingSet(family, _table, New, KeyBytes, MaxNew, NewMs);

        // A client may use a port again after an older holder has listed it: the list of the latest one goes first.
        b.AddIngressChain(_table, Pass, name, here is null ? 1 : 0);
        b.AddIngressChain(_table, Late, name, 2);
        b.AddRule(family, _table, Pass, () =>
        {
            ToAddress(b);
            Flags(b, among: Syn | Ack, set: Syn);
            LoadKey(b);
            b.Change(NftBatch.SetChange.Delete, Old, 0);
        });
        b.AddRule(family, _table, Pass, () =>
        {
            NotFromStation(b);
            ToAddress(b);
            LoadKey(b);
            b.Lookup(Old, 0);
            b.Count();
            Send(b, link, own);
        });
        b.AddElements(family, _table, Old, old.Select(f => f.ToBytes(_v4)), 0);
        if (here is null)
        {
            return b;
        }

        b.AddElements(family, _table, New, here.Select(f => f.ToBytes(_v4)), 0);
        b.AddRule(family, _table, Late, () =>
        {
            ToAddress(b);
            Flags(b, among: Syn, set: Syn);
            LoadKey(b);
            b.Change(NftBatch.SetChange.Update, New, 0);
            b.End(NftBatch.Verdict.Accept);
        });
        b.AddRule(family, _table, Late, () =>
        {
            ToAddress(b);
            LoadKey(b);
            b.Lookup(New, 0);
            b.End(NftBatch.Verdict.Accept);
        });
        b.AddRule(family, _table, Late, () =>
        {
            NotFromStation(b);
            ToAddress(b);
            Send(b, link, own);
        });
        return b;
    }

    /// <summary>More connections of the station, or, where <paramref name="here"/>, of this node.</summary>
    public NftBatch Add(uint sequence, IEnumerable<FlowKey> more, bool here = false)
    {
        var b = new NftBatch(sequence);
        b.AddElements(NftBatch.FamilyNetdev, _table, here ? New : Old, more.Select(f => f.ToBytes(_v4)), 0);
        return b;
    }

    /// <summary>The station has listed everything: from now on only what is listed is passed on.</summary>
    /// <remarks>
    /// The set <c>new</c> runs out by itself. A packet that is between two rules at this moment goes on with the old
    /// rules: if it found the set empty, it would be passed on, and the station would reset its connection.
    /// </remarks>
    public NftBatch Settle(uint sequence)
    {
        var b = new NftBatch(sequence);
        b.ClearChain(NftBatch.FamilyNetdev, _table, Late);
        return b;
    }

    /// <summary>Removes the rules.</summary>
    public NftBatch Lift(uint sequence) => Lift(sequence, _table[LeaseRules.Prefix.Length..]);

    /// <summary>Removes the rules of a table by its name without our prefix.</summary>
    public static NftBatch Lift(uint sequence, string name)
    {
        var b = new NftBatch(sequence);
        b.AddTable(NftBatch.FamilyNetdev, LeaseRules.Prefix + name);
        b.DeleteTable(NftBatch.FamilyNetdev, LeaseRules.Prefix + name);
        return b;
    }

    /// <summary>TCP to the address.</summary>
    private void ToAddress(NftBatch b)
    {
        b.LoadMeta(MetaProtocol, 0);
        b.Compare(0, _v4 ? [0x08, 0x00] : [0x86, 0xDD]);
        b.Load(NftBase.Network, _v4 ? 16u : 24u, (uint)_address.Length, 0);
        b.Compare(0, _address);
        b.LoadMeta(MetaTransport, 0);
        b.Compare(0, [Tcp]);
    }

    /// <summary>
    /// What the station itself has passed on does not go back: two nodes that take a connection for each other's would
    /// send its packets to and fro for ever.
    /// </summary>
    private void NotFromStation(NftBatch b)
    {
        b.Load(NftBase.Link, LinkAddress.Bytes, LinkAddress.Bytes, 0);
        b.Compare(0, _to.ToBytes(), equal: false);
    }

    private static void Flags(NftBatch b, byte among, byte set)
    {
        b.Load(NftBase.Transport, FlagsAt, 1, 0);
        b.Mask(0, [among]);
        b.Compare(0, [set]);
    }

    private void LoadKey(NftBatch b)
    {
        b.Load(NftBase.Network, _v4 ? 12u : 8u, (uint)_address.Length, 0);
        b.Load(NftBase.Transport, 0, 4, _v4 ? 1u : 4u);
    }

    private void Send(NftBatch b, int link, LinkAddress own)
    {
        b.Write(NftBase.Link, 0, _to.ToBytes(), 0);
        b.Write(NftBase.Link, LinkAddress.Bytes, own.ToBytes(), 0);
        b.Forward(link, 0);
    }
}
