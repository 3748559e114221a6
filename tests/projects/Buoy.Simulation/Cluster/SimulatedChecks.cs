using Buoy.Agents.NodeHealth;
using Buoy.Replication;

namespace Buoy.Simulation.Cluster;

/// <summary>A balancer's health checks of one backend, reported to the product's <see cref="BalancerChecks"/>.
/// </summary>
internal sealed class SimulatedChecks(Machine machine)
{
    public const int InterMs = 1000, Fall = 3;
    private int _failed;

    /// <summary>The balancer that runs now has reached a server.</summary>
    public bool HasPassed { get; private set; }

    /// <summary>The phase differs with each daemon.</summary>
    public void ReportTo(SimulatedDaemon daemon)
    {
        var checks = new BalancerChecks(daemon.Context);
        daemon.After(machine.World.SideChance.Next(InterMs), Check);

        void Check()
        {
            daemon.After(InterMs, Check);
            if (!machine.Listens)
            {
                Reset();
                return;
            }

            (_failed, HasPassed) = machine.Lacks(Impairment.Servers) ? (_failed + 1, HasPassed) : (0, true);

            // A server that has never passed is down after its first check.
            var health = _failed == 0 ? BackendHealth.Passed : !HasPassed ? BackendHealth.NoneUp
                : _failed < Fall ? BackendHealth.Failing : BackendHealth.AllDown;
            checks.Note(ClusterSetup.Balancer,
                new Frame(FrameKind.Checks, Body: CheckOutcome.Write([new("servers", health, 0)])),
                daemon.Context.HoldsAny);
        }
    }

    /// <summary>The balancer has ended.</summary>
    public void Reset() => (_failed, HasPassed) = (0, false);
}
