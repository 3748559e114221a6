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
/// <param name="pathsTo">The addresses of the node with this MAC address, the best first.</param>
public sealed class Tunnel(
    NetworkStack stack, NftSession session, string resource, IPAddress address,
    Func<LinkAddress, IReadOnlyList<IPAddress>> pathsTo)
{
    /// <summary>Not VXLAN's usual port, which a container network may have for itself.</summary>
    public const ushort Port = 5416;

    private readonly Dictionary<LinkAddress, IPAddress> _ends = [];
    private HashSet<IPAddress> _senders = [];
    private (int Index, int Link, LinkAddress Mac, AddressFamily Family)? _made;

    /// <summary>The device; null: there is none.</summary>
    public int? Index => _made?.Index;

    private uint Id => IdOf(resource);

    /// <summary>The device of a resource, also of a previous daemon; null: there is none.</summary>
    public static LinkInfo? Find(NetworkStack stack, string resource) => stack.Link(NameOf(resource));

    /// <summary>Leaves nothing of a resource's tunnel behind.</summary>
    public static void Remove(NetworkStack stack, NftSession? session, string resource)
    {
        if (Find(stack, resource) is { } device)
        {
            stack.Change(s => TunnelCodec.DeleteDevice(s, device.Index), "the tunnel's removal");
        }

        _ = session?.Run(s => TunnelRules.Lift(s, resource));
    }

    /// <summary>
    /// Linux does not fragment VXLAN over IPv6, and some networks drop IPv4 fragments. So peers are told to send
    /// segments that fit, before any connection begins. IPv4 makes do with fragments where the kernel refuses that.
    /// </summary>
    public void LimitSegments(LinkInfo link)
    {
        const int tunnelBytes = 70;
        bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
        int errno = session.Run(s => TunnelRules.LimitSegments(
            s, resource, address, link.Mtu - tunnelBytes - (v4 ? 40 : 60), session.TableFlags));
        if (errno != 0 && !v4)
        {
            throw new LinuxException("nf_tables: the tunnel's MSS", errno);
        }
    }

    /// <summary>Makes or repairs it, so that it leads to these nodes. It needs one whose address is known.</summary>
    public void Connect(LinkInfo link, IEnumerable<LinkAddress> nodes)
    {
        var paths = nodes.Distinct().Select(mac => (Mac: mac, Paths: pathsTo(mac))).Where(static n => n.Paths.Count > 0)
            .ToList();
        if (paths.Count == 0)
        {
            return;
        }

        var family = paths[0].Paths[0].AddressFamily;
        var wanted = (Find(stack, resource)?.Index ?? 0, link.Index, LinkAddress.From(link.Mac), family);
        HashSet<IPAddress> senders = [.. paths.SelectMany(static n => n.Paths).Where(a => a.AddressFamily == family)];
        bool isNew = _made != wanted;
        if (isNew)
        {
            Close();
            LimitSegments(link);
            stack.Change(s => TunnelCodec.AddDevice(s, NameOf(resource), link.Mac, Id, Port, family), "VXLAN");
        }

        int index = isNew ? Find(stack, resource)!.Index : wanted.Item1;
        if (!senders.SetEquals(_senders) || !session.HaveRules(TunnelRules.Tables(resource)))
        {
            int errno = session.Run(s =>
                TunnelRules.Lay(s, resource, NameOf(resource), Id, senders, session.TableFlags));
            _senders = errno == 0 ? senders : throw new LinuxException("nf_tables: the tunnel's filter", errno);
        }

        // The port opens only now, behind its filter.
        if (isNew)
        {
            stack.Change(s => TunnelCodec.AddIngress(s, index), "the tunnel's qdisc ingress");
            stack.Change(s => TunnelCodec.AddRedirect(s, index, address, link.Index), "the tunnel's filter u32");
            stack.SetUp(index);
            _made = wanted with { Item1 = index };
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
        (_made, _senders) = (null, []);
        _ends.Clear();
        Remove(stack, session, resource);
    }

    /// <summary>All nodes derive the same 24 bits from the resource's name.</summary>
    private static uint IdOf(string resource) => AddressStatus.NameOf(resource) >> 8;

    private static string NameOf(string resource) => $"buoy-{IdOf(resource):x6}";
}
