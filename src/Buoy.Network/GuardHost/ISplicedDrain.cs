using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Protected connections that the next node cannot continue. They have no sockets, and drain here as those that have.
/// </summary>
public interface ISplicedDrain
{
    /// <summary>Both flows of each connection of a floating IP, and how many packets they have had.</summary>
    (IReadOnlyList<FlowKey> Flows, long Packets) Of(IPAddress address);

    /// <summary>Closes them: all, or those that carry nothing at the moment.</summary>
    void Close(IPAddress address, bool onlyIdle);
}
