using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Graph;

/// <summary>
/// Finds the actions of a graph that wait for themselves, so that the transition would never finish (scheduler.md,
/// "Circles"). It takes one walk along the inputs, as in Tarjan's algorithm for strongly connected components.
/// </summary>
internal sealed class CycleDetector
{
    private const int Finished = int.MaxValue;
    private readonly Cluster _cluster;
    private readonly List<Synapse> _synapses;

    /// <summary>By synapse: its number on the walk, from 1, and the lowest number that it leads back to.</summary>
    private readonly int[] _number, _lowest;
    private readonly Stack<int> _unfinished = [];
    private readonly Stack<(int Synapse, int Input)> _path = [];
    private int _visited;

    public CycleDetector(Cluster cluster, List<Synapse> synapses)
    {
        _cluster = cluster;
        _synapses = synapses;
        _number = new int[synapses.Count];
        _lowest = new int[synapses.Count];
        for (int i = 0; i < synapses.Count; i++)
        {
            if (_number[i] == 0)
            {
                Walk(i);
            }
        }
    }

    /// <summary>The cycles. In each, every action waits for every other one.</summary>
    public List<PlannedAction[]> All { get; } = [];

    /// <summary>The actions in cycles, and those that wait for one.</summary>
    public HashSet<PlannedAction> Stuck { get; } = [];

    /// <summary>The action that an input names.</summary>
    public PlannedAction Input(int id) => _cluster.Actions[id - 1];

    private void Walk(int start)
    {
        Enter(start);
        while (_path.TryPop(out (int Synapse, int Input) at))
        {
            IReadOnlyList<int> inputs = _synapses[at.Synapse].Inputs;
            if (at.Input == inputs.Count)
            {
                Leave(at.Synapse);
                continue;
            }

            int before = Input(inputs[at.Input]).SynapseId;
            if (before >= 0 && _number[before] == 0)
            {
                _path.Push(at);
                Enter(before);
                continue;
            }

            _lowest[at.Synapse] = Math.Min(_lowest[at.Synapse], before >= 0 ? _lowest[before] : Finished);
            _path.Push((at.Synapse, at.Input + 1));
        }
    }

    private void Enter(int synapse)
    {
        _visited++;
        _number[synapse] = _visited;
        _lowest[synapse] = _visited;
        _unfinished.Push(synapse);
        _path.Push((synapse, 0));
    }

    private void Leave(int synapse)
    {
        if (_lowest[synapse] < _number[synapse])
        {
            return;
        }

        if (_unfinished.Peek() == synapse)
        {
            PlannedAction alone = Finish();
            if (Stuck.Count > 0 && alone.GraphInputs.Select(Input).Any(Stuck.Contains))
            {
                Stuck.Add(alone);
            }

            return;
        }

        var circle = new List<PlannedAction>();
        while (_lowest[synapse] != Finished)
        {
            circle.Add(Finish());
        }

        All.Add([.. circle]);
        Stuck.UnionWith(circle);
    }

    private PlannedAction Finish()
    {
        int synapse = _unfinished.Pop();
        _lowest[synapse] = Finished;
        return _synapses[synapse].Action.Planned!;
    }
}
