namespace Buoy.Simulation.Cluster;

/// <summary>
/// Faults and orders that only some stories have, beside the common ones of <see cref="ClusterStory"/>. They are drawn
/// from a chance of their own.
/// </summary>
/// <param name="count">Gets the kind of each.</param>
internal sealed class RareFaults(ClusterWorld world, int seed, Action<string> count)
{
    private static readonly int[] Tokens = [300, 500, 1000];
    private readonly Random _chance = new(~seed);

    /// <summary>An agent has done wrong.</summary>
    public bool HasAgentFaults { get; private set; }

    /// <summary>What people do.</summary>
    public void Operate()
    {
        var machine = Any();
        if (machine.Daemon is null)
        {
            return;
        }

        switch (_chance.Next(20))
        {
            case 0:
                count("move");
                world.Operator.Move(machine, Any());
                break;
            case 1 or 2:
                world.Operator.Move(machine, null);
                break;
            case 3:
                count("reload with another token");
                Reload(machine, Tokens[_chance.Next(Tokens.Length)]);
                break;
        }
    }

    public void Disturb()
    {
        var machine = Any();
        var others = world.Machines.Where(m => m != machine).ToList();
        var other = others[_chance.Next(others.Count)];
        switch (_chance.Next(20))
        {
            case 0:
                count("isolation");
                world.Isolate(machine);
                break;
            case 1:
                count("segment cut one way");
                world.Tell("", $"the segment from {machine.Name} to {other.Name} IS CUT");
                world.CutSegmentOneWay(machine.Id, other.Id);
                break;
            case 2 when world.Witness is { } witness:
                count("way from the witness cut");
                witness.CutAnswers(machine.Id);
                break;
            case 3 when machine is { Daemon: not null, IsAsleep: false }:
                count("machine stands still");
                machine.Sleep(_chance.Next(2) == 0 ? _chance.Next(30, 1200) : _chance.Next(300, 6000));
                break;
            case 4:
                count("disk full");
                machine.Disk = DiskFault.Full;
                break;
            case 5 when !machine.IsOn:
                count("disk lost");
                machine.LoseDisk();
                break;
            case 6:
                count("agent Lies");
                world.Tell(machine.Name, "agents: Lies");
                (machine.AgentFault, HasAgentFaults) = (AgentFault.Lies, true);
                break;
            case >= 7 and < 13:
                Mend();
                break;
        }
    }

    /// <summary>What these faults broke is whole again; the ring and the witness are the story's to heal.</summary>
    public void Mend()
    {
        world.Tell("", "the segment is whole, disks have room, no agent lies");
        world.HealSegment();
        foreach (var machine in world.Machines)
        {
            machine.Disk = DiskFault.None;
            if (machine.AgentFault == AgentFault.Lies)
            {
                machine.AgentFault = AgentFault.None;
            }
        }
    }

    /// <summary>All files are changed. Who is not on the ring of the node that is asked keeps the old token.</summary>
    private void Reload(Machine at, int token)
    {
        world.Tell(at.Name, $"RELOADS with a token of {token}");
        var members = at.Daemon!.Ring.Core!.Members;
        foreach (var machine in world.Machines)
        {
            machine.WriteToken(token);
            if (members.Contains(machine.Id))
            {
                machine.Daemon?.Reload();
            }
        }
    }

    private Machine Any() => world.Machines[_chance.Next(world.Machines.Count)];
}
