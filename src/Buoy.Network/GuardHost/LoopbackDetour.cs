using System.Net;
using Buoy.Linux.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Sends the IPv6 command packets of <see cref="LeaseCommands"/> on a node that has IPv6 disabled on lo. Such a node
/// receives no IPv6 packet on lo, the usual path. So each packet is sent to one of the node's own addresses, and the
/// <see cref="Rules.LeaseRules"/> handle it at netfilter's output hook. If those rules are missing, lo drops the
/// packet.
/// </summary>
internal sealed class LoopbackDetour(NetworkStack stack) : IDisposable
{
    /// <summary>The sysctl that disables IPv6 on lo.</summary>
    private const string Switch = "/proc/sys/net/ipv6/conf/lo/disable_ipv6";
    private SafeFileHandle? _switch;
    private RawSocket? _socket;

    /// <summary>
    /// Sends a command packet with the firewall mark that encodes its command. Returns false if lo has IPv6, or the
    /// node has no IPv6 address.
    /// </summary>
    public bool TrySend(byte[] packet, uint mark)
    {
        if (!IsNeeded() || stack.View.Addresses(static l => l.IsUp).Select(static e => e.Address).FirstOrDefault(a =>
            !a.IsIPv4 && !a.Flags.HasFlag(AddressFlags.Tentative)) is not { } own)
        {
            return false;
        }

        // The socket only sends. "inbound" means that its packets are addressed to this node itself.
        (_socket ??= new(IPAddress.IPv6Any, inbound: true)).SendPacket(packet, own.Address, own.Interface, mark);
        return true;
    }

    public void Dispose()
    {
        _switch?.Dispose();
        _socket?.Dispose();
    }

    private bool IsNeeded()
    {
        Span<byte> value = stackalloc byte[2];
        try
        {
            return RandomAccess.Read(_switch ??= File.OpenHandle(Switch), value, 0) > 0 && value[0] != '0';
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
