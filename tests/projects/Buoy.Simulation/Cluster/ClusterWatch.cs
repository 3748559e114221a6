using Buoy.Agents;

namespace Buoy.Simulation.Cluster;

/// <summary>What must hold whatever happens, looked at after each step, and at the end in peace.</summary>
/// <remarks>
/// C1: two machines that reach each other on the segment never speak for one address together.
/// C2: while one node is well and sees the clients, some node answers again within a bound.
/// <see cref="ServiceWatch"/> adds that a client is served, and C15.
/// C3: in peace the cluster comes to rest: one owner, replicas equal, nothing left to do.
/// C4: then nothing moves any more.
/// C5: replicas never differ at equal positions.
/// C6: an address leaves a machine only for a fault of that machine, by order, because the right to it has ended, or
/// for a second owner that could not hear it.
/// C7: nothing starts where quorum was lost, if that matters; and two owners that cannot hear each other are one again
/// within a lease.
/// C8: two agents never work on one resource of a machine at once.
/// C9: an acknowledged change is in the configuration, or reported as a conflict, while any disk with it is left.
/// C10: no client notices a planned move.
/// C11: where a witness decides always, two machines never speak for one address together, whoever hears whom.
/// C12: no connection ends without need: only for a fault of its machine, of the one that had to forward its packets,
/// or of the segment between its machine and one that answers; or for a standby without a successor.
/// C13: in peace no client listens to a connection that is over, and only the owner has the protected connections.
/// C14: where a router or a provider chooses the node, it sends in peace to those that serve, and to no other.
/// It stands for C1 and the second half of C7: nobody probes there, and of two owners only one gets packets.
/// There a cut ring is also a reason in C6 and C12.
/// </remarks>
internal sealed class ClusterWatch(ClusterWorld world)
{
    /// <summary>
    /// How long both must have reached each other before the second spoke: the guard's window.
    /// </summary>
    private const int HearingMs = 160;

    /// <summary>Two that could not hear each other have settled it so long after they can.</summary>
    private const int SettledMs = 1200;

    /// <summary>The longest time without an owner while a node is well.</summary>
    public const int OutageMs = 10_000;

    /// <summary>Who is well for so long has overcome what was.</summary>
    private const int WellMs = 3000;

    /// <summary>A start that was ordered with quorum may still come so long after that is lost.</summary>
    private const int OrderedMs = 500;

    /// <summary>A right that is given anew so late cannot reach the kernel before its lease ends.</summary>
    private const int RenewalMs = 2;

    /// <summary>A right that ends so soon is worked out in every step.</summary>
    private const int AskAgainMs = 400;

    private const string Address = ClusterSetup.Address1;

    // Looked at after each step of time: nothing here allocates or hashes.
    private readonly Machine[] _machines = [.. world.Machines];
    private readonly bool[] _speaks = new bool[world.Machines.Count + 1];
    private readonly long?[] _lostQuorum = new long?[world.Machines.Count + 1];

    private (Machine? Machine, long Since) _sole;
    private long? _silentSince, _rightUntil;
    private long _rightEndedAt;

    public List<string> Violations { get; } = [];

    public ServiceWatch Service => field ??= new ServiceWatch(world, Violations);

    /// <summary>The longest time that nobody answered while a node was well, ms.</summary>
    public long LongestOutage { get; private set; }

    /// <summary>Times that an address went from one machine to another.</summary>
    public int Takeovers { get; private set; }

    public void Look()
    {
        Machine? speaker = null;
        int speakers = 0;
        foreach (var machine in _machines)
        {
            bool speaks = machine.Speaks(Address);
            if (speaks != _speaks[machine.Id])
            {
                _speaks[machine.Id] = speaks;
                world.Tell(machine.Name, speaks ? $"ANSWERS for {Address}" : $"is silent for {Address}");
                Takeovers += speaks ? 1 : 0;
            }

            (speaker, speakers) = speaks ? (machine, speakers + 1) : (speaker, speakers);
            _lostQuorum[machine.Id] = machine.Daemon is { QuorateSince: null } ? _lostQuorum[machine.Id] ?? world.Now
                : null;
        }

        Service.Look();
        LookAtOwner(speakers == 1 ? speaker : null);
        _silentSince = speakers > 0 ? null : _silentSince ?? world.Now;
        if (_silentSince is { } silent)
        {
            LookAtOutage(silent);
        }
    }

    /// <summary>An operation begins on a node.</summary>
    public void OnOperation(SimulatedDaemon daemon, AgentRequest request)
    {
        var machine = daemon.Machine;
        if (machine.Agents.Exists(a => a.Request.ResourceId == request.ResourceId))
        {
            Violations.Add(
                $"C8: {request.ResourceId} {request.Task} on {machine.Name} meets another agent at {world.Now}");
        }

        if (daemon.QuorateSince is null && request.Task == "start" && world.Setup.WithoutQuorum == "stop"
            && world.Now - _lostQuorum[machine.Id] > OrderedMs)
        {
            Violations.Add($"C7: {request.ResourceId} starts on {machine.Name} without quorum at {world.Now}");
        }
    }

    /// <summary>C12.</summary>
    /// <param name="by">The machine that closed or reset it.</param>
    public void OnConnectionEnded(Machine home, long began, Machine by, string how)
    {
        long since = began - WellMs;
        if (IsSound(home) && IsSound(by) && !IsOrderedDown() && !MaySplit(since)
            && !_machines.Any(m => (m == by || m.Speaks(Address))
            && world.SegmentCuts(home.Id, m.Id).Any(cut => cut.To > since)))
        {
            Violations.Add($"C12: {how}; it began on {home.Name} at {began}");
        }

        // The operator has put it in standby, and no node can take its place. A stop that has begun is finished.
        bool IsOrderedDown() => (world.Operator.IsPutAside(home) || world.Now - home.AsideChangedAt < OrderedMs)
            && !_machines.Any(m => m != home
            && world.Now - m.WellSince > WellMs && !m.HasFailure && !world.Operator.IsPutAside(m)
            && home.Daemon!.Context.Nodes.Contains(m.Id));

        bool IsSound(Machine m) => m.SoundSince < since && !m.HasFailure && m.Daemon is { IsStopping: false };
    }

    /// <summary>What can be said at the end of a story.</summary>
    public void Conclude()
    {
        foreach (var (a, b, from, to) in world.Segment.Overlaps().Where(_ => !world.Setup.IsShared))
        {
            if (world.Setup is { HasWitness: true, IsWitnessStrict: true })
            {
                Violations.Add($"C11: {a.Name} and {b.Name} both speak from {from} to {to}");
                continue;
            }

            if (world.Router is not null)
            {
                continue;
            }

            var cuts = world.SegmentCuts(a.Id, b.Id);
            long parted = cuts.Where(c => c.From < to && c.To > from - HearingMs).Select(static c => c.To)
                .DefaultIfEmpty(0).Max();
            if (parted == 0 || (parted < to && to - Math.Max(parted, from) > SettledMs))
            {
                Violations.Add($"C1: {a.Name} and {b.Name} both speak from {from} to {to}");
            }
            else if (world.Setup.WithoutQuorum == "stop" && to - from > world.Setup.Guard.LeaseMs)
            {
                Violations.Add($"C7: {a.Name} and {b.Name} both speak from {from} to {to}, with one majority");
            }
        }

        if (world.Machines.Where(m => m.Daemon?.Controller.Divergences > 0).ToList() is { Count: > 0 } differ)
        {
            Violations.Add($"C5: replicas differed on {string.Join(' ', differ.Select(m => m.Name))}");
        }
    }

    /// <summary>The cluster is whole and has had its time.</summary>
    public void CheckRest()
    {
        foreach (var machine in world.Machines)
        {
            if (machine.Daemon is not { Controller.Idle: true })
            {
                Violations.Add($"C3: {machine.Name} is not at rest");
            }
        }

        if (world.Machines.Select(m => m.Daemon?.Controller.Digest()).Distinct().Count() != 1)
        {
            Violations.Add("C3: replicas differ");
        }

        if (world.Machines[0].Daemon is { } daemon && world.Operator.Lost(daemon.Controller) is { Count: > 0 } missing)
        {
            Violations.Add($"C9: changes {string.Join(' ', missing)} were promised and are lost");
        }

        if (world.Segment.Hanging().ToList() is { Count: > 0 } hanging)
        {
            Violations.Add($"C13: the clients of connections {string.Join(' ', hanging)} hang at {world.Now}");
        }

        if (Names(static m => m.Kernel.OwnsRecords) is var protectors && protectors != Names(m => m.Speaks(Address)))
        {
            Violations.Add($"C13: the protected connections belong to [{protectors}] at {world.Now}");
        }

        if (world.Router is { } router && Names(router.Best.Contains) is var hops
            && hops != Names(m => m.Speaks(Address)))
        {
            Violations.Add($"C14: in peace packets go to [{hops}], and {Owners()}");
        }

        string owners = Owners();
        int wanted = world.Setup.IsShared ? _machines.Length : 1;
        if (world.Machines.Count(m => m.Speaks(ClusterSetup.Address1)) != wanted
            || world.Machines.Count(m => m.Programs.Contains(ClusterSetup.Balancer)) != wanted
            || !world.Machines.Any(m => m.Speaks(ClusterSetup.Address1) && m.Programs.Contains(ClusterSetup.Balancer)))
        {
            Violations.Add($"C3: in peace {owners}");
        }
    }

    /// <summary>Who has what.</summary>
    public string Owners() => $"{ClusterSetup.Address1} is on "
        + $"[{Names(m => m.Speaks(ClusterSetup.Address1))}], {ClusterSetup.Balancer} on "
        + $"[{Names(m => m.Programs.Contains(ClusterSetup.Balancer))}]";

    /// <summary>Without ARP no probe finds an owner that the ring has lost.</summary>
    private bool MaySplit(long since) => world.Router is not null && world.RingCutUntil > since;

    private string Names(Func<Machine, bool> which) =>
        string.Join(' ', world.Machines.Where(which).Select(m => m.Name));

    /// <summary>C6.</summary>
    private void LookAtOwner(Machine? sole)
    {
        var (owner, since) = _sole;
        if (_rightUntil <= world.Now + RenewalMs)
        {
            _rightEndedAt = world.Now;
        }

        if (owner is not null && !_speaks[owner.Id] && world.Now - since > WellMs
            && world.Now - owner.WellSince > WellMs && !IsRecovery(owner, since) && !world.Operator.IsPutAside(owner)
            && owner.Daemon is { IsStopping: false } daemon && !(world.Now - owner.ImpairedUntil <= WellMs)
            && daemon.Context.LeaseUntil() > world.Now && world.Now - _rightEndedAt > RenewalMs
            && !IsDisplaced(owner) && !MaySplit(world.Now - WellMs) && !world.Operator.IsMovedFrom(owner, WellMs))
        {
            Violations.Add($"C6: {Address} leaves {owner.Name} at {world.Now}, which has been well");
        }

        if (sole != owner)
        {
            _sole = (sole, world.Now);
        }

        // A majority's right is costly to work out, and is asked for again only when its end is near.
        if (world.Witness is not null || sole != owner || !(_rightUntil - world.Now is > AskAgainMs and < OutageMs))
        {
            _rightUntil = sole?.Daemon?.Context.LeaseUntil();
        }
    }

    /// <summary>
    /// Another machine speaks, and could not hear the owner when it asked for the address: they were two owners, if
    /// only for less than a step of time, and one had to give way.
    /// </summary>
    private bool IsDisplaced(Machine owner) => _machines.Any(m => m != owner && _speaks[m.Id]
        && world.SegmentCuts(owner.Id, m.Id).Any(cut => cut.To >= world.Now - world.Setup.Guard.WindowMs));

    /// <summary>
    /// The address follows a balancer that has failed: here, or elsewhere before it ever ran beside this address.
    /// </summary>
    private bool IsRecovery(Machine owner, long since) => owner.HasFailure
        || (owner.Programs.Count == 0 && owner.ServedUntil < since && _machines.Any(m => m.FailedAt > since));

    /// <summary>C2.</summary>
    private void LookAtOutage(long silent)
    {
        foreach (var machine in _machines)
        {
            // Only the time that one node was well all along counts.
            if (machine.WellSince is { } awake)
            {
                long outage = world.Now - Math.Max(silent, awake);
                if (outage > WellMs && world.Operator.IsPutAside(machine))
                {
                    continue;
                }

                if (outage > OutageMs && LongestOutage <= OutageMs)
                {
                    Violations.Add($"C2: nobody answers for {Address} since {silent}, and {machine.Name} is well");
                }

                LongestOutage = Math.Max(LongestOutage, outage);
            }
        }
    }
}
