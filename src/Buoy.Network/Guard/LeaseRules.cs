using System.Net;

namespace Buoy.Network.Guard;

/// <summary>
/// The tables that make an address silent on this node unless the lease is there, and the transactions on them. One
/// resource has one name, so addresses live side by side and each goes without touching another. Pure.
/// <code>
/// table arp buoy-vip {                            table ip buoy-vip {
///   set lease  { timeout }                          set open { timeout }
///   set ticket { timeout }                          chain in { packets to it, unless it is in @open: drop }
///   chain in  { questions for it, unless           }
///               it is in @lease: drop }
///   chain out { packets as it, unless it is in
///               @lease: ask as the node's own address }
/// }
/// </code>
/// Who holds the address has both elements. Who only serves old connections to their end has <c>open</c>: nobody hears
/// of the address from it, but what is passed on to it comes in; and where it must ask for a neighbour itself, it does
/// not say that the address is its own. IPv6 has one table, ip6, with the same for neighbour discovery (RFC 4861).
/// </summary>
internal sealed class LeaseRules
{
    /// <summary>What the names of all our tables begin with.</summary>
    public const string Prefix = "buoy-";

    public const string In = "in", Out = "out", Open = "open";

    private const string Lease = "lease", Ticket = "ticket";
    private const uint ArpIn = 0, ArpOut = 1, LocalIn = 1, LocalOut = 3;
    private const int ArpOperation = 6, EthernetSender = 14, EthernetTarget = 24;
    private const byte ArpRequest = 1, IcmpV6 = 58, Solicitation = 135, Advertisement = 136;

    /// <summary>Before connection tracking sees it (NF_IP_PRI_RAW).</summary>
    private const int Early = -300;
    private readonly string _table;
    private readonly byte[] _key;
    private readonly byte[] _own;
    private readonly bool _v4;

    /// <summary>Rules of an address under the name of its resource.</summary>
    /// <param name="resource">Names the tables.</param>
    /// <param name="address">What is guarded.</param>
    /// <param name="own">The node's own IPv4 address on that link, to ask neighbours as; null: as nobody
    /// (0.0.0.0).</param>
    public LeaseRules(string resource, IPAddress address, IPAddress? own = null)
    {
        _table = Prefix + resource;
        _key = address.GetAddressBytes();
        _v4 = _key.Length == 4;
        _own = (own ?? IPAddress.Any).GetAddressBytes();
    }

    private byte First => _v4 ? NftBatch.FamilyArp : NftBatch.FamilyIPv6;

    private byte Second => _v4 ? NftBatch.FamilyIPv4 : NftBatch.FamilyIPv6;

    /// <summary>Where an element says that this node may speak, and where one says that it may be spoken to.</summary>
    private (byte Family, string Set)[] Places => [(First, Lease), (Second, Open)];

    /// <summary>
    /// Lays the rules, in place of any of that name: the address is silent from then on. Where old connections are
    /// served, they go on for <paramref name="openMs"/>; one that speaks already may do so for
    /// <paramref name="leaseMs"/>.
    /// </summary>
    /// <param name="flags">Of the tables.</param>
    /// <param name="rewrites">
    /// False: ARP packets in the address's name are dropped, so the interface needs arp_announce=2.
    /// </param>
    public NftBatch Lay(uint sequence, long openMs = 0, long leaseMs = 0, uint flags = 0, bool rewrites = true)
    {
        var b = new NftBatch(sequence);
        foreach (byte family in Families)
        {
            b.AddTable(family, _table);
            b.DeleteTable(family, _table);
            b.AddTable(family, _table, flags);
        }

        foreach (var (family, set) in Places)
        {
            b.AddTimeoutSet(family, _table, set, _v4 ? 7u : 8u, (uint)_key.Length);
        }

        b.AddTimeoutSet(First, _table, Ticket, _v4 ? 7u : 8u, (uint)_key.Length);
        if (leaseMs > 0)
        {
            b.AddElement(First, _table, Lease, _key, leaseMs);
        }

        if (Math.Max(openMs, leaseMs) is > 0 and var ms)
        {
            b.AddElement(Second, _table, Open, _key, ms);
        }

        if (_v4)
        {
            b.AddChain(NftBatch.FamilyArp, _table, In, ArpIn, 0);
            b.AddChain(NftBatch.FamilyArp, _table, Out, ArpOut, 0);
            b.AddDropUnlessIn(NftBatch.FamilyArp, _table, In, Lease, Network(EthernetTarget));
            b.AddRule(NftBatch.FamilyArp, _table, Out, () =>
            {
                b.Load(NftBase.Network, EthernetSender, 4, 0);
                b.Compare(0, _key);
                b.Lookup(Lease, 0, inside: false);
                if (rewrites)
                {
                    b.Write(NftBase.Network, EthernetSender, _own, 0);
                }
                else
                {
                    b.End(NftBatch.Verdict.Drop);
                }
            });
            if (rewrites && _own.AsSpan().ContainsAnyExcept((byte)0))
            {
                // Requests also with a lease: a node that receives nothing would draw neighbours back to itself.
                b.AddRule(NftBatch.FamilyArp, _table, Out, () =>
                {
                    b.Load(NftBase.Network, ArpOperation, 2, 0);
                    b.Compare(0, [0, ArpRequest]);
                    b.Load(NftBase.Network, EthernetTarget, 4, 0);
                    b.Compare(0, _key, equal: false);
                    b.Load(NftBase.Network, EthernetSender, 4, 0);
                    b.Compare(0, _key);
                    b.Write(NftBase.Network, EthernetSender, _own, 0);
                });
            }

            b.AddChain(NftBatch.FamilyIPv4, _table, In, LocalIn, Early);
            b.AddDropUnlessIn(NftBatch.FamilyIPv4, _table, In, Open, Network(16));
            return b;
        }

        b.AddChain(NftBatch.FamilyIPv6, _table, In, LocalIn, Early);
        b.AddChain(NftBatch.FamilyIPv6, _table, Out, LocalOut, Early);
        b.AddDropUnlessIn(NftBatch.FamilyIPv6, _table, In, Open, Network(24));
        b.AddDropUnlessIn(
            NftBatch.FamilyIPv6, _table, In, Lease, NftMatch.Protocol(IcmpV6), Type(Solicitation), Target());
        b.AddDropUnlessIn(
            NftBatch.FamilyIPv6, _table, Out, Lease, NftMatch.Protocol(IcmpV6), Type(Advertisement), Target());
        b.AddDropUnlessIn(NftBatch.FamilyIPv6, _table, Out, Lease, NftMatch.Protocol(IcmpV6), Network(8));
        return b;
    }

    /// <summary>Removes the rules.</summary>
    public NftBatch Lift(uint sequence)
    {
        var b = new NftBatch(sequence);
        foreach (byte family in Families)
        {
            b.AddTable(family, _table);
            b.DeleteTable(family, _table);
        }

        return b;
    }

    /// <summary>A ticket that runs out by itself, in place of any that is there.</summary>
    public NftBatch PlaceTicket(uint sequence, int ms)
    {
        var b = new NftBatch(sequence);
        b.Flush(First, _table, Ticket);
        b.AddElement(First, _table, Ticket, _key, ms);
        return b;
    }

    /// <summary>Turns the ticket into a lease; fails (ENOENT) where it has run out.</summary>
    public NftBatch Grant(uint sequence, int ms)
    {
        var b = new NftBatch(sequence);
        b.DeleteElement(First, _table, Ticket, _key);
        foreach (var (family, set) in Places)
        {
            b.Flush(family, _table, set);
            b.AddElement(family, _table, set, _key, ms);
        }

        return b;
    }

    /// <summary>
    /// Makes the lease last anew; fails (ENOENT) where it has run out, so that a daemon which slept between its look at
    /// the clock and this call changes nothing. An element that is only added again would keep its old end.
    /// </summary>
    /// <param name="ticket">Nor does it where the ticket has run out, which it takes.</param>
    public NftBatch Renew(uint sequence, int ms, bool ticket = false)
    {
        var b = new NftBatch(sequence);
        if (ticket)
        {
            b.DeleteElement(First, _table, Ticket, _key);
        }

        foreach (var (family, set) in Places)
        {
            b.DeleteElement(family, _table, set, _key);
            b.AddElement(family, _table, set, _key, ms);
        }

        return b;
    }

    /// <summary>
    /// Ends lease and ticket. What is spoken to the address comes in for <paramref name="openMs"/> more.
    /// </summary>
    public NftBatch Drop(uint sequence, long openMs = 0)
    {
        var b = new NftBatch(sequence);
        foreach (var (family, set) in Places)
        {
            b.Flush(family, _table, set);
        }

        b.Flush(First, _table, Ticket);
        if (openMs > 0)
        {
            b.AddElement(Second, _table, Open, _key, openMs);
        }

        return b;
    }

    /// <summary>Tables that have rules while the address is guarded.</summary>
    public IEnumerable<(byte Family, string Table)> Tables => Families.Select(f => (f, _table));

    private byte[] Families => _v4 ? [NftBatch.FamilyArp, NftBatch.FamilyIPv4] : [NftBatch.FamilyIPv6];

    private static NftMatch Type(byte type) => new(NftBase.Transport, 0, [type]);

    private NftMatch Network(uint offset) => new(NftBase.Network, offset, _key);

    private NftMatch Target() => new(NftBase.Transport, 8, _key);
}
