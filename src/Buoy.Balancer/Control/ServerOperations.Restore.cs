using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Control;

/// <summary>
/// Restores the servers' state from the previous process (configuration manual 4.2 <c>load-server-state-from-file</c>).
/// </summary>
public sealed partial class ServerOperations
{
    /// <summary>Reinitialises all servers as if there had been no state file.</summary>
    internal void DiscardRestored(long now) => Begin(now, static s =>
    {
        var line = s.Config;
        if (s.Service is null)
        {
            s.UserWeight = line.Weight;
            s.Port = line.Port;
        }

        s.CheckStatus = CheckStatus.Initializing;
        s.CheckResult = CheckResult.Unknown;
        s.CheckEnabled = line.Check;
        s.CheckAddress = line.CheckAddress;
        s.CheckPort = line.CheckPort ?? 0;
        if (s.Agent is { } agent)
        {
            s.Health.HasAgent = true;
            agent.Enabled = true;
            agent.Address = agent.Config.Address;
            agent.Port = agent.Config.Port;
        }
    });

    /// <summary>
    /// Gives a server that has had no check yet, and those that track it, the state that the previous process knew.
    /// That process has acted on the failure, so no session is shut down again.
    /// </summary>
    internal void BeginFailed(ServerRuntime s, OperationalState failed, long now)
    {
        s.Health.BeginFailed(failed);
        Publish(s, now);
        if (failed == OperationalState.Stopped)
        {
            LogAndMail(s, Notice, $"{Server(s)} is DOWN, as in the previous process.");
        }
        else
        {
            Log(s, Notice, $"{Server(s)} is stopping, as in the previous process.");
        }

        UpdateBackend(s, now);
        foreach (var tracker in s.Trackers.Where(static tracker => tracker.Health.Usable))
        {
            BeginFailed(tracker, failed, now);
        }
    }

    private void Restore(ServerRuntime s, long now)
    {
        if (!state.Config.SavedServers.TryGetValue((s.Backend.Config.Name, s.Config.Name), out var saved))
        {
            return;
        }

        if (saved.InitialWeight == s.Config.Weight)
        {
            s.UserWeight = saved.UserWeight;
        }

        if (saved.Port > 0)
        {
            if (saved.Port != s.Port && s.Port > 0)
            {
                state.Console?.Invoke(
                    Severity.Warning, $"config : server '{s.FullName}' keeps port {saved.Port} of the server state "
                    + $"file; the configuration says {s.Port}. Remove the server from that file to use port {s.Port}.");
            }

            s.Port = saved.Port;
        }

        // A check was disabled if it has the flag "configured" (2) but not "enabled" (4). A check that is new in the
        // configuration has neither.
        static bool WasDisabled(int flags) => (flags & 6) == 2;
        if (s.Config.Check)
        {
            s.CheckStatus = (CheckStatus)saved.CheckStatus;
            s.CheckResult = (CheckResult)saved.CheckResult;
            s.CheckEnabled = !WasDisabled(saved.CheckState);
            if (saved.CheckPort > 0)
            {
                s.CheckPort = saved.CheckPort;
            }

            s.CheckAddress = saved.CheckAddress ?? s.CheckAddress;
        }

        if (s.Agent is { } agent)
        {
            agent.Enabled = !WasDisabled(saved.AgentState);
            s.Health.HasAgent = agent.Enabled;
            agent.Address = saved.AgentAddress ?? agent.Address;
            if (saved.AgentPort > 0)
            {
                agent.Port = saved.AgentPort;
            }
        }

        // A saved state that "disabled" or "check" caused is dropped if that keyword has been removed from the
        // configuration.
        const int CheckConfigured = 2;
        bool wasDisabled = ((AdminFlags)saved.Admin & AdminFlags.ConfiguredMaintenance) != 0;
        bool enabled = wasDisabled && !s.Config.Disabled;
        bool isUnchecked = !s.Config.Check && s.Agent is null && s.Config.Track is null;
        bool revived = isUnchecked && (enabled || (saved.CheckState & CheckConfigured) != 0);
        var admin = (AdminFlags)saved.Admin & (enabled ? AdminFlags.ForcedDrain
            : AdminFlags.ForcedMaintenance | AdminFlags.ForcedDrain);

        // "disabled" in the configuration applies, unless an operator had ended that maintenance at run time.
        bool ended = s.Config.Disabled && wasDisabled
            && (admin & AdminFlags.ForcedMaintenance) == 0;
        var operational = revived ? OperationalState.Running : (OperationalState)saved.State;
        int? checkHealth = s.Config.Check ? saved.CheckHealth : null;
        s.Health.Restore(operational, admin, ended, checkHealth, now - (saved.Age * 1000));
    }
}
