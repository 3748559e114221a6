using System.Net;

namespace Buoy.Network.GuardHost;

/// <summary>This node's QUIC connections. The kernel has no sockets for them, but they drain too.</summary>
public interface IQuicConnections
{
    /// <summary>Adds their number, and a few of their clients.</summary>
    SocketFlows AddTo(SocketFlows flows, IPAddress address);

    void Close(IPAddress address, bool onlyIdle);
}
