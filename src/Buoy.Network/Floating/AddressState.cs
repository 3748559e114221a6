namespace Buoy.Network.Floating;

/// <summary>The state of an <see cref="AddressMachine"/>. Other nodes see only its <see cref="AddressRole"/>.</summary>
public enum AddressState
{
    /// <summary>Nothing is served here. If it is started, it waits for its services or for the right to take it.
    /// </summary>
    Passive,

    /// <summary>As passive, but earlier connections are served. They also are during a request or a take.</summary>
    Draining,

    /// <summary>It is started and ready, and asks the active node to release the address.</summary>
    Requesting,

    /// <summary>The guard probes for the address, or activates it.</summary>
    Taking,

    /// <summary>It serves, and the cluster has started it here.</summary>
    Active,

    /// <summary>It serves after an early takeover, and the cluster has not decided yet.</summary>
    Provisional,

    /// <summary>It was stopped here and still serves, until its successor is ready.</summary>
    Offering,
}
