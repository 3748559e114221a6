using System.Net.Sockets;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;

namespace Buoy.Network.NodeHealth;

/// <summary>An interface and an address family. Their floating IPs share their checks.</summary>
public sealed record FloatingLink(int Link, AddressFamily Family)
{
    public List<(AddressHost Host, LinuxAddressKernel Kernel)> Of(AddressNode node) =>
    [
        .. from host in node.Hosts
           let kernel = host.Kernel as LinuxAddressKernel
           where kernel is not null && kernel.Link.Index == Link && kernel.Address.AddressFamily == Family
           select (host, kernel),
    ];
}
