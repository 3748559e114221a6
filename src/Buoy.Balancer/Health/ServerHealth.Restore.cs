namespace Buoy.Balancer.Health;

/// <summary>Sets a state that comes from another process or node, rather than from checks.</summary>
public sealed partial class ServerHealth
{
    /// <summary>Takes over the health counter from another balancer, in which the server has the same state.</summary>
    public void Continue(int health) => Health = Math.Clamp(health, 0, Full);

    /// <summary>
    /// Starts the server as down or as stopping. One passed check brings it up, as with <c>init-state down</c>.
    /// </summary>
    public void BeginFailed(OperationalState state)
    {
        State = state;
        Health = state == OperationalState.Stopped ? Rise - 1 : Rise;
    }

    /// <summary>Replaces the initial state with the one that the previous process saved.</summary>
    /// <param name="enabled">
    /// True if the server is <c>disabled</c> in the configuration, but was enabled at run time.
    /// </param>
    /// <param name="health">The saved health counter, or null to choose one that fits the state.</param>
    /// <param name="since">When the state was entered, in milliseconds.</param>
    public void Restore(OperationalState state, AdminFlags admin, bool enabled, int? health, long since)
    {
        if (enabled)
        {
            Admin &= ~AdminFlags.ForcedMaintenance;
        }

        Admin |= admin;
        LastChange = since;
        if (InMaintenance)
        {
            State = OperationalState.Stopped;
            Health = 0;
            return;
        }

        State = state == OperationalState.Starting && SlowStart <= 0 ? OperationalState.Running : state;
        if (State == OperationalState.Stopped)
        {
            Health = Math.Min(health ?? 0, Rise - 1);
        }
        else
        {
            int fallback = State == OperationalState.Stopping ? Health : Full;
            Health = Math.Clamp(health ?? fallback, Rise, Full);
        }
    }
}
