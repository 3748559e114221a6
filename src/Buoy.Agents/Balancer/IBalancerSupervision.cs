namespace Buoy.Agents.Balancer;

/// <summary>What the daemon's parts may ask of the built-in balancer's agent. Use it only on the event loop.</summary>
public interface IBalancerSupervision
{
    /// <summary>Returns the role of a resource's process on this node.</summary>
    BalancerRole RoleOf(string resource);

    /// <summary>
    /// Returns whether a resource's process listens here, why its last start as a standby failed, and since when such
    /// starts fail.
    /// </summary>
    (bool Listens, string? StandbyError, DateTimeOffset FailsSince) StateOf(string resource);

    /// <summary>
    /// Passes a resource its parameters from the CIB. A passive node runs no operation that would deliver them.
    /// </summary>
    void Tune(string resource, BalancerTuning tuning);

    /// <summary>Tells the agent that the CIB no longer has a resource.</summary>
    void Dismiss(string resource);
}
