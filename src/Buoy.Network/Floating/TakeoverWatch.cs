using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>
/// The part of an <see cref="AddressMachine"/> that watches the active node: whether it is out of contact, and when
/// this node may take over before the ring has decided. Status and metrics get the same answer.
/// </summary>
public sealed class TakeoverWatch
{
    private readonly Queue<long> _needless = new();

    /// <summary>The node that was last known to be active, or about to be.</summary>
    public AddressPeer? Owner { get; private set; }

    /// <summary>
    /// Whether the owner is out of contact and this node may take over. This node then probes for the address
    /// continuously.
    /// </summary>
    public bool Suspects { get; private set; }

    /// <summary>Nothing shows that the owner is gone, or that this node is cut off.</summary>
    public bool IsInTouch { get; private set; }

    internal void Poll(in PeerSummary seen, bool isActive, bool isEligible, in AddressFacts facts, long now)
    {
        Owner = isActive ? null : seen.Server ?? seen.Active ?? seen.Taker ?? Owner;
        if (Owner is { Status: { IsStarted: false, Role: AddressRole.Passive } } && Owner.IsInContact(now))
        {
            Owner = null;
        }

        long silent = SilentMs(now);
        bool isLost = Owner is { Contact.HadContact: true } && silent >= SuspectMs;
        IsInTouch = !isLost && !facts.IsRingSilent && Owner?.IsInTouch(now) != false;

        if (!isLost || silent > Math.Max(facts.TokenMs, WitnessTakeMs) + SuspectMs || !facts.AllowsEarly)
        {
            Suspects = false;
            return;
        }

        // Once the ring has lost the owner, nobody is next in line any more. So a suspicion that has begun continues.
        Suspects = (Suspects || isEligible) && WaitMs(facts, now) < facts.TokenMs;
    }

    /// <summary>Records a needless takeover: the owner was only slow, or cut off for a moment.</summary>
    internal void NoteNeedless(long now) => _needless.Enqueue(now);

    internal long SilentMs(long now) => now - (Owner?.Contact.ContactAt ?? now);

    internal bool ReachesOwner(long now) => Owner is { Contact.HadContact: true } && SilentMs(now) < SuspectMs;

    internal bool IsDue(in AddressFacts facts, long now)
    {
        bool mayTakeOver = Suspects && facts.MayRenew && facts.Neighbours == NeighbourVerdict.Respond;
        if (!mayTakeOver || SilentMs(now) < WaitMs(facts, now))
        {
            return false;
        }

        return !facts.HasWitness || (IsShort(facts) && now - Owner!.Contact.ConsentedAt >= WitnessTakeMs);
    }

    /// <summary>
    /// Returns whether neither the owner nor the neighbours respond, which means that this node has lost its network.
    /// </summary>
    internal bool IsCutOff(in AddressFacts facts) =>
        Owner is not null && !IsInTouch && facts.Neighbours == NeighbourVerdict.Silent;

    /// <summary>How soon this node would take over.</summary>
    /// <param name="obstacle">
    /// Why the configuration or this node's balancer prevents an early takeover, or null.
    /// </param>
    public TakeoverEstimate Outlook(string? obstacle, in AddressFacts facts, long now)
    {
        if (Owner is null)
        {
            return default;
        }

        int wait = WaitMs(facts, now);
        obstacle ??= ObstacleToEarlyTakeover(Owner, facts, now);
        if (obstacle is not null)
        {
            return new(facts.TokenMs, obstacle);
        }

        return new(Math.Min(wait, facts.TokenMs),
            _needless.Count > 0 ? $"{_needless.Count} needless takeovers in the last ten minutes" : null);
    }

    /// <summary>The wait that the configuration alone implies.</summary>
    public static int WaitMs(bool hasWitness, int minMs) => Math.Max(minMs, hasWitness ? WitnessTakeMs : TakeMs);

    private string? ObstacleToEarlyTakeover(AddressPeer owner, in AddressFacts facts, long now)
    {
        if (!owner.Contact.HadContact || (SilentMs(now) > facts.TokenMs && owner.IsInView))
        {
            return "no heartbeats are exchanged with the active node (UDP port 5415)";
        }

        if (facts.Neighbours == NeighbourVerdict.Unknown)
        {
            return "no other host on the segment responds, so it cannot tell a dead node from its own dead link";
        }

        if (facts.HasWitness && !IsShort(facts))
        {
            return "the nodes have not agreed on a short lease yet";
        }

        return null;
    }

    private bool IsShort(in AddressFacts facts) => facts.HasShortLease && Owner!.Contact.Promises;

    private int WaitMs(in AddressFacts facts, long now)
    {
        while (_needless.TryPeek(out long old) && now - old > RememberMs)
        {
            _needless.Dequeue();
        }

        return Math.Max(WaitMs(facts.HasWitness, facts.MinWaitMs), TakeMs << Math.Min(_needless.Count, 16));
    }
}
