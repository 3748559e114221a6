using System.Net;
using Buoy.Network.Floating;
using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// The rules that keep a guarded floating IP muted unless it has the lease. The daemon changes their sets by frames on
/// lo. That takes no lock and no transaction, and a frame's conditions and effects are one step in the kernel.
/// <code>
/// a frame:      mark = the command and its argument     destination = the floating IP     source = a ticket
/// chain in      to @guarded, unless in @lease, @alone or @draining: drop
/// chain out     from @guarded, unless in @lease or @alone: no ARP and no neighbour discovery in its name
/// </code>
/// A ticket is a made-up address in @lease. Each is new, because expired keys stay in their hash bucket for a while.
/// </summary>
internal static class LeaseRules
{
    public const string Early = "early", In = "in", Out = "out";
    public const string Guarded = "guarded", Draining = "draining", Forwards = "forwards";
    public const string Lease = "lease", Alone = "alone";

    /// <summary>Only a privileged program can set a mark, and no mark crosses the wire.</summary>
    public const uint CommandMark = 0x62750000;

    /// <summary>The IP protocol number that is reserved for experiments (RFC 3692).</summary>
    public const byte CommandProtocol = 253;

    /// <summary>
    /// The possible durations of a lease or a ticket, because a rule's timeout is a constant. Other durations are
    /// rounded down to one of these.
    /// </summary>
    public static readonly int[] StepsMs = [20, 30, 40, 60, .. Enumerable.Range(2, 24).Select(static n => 40 * n),
        AddressTimes.TicketMs, AddressTimes.AloneMs];

    /// <summary>The lifetime of an address in a container. A node that is alone uses the long one.</summary>
    public const int LifetimeMs = 10_000, LongLifetimeMs = 70_000;

    /// <summary>The kernel may remove an address up to this long after it has expired.</summary>
    private const int ExpiryMs = 1500;

    private const string Held = "held", Command = "command", State = "state";
    private const string Expiring = "expiring", Present = "present";

    /// <summary>Hook priorities before all usual firewalls, and before connection tracking.</summary>
    private const int First = -500, Raw = -310;

    private static readonly (LeaseState Bit, string Set)[] Sets = [(LeaseState.Draining, Draining),
        (LeaseState.Held, Held), (LeaseState.Forwards, Forwards)];

    /// <summary>Adds the first rules of a table. The caller must end the chain <see cref="In"/> with a drop.</summary>
    public static void Begin(NftTable t, uint node, bool expires)
    {
        const int solicitation = 135, advertisement = 136;
        t.Hook(Early, NftTable.Prerouting, First);
        t.Hook(In, NftTable.Input, Raw);
        t.Hook(Out, NftTable.Output, Raw);
        AddCommands(t, t.Rule(Early).Is(Protocol, CommandProtocol), Sets, expires);
        if (!t.IsV4)
        {
            // Accept command packets at the output hook too, because none comes in on lo if IPv6 is disabled there.
            t.Rule(Out).Is(Protocol, CommandProtocol).Bits(Mark, 0xFFFF0000, CommandMark).Goto(Command);
            NftField type = Transport(0, 1), target = Transport(8, 16);
            t.Rule(In).Is(Protocol, IcmpV6).Is(type, solicitation).Is(t.From, 0).Delete(Alone, target);
            t.Rule(In).Is(Protocol, IcmpV6).Is(type, advertisement).Delete(Alone, target);
            t.Rule(Out).Is(Protocol, IcmpV6).LacksLease(t.From).Drop();
        }

        // A reset without ACK is TCP's response to an unknown connection.
        t.Rule(Out).Flags(Rst | Ack, Rst).In(Held, t.From).Drop();
        t.Rule(In).NotIn(Guarded, t.To).Accept();
        QuicRules.OfOthers(() => t.Rule(In), node).ForEach(rule => rule.In(Held, t.To).Drop());
        DatagramRules.Add(t, node);
        Array.ForEach([Lease, Alone, Draining], set => t.Rule(In).In(set, t.To).Accept());
    }

    /// <param name="byOwn">The floating IPs by the node's own address on their interface.</param>
    public static void AddArp(
        NftTable t, List<IGrouping<IPAddress, IPAddress>> byOwn, RuleFeatures features, bool expires)
    {
        const int request = 1, reply = 2;
        var operation = Ip(6, 2);
        bool rewrites = features.HasFlag(RuleFeatures.Rewrites);
        t.Hook(In, 0, First);
        t.Hook(Out, 1, 0);
        AddCommands(t, t.Rule(In), [], expires);

        // Another host's probe or announcement ends the long lease, so that it delays no takeover.
        t.Rule(In).Is(t.From, 0).Delete(Alone, t.To);
        t.Rule(In).Delete(Alone, t.From);

        // The kernel must learn the active node's MAC address from its announcement, and must not reply to that.
        t.Rule(In).LacksLease(t.To).NotIn(Guarded, t.From).Drop();
        t.Rule(Out).NotIn(Guarded, t.From).Accept();
        t.Rule(Out).Is(operation, reply).In(Lease, t.To).Drop();
        t.Rule(Out).Is(operation, reply).In(Alone, t.From).Accept();
        if (rewrites)
        {
            foreach (var group in byOwn)
            {
                // Requests get the node's own address as their sender even with a lease. Otherwise a node that receives
                // nothing would attract its neighbours' traffic again.
                t.Rule(Out).Is(operation, request).In(t.SetOf(group), t.From).NotIn(Lease, t.To)
                    .Set(t.From, group.Key.GetAddressBytes()).Accept();
            }
        }

        t.Rule(Out).In(Lease, t.From).Accept();
        if (rewrites)
        {
            t.Rule(Out).Is(operation, request).Set(t.From, 0).Accept();
        }

        t.Rule(Out).Drop();
    }

    public static NftRule LacksLease(this NftRule rule, NftField address) =>
        rule.In(Guarded, address).NotIn(Lease, address).NotIn(Alone, address);

    private static void AddCommands(NftTable t, NftRule entrance, (LeaseState Bit, string Set)[] sets, bool expires)
    {
        var key = NftTable.AddressKey(t.IsV4);
        Array.ForEach([Lease, Alone], set => t.DynamicSet(set, StepsMs[^1], key));
        Array.ForEach([Guarded, .. sets.Select(static s => s.Set)], set => t.DynamicSet(set, 0, key));
        entrance.Is(InLink, LocalRules.LoopbackIndex).Bits(Mark, 0xFFFF0000, CommandMark).Goto(Command);
        On(LeaseCommand.SetState).Goto(State);
        On(LeaseCommand.NeedsTicket).NotIn(Lease, t.From).Drop();
        On(LeaseCommand.NeedsLease).NotIn(Lease, t.To).Drop();
        On(LeaseCommand.Alone).Update(Alone, AddressTimes.AloneMs, t.To);

        // Add each set element with the longest timeout before setting the real one. An element keeps its first
        // timeout, and a saved ruleset would not load if the element expired later than that.
        foreach (var (step, ms) in StepsMs.Index().Reverse())
        {
            t.Rule(Command).Bits(Mark, 0xFF, step).Update(Lease, StepsMs[^1], t.To).Update(Lease, ms, t.To).Drop();
        }

        if (expires)
        {
            // Nothing cleans up after a killed pod. So once the floating IP's lifetime has expired, the first packet
            // that names it removes it from @guarded, and these rules stop dropping its packets.
            t.DynamicSet(Expiring, 0, key);
            t.DynamicSet(Present, LongLifetimeMs + ExpiryMs, key);
            If(LeaseState.Expires, false).Delete(Expiring, t.To);
            If(LeaseState.Expires, true).Update(Present, LongLifetimeMs + ExpiryMs, t.To).Update(Expiring, 0, t.To)
                .Bits(Mark, (int)LeaseState.LivesLong, 0).Update(Present, LifetimeMs + ExpiryMs, t.To);
            foreach (var (chain, end) in ((string, NftField)[])[(In, t.To), (Out, t.To), (Out, t.From)])
            {
                t.Rule(chain).In(Expiring, end).NotIn(Present, end).Delete(Guarded, end).Delete(Expiring, end);
            }
        }

        // With the updates in this order, another processor never drops a packet that both the old and the new state
        // accept.
        If(LeaseState.Guarded, false).Delete(Guarded, t.To);
        Array.ForEach(sets, s => If(s.Bit, true).Update(s.Set, 0, t.To));
        Array.ForEach(sets, s => If(s.Bit, false).Delete(s.Set, t.To));
        If(LeaseState.KeepsLease, false).Delete(Lease, t.To);
        If(LeaseState.KeepsAlone, false).Delete(Alone, t.To);
        If(LeaseState.Guarded, true).Update(Guarded, 0, t.To);
        t.Rule(State).Update(Lease, AddressTimes.LeaseMs, t.From).Drop();

        NftRule On(LeaseCommand bit) => t.Rule(Command).Bits(Mark, (int)bit, (int)bit);

        NftRule If(LeaseState bit, bool isSet) => t.Rule(State).Bits(Mark, (int)bit, isSet ? (int)bit : 0);
    }
}

/// <summary>The low byte of a command is an index in <see cref="LeaseRules.StepsMs"/>.</summary>
[Flags]
internal enum LeaseCommand
{
    /// <summary>
    /// Adds the key without any condition, so it is used only for tickets (see <see cref="LeaseRules"/>).
    /// </summary>
    Place = 0,
    NeedsTicket = 0x100,
    NeedsLease = 0x200,

    /// <summary>Also renews the long lease.</summary>
    Alone = 0x400,

    /// <summary>
    /// The low byte is a <see cref="LeaseState"/>. The frame's source address is entered as a ticket, which confirms
    /// the command.
    /// </summary>
    SetState = 0x800,
}

/// <summary>The state of a floating IP in the kernel: which of the lease's sets contain it.</summary>
[Flags]
internal enum LeaseState
{
    None = 0,
    Guarded = 1,

    /// <summary>Packets to the address are accepted without a lease.</summary>
    Draining = 2,

    /// <summary>Connections that this node does not know get no reset.</summary>
    Held = 4,

    /// <summary>Another node has connections with this address too.</summary>
    Forwards = 8,

    /// <summary>
    /// The address has a lifetime, after which it is removed from the set <see cref="LeaseRules.Guarded"/>.
    /// </summary>
    Expires = 16,
    KeepsLease = 32,
    KeepsAlone = 64,

    /// <summary>The address's lifetime is <see cref="LeaseRules.LongLifetimeMs"/>.</summary>
    LivesLong = 128,
}
