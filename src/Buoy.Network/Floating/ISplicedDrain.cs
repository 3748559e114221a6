using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Protected connections that the next node cannot continue. They have no sockets, but drain on this node like
/// connections with sockets.
/// </summary>
public interface ISplicedDrain
{
    /// <summary>Both flows of each connection of a floating IP.</summary>
    IReadOnlyList<FlowKey> Of(IPAddress address);

    /// <summary>The clients of all protected connections that this node has records of, as of the last call.</summary>
    IReadOnlyCollection<FlowKey> Known(IPAddress address);

    /// <summary>Returns the clients of the protected connections that pass through this node now.</summary>
    IEnumerable<FlowKey> Current(IPAddress address);

    /// <summary>Closes all protected connections of the address, or only the idle ones.</summary>
    void Close(IPAddress address, bool onlyIdle);
}
