namespace Buoy.Balancer.StickTables;

/// <summary>
/// Assigns reference-counted numbers to the server names that a stick table's entries store, with 0 for none. A name is
/// dropped with the last entry that uses it, because new names keep arriving, for example from peers.
/// </summary>
internal sealed class StickNames
{
    private readonly Lock _changing = new();
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly List<int> _users = [0];
    private readonly Stack<int> _free = [];
    private volatile string?[] _names = [null];

    /// <summary>
    /// Returns the name with this number. That needs no lock, because the caller's stick-table entry holds a reference
    /// to the number, so the number cannot be reused meanwhile.
    /// </summary>
    public string? this[int number] => _names[number];

    /// <summary>
    /// Releases the number <paramref name="old"/>, and returns the number of <paramref name="name"/>.
    /// </summary>
    public int Exchange(int old, string? name)
    {
        // This read needs no lock, because the caller still holds a reference to the old number.
        if (_names[old] == name)
        {
            return old;
        }

        lock (_changing)
        {
            if (old != 0 && --_users[old] == 0)
            {
                _ = _numbers.Remove(_names[old]!);
                _free.Push(old);
            }

            if (name is null)
            {
                return 0;
            }

            if (!_numbers.TryGetValue(name, out int number))
            {
                number = _free.Count > 0 ? _free.Pop() : Grow();
                _numbers[name] = number;
                _names[number] = name;
            }

            _users[number]++;
            return number;
        }
    }

    private int Grow()
    {
        if (_users.Count == _names.Length)
        {
            _names = [.. _names, .. new string?[_names.Length]];
        }

        _users.Add(0);
        return _users.Count - 1;
    }
}
