using System.Net;

namespace Buoy.Network.GuardHost;

/// <summary>This node's QUIC connections. The kernel has no sockets for them, but they drain too.</summary>
public interface IQuicConnections
{
    /// <summary>
    /// Returns <paramref name="flows"/> with the number of QUIC connections and a few of their clients added.
    /// </summary>
    SocketFlows AddTo(SocketFlows flows, IPAddress address);

    void Close(IPAddress address, bool onlyIdle);
}
