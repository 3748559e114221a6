using System.Net;
using Buoy.Linux;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Carries the lease's IPv6 commands where IPv6 is off on lo, so that no frame comes in there. They are routed to an
/// address of this node, and the rules take them at the output hook. Without the rules, lo drops them.
/// </summary>
internal sealed class LoopbackDetour(NetworkStack stack) : IDisposable
{
    private const string Switch = "/proc/sys/net/ipv6/conf/lo/disable_ipv6";
    private SafeFileHandle? _switch;
    private RawSocket? _socket;

    /// <summary>Sends a command by the detour. Returns false if lo has IPv6, or the node has no IPv6 address.</summary>
    public bool TrySend(byte[] packet, uint mark)
    {
        if (!IsNeeded() || stack.View.Addresses(static l => l.IsUp).Select(static e => e.Address).FirstOrDefault(a =>
            !a.IsIPv4 && !a.Flags.HasFlag(AddressFlags.Tentative)) is not { } own)
        {
            return false;
        }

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
