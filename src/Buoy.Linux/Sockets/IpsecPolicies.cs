using System.Net;
using Buoy.Linux.Netlink;

namespace Buoy.Linux.Sockets;

/// <summary>
/// The kernel's IPsec policies that depend on the source address. A connection from an address other than the node's
/// own could bypass them and travel in clear text.
/// </summary>
public sealed class IpsecPolicies : IDisposable
{
    /// <summary>
    /// The limit of the list, with which each new connection is compared. A longer list is treated as covering all
    /// servers.
    /// </summary>
    private const int MaxNetworks = 256;

    private const ushort NewPolicy = 0x13, GetPolicy = 0x15, Dump = 0x300, Templates = 5;
    private const uint ExpireAndPolicyGroups = 2 | 8;

    /// <summary>Offsets in struct xfrm_userpolicy_info, which begins with the destination.</summary>
    private const int FamilyAt = 40, ToBitsAt = 42, FromBitsAt = 43, ProtocolAt = 44, DirectionAt = 160, ActionAt = 161,
        PolicyBytes = 168;

    private static readonly IPNetwork[] Everywhere = [new(IPAddress.Any, 0), new(IPAddress.IPv6Any, 0)];
    private readonly NetlinkSocket? _notices;

    public IpsecPolicies()
    {
        try
        {
            _notices = NetlinkSocket.OpenIpsec(ExpireAndPolicyGroups);
        }
        catch (LinuxException)
        {
            // The kernel has no IPsec.
        }
    }

    /// <summary>A descriptor that becomes readable when a policy changes, or null if the kernel has no IPsec.</summary>
    public int? Fd => _notices?.Fd;

    /// <summary>The networks that such policies cover for outgoing TCP. If they cannot be read, all networks.</summary>
    public IPNetwork[] Destinations()
    {
        try
        {
            _ = _notices?.Discard();
            return Read() ?? Everywhere;
        }
        catch (LinuxException)
        {
            return Everywhere;
        }
    }

    public void Dispose() => _notices?.Dispose();

    private static IPNetwork[]? Read()
    {
        using var socket = NetlinkSocket.OpenIpsec();
        socket.Send(new NetlinkWriter(GetPolicy, Dump, 0, []).Finish());
        byte[] buffer = new byte[1 << 15];
        HashSet<IPNetwork> found = [];
        while (found.Count <= MaxNetworks)
        {
            int length = socket.Receive(buffer);
            if (length <= 0)
            {
                break;
            }

            ReadOnlySpan<byte> rest = buffer.AsSpan(0, length);
            while (NetlinkFrame.Next(ref rest, out var frame))
            {
                if (frame.Type != NewPolicy)
                {
                    return frame.Type == NetlinkFrame.Done ? [.. found] : null;
                }

                if (DestinationOf(frame.Body) is { } network)
                {
                    found.Add(network);
                }
            }
        }

        return null;
    }

    private static IPNetwork? DestinationOf(ReadOnlySpan<byte> policy)
    {
        const byte outgoing = 1, block = 1;
        bool isOutgoingTcp = policy[DirectionAt] == outgoing && policy[ProtocolAt] is 0 or DataSyscalls.IPPROTO_TCP;
        bool isBypass = policy[ActionAt] != block && NetlinkFrame.Attribute(policy[PolicyBytes..], Templates).IsEmpty;
        var to = new IPAddress(policy[..(policy[FamilyAt] == DataSyscalls.AF_INET ? 4 : 16)]);
        if (isOutgoingTcp && !isBypass && policy[FromBitsAt] > 0 && !to.IsIPv4MappedToIPv6)
        {
            return new IPNetwork(to, policy[ToBitsAt]);
        }

        return null;
    }
}
