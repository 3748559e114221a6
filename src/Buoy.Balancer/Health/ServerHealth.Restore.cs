namespace Buoy.Balancer.Health;

/// <summary>States that come from outside.</summary>
public sealed partial class ServerHealth
{
    /// <summary>Goes on with the counter of another balancer that has the same state.</summary>
    public void Continue(int health) => Health = Math.Clamp(health, 0, Full);

    /// <summary>Begins as down or as stopping. One passed check brings it up, as with <c>init-state down</c>.</summary>
    public void BeginFailed(OperationalState state)
    {
        State = state;
        Health = state == OperationalState.Stopped ? Rise - 1 : Rise;
    }

    /// <summary>The state that a predecessor saved, in place of the first one.</summary>
    /// <param name="enabled">The maintenance of the configuration had been ended.</param>
    /// <param name="health">The counter; null = it stays.</param>
    /// <param name="since">When the state was entered, ms.</param>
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
        Health = State == OperationalState.Stopped ? Math.Min(health ?? 0, Rise - 1)
            : Math.Clamp(health ?? (State == OperationalState.Stopping ? Health : Full), Rise, Full);
    }
}
