using Buoy.Network.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>The floating IP's segment: ARP between the machines, and the clients with their router.</summary>
internal sealed class AddressSegment(ClusterWorld world)
{
    private const int BeginMs = 60, SpeakMs = 400, LongestLearnMs = 300, FirstTtl = 64, SeenMs = 1500;
    private readonly Dictionary<int, (Machine Home, long Began)> _open = [];

    /// <summary>Clients that only listen, and those of them that a daemon has had the time to see.</summary>
    private readonly HashSet<int> _listeners = [], _seen = [];

    /// <summary>Those whose FIN has not arrived.</summary>
    private readonly HashSet<int> _closing = [];
    private readonly Random _chance = new(world.Chance.Next());
    private int _connections;

    /// <summary>Connections that were refused, reset or closed.</summary>
    public List<string> Faults { get; } = [];

    /// <summary>Packets of clients that nobody took.</summary>
    public int Lost { get; private set; }

    /// <summary>Packets that one node forwarded to another.</summary>
    public int Forwarded { get; private set; }

    /// <summary>From now on clients come, talk and leave.</summary>
    public void BeginClients() => world.After(BeginMs, () =>
    {
        BeginClients();
        int connection = ++_connections;
        Deliver(EntryOf(connection), connection, isSyn: true, FirstTtl);
        bool isLong = _chance.Next(10) == 0;
        _ = isLong && connection % 3 == 0 && _listeners.Add(connection);
        Talk(connection, isLong ? 100 : _chance.Next(5));
    });

    /// <summary>A client connects, and waits for a response that never comes.</summary>
    public int BeginRequest()
    {
        int connection = ++_connections;
        _listeners.Add(connection);
        Deliver(EntryOf(connection), connection, isSyn: true, FirstTtl);
        return connection;
    }

    public void Send(SimulatedKernel from, AddressPacket sighting, MacAddress? to) => Send(from, sighting, to, _chance);

    /// <summary>A broadcast after the first second.</summary>
    public void Remind(SimulatedKernel from, AddressPacket sighting) => Send(from, sighting, null, world.SideChance);

    private void Send(SimulatedKernel from, AddressPacket sighting, MacAddress? to, Random chance)
    {
        if (sighting.Kind == AddressPacketKind.Claim && to is null && from.Machine.IsPlugged)
        {
            world.Gateway.Hear(from, isGratuitous: true, chance.Next(LongestLearnMs));
        }

        foreach (var machine in world.Machines.Where(m => m != from.Machine && (to ?? m.Mac) == m.Mac
            && world.Passes(from.Machine.Id, m.Id)))
        {
            world.After(chance.Next(2), () =>
            {
                if (machine.IsAsleep)
                {
                    return;
                }

                machine.Kernel.Hear(sighting);
                if (sighting.Kind != AddressPacketKind.Claim && machine.Kernel.Speaks)
                {
                    var response = new AddressPacket(AddressPacketKind.Claim, machine.Mac) { IsUntagged = true };
                    Send(machine.Kernel, response, from.Mac);
                }
            });
        }
    }

    /// <summary>A machine's connections are over. A FIN that does not arrive is repeated.</summary>
    public void End(SimulatedKernel kernel, string why)
    {
        foreach (int c in kernel.Sockets.ToList())
        {
            if (_listeners.Contains(c) && !CanSend(kernel))
            {
                _closing.Add(c);
                continue;
            }

            kernel.Sockets.Remove(c);
            End(c, kernel.Machine, $"connection {c} on {kernel.Machine.Name} ends at {world.Now}: {why}");
        }
    }

    /// <summary>A disk is lost that may have been the last to know these clients.</summary>
    public void Forget(IEnumerable<FlowKey> clients) => _seen.ExceptWith(clients.Select(static f => (int)f.Client));

    /// <summary>Clients that listen to a connection which no machine has any more.</summary>
    public IEnumerable<int> Hanging() => _seen.Where(IsOpen).Order().Where(c => !world.Machines.Any(m =>
        m.Kernel.Records.Contains(c) || (m.Kernel.Sockets.Contains(c) && m.Kernel.Receives)));

    /// <summary>Whether its client still has a connection.</summary>
    public bool IsOpen(int connection) => _open.ContainsKey(connection);

    /// <summary>A client is made to send a packet.</summary>
    public void Provoke(int connection) => Deliver(EntryOf(connection), connection, isSyn: false, FirstTtl);

    /// <summary>Times in which the kernels of two machines both answered.</summary>
    public IEnumerable<(Machine A, Machine B, long From, long To)> Overlaps() =>
        from a in world.Machines
        from b in world.Machines
        where a.Id < b.Id
        from x in a.Kernel.Spoken
        from y in b.Kernel.Spoken
        let both = (From: Math.Max(x.From, y.From), To: Math.Min(world.Now, Math.Min(x.To, y.To)))
        where both.From < both.To
        select (a, b, both.From, both.To);

    private SimulatedKernel? EntryOf(int connection) =>
        world.Router is { } router ? router.NextHop(connection)?.Kernel : world.Gateway.Entry;

    private void End(int connection, Machine by, string fault)
    {
        if (_open.Remove(connection, out var was))
        {
            Faults.Add(fault);
            foreach (var machine in world.Machines)
            {
                machine.Kernel.Records.Remove(connection);
            }

            world.Watch.OnConnectionEnded(was.Home, was.Began, by, fault);
        }
    }

    private void Talk(int connection, int times) => world.After(SpeakMs, () =>
    {
        Tend(connection);
        bool listens = _listeners.Contains(connection);
        if (!listens)
        {
            Provoke(connection);
        }

        // A listener's connection is ended by its server, through a machine that has it.
        if ((times > 0 && !_closing.Contains(connection))
            || (listens && IsOpen(connection) && !world.Machines.Any(m => CanSend(m.Kernel)
                && (m.Kernel.Sockets.Contains(connection) || m.Kernel.Records.Contains(connection)))))
        {
            Talk(connection, times - 1);
            return;
        }

        _open.Remove(connection);
        foreach (var machine in world.Machines)
        {
            machine.Kernel.Sockets.Remove(connection);
            machine.Kernel.Records.Remove(connection);
        }
    });

    private static bool CanSend(SimulatedKernel kernel) => kernel is { Receives: true, Machine.ReachesClients: true };

    /// <summary>What a sound machine does with a connection that lasts: it protects every other one.</summary>
    private void Tend(int connection)
    {
        if (!_open.TryGetValue(connection, out var c) || c.Home.SoundSince is not { } sound
            || c.Home.Kernel is not { OwnsRecords: true } kernel)
        {
            return;
        }

        if (connection % 2 == 0 && !world.Setup.IsShared && kernel.Sockets.Remove(connection))
        {
            kernel.Records.Add(connection);
            kernel.Replicate([connection]);
        }

        _ = _listeners.Contains(connection)
            && world.Now - Math.Max(Math.Max(sound, kernel.OwnsSince), c.Began) > SeenMs
            && (kernel.Sockets.Contains(connection) || kernel.Records.Contains(connection)) && _seen.Add(connection);
    }

    /// <summary>What <see cref="ForwardRules"/> and the kernel's TCP do with a packet.</summary>
    private void Deliver(SimulatedKernel? at, int connection, bool isSyn, int ttl)
    {
        if (at is { Machine.ReachesGateway: true } && (isSyn || _open.ContainsKey(connection)))
        {
            at.NotePacket();
        }

        if (!isSyn && (!_open.ContainsKey(connection) || at?.Records.Contains(connection) == true))
        {
            return;
        }

        if (at is { Plan.Next: { } next } && !isSyn && ttl > 1 && !at.Sockets.Contains(connection)
            && (ttl < FirstTtl || at.Machine.ReachesGateway))
        {
            var to = world.Machines.Single(m => m.Mac == next);
            Forwarded++;
            Deliver(world.Passes(at.Machine.Id, to.Id) ? to.Kernel : null, connection, isSyn,
                ttl == FirstTtl ? at.Plan.Hops : ttl - 1);
        }
        else if (at is null || !CanSend(at))
        {
            world.Gateway.OnLost(at);
            if (Lost++ == 0)
            {
                world.Tell("", $"the first packet is lost at {at?.Machine.Name}, of connection {connection}");
            }
        }
        else if (isSyn && at.Machine.Listens)
        {
            _open.Add(connection, (at.Machine, world.Now));
            at.Accept(connection);
        }
        else if (isSyn)
        {
            Faults.Add($"connection {connection} is refused by {at.Machine.Name} at {world.Now}");
        }
        else if (!at.Sockets.Contains(connection) && !at.HoldsResets)
        {
            End(connection, at.Machine, $"connection {connection} is reset by {at.Machine.Name} at {world.Now}");
        }
    }
}
