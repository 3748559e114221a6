using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Buoy.Simulation.Cluster;

/// <summary>What stories went through.</summary>
internal sealed class ClusterTotals
{
    public long Seeds { get; set; }

    public long Ms { get; set; }

    public long RingEvents { get; set; }

    public long ControllerEvents { get; set; }

    public long Takeovers { get; set; }

    public long LongestOutage { get; set; }

    /// <summary>Of all that the nodes have logged and done. A refactoring must leave it as it is.</summary>
    public ulong Digest { get; set; }

    public SortedDictionary<string, long> Faults { get; } = new(StringComparer.Ordinal);

    public void Add(ClusterTotals other)
    {
        Seeds += other.Seeds;
        Ms += other.Ms;
        RingEvents += other.RingEvents;
        ControllerEvents += other.ControllerEvents;
        Takeovers += other.Takeovers;
        Digest ^= other.Digest;
        LongestOutage = Math.Max(LongestOutage, other.LongestOutage);
        foreach (var (fault, count) in other.Faults)
        {
            Faults[fault] = Faults.GetValueOrDefault(fault) + count;
        }
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{Seeds} stories, {Ms / 3_600_000.0:F1} hours of cluster life, {RingEvents} events of the ring, "
        + $"{ControllerEvents} of controllers, {Takeovers} times an address was taken, longest outage with a node that "
        + $"was well {LongestOutage} ms; {string.Join(", ", Faults.Select(f => $"{f.Value} × {f.Key}"))}; "
        + $"digest {Digest:x16}");
}

/// <summary>One seed: random faults on a whole cluster, then peace.</summary>
internal sealed class ClusterStory
{
    private const int Steps = 20, ImpairedSteps = 8, BeginMs = 6000;

    /// <summary>After the last fault the cluster is at rest within this, ms; so long nothing may move then.</summary>
    private const int RestMs = 15_000, StillMs = 5000;

    /// <summary>With agents that fail: whatever nobody knows the reason of is tried again ever more seldom.</summary>
    private const int LongRestMs = 45_000;

    private readonly ClusterWorld _world;
    private readonly Random _chance;
    private readonly ClusterTotals _totals = new() { Seeds = 1 };
    private readonly bool _cutsSegment;
    private readonly bool _hasAgentFaults;

    /// <summary>Nothing fails; an operator moves things.</summary>
    private readonly bool _isPlanned;

    /// <summary>Null: the story has only the common faults.</summary>
    private readonly RareFaults? _rare;
    private readonly ImpairingFaults? _impairing;

    /// <summary>A node that has failed again and again stays withdrawn for so long at most.</summary>
    private const int WithdrawnMs = 320_000;

    private ClusterStory(int seed, ClusterSetup setup)
    {
        // An even seed must stay even: it has heartbeat processes.
        _world = new ClusterWorld(seed + (2 * setup.Timing), setup);
        _chance = new Random(seed);
        _cutsSegment = seed % 4 == 3;
        _hasAgentFaults = seed % 7 == 5;
        _isPlanned = seed % 9 == 8 && !setup.IsImpaired && !setup.HasManyChanges;
        _impairing = setup.IsImpaired ? new ImpairingFaults(_world, seed, Count) : null;
        _rare = seed % 29 is >= 2 and < 15 ? new RareFaults(_world, seed, Count) : null;
    }

    public ClusterWorld World => _world;

    /// <summary>Plays a seed. Failure: what did not hold, or null.</summary>
    public static (ClusterTotals Totals, string? Failure, ClusterWorld World) Run(int seed, ClusterSetup setup)
    {
        var story = new ClusterStory(seed, setup);
        string? failure = null;
        try
        {
            if (setup.JudgesForecasts)
            {
                new ForecastJudge(story._world, seed, story.Count).Play();
            }
            else
            {
                story.Play();
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            story._world.Watch.Violations.Add("E: " + e);
        }

        if (story._world.Watch.Violations is { Count: > 0 } violations)
        {
            failure = $"seed {seed}: {violations.Count} violations; replay with "
                + $"./buoy sim --cluster --seed {seed}{(setup.Timing > 0 ? $" --timing {setup.Timing}" : "")} "
                + $"--story\n  {string.Join("\n  ", violations.Take(4))}";
        }

        return (story.Totals(), failure, story._world);
    }

    /// <summary>A story that is told, not drawn: begins with a cluster at rest. What did not hold.</summary>
    /// <param name="seed">An even one has heartbeat processes.</param>
    public static IReadOnlyList<string> Run(ClusterSetup setup, Action<ClusterWorld> faults, int seed = 1)
    {
        var world = new ClusterWorld(seed, setup);
        world.StartAll();
        world.Run(BeginMs);
        faults(world);
        world.Watch.Conclude();
        return world.Watch.Violations;
    }

    /// <summary>Many seeds; the failures each with the command that replays it.</summary>
    public static (ClusterTotals Totals, List<string> Failures) Many(
        int from, int count, Func<int, ClusterSetup> setup, int jobs = 0) =>
        Many(Enumerable.Range(from, count), setup, jobs);

    public static (ClusterTotals Totals, List<string> Failures) Many(
        IEnumerable<int> seeds, Func<int, ClusterSetup> setup, int jobs = 0)
    {
        var gate = new Lock();
        var totals = new ClusterTotals();
        var failures = new SortedDictionary<int, string>();
        Parallel.ForEach(seeds,
            new ParallelOptions { MaxDegreeOfParallelism = jobs > 0 ? jobs : Environment.ProcessorCount }, seed =>
            {
                var (run, failure, _) = Run(seed, setup(seed));
                lock (gate)
                {
                    totals.Add(run);
                    if (failure is not null)
                    {
                        failures[seed] = failure;
                    }
                }
            });
        return (totals, [.. failures.Values]);
    }

    /// <summary>All that happened, a line each.</summary>
    public static void Tell(ClusterWorld world, TextWriter to)
    {
        foreach (var (at, who, text) in world.Story)
        {
            to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{at / 1000.0,8:F3} {who,-7} {text}"));
        }
    }

    private void Play()
    {
        _world.StartAll();
        _world.Run(BeginMs);
        var segment = _world.Segment;
        segment.BeginClients();
        _world.Run(1000);
        int steps = _impairing is null ? Steps : ImpairedSteps;
        for (int step = steps; step > 0 && _world.Watch.Violations.Count == 0; step--)
        {
            Operate();
            _rare?.Operate();
            _impairing?.Disturb();
            if (!_isPlanned && (_impairing is null || _chance.Next(3) == 0))
            {
                Disturb();
                _rare?.Disturb();
            }

            ChangeEverywhere();
            _world.Run(_impairing?.NextPauseMs()
                ?? _chance.Next(4) switch { 0 => 20, 1 => 300, 2 => _chance.Next(9000), _ => _chance.Next(3000) });
        }

        if (_world.Watch.Violations.Count == 0)
        {
            _world.Tell("", "── peace ──");
            _world.HealRing();
            _world.HealSegment();
            _rare?.Mend();
            _impairing?.Mend();
            _world.Witness?.Start();
            _world.Witness?.Heal();
            foreach (var machine in _world.Machines)
            {
                machine.AgentFault = AgentFault.None;
            }

            // A daemon that is just stopping is started when it has ended.
            for (int i = 0; i < 2 || (i < 8 && _world.Machines.Any(static m => m.Daemon?.IsStopping != false)); i++)
            {
                _world.StartAll();
                _world.Run(BeginMs);
            }

            foreach (var machine in _world.Machines.Where(m => m.IsAside || _world.Operator.IsPutAside(m)))
            {
                _world.Operator.SetAside(machine, machine, aside: false);
            }

            _world.Run(_hasAgentFaults || _rare?.HasAgentFaults == true ? LongRestMs : RestMs);
            AwaitWithdrawnNodes();
            _world.Watch.CheckRest();
            if (_isPlanned && (segment.Faults.Count > 0 || segment.Lost > 0))
            {
                _world.Watch.Violations.Add($"C10: {segment.Lost} packets of clients had no answer; "
                    + string.Join("; ", segment.Faults.Take(2)));
            }

            string owners = _world.Watch.Owners();
            _world.Run(StillMs);
            if (_world.Watch.Violations.Count == 0 && _world.Watch.Owners() != owners)
            {
                _world.Watch.Violations.Add($"C4: without a fault {owners} became {_world.Watch.Owners()}");
            }
        }

        _world.Watch.Conclude();
    }

    /// <summary>What people do.</summary>
    private void Operate()
    {
        var machine = _world.Machines[_chance.Next(_world.Machines.Count)];
        if (machine.Daemon is null)
        {
            return;
        }

        switch (_chance.Next(_isPlanned ? 3 : 12))
        {
            case 0:
                _world.Operator.Change(machine);
                break;
            case 1 when machine.IsAside || _world.Machines.Count(static m => !m.IsAside) > 1:
                Count(machine.IsAside ? "online" : "standby");
                _world.Operator.SetAside(machine, machine, !machine.IsAside);
                break;
            case 3:
                Count("daemon stopped in order");
                _world.Operator.Stop(machine);
                break;
        }
    }

    /// <summary>Right after a fault, so that some changes are under way while the nodes part.</summary>
    private void ChangeEverywhere()
    {
        foreach (var machine in _world.Machines.Where(m => _world.Setup.HasManyChanges && m.Daemon is not null))
        {
            switch (_chance.Next(3 * _world.Machines.Count))
            {
                case 0:
                    _world.Operator.Change(machine);
                    break;
                case 1 or 2:
                    _world.Operator.Append(machine, $"contested-{_chance.Next(2)}");
                    break;
            }
        }
    }

    private void DisturbWitness(SimulatedWitness witness)
    {
        switch (_chance.Next(8))
        {
            case 0 when witness.IsOn:
                Count("witness dies");
                witness.Crash();
                break;
            case 1 when witness.IsOn:
                Count("witness dies and starts");
                witness.Crash();
                _world.After(_chance.Next(400), witness.Start);
                break;
            case 2:
                Count("way to the witness cut");
                witness.Cut(_world.Machines[_chance.Next(_world.Machines.Count)].Id);
                break;
            case 3:
                witness.WayMs = _chance.Next(60);
                break;
            case 4 or 5 or 6:
                witness.Start();
                witness.Heal();
                break;
        }
    }

    private void Disturb()
    {
        if (_world.Witness is { } witness)
        {
            DisturbWitness(witness);
        }

        var machine = _world.Machines[_chance.Next(_world.Machines.Count)];
        var others = _world.Machines.Where(m => m != machine).ToList();
        var other = others[_chance.Next(others.Count)];
        if (machine.IsAsleep)
        {
            return;
        }

        switch (_chance.Next(14))
        {
            case 0 or 1 when machine.IsOn:
                Count("power lost");
                machine.Crash();
                break;
            case 0 or 1 or 2 or 3 when machine.Daemon is null:
                machine.Start();
                break;
            case 2 when machine.Daemon is not null:
                Count("daemon killed");
                machine.KillDaemon();
                break;
            case 3 when machine.Daemon is not null:
                Count("daemon killed and started");
                machine.KillDaemon();
                machine.Start();
                break;
            case 4 or 5 when machine.Daemon is not null:
                Count("daemon stands still");
                machine.Pause(_chance.Next(3) == 0 ? _chance.Next(30, 900) : _chance.Next(300, 6000));
                break;
            case 6 or 7:
                Count("ring cut");
                _world.Tell("", $"the ring between {machine.Name} and {other.Name} IS CUT");
                _world.CutRing(machine.Id, other.Id);
                _world.CutRing(other.Id, machine.Id);
                break;
            case 8 or 9 when !_cutsSegment && _chance.Next(2) == 0:
                Count("ring cut one way");
                _world.Tell("", $"the ring from {machine.Name} to {other.Name} IS CUT");
                _world.CutRing(machine.Id, other.Id);
                break;
            case 8 or 9 when _cutsSegment:
                Count("segment cut");
                _world.Tell("", $"the segment between {machine.Name} and {other.Name} IS CUT");
                _world.CutSegment(machine.Id, other.Id);
                break;
            case 10 when machine.Programs.Count > 0 && machine.Daemon is not null:
                Count("program dies");
                machine.KillProgram(machine.Programs.Min!);
                break;
            case 12 when _hasAgentFaults:
                machine.AgentFault = (AgentFault)_chance.Next(4);
                Count($"agent {machine.AgentFault}");
                _world.Tell(machine.Name, $"agents: {machine.AgentFault}");
                break;
            case 11 when _cutsSegment:
                _world.Tell("", "the segment is whole");
                _world.HealSegment();
                break;
            default:
                _world.Tell("", "the ring's network is whole");
                _world.HealRing();
                break;
        }
    }

    private void Count(string fault) => _totals.Faults[fault] = _totals.Faults.GetValueOrDefault(fault) + 1;

    private ClusterTotals Totals()
    {
        (_totals.Ms, _totals.RingEvents, _totals.ControllerEvents) = (_world.Now, _world.Ring.Events, _world.Events);
        _world.Operator.Fates.ToList().ForEach(f => _totals.Faults[f.Key] = f.Value);
        _totals.Takeovers = _world.Watch.Takeovers;
        _totals.Digest = BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(string.Concat(_world.Story))));
        _totals.LongestOutage = Math.Max(_world.Watch.LongestOutage, _world.Watch.Service.LongestOutage);
        return _totals;
    }

    private void AwaitWithdrawnNodes()
    {
        long end = _world.Now + WithdrawnMs;
        bool waits = _world.Setup is { IsShared: true, IsImpaired: true };
        while (waits && _world.Now < end)
        {
            waits = _world.Machines.Any(static m => m.Daemon?.Context.Health.Healthier().Any() == true);
            _world.Run(StillMs);
        }
    }
}
