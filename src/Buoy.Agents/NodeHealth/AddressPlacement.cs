using Buoy.Network;
using Buoy.Network.Announcing;

namespace Buoy.Agents.NodeHealth;

/// <summary>Finds the interface that a floating IP is on, and the one that it belongs on.</summary>
internal sealed class AddressPlacement(NetworkStack stack, LinkHealth links, Func<bool> hasPeers)
{
    /// <summary>The kernel gives every network namespace's loopback interface this number.</summary>
    private const int LoopbackIndex = 1;

    /// <summary>
    /// Returns the address's entries on all interfaces, except on the loopback interface, where LVS real servers keep
    /// one.
    /// </summary>
    public List<AddressInfo> Find(IpAddressParameters p) =>
        stack.View.Find(p.Address).FindAll(a => (a.Interface != LoopbackIndex || p.Nic == "lo")
            && (!stack.IsOnlyOfItsLink(a) || stack.Link(a.Interface)?.Name == p.Nic));

    /// <summary>
    /// Returns whether duplicate address detection is still running, or null if the address is gone or was found to be
    /// a duplicate.
    /// </summary>
    public bool? Tentative(IpAddressParameters p)
    {
        var address = Find(p).FirstOrDefault();
        if (address is null || address.Flags.HasFlag(AddressFlags.DadFailed))
        {
            return null;
        }

        return address.Flags.HasFlag(AddressFlags.Tentative);
    }

    /// <summary>
    /// Finds the interface and prefix length for the address. Returns null on success, or the failure if there is no
    /// such interface.
    /// </summary>
    public Outcome? Place(IpAddressParameters p, out LinkInfo link, out byte prefix)
    {
        link = null!;
        prefix = p.PrefixLength ?? 0;
        if (p.Nic is { } nic)
        {
            if (stack.Link(nic) is not { } named)
            {
                // This is not reported as "not configured". That would also forbid the resource on the other nodes,
                // which may have the interface.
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
        if (p.Announce.IsBeyondSegment && (route is null || p.Announce.Kind == AnnounceKind.Route))
        {
            if (link is null && stack.Uplinks(p.Address.AddressFamily) is [var uplink, ..])
            {
                link = uplink;
            }

            if (link is not null)
            {
                prefix = p.PrefixLength ?? (byte)(p.IsIPv4 ? 32 : 128);
                return null;
            }
        }

        if (route is not null)
        {
            link ??= stack.Link(route.Interface)!;
        }

        if (route is null || link is null)
        {
            string missing = p.Nic is null ? "nic" : "cidr_netmask";
            return new Outcome(
                Ocf.Error, $"parameter {missing} is not given, and no route but the default one covers {p.Address}",
                Transient: Until(p));
        }

        prefix = p.PrefixLength ?? route.PrefixLength;
        return null;
    }

    public Outcome Replaced(LinkInfo link, IpAddressParameters p)
    {
        string reason = link.IsPort
            ? $"interface {link.Name} is a port of a bridge or bond, and has no address of its own"
            : $"the node's address has moved from {link.Name} to another interface";
        return new(Ocf.Error, reason, Transient: Until(p));
    }

    /// <summary>Returns a failure that clears when this node has an interface with a carrier for the address.</summary>
    public TransientFailure Until(IpAddressParameters p) => TransientFailure.Until(() =>
        Place(p, out var link, out _) is null && !IsLeftDown(p, link)
        && (!p.CheckLink || !link.IsUp || link.HasCarrier));

    /// <summary>
    /// Returns true if the interface was set down and a start must leave it so. A single-node cluster sets it up again,
    /// as the IPaddr2 script does, because no other node could serve.
    /// </summary>
    public bool IsLeftDown(IpAddressParameters p, LinkInfo link) =>
        p.CheckLink && hasPeers() && links.WasSetDown(link);
}
