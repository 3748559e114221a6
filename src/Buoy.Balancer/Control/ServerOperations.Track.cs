using Buoy.Balancer.Health;

namespace Buoy.Balancer.Control;

/// <summary>
/// Servers that take another's state (configuration manual 5.2 <c>track</c>). Each change is propagated along the chain
/// of trackers, one server after the other.
/// </summary>
public sealed partial class ServerOperations
{
    private static string Up(ServerRuntime s) => s.Health.State == OperationalState.Stopped ? "DOWN" : "UP";

    /// <summary>Gives a server the state of the one it tracks, at the start.</summary>
    private static void BeginTracking(ServerRuntime s, long now)
    {
        for (var t = s.Tracked; t is not null; t = t.Tracked)
        {
            if (t.Health.InMaintenance)
            {
                s.Health.SetAdmin(AdminFlags.InheritedMaintenance, now);
            }

            if (t.Health.Draining)
            {
                s.Health.SetAdmin(AdminFlags.InheritedDrain, now);
            }

            if (t.Tracked is null && !s.Health.InMaintenance && t.Health.State != s.Health.State)
            {
                s.Health.Follow(t.Health.State, now);
            }
        }
    }

    /// <summary>Propagates a server's change to up, down or stopping to its trackers.</summary>
    private void UpdateTrackers(ServerRuntime s, HealthEffect effect, long now)
    {
        if (effect is not (HealthEffect.WentDown or HealthEffect.WentUp or HealthEffect.WentStopping))
        {
            return;
        }

        foreach (var t in s.Trackers)
        {
            bool stopping = IsStopping(t);
            Apply(t, t.Health.Follow(s.Health.State, now), $" via {s.FullName}", now, stopping);
        }
    }

    /// <summary>Gives a server that leaves its own maintenance the state of the one it tracks.</summary>
    private static void FollowAgain(ServerRuntime s, long now)
    {
        if (s.Tracked is { } t)
        {
            s.Health.Follow(t.Health.State, now);
        }
    }

    private void MaintainTrackers(ServerRuntime s, long now)
    {
        foreach (var t in s.Trackers)
        {
            bool stopping = IsStopping(t);
            EnterMaintenance(t, AdminFlags.InheritedMaintenance, $" via {s.FullName}", stopping, now);
        }
    }

    private void LeaveMaintenanceOfTrackers(ServerRuntime s, long now)
    {
        if (s.Health.InMaintenance)
        {
            return;
        }

        foreach (var t in s.Trackers)
        {
            LeaveMaintenance(t, AdminFlags.InheritedMaintenance, "leaving maintenance", now);
        }
    }

    private void DrainTrackers(ServerRuntime s, long now)
    {
        foreach (var t in s.Trackers.Where(t => !t.Health.Admin.HasFlag(AdminFlags.InheritedDrain)))
        {
            bool was = t.Health.Draining;
            t.Health.SetAdmin(AdminFlags.InheritedDrain, now);
            Publish(t, now);
            if (!was && !t.Health.InMaintenance)
            {
                LogAndMail(t, Notice, $"{Server(t)} enters drain state via {s.FullName}.{Online(t)}");
            }

            UpdateBackend(t, now);
            DrainTrackers(t, now);
        }
    }

    private void StopDrainOfTrackers(ServerRuntime s, long now, bool log)
    {
        if (s.Health.Draining)
        {
            return;
        }

        foreach (var t in s.Trackers.Where(t => t.Health.Admin.HasFlag(AdminFlags.InheritedDrain)))
        {
            t.Health.ClearAdmin(AdminFlags.InheritedDrain, now);
            Publish(t, now);
            if (log && !t.Health.Draining)
            {
                LogAndMail(t, Notice, $"{Server(t)} is {Up(t)} (leaving forced drain).");
            }

            UpdateBackend(t, now);
            StopDrainOfTrackers(t, now, log);
        }
    }
}
