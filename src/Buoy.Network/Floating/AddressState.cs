namespace Buoy.Network.Floating;

/// <summary>The state of an <see cref="AddressMachine"/>. Other nodes see only its <see cref="AddressRole"/>.</summary>
public enum AddressState
{
    /// <summary>
    /// Nothing is served here. If the resource is started, the node waits for its services or for permission to take
    /// the address.
    /// </summary>
    Passive,

    /// <summary>
    /// Like <see cref="Passive"/>, but existing connections are still served. They are also served in the states
    /// <see cref="Requesting"/> and <see cref="Taking"/>.
    /// </summary>
    Draining,

    /// <summary>
    /// The resource is started and ready here, and this node asks the active node to release the address.
    /// </summary>
    Requesting,

    /// <summary>
    /// The <see cref="Guard.AddressGuard"/> probes for another owner of the address, or activates the address.
    /// </summary>
    Taking,

    /// <summary>This node serves the address, and the cluster has started the resource here.</summary>
    Active,

    /// <summary>This node serves the address after an early takeover, and the cluster has not decided yet.</summary>
    Provisional,

    /// <summary>
    /// The resource was stopped here, but this node still serves the address until its successor is ready.
    /// </summary>
    Offering,
}
