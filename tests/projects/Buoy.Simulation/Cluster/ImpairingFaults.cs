namespace Buoy.Simulation.Cluster;

/// <summary>Faults with which a node stays alive and serves nobody. They have a random generator of their own.
/// </summary>
/// <param name="count">Gets the kind of each.</param>
internal sealed class ImpairingFaults(ClusterWorld world, int seed, Action<string> count)
{
    private static readonly Impairment[] Kinds = [Impairment.Servers, Impairment.Gateway, Impairment.Route];
    private readonly Random _chance = new(seed ^ 0x2B5F_19C7);

    /// <summary>Many faults must outlast the bounds of <see cref="ServiceWatch"/>, or those would check nothing.
    /// </summary>
    public int NextPauseMs() => _chance.Next(3) == 0 ? _chance.Next(11_000, 30_000) : _chance.Next(4000);

    public void Disturb()
    {
        // The active node's faults matter most.
        var any = world.Machines[_chance.Next(world.Machines.Count)];
        var machine = _chance.Next(3) == 0 ? world.Machines.FirstOrDefault(static m => m.Kernel.Speaks, any) : any;
        var kind = Kinds[_chance.Next(Kinds.Length)];
        if (_chance.Next(2) == 0)
        {
            Mend();
            world.StartAll();

            // Two daemons that start in one millisecond would have the same incarnation.
            world.Run(1);
        }

        switch (_chance.Next(10))
        {
            case < 4:
                count($"{kind} lost");
                machine.Impairment |= kind;
                break;
            case 4:
                count($"{kind} lost for all");
                world.Impairment |= kind;
                break;
            case 5:
                count("port blocks");
                world.BlockPort(machine);
                break;
            case 6 when !machine.IsAsleep:
                count("reboot behind a port that blocks");
                machine.Crash();
                world.Isolate(machine);
                world.After(_chance.Next(3000), machine.Start);
                break;
            case 7 when !machine.IsAsleep:
                count("power lost while the router misses ARP");
                world.Tell("", "the ROUTER MISSES ARP");
                world.Gateway.MissesUntil = world.Now + _chance.Next(1000, 5000);
                machine.Crash();
                break;
            case 8 or 9:
                machine.Disk = (DiskFault)_chance.Next(1, 4);
                count($"disk {machine.Disk}");
                break;
        }
    }

    public void Mend()
    {
        world.Tell("", "the networks are whole");
        world.HealRing();
        world.HealSegment();
        world.Witness?.Heal();
        world.Impairment = Impairment.None;
        foreach (var machine in world.Machines)
        {
            (machine.Impairment, machine.Disk) = (Impairment.None, DiskFault.None);
        }
    }
}
