using Buoy.Cib;
using Buoy.Network.Announcing;
using Buoy.Service;

namespace Buoy.Simulation.Cluster;

/// <summary>The invariants as a new client sees them: through the router to a node, its balancer, and a server.
/// </summary>
/// <remarks>
/// C2: a client is served while some node could serve it.
/// C15: no outage lasts while a node's status is clean, whether or not any node could serve.
/// Their exceptions are <see cref="IsKeptFrom"/> and <see cref="SeemsNormal"/>, which docs/failover.md states.
/// C16: a node that starts unfit gets no clients while the other nodes stay well and serve them.
/// </remarks>
internal sealed class ServiceWatch(ClusterWorld world, List<string> violations)
{
    private const int LookMs = 50;

    /// <summary>After earlier faults, a move for lost servers waits for up to 16 health checks.</summary>
    private const int DampingMs = 16 * SimulatedChecks.InterMs;

    /// <summary>By node: since when it could have served, and since when its status has hidden the outage.</summary>
    private readonly Dictionary<Machine, long> _ableSince = [], _cleanSince = [];
    private readonly HashSet<string> _broken = [];

    /// <summary>Each node's last daemon, and the nodes for which the conditions of C16 have held since its start.
    /// </summary>
    private readonly Dictionary<Machine, SimulatedDaemon?> _daemons = [];
    private readonly HashSet<Machine> _returnedUnfit = [];
    private long _lookAt, _dampedMs;

    /// <summary>Where all nodes are active, each one that gets packets must serve.</summary>
    public bool IsServed => NextHops is { Count: > 0 } hops && hops.TrueForAll(Serves);

    /// <summary>The longest time in which no client was served while one node could have done so, ms.</summary>
    public long LongestOutage { get; private set; }

    /// <summary>A claim at a provider is repeated after 10 s at the soonest, and then takes the provider's time.
    /// </summary>
    private long BoundMs => ClusterWatch.OutageMs + _dampedMs
        + (world.Setup.Announce == AnnounceKind.Command ? SimulatedRouter.ApiMs : 0);

    private List<Machine> NextHops => world.Router?.Best ?? (world.Gateway.Entry is { } e ? [e.Machine] : []);

    public void Look()
    {
        if (world.Now < _lookAt)
        {
            return;
        }

        _lookAt = world.Now + LookMs;
        bool isOutage = !IsServed;
        _dampedMs = !isOutage ? 0
            : NextHops.Exists(static m => m.Kernel.Speaks && m.Lacks(Impairment.Servers)) ? DampingMs : _dampedMs;
        foreach (var machine in world.Machines)
        {
            long ableMs = Lasted(_ableSince, machine, isOutage && CouldServe(machine));
            LongestOutage = Math.Max(LongestOutage, ableMs);
            Check("C2", ableMs, machine, "could serve");
            Check("C15", Lasted(_cleanSince, machine, isOutage && HasCleanStatus(machine)), machine,
                "shows a clean status");
            CheckReturn(machine);
        }
    }

    private void CheckReturn(Machine m)
    {
        if (m.Daemon != _daemons.GetValueOrDefault(m) && IsServed && !m.Kernel.Speaks)
        {
            _returnedUnfit.Add(m);
        }

        _daemons[m] = m.Daemon;
        if (!_returnedUnfit.Contains(m))
        {
            return;
        }

        // A node that was repaired a moment ago still reports that it serves nobody, and nothing waits for such a one.
        bool areOthersWell = world.Machines.Except([m]).All(other => other.WellSince < world.Now - LookMs
            && !other.Daemon!.Context.Health.Impairments().Any()
            && IsFit(other) && world.Reaches(m.Id, other.Id) && world.Reaches(other.Id, m.Id));
        bool mustStayOut = m.Daemon is not null && !IsFit(m) && areOthersWell
            && world.Setup.MovesToFittest && !Operator.IsMovedTo(m);
        if (!mustStayOut)
        {
            _returnedUnfit.Remove(m);
        }
        else if (m.Kernel.Speaks && m.Daemon!.Context.Nodes.Count == world.Machines.Count && _broken.Add("C16"))
        {
            violations.Add($"C16: {m.Name} has started unfit, and takes clients at {world.Now}");
        }
    }

    private static bool Serves(Machine m) =>
        m is { Kernel.Receives: true, Listens: true, IsAsleep: false } && IsFit(m);

    private static bool IsFit(Machine m) => m.ReachesClients && !m.Lacks(Impairment.Servers);

    private bool CouldServe(Machine m) => m.WellSince is not null && IsFit(m) && !world.Operator.IsPutAside(m)
        && !world.Machines.Any(active => active.Kernel.Speaks && !IsFit(active) && IsKeptFrom(m, active));

    /// <summary>An operator's move wins. Without a ring, no node takes the address from one that it hears answer.
    /// </summary>
    private bool IsKeptFrom(Machine fit, Machine active) => fit.Daemon!.Context.Nodes.Contains(active.Id)
        ? Operator.IsMovedTo(active) : world.Reaches(fit.Id, active.Id);

    /// <summary>A check that no node passes is not reported if this node has never passed it.</summary>
    private bool SeemsNormal(Machine active) =>
        (active.Daemon is { HasReachedGateway: false } && !world.Machines.Any(static m => m.ReachesClients))
        || (active is { Listens: true, Checks.HasPassed: false }
            && world.Machines.All(static m => !m.Listens || m.Lacks(Impairment.Servers)));

    /// <summary>All nodes are online, and both resources are started on nodes that report no lack but a disk.
    /// </summary>
    private bool HasCleanStatus(Machine m)
    {
        if (m.Daemon is not { QuorateSince: not null } daemon || daemon.Context.Nodes.Count < world.Machines.Count
            || daemon.Ring.PausedUntil > world.Now || world.Machines.Any(a => a.Kernel.Speaks && SeemsNormal(a)))
        {
            return false;
        }

        var cib = daemon.Controller.Cib;
        var active = LrmHistory.OwnersOf(cib, ClusterSetup.Address1)
            .Intersect(LrmHistory.OwnersOf(cib, ClusterSetup.Balancer))
            .Select(static n => (string?)n.Attribute("uname")).ToList();
        return active.Count > 0
            && !NodeImpairment.Certain(cib).Any(l => l.Kind != NodeImpairment.Disk && active.Contains(l.Node));
    }

    private long Lasted(Dictionary<Machine, long> since, Machine machine, bool holds)
    {
        _ = holds ? since.TryAdd(machine, world.Now) : since.Remove(machine);
        return holds ? world.Now - since[machine] : 0;
    }

    private void Check(string invariant, long ms, Machine machine, string how)
    {
        if (ms > BoundMs && _broken.Add(invariant))
        {
            violations.Add($"{invariant}: no client is served from {world.Now - ms} to {world.Now}, and "
                + $"{machine.Name} {how}; packets go to [{string.Join(' ', NextHops.Select(static m => m.Name))}]");
        }
    }
}
