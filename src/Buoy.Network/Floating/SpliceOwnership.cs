using System.Net;

namespace Buoy.Network.Floating;

/// <summary>Tells the agent when a floating IP's protected connections become this node's, or another's.</summary>
internal sealed class SpliceOwnership
{
    private bool _leads, _owns;

    /// <summary>True: their packets take another way from now on.</summary>
    /// <param name="isEnding">A stop without a drain, which the agent reports: it may have to close them.</param>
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
