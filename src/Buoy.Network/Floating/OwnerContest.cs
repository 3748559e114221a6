using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Works out this node's <see cref="Guard.Standing"/> while another node is out of reach and may own the address too,
/// and compares it with a rival's (address.md, "Two owners meet"). An owner still yields only to a later epoch, so two
/// owners never both yield. The one with the better standing raises its epoch above the other's.
/// </summary>
internal sealed class OwnerContest(AddressHost host, AddressNode node)
{
    /// <summary>A client's packet counts as recent for this time.</summary>
    private const int RecentMs = 5000;

    /// <summary>The standing outlasts a partition by this time, because the ring may heal before the segment.</summary>
    private const int LingerMs = 5000;

    /// <summary>An announcement that could draw a rival's clients waits until a probe has found that rival.</summary>
    private const int DeferMs = AddressTimes.RenewMs + AddressTimes.SuspectMs;

    private long _separatedAt = PeerContact.Never, _outvotedAt = PeerContact.Never;
    private long _packetAt = PeerContact.Never, _polledAt = PeerContact.Never;
    private ulong? _claimedEpoch;
    private bool _wasSoleOwner, _isContested, _hadClients, _isDeferring;

    public Standing Standing
    {
        get
        {
            if (!_isContested || !IsOwner)
            {
                return Standing.Unknown;
            }

            bool hasMajority = Now - _outvotedAt >= LingerMs;
            if (Now - _packetAt < RecentMs)
            {
                return hasMajority ? Standing.ServingInMajority : Standing.ServingInMinority;
            }

            if (_hadClients)
            {
                return hasMajority ? Standing.QuietClientsInMajority : Standing.QuietClientsInMinority;
            }

            return hasMajority ? Standing.InMajority : Standing.InMinority;
        }
    }

    /// <summary>The latest epoch of another owner with a worse standing, or null if there is none.</summary>
    public ulong? WeakerEpoch
    {
        get
        {
            if (Standing == Standing.Unknown)
            {
                return null;
            }

            ulong? latest = _claimedEpoch;
            foreach (var peer in host.Peers)
            {
                if (peer.Status.AnswersArp && peer.IsInContact(Now) && IsWeaker(peer.Status.Standing))
                {
                    latest = Math.Max(latest ?? 0, peer.Status.Epoch);
                }
            }

            return latest;
        }
    }

    private long Now => node.Clock.Now;

    /// <summary>A node that is giving the address away, or may not keep it, has nothing to defend.</summary>
    private bool IsOwner => host.AnswersArp && node.Denied is null && IsActive;

    private bool IsActive =>
        host.Machine is { Role: AddressRole.Active, IsOffering: false, IsShared: false, IsUnproven: false };

    private bool MayLackClients => Standing is not Standing.Unknown and < Standing.ServingInMinority;

    /// <summary>
    /// Collects the evidence. The clients' packets are watched only while a second owner is possible.
    /// </summary>
    public void Poll(IAddressKernel kernel, ISplicedDrain? spliced)
    {
        if (IsSeparated())
        {
            _separatedAt = Now;
        }

        if (!node.IsQuorate)
        {
            _outvotedAt = Now;
        }

        if (!IsActive || Now - _separatedAt >= LingerMs)
        {
            End(kernel);
            return;
        }

        if (!_isContested)
        {
            // A node that has just taken over has the other's protected connections too, and has served none of them.
            _hadClients = _wasSoleOwner && (host.Clients.HasOwn || spliced?.Known(kernel.Address).Count > 0);
            _isContested = true;
        }

        if (Now - _polledAt >= AddressTimes.SuspectMs)
        {
            _polledAt = Now;
            host.Try("clients' packets", () => ReadPackets(kernel));
        }
    }

    /// <summary>
    /// Handles another node's claim if the standings matter for it. Returns false if it is for the
    /// <see cref="AddressGuard"/>, which goes by the epoch.
    /// </summary>
    public bool Takes(AddressPacket claim)
    {
        if (Standing == Standing.Unknown || !node.IsMember(claim.Mac))
        {
            return false;
        }

        ulong epoch = host.Machine!.Epoch;
        if (claim.Term >= epoch && IsWeaker(claim.Standing))
        {
            _claimedEpoch = Math.Max(_claimedEpoch ?? 0, claim.Term);
            return true;
        }

        bool mayBeStronger = claim.IsUntagged ? MayLackClients : claim.Term < epoch && claim.Standing > Standing;
        if (mayBeStronger)
        {
            // Only the rival gets this claim. A broadcast would draw its clients here, where they would be reset.
            _ = host.Kernel!.Send(AddressPacketKind.Claim, epoch, claim.Mac);
            AnnounceLater();
        }

        return mayBeStronger;
    }

    /// <summary>
    /// Announces the address because a node is back. One that may have the clients gets time to say so.
    /// </summary>
    public void AnnounceAfterReturn()
    {
        if (MayLackClients)
        {
            AnnounceLater();
        }
        else
        {
            host.Announce();
        }
    }

    private bool IsWeaker(Standing rival) => rival != Standing.Unknown && rival < Standing;

    private bool IsSeparated()
    {
        for (int i = 0; i < host.Peers.Count; i++)
        {
            if (host.Peers[i].IsSuspect(Now))
            {
                return true;
            }
        }

        return node.IsNodeMissing;
    }

    private void ReadPackets(IAddressKernel kernel)
    {
        if (kernel.TakeClientPackets())
        {
            _packetAt = Now;
            _hadClients = true;
        }
    }

    private void End(IAddressKernel kernel)
    {
        if (_isContested)
        {
            kernel.IgnoreClientPackets();
        }

        _isContested = false;
        _wasSoleOwner = IsActive;
        _packetAt = PeerContact.Never;
        _claimedEpoch = null;
    }

    private void AnnounceLater()
    {
        if (_isDeferring)
        {
            return;
        }

        _isDeferring = true;
        node.Clock.After(DeferMs, () =>
        {
            _isDeferring = false;
            if (host.AnswersArp)
            {
                host.Announce();
            }
        });
    }
}
