using Buoy.Cluster.Witness;
using Buoy.Features.Witness.Protocol;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// A Lease object on the witness's machine, and each daemon's election. A request that its node has given up may still
/// be carried out, long after.
/// </summary>
internal sealed class SimulatedLease(ClusterWorld world, SimulatedWitness machine)
{
    private const int TimeoutMs = 1000;
    private readonly Dictionary<SimulatedDaemon, LeaseElection> _elections = [];
    private LeaseState _state = new("0", default);
    private long _writes;

    public void Ask(SimulatedDaemon daemon, WitnessRequest question)
    {
        if (!_elections.TryGetValue(daemon, out var election))
        {
            _elections[daemon] = election = new LeaseElection((ulong)_elections.Count + 1);
        }

        Carry(daemon, election.OnRequest(question, world.Now));
    }

    private void Carry(SimulatedDaemon daemon, IReadOnlyList<LeaseStep> steps)
    {
        foreach (var step in steps)
        {
            if (step is LeaseResponse a)
            {
                daemon.OnWitness(a.Response);
            }
            else
            {
                Request(daemon, _elections[daemon], step);
            }
        }
    }

    private void Request(SimulatedDaemon daemon, LeaseElection election, LeaseStep step)
    {
        void Fail() => daemon.After(TimeoutMs, () => Carry(daemon, election.OnFailed(world.Now)));
        if (!machine.Reaches(daemon.Machine.Id))
        {
            world.After(world.Chance.Next(3 * TimeoutMs),
                () => _ = machine.Reaches(daemon.Machine.Id) ? Serve(step) : null);
            Fail();
            return;
        }

        machine.Travel(() =>
        {
            var state = Serve(step);
            machine.Travel(() =>
            {
                if (!machine.IsOn || !machine.IsHeardBy(daemon.Machine.Id))
                {
                    Fail();
                    return;
                }

                daemon.After(0, () => Carry(daemon,
                    state is null ? election.OnConflict(world.Now) : election.OnDone(state, world.Now)));
            });
        });
    }

    /// <summary>Null: a conflict.</summary>
    private LeaseState? Serve(LeaseStep step)
    {
        if (step is not WriteLease write)
        {
            return _state;
        }

        if (write.Version != _state.Version && !world.Setup.Mutation.HasFlag(ClusterMutation.WritesBlindly))
        {
            return null;
        }

        if (write.Spec != _state.Spec)
        {
            world.Tell("witness", write.Spec.ToString());
        }

        return _state = new LeaseState($"{++_writes}", write.Spec);
    }
}
