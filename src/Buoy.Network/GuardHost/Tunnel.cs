using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Stands in for a common segment between the nodes of one floating IP: a VXLAN device that sends a frame to the node
/// whose MAC address it names. A packet for the floating IP that comes out of it is handed to the address's interface,
/// so the forwarding rule, protection, the firewall and reverse path filtering all see it as a client's.
/// What cannot be done is a <see cref="LinuxException"/>.
/// </summary>
public sealed class Tunnel(NetworkStack stack, string resource, IPAddress address)
{
    /// <summary>The prefix of the devices' names.</summary>
    internal const string Prefix = "buoy-";

    /// <summary>Not VXLAN's usual port, which a container network may have for itself.</summary>
    public const ushort Port = 5416;

    private readonly Dictionary<MacAddress, IPAddress> _ends = [];
    private (int Index, int Link, MacAddress Mac, AddressFamily Family)? _made;

    /// <summary>The interface index of the device, or null if there is none.</summary>
    public int? Index => _made?.Index;

    private uint Id => IdOf(resource);

    /// <summary>
    /// Returns a resource's tunnel device, even if a previous daemon made it, or null if there is none.
    /// </summary>
    public static LinkInfo? Find(NetworkStack stack, string resource) => stack.Link(NameOf(resource));

    /// <summary>Leaves nothing of a resource's tunnel behind.</summary>
    public static void Remove(NetworkStack stack, string resource)
    {
        if (Find(stack, resource) is { } device)
        {
            stack.Change(s => TunnelCodec.DeleteDevice(s, device.Index), "the tunnel's removal");
        }
    }

    /// <summary>
    /// Creates or repairs the tunnel, so that it leads to these nodes. Does nothing unless an address of one of them is
    /// known.
    /// </summary>
    /// <param name="paths">Each node's addresses, the best first.</param>
    internal void Connect(
        LinkInfo link, List<(MacAddress Mac, IReadOnlyList<IPAddress> Paths)> paths, Ruleset rules, KernelLease lease)
    {
        paths.RemoveAll(static n => n.Paths.Count == 0);
        if (paths.Count == 0)
        {
            return;
        }

        var family = paths[0].Paths[0].AddressFamily;
        var wanted = (Find(stack, resource)?.Index ?? 0, link.Index, MacAddress.From(link.Mac), family);
        HashSet<IPAddress> senders = [.. paths.SelectMany(static n => n.Paths).Where(a => a.AddressFamily == family)];
        bool isNew = _made != wanted;
        if (isNew)
        {
            Close();
            stack.Change(s => TunnelCodec.AddDevice(s, NameOf(resource), link.Mac, Id, Port, family), "VXLAN");
        }

        int index = isNew ? Find(stack, resource)!.Index : wanted.Item1;
        if (lease.Rules.Tunnel?.Senders?.SetEquals(senders) != true)
        {
            lease.Rules = lease.Rules with { Tunnel = new(link.Mtu, senders) };
        }

        if (isNew)
        {
            stack.Change(s => TunnelCodec.AddIngress(s, index), "the tunnel's qdisc ingress");
            stack.Change(s => TunnelCodec.AddRedirect(s, index, address, link.Index), "the tunnel's filter u32");
            _made = wanted with { Item1 = index };

            // Open the UDP port only after the rules that filter it are installed.
            rules.Change(Open);
        }

        foreach (var (mac, all) in paths)
        {
            if (all.FirstOrDefault(senders.Contains) is { } end && !end.Equals(_ends.GetValueOrDefault(mac)))
            {
                stack.Change(s => TunnelCodec.SetEnd(s, index, mac, end), "the tunnel's other end");
                _ends[mac] = end;
            }
        }
    }

    public void Close()
    {
        _made = null;
        _ends.Clear();
        Remove(stack, resource);
    }

    private void Open()
    {
        if (Index is { } index)
        {
            stack.SetUp(index);
        }
    }

    /// <summary>All nodes derive the same 24 bits from the resource's name.</summary>
    private static uint IdOf(string resource) => AddressStatus.NameOf(resource) >> 8;

    private static string NameOf(string resource) => $"{Prefix}{IdOf(resource):x6}";
}
