using Buoy.Network;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;

namespace Buoy.Agents.Announcing;

/// <summary>
/// The kernel's network notifications from one iteration of the event loop. Most concern other programs' containers.
/// </summary>
internal sealed class NetworkChanges
{
    public List<LinkInfo> Links { get; } = [];

    public List<AddressInfo> Addresses { get; } = [];

    public bool AreLost { get; set; }

    /// <summary>Whether these changes can affect a floating IP's state, or the interface that it belongs on.</summary>
    public bool Concern(NetworkStack stack, IpAddressParameters p, AddressHost? host)
    {
        int? link = (host?.Kernel as LinuxAddressKernel)?.Link.Index
            ?? (Links.Count > 0 ? stack.View.Find(p.Address).FirstOrDefault()?.Interface : null);

        // Adding or removing another floating IP changes nothing. A routed one can use any interface that has an
        // address.
        bool isLoose = p.Nic is null && (link is null || p.Announce.IsBeyondSegment);
        return AreLost || Addresses.Exists(IsRelevantAddress) || Links.Exists(IsRelevantLink);

        bool IsRelevantAddress(AddressInfo a)
        {
            if (a.Address.Equals(p.Address))
            {
                return true;
            }

            if (stack.Floating.Contains(a.Address))
            {
                return false;
            }

            return a.Covers(p.Address) || (isLoose && a is { Scope: 0, PrefixLength: not (32 or 128) });
        }

        bool IsRelevantLink(LinkInfo l)
        {
            if (l.Index == link || l.Name == p.Nic)
            {
                return true;
            }

            return stack.View.Addresses(l.Index).Exists(a => a.Covers(p.Address) || (isLoose && a.Scope == 0));
        }
    }
}
