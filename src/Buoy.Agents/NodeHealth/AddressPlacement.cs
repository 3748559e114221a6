using Buoy.Network;
using Buoy.Network.Announcing;

namespace Buoy.Agents.NodeHealth;

/// <summary>Finds the interface that a floating IP is on, and the one that it belongs on.</summary>
internal sealed class AddressPlacement(NetworkStack stack, LinkHealth links, Func<bool> hasPeers)
{
    /// <summary>The kernel gives every network namespace's loopback interface this number.</summary>
    private const int LoopbackIndex = 1;

    /// <summary>
    /// All entries of the address, wherever they are; not on the loopback interface, where LVS real servers keep one.
    /// </summary>
    public List<AddressInfo> Same(IpAddressParameters p) =>
        stack.View.Find(p.Address).FindAll(a => (a.Interface != LoopbackIndex || p.Nic == "lo")
            && (!stack.IsOnlyOfItsLink(a) || stack.Link(a.Interface)?.Name == p.Nic));

    /// <summary>Whether the address is still being checked; null: it is gone or was found to be a duplicate.</summary>
    public bool? Tentative(IpAddressParameters p)
    {
        var address = Same(p).FirstOrDefault();
        if (address is null || address.Flags.HasFlag(AddressFlags.DadFailed))
        {
            return null;
        }

        return address.Flags.HasFlag(AddressFlags.Tentative);
    }

    /// <summary>Where the address belongs; an outcome: nowhere.</summary>
    public Outcome? Place(IpAddressParameters p, out LinkInfo link, out byte prefix)
    {
        link = null!;
        prefix = p.PrefixLength ?? 0;
        if (p.Nic is { } nic)
        {
            if (stack.Link(nic) is not { } named)
            {
                // Not "not configured": that would forbid the resource on the other nodes too, which may have it.
                return new Outcome(
                    Ocf.Error, $"parameter nic=\"{nic}\": this node has no such interface", Transient: Until(p));
            }

            if (stack.IsReplaced(named, p.Address))
            {
                return Replaced(named, p);
            }

            link = named;
            if (p.PrefixLength is not null)
            {
                return null;
            }
        }

        var route = stack.ConnectedRoute(p.Address, link?.Index);
        if (p.Announce.IsBeyondSegment && (route is null || p.Announce.Kind == AnnounceKind.Route)
            && (link ??= stack.Uplinks(p.Address.AddressFamily) is [var uplink, ..] ? uplink : null!) is not null)
        {
            prefix = p.PrefixLength ?? (byte)(p.IsIPv4 ? 32 : 128);
            return null;
        }

        if (route is null || (link ??= stack.Link(route.Interface)!) is null)
        {
            string missing = p.Nic is null ? "nic" : "cidr_netmask";
            return new Outcome(
                Ocf.Error, $"parameter {missing} is not given, and no route but the default one covers {p.Address}",
                Transient: Until(p));
        }

        prefix = p.PrefixLength ?? route.PrefixLength;
        return null;
    }

    public Outcome Replaced(LinkInfo link, IpAddressParameters p) => new(Ocf.Error, link.IsPort
        ? $"interface {link.Name} is a port of a bridge or bond, and has no address of its own"
        : $"the node's address has moved from {link.Name} to another interface", Transient: Until(p));

    /// <summary>A failure that is over when the address has an interface here, with a carrier.</summary>
    public TransientFailure Until(IpAddressParameters p) => TransientFailure.Until(() =>
        Place(p, out var link, out _) is null && !IsLeftDown(p, link)
        && (!p.CheckLink || !link.IsUp || link.HasCarrier));

    /// <summary>A cluster of one node sets it up again, as the script does: nobody else could serve.</summary>
    public bool IsLeftDown(IpAddressParameters p, LinkInfo link) =>
        p.CheckLink && hasPeers() && links.WasSetDown(link);
}
