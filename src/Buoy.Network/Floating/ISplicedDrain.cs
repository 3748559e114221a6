using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Protected connections that the next node cannot continue. They have no sockets, and drain here as those that have.
/// </summary>
public interface ISplicedDrain
{
    /// <summary>Both flows of each connection of a floating IP.</summary>
    IReadOnlyList<FlowKey> Of(IPAddress address);

    /// <summary>The clients of all protected connections that this node has records of, as of the last call.</summary>
    IReadOnlyCollection<FlowKey> Known(IPAddress address);

    /// <summary>The clients of those that pass through this node now.</summary>
    IEnumerable<FlowKey> Current(IPAddress address);

    /// <summary>Closes them: all, or those that carry nothing at the moment.</summary>
    void Close(IPAddress address, bool onlyIdle);
}
