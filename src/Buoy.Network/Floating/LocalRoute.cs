using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Keeps a floating IP local by a route while it is off the interface, so that its connections continue. That is needed
/// during a drain, together with a cloud's resource agent, and without quorum.
/// </summary>
internal sealed class LocalRoute(AddressHost host)
{
    /// <summary>True if the address was taken off the interface because this node has lost quorum.</summary>
    private bool _isUnlisted;

    public bool IsSet { get; private set; }

    /// <param name="isClosing">Connections have just been closed, and their last packets may still come.</param>
    public void Update(AddressMachine machine, GuardState guard, IAddressKernel kernel, bool isClosing)
    {
        // Scripts find the active node by "ip address". So the address stays off the interface until the cluster has
        // started it here again, or this node answers ARP for it.
        bool wasUnlisted = _isUnlisted, isActive = machine.Role == AddressRole.Active;
        bool isSilentOffer = host.IsOpen && machine.IsOffering && guard != GuardState.Held;
        _isUnlisted = isSilentOffer && (wasUnlisted || machine.AwaitsQuorum);
        if (wasUnlisted && !_isUnlisted && isActive)
        {
            host.Try("address", () => kernel.SetAddress(true));
        }

        bool isNeeded = host.IsOpen && (machine.Drains || _isUnlisted || (isActive ? host.SharesInterface : isClosing));
        if (isNeeded != IsSet)
        {
            IsSet = isNeeded;
            host.Try("local route", () => kernel.SetLocal(isNeeded));
        }

        if (_isUnlisted && !wasUnlisted)
        {
            host.Try("address", () => kernel.SetAddress(false));
        }
    }

    /// <summary>
    /// Called when the kernel has removed the route, or the <see cref="AddressHost"/> no longer uses this
    /// <see cref="IAddressKernel"/>.
    /// </summary>
    public void Forget()
    {
        IsSet = false;
        _isUnlisted = false;
    }
}
