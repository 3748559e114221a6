using Buoy.Network.Guard;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>What this node knows of another node and one floating IP.</summary>
public sealed class AddressPeer(uint node, PeerContact contact)
{
    private ulong _number;
    private int _counted;

    public uint Node => node;

    public PeerContact Contact => contact;

    public AddressStatus Status { get; private set; }

    public AddressDetails Details { get; private set; } = AddressDetails.None;

    /// <summary>The time at which the peer's drain ends at the latest.</summary>
    public long DrainsUntil { get; private set; } = long.MaxValue;

    public bool IsInView { get; set; }

    /// <summary>
    /// Whether the peer fails a check for the address or its balancer. Maintained only while all nodes are active.
    /// </summary>
    public bool IsImpaired { get; set; }

    /// <summary>The peer's connections that have sockets. Their clients are reset when the peer is lost.</summary>
    public HashSet<FlowKey> Clients { get; } = [];

    public NewClients NewClients { get; } = new();

    /// <summary>The number of consecutive probes through the peer's forwarding rule that have not come back.</summary>
    public int Misses { get; set; }

    internal void CountClients()
    {
        contact.Clients = contact.Clients + Clients.Count - _counted;
        _counted = Clients.Count;
    }

    /// <summary>Returns whether a heartbeat of the peer has arrived within <see cref="TakeMs"/>.</summary>
    public bool HasHeartbeat(long now) => now - contact.ReceivedAt < TakeMs;

    /// <summary>
    /// Returns whether the peer's status is to be trusted: the peer is in the view, or its heartbeats arrive.
    /// </summary>
    public bool IsInContact(long now) => IsInView || HasHeartbeat(now);

    /// <summary>Returns whether contact works both ways, so that the peer also receives from this node.</summary>
    public bool IsInTouch(long now)
    {
        if (HasHeartbeat(now))
        {
            return now - contact.ContactAt < SuspectMs || !contact.HadContact;
        }

        return IsInView;
    }

    /// <summary>Returns whether heartbeats were exchanged with the peer and have stopped.</summary>
    public bool IsSuspect(long now) => contact.HadContact && now - contact.ContactAt >= SuspectMs;

    /// <summary>
    /// Takes a status that came in a heartbeat or through the ring. Returns true if it changes what is known.
    /// </summary>
    public bool Receive(ulong number, AddressStatus status)
    {
        if (number <= _number)
        {
            return false;
        }

        _number = number;
        bool isNew = status != Status;
        if (status.Drains != Status.Drains || status.Epoch != Status.Epoch)
        {
            Misses = 0;
        }

        if (status.Drains && !Status.Drains)
        {
            DrainsUntil = long.MaxValue;
        }

        Status = status;
        return isNew;
    }

    public void Set(AddressDetails details, long now)
    {
        Details = details;
        DrainsUntil = details.LeftMs > 0 ? now + details.LeftMs : long.MaxValue;
    }

    /// <param name="isRepeated">
    /// Whether heartbeats repeat the peer's status, which then stays current whatever the ring reports.
    /// </param>
    internal void OnView(bool isMember, bool hasLeftInOrder, bool isRepeated, long now)
    {
        if (IsInView != isMember && !(isRepeated && HasHeartbeat(now) && !hasLeftInOrder))
        {
            Forget();
        }

        // Resume probing a peer that was given up, because it may be reachable again. It needs its clients' resets to
        // end its drain.
        IsInView = isMember;
        Misses = Math.Min(Misses, ForwardPlan.MaxMisses);
    }

    /// <summary>
    /// Forgets the peer's status, because its daemon has left the view or has restarted. Its kernel may still be
    /// draining.
    /// </summary>
    public void Forget()
    {
        _number = 0;
        Status = new AddressStatus { Drains = Status.Drains, Epoch = Status.Epoch, Mac = Status.Mac };
        Details = Details with { Outlook = default };
    }
}
