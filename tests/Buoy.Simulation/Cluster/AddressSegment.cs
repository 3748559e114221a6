using Buoy.Network.Tests.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// The segment of one address: which machine each station is, who reaches whom, and the address's clients.
/// </summary>
internal sealed class AddressSegment(ClusterWorld world)
    : HandoverSimulation(world.Setup.Broken, maxDelay: 1, world.Chance.Next)
{
    private readonly List<Machine> _owners = [];

    /// <summary>A kernel with guard and handover for a run of a machine's daemon.</summary>
    public Host Add(Machine machine)
    {
        _owners.Add(machine);
        return AddHost(Create(machine.Mac), machine.Id);
    }

    /// <summary>Times in which the kernels of two machines both spoke.</summary>
    public IEnumerable<(Machine A, Machine B, long From, long To)> Overlaps()
    {
        for (int i = 0; i < Nodes.Count; i++)
        {
            for (int j = i + 1; j < Nodes.Count; j++)
            {
                if (_owners[i] == _owners[j])
                {
                    continue;
                }

                foreach (var a in Spoken(Nodes[i]))
                {
                    foreach (var b in Spoken(Nodes[j]))
                    {
                        var (from, to) = (Math.Max(a.From, b.From), Math.Min(a.To, b.To));
                        if (from < to)
                        {
                            yield return (_owners[i], _owners[j], from, to);
                        }
                    }
                }
            }
        }
    }

    /// <summary>Without the seams that renewals of the lease leave.</summary>
    private List<(long From, long To)> Spoken(Node node)
    {
        var all = new List<(long From, long To)>();
        foreach (var next in node.Spoken(Now))
        {
            if (all.Count > 0 && all[^1].To >= next.From)
            {
                all[^1] = (all[^1].From, next.To);
            }
            else
            {
                all.Add(next);
            }
        }

        return all;
    }

    protected override bool Passes(int from, int to) =>
        from < 0 || to < 0 || _owners[from] == _owners[to] || world.Passes(_owners[from].Id, _owners[to].Id);
}
