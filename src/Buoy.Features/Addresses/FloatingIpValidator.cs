using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.GuardHost;

namespace Buoy.Features.Addresses;

/// <summary>Tries a new floating IP before it is written, with the lookups that its agent uses.</summary>
internal static class FloatingIpValidator
{
    /// <summary>Returns why the address cannot be used, or null if no problem is found.</summary>
    /// <param name="text">IP[/LENGTH].</param>
    /// <param name="isRouted">Whether it is announced by a route, and not on a segment.</param>
    /// <param name="nic">Its interface, where that is configured.</param>
    public static string? Problem(string text, bool isRouted, ExistingCluster cluster, string? nic = null)
    {
        var address = IPAddress.Parse($"{HostText.AddressOf(text)}");
        string own = $"{address} is a node's own address, which that node would lose at a failover";
        if (cluster.NodeAddresses.Contains(address))
        {
            return own;
        }

        if (isRouted)
        {
            return null;
        }

        using var stack = new NetworkStack();
        LinkInfo? link = null;
        if (stack.ConnectedRoute(address) is { } route)
        {
            link = stack.Link(route.Interface);
        }
        else if (nic is not null)
        {
            link = stack.Link(nic);
        }

        if (link is null)
        {
            return $"{address} is in no subnet of this machine's interfaces";
        }

        if (stack.View.Addresses(link.Index).Any(subnet => IsBroadcastOf(subnet, address)))
        {
            return $"{address} is the broadcast address of {link.Name}";
        }

        if (SubnetProblem(address, text, stack.View.Addresses(link.Index)) is { } problem)
        {
            return $"{problem} of {link.Name}";
        }

        if (stack.View.Find(address).Count > 0 && stack.OwnAddress(address, link.Index) is null)
        {
            return own;
        }

        // Automation runs the same command on all nodes at once, so a partner may just have taken the address.
        if (cluster.IsComplete && OwnerMac(link, address) is { } mac && !ExistingCluster.Find().HasAddress(text))
        {
            return $"{address} is in use by {mac} on {link.Name}";
        }

        return null;
    }

    private static string? SubnetProblem(IPAddress address, string text, IEnumerable<AddressInfo> subnets)
    {
        var subnet = subnets.Where(s => s.Covers(address)).Select(static s => (int?)s.PrefixLength).Min();
        if (int.TryParse(text.Split('/').ElementAtOrDefault(1), out int length) && length < subnet)
        {
            return $"{text} would route more than the /{subnet}";
        }

        bool isNetwork = address.AddressFamily == AddressFamily.InterNetwork && subnet < 31
            && BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes()) << subnet == 0;
        return isNetwork ? $"{address} is the network address" : null;
    }

    private static bool IsBroadcastOf(AddressInfo subnet, IPAddress address) =>
        subnet is { Address.AddressFamily: AddressFamily.InterNetwork, PrefixLength: < 31 } && subnet.Covers(address)
        && ~BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes()) << subnet.PrefixLength == 0;

    private static string? OwnerMac(LinkInfo link, IPAddress address)
    {
        if (!Announcer.Applies(link))
        {
            return null;
        }

        try
        {
            string? owner = null;
            using var loop = new EventLoop();
            using var inquiry = new AddressInquiry(loop, link, address, (mac, _) =>
            {
                owner = mac?.ToString();
                loop.Stop();
            });
            loop.Run();
            return owner;
        }
        catch (LinuxException)
        {
            // Without a packet socket nothing is known. The daemon asks again before it takes the address.
            return null;
        }
    }
}
