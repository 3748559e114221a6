namespace Buoy.Cluster.Controller.Attributes;

/// <summary>How an attribute is kept; the same for all nodes.</summary>
/// <param name="DampenMs">Changes wait this long for further ones before the CIB gets them.</param>
/// <param name="Private">It never comes into the CIB.</param>
/// <param name="Set">Id of its attribute set; null: the usual one.</param>
public sealed record AttributeRule(string Name, long DampenMs, bool Private, string? Set);

/// <summary>A value that is not (or not yet) in the CIB. Null: unset.</summary>
public sealed record AttributeHeld(string Name, string Node, string? Value);

/// <summary>An attribute changes, for every member in the same order.</summary>
/// <param name="Value">Null: it is unset. Counting is done where all agree on what it was.</param>
/// <param name="Keep">Only the dampening changes.</param>
public sealed record AttributeMessage(
    string Name, string Node, string? Value, bool Keep, long? DampenMs, bool Private, string? Set, uint Origin,
        long RequestId)
    : ClusterMessage;

/// <summary>The dampening of an attribute is over: its values go into the CIB. Null: of all.</summary>
public sealed record AttributeWriteMessage(string? Name, uint Origin, long RequestId) : ClusterMessage;

/// <summary>What a member brings of attributes into a view; the values are its own node's.</summary>
public sealed record AttributeState(List<AttributeRule> Rules, List<AttributeHeld> Held)
{
    /// <summary>Nothing at all.</summary>
    public static AttributeState None { get; } = new([], []);
}

/// <summary>
/// The attribute manager's part that is not in the CIB: private attributes, and values whose dampening runs. Each
/// change starts the time anew; the CIB gets what is there at its end.
/// </summary>
internal sealed class AttributeTable
{
    private readonly SortedDictionary<string, AttributeRule> _rules = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, SortedDictionary<string, string?>> _held = new(StringComparer.Ordinal);

    public AttributeRule? Rule(string name) => _rules.GetValueOrDefault(name);

    /// <summary>Names whose values wait for the CIB.</summary>
    public IReadOnlyList<string> Waiting => [.. _held.Keys.Where(n => !_rules[n].Private)];

    /// <summary>Takes the settings of a change and gives those that hold now.</summary>
    public AttributeRule Settle(AttributeMessage m)
    {
        // Private and set are decided by who makes the attribute, its dampening by who says one last.
        var rule = _rules.GetValueOrDefault(m.Name) ?? new AttributeRule(m.Name, 0, m.Private, m.Set);
        return _rules[m.Name] = rule with { DampenMs = m.DampenMs ?? rule.DampenMs };
    }

    public void Hold(string name, string node, string? value)
    {
        if (!_held.TryGetValue(name, out var values))
        {
            _held[name] = values = new SortedDictionary<string, string?>(StringComparer.Ordinal);
        }

        values[node] = value;
    }

    /// <summary>Values by node that the CIB does not have.</summary>
    public IReadOnlyDictionary<string, string?> Held(string name)
    {
        if (_held.TryGetValue(name, out var values))
        {
            return values;
        }

        return new Dictionary<string, string?>();
    }

    /// <summary>They are in the CIB now.</summary>
    public void Written(string name)
    {
        if (!_rules[name].Private)
        {
            _held.Remove(name);
        }
    }

    /// <summary>For the others of a new view.</summary>
    public AttributeState Of(string node) => new(
        [.. _rules.Values],
        [.. _held.SelectMany(h => h.Value.Where(v => v.Key == node).Select(v =>
            new AttributeHeld(h.Key, node, v.Value)))]);

    /// <summary>What all members of a view brought, in the order of their ids.</summary>
    public void Merge(IEnumerable<AttributeState> states)
    {
        _rules.Clear();
        _held.Clear();
        foreach (var state in states)
        {
            foreach (var rule in state.Rules)
            {
                _rules.TryAdd(rule.Name, rule);
            }

            foreach (var held in state.Held)
            {
                Hold(held.Name, held.Node, held.Value);
            }
        }
    }
}
