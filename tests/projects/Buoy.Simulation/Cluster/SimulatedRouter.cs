using Buoy.Network.Announcing;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// What sends the clients' packets to a node where ARP does not: a BGP router, a provider's API, or its load balancer.
/// The metric and the calls to the provider are the product's.
/// </summary>
internal sealed class SimulatedRouter(ClusterWorld world)
{
    public const int ApiMs = 2000;
    private const int LongestUpdateMs = 200, HoldMs = 90_000, ProbeMs = 500;
    private readonly Dictionary<Machine, uint> _routes = [];
    private readonly Dictionary<Machine, long> _updatedAt = [], _appliedAt = [];
    private readonly Random _chance = new(world.Chance.Next());
    private int _hash;

    /// <summary>The provider's API responds to nobody.</summary>
    public bool IsApiDown { get; set; }

    /// <summary>A node whose updates are lost, although it passes the checks of its network.</summary>
    public Machine? Ignored { get; set; }

    /// <summary>The nodes that get packets.</summary>
    public List<Machine> Best => [.. world.Machines.Where(m =>
        _routes.TryGetValue(m, out uint metric) && metric == _routes.Values.Min())];

    public Machine? NextHop(int connection) =>
        Best is { Count: > 0 } best ? best[(connection + _hash) % best.Count] : null;

    /// <summary>Every connection gets another next hop.</summary>
    public void Rehash() => _hash++;

    public IAnnouncer AnnouncerOf(SimulatedDaemon daemon) => world.Setup.Announce switch
    {
        AnnounceKind.Command => new Command(this, daemon),
        AnnounceKind.Probe => new Probe(this, daemon),
        _ => new Route(this, daemon.Machine),
    };

    /// <summary>What a daemon does with a route that a previous one has left.</summary>
    public void Withdraw(Machine machine)
    {
        if (world.Setup.Announce == AnnounceKind.Route)
        {
            Update(machine, null);
        }
    }

    /// <summary>Updates keep their order, and wait while their node has no network.</summary>
    private void Update(Machine machine, uint? metric)
    {
        long at = Math.Max(world.Now + _chance.Next(LongestUpdateMs), _updatedAt.GetValueOrDefault(machine) + 1);
        _updatedAt[machine] = at;
        world.After(at - world.Now, Arrive);

        void Arrive()
        {
            if (!machine.ReachesGateway && world.Now - at < HoldMs)
            {
                world.After(_updatedAt[machine] == at ? LongestUpdateMs : long.MaxValue / 2, Arrive);
            }
            else if (machine.ReachesGateway && machine != Ignored && at > _appliedAt.GetValueOrDefault(machine))
            {
                _appliedAt[machine] = at;
                _ = _routes.Remove(machine);
                _ = metric is { } m && _routes.TryAdd(machine, m);
                world.Tell(machine.Name, metric is null ? "has no route" : $"has a route with metric {metric}");
            }
        }
    }

    private void MoveTo(Machine machine)
    {
        _routes.Clear();
        _routes[machine] = 0;
        world.Tell(machine.Name, "gets the provider's packets");
    }

    private sealed class Route(SimulatedRouter router, Machine machine) : IAnnouncer
    {
        public bool IsAnnounced => true;

        public void Claim(ulong epoch) => router.Update(machine, RouteAnnouncer.MetricOf(epoch));

        public void Withdraw() => router.Update(machine, null);

        public void Repair()
        {
        }

        public void Dispose()
        {
        }
    }

    private sealed class Command(SimulatedRouter router, SimulatedDaemon daemon) : IAnnouncer
    {
        private readonly ProviderCalls _calls = new();
        private int _plan;

        public bool IsAnnounced => _calls.IsAnnounced;

        public void Claim(ulong epoch) => Plan(_calls.Claim);

        public void Withdraw() => Plan(_calls.Withdraw);

        public void Repair()
        {
        }

        public void Dispose() => _plan++;

        private void Plan(Action<long> change)
        {
            var (world, machine, plan) = (daemon.World, daemon.Machine, ++_plan);
            change(world.Now);
            daemon.After(_calls.NextAt - world.Now, () =>
            {
                if (plan != _plan || _calls.Begin(world.Now) is not { } call)
                {
                    return;
                }

                // The provider carries a claim out although its caller has given up.
                bool arrives = machine.IsPlugged && !router.IsApiDown;
                world.After(ApiMs, () =>
                {
                    if (arrives && call == ProviderCall.Claim)
                    {
                        router.MoveTo(machine);
                    }
                });
                daemon.After(ApiMs + 1, () =>
                {
                    if (plan == _plan)
                    {
                        Plan(now => _calls.End(!arrives ? 1 : call == ProviderCall.Observe
                            && !router.Best.Contains(machine) ? ProviderCalls.Elsewhere : 0, "no response", now));
                        daemon.Context.Turn();
                    }
                });
            });
        }
    }

    /// <summary>The load balancer stays with a node for as long as its port is open.</summary>
    private sealed class Probe(SimulatedRouter router, SimulatedDaemon daemon) : IAnnouncer
    {
        private int _probes, _opening;

        public bool IsAnnounced => _probes >= 2;

        public void Claim(ulong epoch) => Next(++_opening);

        public void Withdraw() => (_probes, _opening) = (0, _opening + 1);

        public void Repair()
        {
        }

        public void Dispose() => Withdraw();

        private void Next(int opening) => daemon.After(ProbeMs, () =>
        {
            if (opening != _opening)
            {
                return;
            }

            _probes += daemon.Machine.IsPlugged ? 1 : 0;
            if (IsAnnounced && !router.Best.Exists(static m =>
                m is { IsPlugged: true, Daemon: not null, Kernel.Announcer.IsAnnounced: true }))
            {
                router.MoveTo(daemon.Machine);
            }

            Next(opening);
        });
    }
}
