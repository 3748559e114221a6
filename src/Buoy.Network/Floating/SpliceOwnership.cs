using System.Net;

namespace Buoy.Network.Floating;

/// <summary>
/// Notifies the agent when this node gains or loses ownership of a floating IP's protected connections.
/// </summary>
internal sealed class SpliceOwnership
{
    private bool _leads, _owns;

    /// <summary>
    /// Notifies the agent of changes. Returns true if the packets of the protected connections take another path from
    /// now on.
    /// </summary>
    /// <param name="isEnding">
    /// Whether this is a stop without a drain. The agent reports that itself, because it may have to close the
    /// connections.
    /// </param>
    public bool Follow(AddressMachine machine, IAddressAgent agent, IPAddress address, bool isEnding)
    {
        bool hasMoved = _leads != machine.Leads;
        if (hasMoved)
        {
            _leads = !_leads;
            agent.OnActive(address, _leads);
        }

        bool owns = machine is { Role: AddressRole.Active, IsOffering: false, SeemsCutOff: false };
        if (owns != _owns || (owns && hasMoved))
        {
            _owns = owns;
            if (owns || !isEnding)
            {
                agent.OnOwnership(address, owns);
            }
        }

        return hasMoved;
    }
}
