using Buoy.Membership.Links;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// Whole nodes on virtual time, in one thread, from one seed: the ring (<see cref="Simulation"/>), the controller with
/// the scheduler, the guard of addresses on a simulated segment, agents that are functions.
/// <code>
///   ClusterWorld ── one clock ──┬── Simulation: the ring's cores and their network
///                               ├── AddressSegment, SimulatedGateway: ARP and the clients
///                               └── Machine, one for each node ─┬─ SimulatedKernel
///                                                               └─ SimulatedDaemon, one for each run of the daemon
///                                                                    ├── DaemonCore: the product's
///                                                                    ├── AddressNode, AddressHost: the product's
///                                                                    └── SimulatedAgents
/// </code>
/// </summary>
internal sealed class ClusterWorld
{
    private const int PackedContents = 1300, RingLink = 0, SpareLink = 1;
    private readonly PriorityQueue<Action, (long At, long Order)> _agenda = new();
    private readonly Dictionary<(uint, uint), List<(long From, long To)>> _segmentCuts = [];
    private readonly HashSet<(uint From, uint To)> _deaf = [];
    private long _order;

    public ClusterWorld(int seed, ClusterSetup setup)
    {
        Setup = setup;
        Chance = new Random(seed);
        SideChance = new Random(seed ^ 0x51DE);
        Gateway = new SimulatedGateway(this);
        Ring = new Simulation(seed, setup.Nodes) { HasHeartbeats = seed % 2 == 0 };
        Ring.Stage(setup.Quorum, setup.HasSpareLink ? 2 : 1, LinkMode.Passive, spare: setup.HasSpareLink);
        Ring.StageUser(node => Machines![(int)node.Id - 1].OnDaemonStarts(node), PackedContents);
        Machines = [.. Ring.Nodes.Select(n => new Machine(this, n))];
        Segment = new AddressSegment(this);
        Router = setup.Announce == Network.Announcing.AnnounceKind.Arp ? null : new SimulatedRouter(this);
        foreach (var machine in Machines.Where(_ => setup.TokenMs != Ring.Parameters.Token))
        {
            machine.WriteToken(setup.TokenMs);
        }

        Watch = new ClusterWatch(this);
        Operator = new Operator(this);
        Witness = setup.HasWitness ? new SimulatedWitness(this) : null;
        Witness?.Start();
    }

    public ClusterSetup Setup { get; }

    /// <summary>Chance of everything but the ring, whose own is not disturbed.</summary>
    public Random Chance { get; }

    /// <summary>For health checks and later announcements, so that their number does not change a seed's other draws.
    /// </summary>
    public Random SideChance { get; }

    public SimulatedGateway Gateway { get; }

    /// <summary>What all nodes lack: the servers are down, or the gateway is.</summary>
    public Impairment Impairment
    {
        get;
        set
        {
            if (field != value)
            {
                Tell("", $"ALL NODES LACK: {field = value}");
            }
        }
    }

    public Simulation Ring { get; }

    public IReadOnlyList<Machine> Machines { get; }

    public ClusterWatch Watch { get; }

    public Operator Operator { get; }

    /// <summary>Null: there is none.</summary>
    public SimulatedWitness? Witness { get; }

    public long Now => Ring.Now;

    /// <summary>Nodes in corosync.conf whose daemons have never run.</summary>
    public int AbsentVotes { get; set; }

    /// <summary>A firewall has begun to drop the heartbeats.</summary>
    public bool DropsHeartbeats { get; set; }

    /// <summary>Events of the controllers.</summary>
    public long Events { get; set; }

    /// <summary>What happened, for people.</summary>
    public List<(long At, string Who, string Text)> Story { get; } = [];

    public AddressSegment Segment { get; }

    /// <summary>Null: the address is announced by ARP.</summary>
    public SimulatedRouter? Router { get; }

    public void Tell(string who, string text) => Story.Add((Now, who, text));

    /// <summary>Does something in so many ms.</summary>
    public void After(long ms, Action action) => _agenda.Enqueue(action, (Now + Math.Max(0, ms), _order++));

    /// <summary>Runs until a moment; every step is watched.</summary>
    public void RunTo(long end)
    {
        while (true)
        {
            long next = Math.Min(Ring.NextAt, _agenda.TryPeek(out _, out var due) ? due.At : long.MaxValue);
            next = Math.Clamp(next, Now, end);
            Ring.RunTo(next);
            while (_agenda.TryPeek(out var action, out due) && due.At <= next)
            {
                _agenda.Dequeue();
                action();
            }

            // The other invariants know nothing of bans, or of the lacks that ForecastJudge makes up.
            if (!Setup.JudgesForecasts)
            {
                Watch.Look();
            }

            if (next == end)
            {
                return;
            }
        }
    }

    public void Run(long ms) => RunTo(Now + ms);

    // ── Networks ─────────────────────────────────────────────────────────────────────────────────────────────────

    /// <summary>Cuts the ring's network between two nodes.</summary>
    public void CutRing(uint from, uint to)
    {
        RingCutUntil = long.MaxValue;
        Ring.Cut(from, to, RingLink);
    }

    /// <summary>When the last cut of the ring's network ended.</summary>
    public long RingCutUntil { get; private set; } = long.MinValue;

    /// <summary>Cuts the address's segment between two nodes.</summary>
    public void CutSegment(uint a, uint b)
    {
        CutSegmentOneWay(a, b);
        CutSegmentOneWay(b, a);
    }

    /// <summary>Cuts the address's segment from one node to another.</summary>
    public void CutSegmentOneWay(uint from, uint to)
    {
        NoteApart(from, to, long.MaxValue);
        _deaf.Add((from, to));
        Ring.Cut(from, to, SpareLink);
    }

    /// <summary>A node's port on the segment keeps its carrier and forwards nothing.</summary>
    public void BlockPort(Machine machine)
    {
        Tell(machine.Name, "its PORT BLOCKS");
        machine.IsPlugged = false;
        foreach (var other in Machines.Where(m => m != machine))
        {
            CutSegment(machine.Id, other.Id);
        }
    }

    /// <summary>All ports of a node block.</summary>
    public void Isolate(Machine machine)
    {
        Tell(machine.Name, "IS ISOLATED");
        BlockPort(machine);
        Witness?.Cut(machine.Id);
        foreach (var other in Machines.Where(m => m != machine))
        {
            CutRing(machine.Id, other.Id);
            CutRing(other.Id, machine.Id);
        }
    }

    /// <summary>A node is cut off from the other nodes and the clients, but its gateway still answers ARP.</summary>
    public void Strand(Machine machine)
    {
        Tell(machine.Name, "IS STRANDED");
        machine.IsStranded = true;
        foreach (var other in Machines.Where(m => m != machine))
        {
            CutSegment(machine.Id, other.Id);
            CutRing(machine.Id, other.Id);
            CutRing(other.Id, machine.Id);
        }
    }

    /// <summary>Two nodes cannot ask each other on the segment from now until a moment.</summary>
    public void NoteApart(uint a, uint b, long until)
    {
        _segmentCuts.TryAdd(Pair(a, b), []);
        _segmentCuts[Pair(a, b)].Add((Now, until));
    }

    /// <summary>The ring's network is whole again.</summary>
    public void HealRing()
    {
        RingCutUntil = Math.Min(RingCutUntil, Now);
        Ring.Heal(RingLink);
    }

    /// <summary>The address's segment is whole again.</summary>
    public void HealSegment()
    {
        Ring.Heal(SpareLink);
        _deaf.Clear();
        foreach (var machine in Machines)
        {
            machine.IsPlugged = true;
            machine.IsStranded = false;
        }

        foreach (var cuts in _segmentCuts.Values)
        {
            for (int i = 0; i < cuts.Count; i++)
            {
                cuts[i] = cuts[i].To == long.MaxValue ? (cuts[i].From, Now) : cuts[i];
            }
        }
    }

    /// <summary>Two nodes reach each other on the segment.</summary>
    public bool Reaches(uint a, uint b) => Passes(a, b) && Passes(b, a);

    /// <summary>What one node sends on the segment reaches another.</summary>
    public bool Passes(uint from, uint to) => !_deaf.Contains((from, to));

    /// <summary>Times when two nodes did not reach each other on the segment.</summary>
    public IReadOnlyList<(long From, long To)> SegmentCuts(uint a, uint b) =>
        _segmentCuts.GetValueOrDefault(Pair(a, b)) ?? [];

    private static (uint, uint) Pair(uint a, uint b) => (Math.Min(a, b), Math.Max(a, b));

    // ── All of it ────────────────────────────────────────────────────────────────────────────────────────────────

    /// <summary>Whatever is off or dead comes back.</summary>
    public void StartAll()
    {
        foreach (var machine in Machines)
        {
            machine.Start();
        }
    }
}
