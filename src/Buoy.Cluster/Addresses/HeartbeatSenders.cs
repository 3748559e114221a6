using System.Net;
using Buoy.Linux.Sockets;

namespace Buoy.Cluster.Addresses;

/// <summary>
/// The addresses from which a ring without a key takes heartbeats. They are those of the node list, and the further
/// ones that its nodes have reported over the ring, because heartbeats take every path between two nodes.
/// </summary>
/// <param name="read">Lists the addresses. That costs far more than a heartbeat, so they are kept for a while.</param>
internal sealed class HeartbeatSenders(Func<IEnumerable<IPAddress>> read)
{
    /// <summary>A node that has just joined is admitted after the short time. A flood causes no more reads.</summary>
    private const int UnknownMs = 100, KnownMs = 10_000;

    private List<UdpAddress> _known = [];
    private long _readAt = long.MinValue / 2;

    public bool Has(UdpAddress sender, long now)
    {
        bool isKnown = IsKnown(sender);
        if (now - _readAt < (isKnown ? KnownMs : UnknownMs))
        {
            return isKnown;
        }

        _readAt = now;
        _known = [.. read().Select(UdpAddress.Of)];
        return IsKnown(sender);
    }

    private bool IsKnown(UdpAddress sender) => _known.Exists(known => known.IsSame(sender));
}
