namespace Buoy.Balancer.StickTables;

/// <summary>
/// Assigns numbers to the server names that a table's entries store, with 0 for none. A name is dropped with its last
/// entry, because peers and changing addresses keep bringing new names.
/// </summary>
internal sealed class StickNames
{
    private readonly Lock _changing = new();
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly List<int> _users = [0];
    private readonly Stack<int> _free = [];
    private volatile string?[] _names = [null];

    /// <summary>Needs no lock: the caller's entry keeps the number in use.</summary>
    public string? this[int number] => _names[number];

    /// <summary>
    /// Releases the number <paramref name="old"/>, and returns the number of <paramref name="name"/>.
    /// </summary>
    public int Exchange(int old, string? name)
    {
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
