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

    /// <summary>When its drain ends at the latest.</summary>
    public long DrainsUntil { get; private set; } = long.MaxValue;

    /// <summary>
    /// An earlier release that drained takes the address back. Clients send its old connections here until they have
    /// learned that.
    /// </summary>
    public long ForwardUntil { get; set; } = long.MinValue;

    public bool IsInView { get; set; }

    /// <summary>It fails a check for the address or its balancer. Kept only while all nodes are active.</summary>
    public bool IsImpaired { get; set; }

    /// <summary>Its status is translated from the messages of an earlier release.</summary>
    public bool IsLegacy { get; private set; }

    /// <summary>Its connections that have sockets. Their clients are reset when it is lost.</summary>
    public HashSet<FlowKey> Clients { get; } = [];

    public NewClients NewClients { get; } = new();

    /// <summary>Probes through its forwarding rule that have not come back, in a row.</summary>
    public int Misses { get; set; }

    internal void CountClients()
    {
        contact.Clients = contact.Clients + Clients.Count - _counted;
        _counted = Clients.Count;
    }

    /// <summary>Its heartbeats arrive.</summary>
    public bool HasHeartbeat(long now) => now - contact.ReceivedAt < TakeMs;

    /// <summary>Its status counts.</summary>
    public bool IsInContact(long now) => IsInView || HasHeartbeat(now);

    /// <summary>It hears this node too.</summary>
    public bool IsInTouch(long now)
    {
        if (HasHeartbeat(now))
        {
            return now - contact.ContactAt < SuspectMs || !contact.HadContact;
        }

        return IsInView;
    }

    /// <summary>Heartbeats were exchanged, and have stopped.</summary>
    public bool IsSuspect(long now) => contact.HadContact && now - contact.ContactAt >= SuspectMs;

    /// <summary>A status by any path. True: it is news.</summary>
    public bool Receive(ulong number, AddressStatus status)
    {
        if (number <= _number)
        {
            return false;
        }

        _number = number;
        bool news = status != Status || IsLegacy;
        Set(status, isLegacy: false);
        return news;
    }

    public void Set(AddressStatus status, bool isLegacy)
    {
        if (status.Drains != Status.Drains || status.Epoch != Status.Epoch)
        {
            Misses = 0;
        }

        if (status.Drains && !Status.Drains)
        {
            DrainsUntil = long.MaxValue;
        }

        Status = status;
        IsLegacy = isLegacy;
    }

    public void Set(AddressDetails details, long now)
    {
        Details = details;
        DrainsUntil = details.LeftMs > 0 ? now + details.LeftMs : long.MaxValue;
    }

    /// <param name="isRepeated">Heartbeats repeat its status, which is then current whatever the ring says.</param>
    internal void OnView(bool isMember, bool hasLeftInOrder, bool isRepeated, long now)
    {
        if (IsInView != isMember && !(isRepeated && HasHeartbeat(now) && !hasLeftInOrder))
        {
            Forget(drains: !IsInView || !IsLegacy || hasLeftInOrder);
        }

        // One that was given up may be reachable again. It needs its clients' resets to end its drain.
        IsInView = isMember;
        Misses = Math.Min(Misses, ForwardPlan.MaxMisses);
    }

    /// <summary>Its daemon has left the view, or is another one. Its kernel may drain on.</summary>
    public void Forget(bool drains)
    {
        _number = 0;
        Status = new AddressStatus { Drains = drains && Status.Drains, Epoch = Status.Epoch, Mac = Status.Mac };
        Details = Details with { Outlook = default };
    }
}
