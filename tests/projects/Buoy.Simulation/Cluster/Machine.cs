using System.Net;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// A machine: what outlives its daemon (kernel, disk, programs) and what can happen to it. Its ring node is the
/// simulator's.
/// </summary>
internal sealed class Machine(ClusterWorld world, SimulatedNode ring) : IClientStore
{
    public ClusterWorld World => world;

    private const int StandbyMs = 100, LingerMs = 10_000;
    private long _neededAt;
    private long? _impairedAt;

    public SimulatedKernel Kernel => field ??= new SimulatedKernel(this);

    /// <summary>A balancer runs that the cluster has not started here.</summary>
    public bool HasStandby { get; private set; }

    public bool IsApplyPending { get; set; }

    public bool Listens => HasStandby || Programs.Contains(ClusterSetup.Balancer);

    /// <summary>Its port on the segment forwards.</summary>
    public bool IsPlugged
    {
        get;
        set
        {
            _wellSince = value == field ? _wellSince : Math.Max(_wellSince, world.Now);
            field = value;
        }
    } = true;

    public SimulatedChecks Checks => field ??= new SimulatedChecks(this);

    /// <summary>What it lacks beside that which all nodes lack.</summary>
    public Impairment Impairment
    {
        get;
        set => field = Changed(field, value, "LACKS");
    }

    /// <summary>Until when it had an impairment or a disk fault of its own.</summary>
    public long? ImpairedUntil => Impairment != Impairment.None || Disk != DiskFault.None ? world.Now : _impairedAt;

    /// <summary>Its switch is cut off from the clients, and answers ARP for the gateway by itself.</summary>
    public bool IsStranded { get; set; }

    public bool ReachesGateway => IsPlugged && !IsStranded && !Lacks(Impairment.Gateway);

    public bool ReachesClients => ReachesGateway && !Lacks(Impairment.Route);

    public bool Lacks(Impairment what) => ((Impairment | world.Impairment) & what) != 0;

    public uint Id => ring.Id;

    public string Name => $"n{Id}";

    public MacAddress Mac { get; } = new(0x020000000000UL + ring.Id);

    public bool IsOn { get; private set; }

    /// <summary>The daemon, while it runs.</summary>
    public SimulatedDaemon? Daemon { get; private set; }

    /// <summary>
    /// Since when nothing has been wrong on this machine itself: its daemon runs and is awake, no program died, agents
    /// do what they say, and it has quorum where that matters; null: something is.
    /// </summary>
    public long? SoundSince => Daemon is not { } daemon || ring.PausedUntil > world.Now || AgentFault != AgentFault.None
        || !IsPlugged || IsStranded ? null
        : world.Setup is { WithoutQuorum: "ignore", HasWitness: false } ? _wellSince
        : daemon.QuorateSince is { } quorate ? Math.Max(quorate, _wellSince) : null;

    /// <summary>Since when it has been sound and not in standby.</summary>
    public long? WellSince => !IsAside && SoundSince is { } sound ? Math.Max(sound, _asideAt) : null;

    /// <summary>When an operator last put it in standby or online.</summary>
    public long AsideChangedAt => _asideAt;

    private long _wellSince, _asideAt;

    /// <summary>An operator has put it in standby.</summary>
    public bool IsAside
    {
        get;
        set => (field, _asideAt) = (value, world.Now);
    }

    /// <summary>Something on this machine went wrong.</summary>
    public void NoteTrouble() => _wellSince = Math.Max(_wellSince, world.Now);

    /// <summary>
    /// Its program has failed and has not been started here since. The cluster may act on that late: it waits for
    /// operations that run on other nodes.
    /// </summary>
    public bool HasFailure { get; private set; }

    /// <summary>When its program failed last.</summary>
    public long FailedAt { get; private set; }

    /// <summary>When its program ended last.</summary>
    public long ServedUntil { get; private set; }

    public void NoteFailure() => (HasFailure, FailedAt) = (true, world.Now);

    /// <summary>What agents of programs do wrong here.</summary>
    public AgentFault AgentFault
    {
        get;
        set
        {
            field = value;
            NoteTrouble();
        }
    }

    /// <summary>Agents of programs that run now.</summary>
    public List<AgentRun> Agents { get; } = [];

    /// <summary>Programs that run, by resource.</summary>
    public SortedSet<string> Programs { get; } = [];

    /// <summary>The configuration on the disk.</summary>
    public string Cib { get; set; } = world.Setup.Cib;

    /// <summary>Stations of the others, on the disk.</summary>
    public string Stations { get; set; } = "";

    public DiskFault Disk
    {
        get;
        set => field = Changed(field, value, "DISK FAULT");
    }

    private IReadOnlyCollection<FlowKey> _clients = [];

    IReadOnlyCollection<FlowKey> IClientStore.Load(string resource, IPAddress address) => _clients;

    void IClientStore.Save(string resource, IPAddress? address, IReadOnlyCollection<FlowKey> flows) => _clients = flows;

    /// <summary>The kernel speaks for an address.</summary>
    public bool Speaks(string resource) => resource == ClusterSetup.Address1 && Kernel.Speaks;

    /// <summary>Powers the machine on and starts its daemon, whichever is missing.</summary>
    public void Start()
    {
        IsOn = true;
        if (ring.Core is null)
        {
            world.Tell(Name, "its daemon starts");
            _wellSince = world.Now;
            ring.Start(world.Now);
        }
    }

    /// <summary>The power goes.</summary>
    public void Crash()
    {
        world.Tell(Name, "LOSES POWER");
        IsOn = false;
        EndRing(kill: false);
        Kernel.Clear();
        Checks.Reset();
        Programs.Clear();
        Agents.Clear();
        HasStandby = false;
    }

    /// <summary>A program dies; the daemon hears of it, as from a pidfd.</summary>
    public void KillProgram(string resource)
    {
        world.Tell(Name, $"its {resource} DIES");
        NoteTrouble();
        SetProgram(resource, runs: false, moves: false);
        NoteFailure();
        Daemon?.After(1, () => Daemon?.Agents.Report(resource, new(7, "its process has ended")));
    }

    /// <summary>Only the daemon dies; kernel and programs go on.</summary>
    public void KillDaemon()
    {
        world.Tell(Name, "its daemon IS KILLED");
        EndRing(kill: world.Ring.HasHeartbeats);
    }

    /// <summary>The daemon stands still; kernel, programs and the heartbeat process go on.</summary>
    public void Pause(long ms)
    {
        world.Tell(Name, $"its daemon STANDS STILL for {ms} ms");
        ring.PausedUntil = Math.Max(ring.PausedUntil, world.Now + ms);
        _wellSince = ring.PausedUntil;
    }

    /// <summary>The whole machine stands still, kernel and all; its clock shows the true time afterwards.</summary>
    public void Sleep(long ms)
    {
        Pause(ms);
        world.Tell(Name, "and so does its KERNEL");
        _sleepsUntil = world.Now + ms;
        ring.PauseHeartbeat(_sleepsUntil);
        foreach (var other in world.Machines.Where(m => m != this))
        {
            world.NoteApart(Id, other.Id, _sleepsUntil);
        }
    }

    /// <summary>Nothing happens on it.</summary>
    public bool IsAsleep => world.Now < _sleepsUntil;

    private long _sleepsUntil;

    /// <summary>The machine is off, and gets a new disk with the cluster's first files.</summary>
    public void LoseDisk()
    {
        world.Tell(Name, "its DISK IS LOST");
        world.Operator.OnDiskLost(this);
        world.Segment.Forget(_clients);
        (Cib, Stations, Disk, ring.Disk, _clients) = (world.Setup.Cib, "", DiskFault.None, 0, []);
    }

    /// <summary>Its corosync.conf gets another token, which its daemon reads at a reload or at its start.</summary>
    public void WriteToken(int ms) => ring.Parameters = ring.Parameters with { Token = ms, Consensus = ms * 6 / 5 };

    /// <summary>The daemon ends by itself.</summary>
    /// <param name="inOrder">It says goodbye.</param>
    public void EndDaemon(bool inOrder)
    {
        world.Tell(Name, inOrder ? "its daemon ends in order" : "its daemon ends: the others hold it for down");
        if (inOrder)
        {
            // What is still here is served on without the address.
            ring.Leave(world.Now);
            world.Segment.End(Kernel, "its daemon has ended");
            Kernel.Clear();
            HasStandby = false;
        }
        else
        {
            EndRing(kill: false);
        }
    }

    /// <summary>The ring node starts and asks for what stands on it.</summary>
    public SimulatedDaemon OnDaemonStarts(SimulatedNode node)
    {
        Kernel.SetLocal(false);
        Kernel.OwnsRecords = false;
        return Daemon = new SimulatedDaemon(world, this, node);
    }

    public void OnDaemonEnded()
    {
        Daemon = null;
        Kernel.Dispose();
    }

    /// <summary>What the balancer's supervisor does: it follows what the floating IP needs.</summary>
    public void FollowNeed(SimulatedDaemon daemon)
    {
        var need = daemon.Context.DemandOf(ClusterSetup.Balancer);
        _neededAt = need == BalancerDemand.None ? _neededAt : world.Now;
        if (need.HasFlag(BalancerDemand.Standby) && !Listens && AgentFault == AgentFault.None)
        {
            daemon.After(StandbyMs, () => HasStandby = !Programs.Contains(ClusterSetup.Balancer));
        }
        else if (HasStandby && world.Now - _neededAt >= LingerMs)
        {
            HasStandby = false;
            world.Segment.End(Kernel, "its balancer is not needed");
        }
    }

    /// <summary>
    /// A program starts or ends. One that moves together with an address that is here stays for old connections.
    /// </summary>
    public void SetProgram(string resource, bool runs, bool moves)
    {
        if (runs)
        {
            (HasFailure, HasStandby) = (false, false);
            Programs.Add(resource);
        }
        else if (Programs.Remove(resource))
        {
            ServedUntil = _neededAt = world.Now;
            HasStandby = moves && Daemon?.Context.HasClients(resource) == true;
            if (!HasStandby)
            {
                world.Segment.End(Kernel, "its balancer has ended");
            }
        }
    }

    private T Changed<T>(T before, T now, string what)
        where T : Enum
    {
        if (!before.Equals(now))
        {
            _impairedAt = world.Now;
            world.Tell(Name, $"{what}: {now}");
        }

        return now;
    }

    private void EndRing(bool kill)
    {
        if (ring.Core is null)
        {
            return;
        }

        if (kill)
        {
            ring.Kill(world.Now);
        }
        else
        {
            ring.Crash(world.Now);
        }
    }
}
