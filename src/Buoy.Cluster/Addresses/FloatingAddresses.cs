using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Sockets;
using Buoy.Membership.Links;

namespace Buoy.Cluster.Addresses;

/// <summary>The floating IPs of the configuration, whichever agent moves them.</summary>
internal static class FloatingAddresses
{
    /// <summary>Returns each floating IP of a CIB once, including those in parameters that depend on a rule.</summary>
    public static IReadOnlyCollection<FloatingAddress> Of(XElement cib)
    {
        var found = new HashSet<FloatingAddress>();
        foreach (var primitive in new CibResources(cib).Primitives)
        {
            foreach (string ip in primitive.Addresses)
            {
                if (UdpAddress.Parse(ip.Split('/')[0]) is { } address)
                {
                    found.Add(new FloatingAddress(address, primitive.Value("nic")?.Split(':')[0]));
                }
            }
        }

        return found;
    }
}
