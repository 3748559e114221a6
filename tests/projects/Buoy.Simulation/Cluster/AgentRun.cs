using Buoy.Agents;

namespace Buoy.Simulation.Cluster;

/// <summary>What an agent of a program does wrong from now on.</summary>
internal enum AgentFault
{
    None,

    /// <summary>Starts fail.</summary>
    Fails,

    /// <summary>It never ends: only its timeout does that.</summary>
    Hangs,

    /// <summary>It takes seconds.</summary>
    IsSlow,

    /// <summary>It says that it has started its program, and has not.</summary>
    Lies,
}

/// <summary>One run of a program's agent: a process of its own on its machine.</summary>
internal sealed class AgentRun(Machine machine, AgentRequest request)
{
    private const int ShortMs = 5, LongMs = 4000;
    private readonly AgentFault _fault = request.Task == "stop" ? AgentFault.None : machine.AgentFault;

    public AgentRequest Request => request;

    /// <summary>When its timeout is over.</summary>
    public long Deadline { get; } = machine.World.Now + Math.Max(request.TimeoutMs, 1000);

    /// <summary>Whom to tell; a daemon that has ended does not hear it.</summary>
    public required Action<int> Ended { get; set; }

    public void Begin()
    {
        machine.Agents.Add(this);
        var chance = machine.World.Chance;
        int ms = machine.AgentFault == AgentFault.IsSlow
            ? (LongMs / 2) + chance.Next(LongMs / 2) : ShortMs + chance.Next(ShortMs);
        machine.World.After(ms, () =>
        {
            // Unless it was killed, or its machine lost power.
            if (_fault != AgentFault.Hangs && machine.Agents.Remove(this))
            {
                Ended(Act());
            }
        });
    }

    /// <summary>Its timeout is over.</summary>
    public void Kill()
    {
        machine.Agents.Remove(this);
        machine.NoteTrouble();
    }

    private int Act()
    {
        switch (request.Task)
        {
            case "start" when _fault == AgentFault.Fails:
                return 1;
            case "start" when _fault == AgentFault.Lies:
                machine.NoteFailure();
                return 0;
            case "start":
                machine.SetProgram(request.ResourceId, runs: true, moves: false);
                return 0;
            case "stop":
                machine.SetProgram(request.ResourceId, runs: false,
                    request.Attributes.ContainsKey(AddressMove.Successor));
                return 0;
            default:
                return machine.Programs.Contains(request.ResourceId) ? 0 : 7;
        }
    }
}
