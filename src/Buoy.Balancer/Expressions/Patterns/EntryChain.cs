namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// The entries with the same key at a tree node. Readers see the oldest, which is nearly always the only one.
/// </summary>
internal struct EntryChain
{
    private PatternEntry? _first;

    /// <summary>The other entries, in the order in which they were added. Only the writer uses them.</summary>
    private PatternEntry[]? _rest;

    public readonly PatternEntry? First => Volatile.Read(in _first);

    public void Add(PatternEntry entry)
    {
        if (_first is null)
        {
            Volatile.Write(ref _first, entry);
        }
        else
        {
            _rest = [.. _rest ?? [], entry];
        }
    }

    public void Remove(PatternEntry entry)
    {
        if (!ReferenceEquals(_first, entry))
        {
            _rest = _rest?.Where(e => !ReferenceEquals(e, entry)).ToArray();
            return;
        }

        Volatile.Write(ref _first, _rest is [var next, ..] ? next : null);
        _rest = _rest is { Length: > 1 } ? _rest[1..] : null;
    }
}
