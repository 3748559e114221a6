using Buoy.Cluster.Witness;
using Buoy.Features.Witness.Protocol;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// A third machine with a witness, beside the ring and the address's segment: it may be cut off from each node, slow,
/// started again or dead. Its core is the program's.
/// </summary>
internal sealed class SimulatedWitness(ClusterWorld world)
{
    private const int DiskMs = 5;
    private readonly HashSet<uint> _cut = [];
    private readonly HashSet<uint> _deaf = [];
    private WitnessCluster? _core;
    private WitnessRecord _disk = WitnessRecord.Nobody;
    private SimulatedLease? _lease;
    private ulong _runs;

    /// <summary>How long a datagram takes, one way, ms.</summary>
    public int WayMs { get; set; } = 1;

    public bool IsOn => _core is not null;

    /// <summary>It answers this node.</summary>
    public bool Reaches(uint node) => IsOn && !_cut.Contains(node);

    public void Start()
    {
        if (_core is null)
        {
            world.Tell("witness", "starts");
            _core = new WitnessCluster(
                ++_runs, Has(ClusterMutation.WitnessForgets) ? world.Now - 3_600_000 : world.Now,
                Has(ClusterMutation.WitnessForgets) ? WitnessRecord.Nobody : _disk, Assert.Fail);
        }
    }

    public void Crash()
    {
        world.Tell("witness", "DIES");
        _core = null;
    }

    public void Cut(uint node)
    {
        world.Tell("witness", $"CANNOT BE REACHED from n{node}");
        _cut.Add(node);
    }

    /// <summary>The node's questions arrive, and no answer does.</summary>
    public void CutAnswers(uint node)
    {
        world.Tell("witness", $"IS NOT HEARD by n{node}");
        _deaf.Add(node);
    }

    /// <summary>Its answers reach this node.</summary>
    public bool IsHeardBy(uint node) => !_cut.Contains(node) && !_deaf.Contains(node);

    public void Heal()
    {
        _cut.Clear();
        _deaf.Clear();
    }

    public void Heal(uint node) => _cut.Remove(node);

    /// <summary>A node's question; the answer comes to the same run of its daemon.</summary>
    public void Ask(SimulatedDaemon daemon, WitnessRequest question)
    {
        if (world.Setup.IsWitnessALease)
        {
            (_lease ??= new SimulatedLease(world, this)).Ask(daemon, question);
            return;
        }

        uint node = daemon.Machine.Id;
        if (_cut.Contains(node))
        {
            return;
        }

        Travel(() =>
        {
            if (_core is not { } core || core.OnRequest(question, world.Now) is not { } answer)
            {
                return;
            }

            Write(core);
            Travel(() =>
            {
                if (IsHeardBy(node))
                {
                    daemon.After(0, () => daemon.OnWitness(answer));
                }
            });
        });
    }

    private void Write(WitnessCluster core)
    {
        if (core.TakeRecord() is { } record)
        {
            world.After(DiskMs, () =>
            {
                // What was on its way to the disk when the process died may be there or not.
                if (_core == core || world.Chance.Next(2) == 0)
                {
                    _disk = record;
                }

                if (_core == core)
                {
                    core.OnStored(done: true);
                    Write(core);
                }
            });
        }
    }

    public void Travel(Action arrive) => world.After(WayMs + world.Chance.Next(2), arrive);

    private bool Has(ClusterMutation mutation) => world.Setup.Mutation.HasFlag(mutation);

    public sealed class Link(SimulatedDaemon daemon) : IWitnessLink
    {
        public void Ask(in WitnessRequest question) => daemon.World.Witness!.Ask(daemon, question);

        public void Dispose()
        {
        }
    }
}
