namespace Buoy.Cluster.Controller.Attributes;

/// <summary>The settings of an attribute, which are the same for all nodes.</summary>
/// <param name="DampenMs">Changes wait this long for further ones before the CIB gets them.</param>
/// <param name="Private">The attribute is never written to the CIB.</param>
/// <param name="Set">The id of its attribute set, or null for the default set.</param>
public sealed record AttributeRule(string Name, long DampenMs, bool Private, string? Set);

/// <summary>
/// A value that is private, or not yet written to the CIB. A null value means that the attribute is unset.
/// </summary>
public sealed record AttributeHeld(string Name, string Node, string? Value);

/// <summary>A change of an attribute, which every member applies in the same order.</summary>
/// <param name="Value">
/// The new value, or null to unset it. Increments are evaluated on delivery, when all members agree on the old value.
/// </param>
/// <param name="Keep">Only the dampening changes.</param>
public sealed record AttributeMessage(
    string Name, string Node, string? Value, bool Keep, long? DampenMs, bool Private, string? Set, uint Origin,
        long RequestId)
    : ClusterMessage;

/// <summary>
/// Writes an attribute's pending values to the CIB, because its dampening is over. A null name means all attributes.
/// </summary>
public sealed record AttributeWriteMessage(string? Name, uint Origin, long RequestId) : ClusterMessage;

/// <summary>The attribute state that a member reports in a new view. The values are those of its own node.</summary>
public sealed record AttributeState(List<AttributeRule> Rules, List<AttributeHeld> Held)
{
    /// <summary>The empty state.</summary>
    public static AttributeState None { get; } = new([], []);
}

/// <summary>
/// The attribute values that are not in the CIB: private ones, and those that are being dampened. Each change restarts
/// the dampening, and the CIB gets the last value when it ends.
/// </summary>
internal sealed class AttributeTable
{
    private readonly SortedDictionary<string, AttributeRule> _rules = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, SortedDictionary<string, string?>> _held = new(StringComparer.Ordinal);

    public AttributeRule? Rule(string name) => _rules.GetValueOrDefault(name);

    /// <summary>The names of the attributes whose values are still to be written to the CIB.</summary>
    public IReadOnlyList<string> Waiting => [.. _held.Keys.Where(n => !_rules[n].Private)];

    /// <summary>Applies the settings in a change, and returns the attribute's resulting settings.</summary>
    public AttributeRule Settle(AttributeMessage m)
    {
        // The first change of an attribute fixes Private and Set. The dampening is the one that was given last.
        var rule = _rules.GetValueOrDefault(m.Name) ?? new AttributeRule(m.Name, 0, m.Private, m.Set);
        return _rules[m.Name] = rule with { DampenMs = m.DampenMs ?? rule.DampenMs };
    }

    public void Hold(string name, string node, string? value)
    {
        if (!_held.TryGetValue(name, out var values))
        {
            values = new SortedDictionary<string, string?>(StringComparer.Ordinal);
            _held[name] = values;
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

    /// <summary>Drops an attribute's pending values after they were written to the CIB.</summary>
    public void Written(string name)
    {
        if (!_rules[name].Private)
        {
            _held.Remove(name);
        }
    }

    /// <summary>Returns the state that a node reports to the others in a new view.</summary>
    public AttributeState Of(string node) => new(
        [.. _rules.Values],
        [.. _held.SelectMany(h => h.Value.Where(v => v.Key == node).Select(v =>
            new AttributeHeld(h.Key, node, v.Value)))]);

    /// <summary>
    /// Replaces the table with the states that the members of a view reported, given in the order of their ids.
    /// </summary>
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
