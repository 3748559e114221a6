namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// Entries by their exact <see cref="PatternEntry.Text"/>. One writer at a time; readers take no lock: a place is
/// written once, an entry that is taken out leaves its place written, and a larger table is published as a whole.
/// Entries of the same key lie in the order of their adding along the places from the key's hash on.
/// </summary>
internal sealed class TextTable(bool fold)
{
    private const int Least = 8;
    private Table _table = new(Least);
    private int _count;

    private struct TextSlot
    {
        public uint Hash;

        /// <summary>Of its entry, from 1; 0 = the place is empty.</summary>
        public int Number;
    }

    /// <summary>At least a quarter of the places is empty; their number is a power of two.</summary>
    private sealed class Table(int size)
    {
        public readonly TextSlot[] Places = new TextSlot[size];

        /// <summary>In the order of their adding, so that the garbage collector reads memory in sequence.</summary>
        public readonly PatternEntry?[] Entries = new PatternEntry?[size / 4 * 3];
        public readonly uint Mask = (uint)size - 1;
        public int Written;
    }

    /// <summary>The first entry of that key, null = none. Allocates nothing.</summary>
    public PatternEntry? Find(ReadOnlySpan<byte> key)
    {
        var table = Volatile.Read(ref _table);
        var places = table.Places;
        uint hash = Hash(key);
        for (uint i = hash & table.Mask; Volatile.Read(ref places[i].Number) is > 0 and var n; i = (i + 1) & table.Mask)
        {
            if (places[i].Hash == hash && table.Entries[n - 1] is { } entry && AsciiFold.Equals(key, entry.Text, fold))
            {
                return entry;
            }
        }

        return null;
    }

    /// <summary>Adds an entry behind those of the same key. Its text is in lower case where case is ignored.</summary>
    public void Add(PatternEntry entry)
    {
        if (_table.Written == _table.Entries.Length)
        {
            Reserve((_count / 2) + 1);
        }

        Put(_table, entry);
        _count++;
    }

    public void Remove(PatternEntry entry)
    {
        var table = _table;
        for (uint i = Hash(entry.Text) & table.Mask; table.Places[i].Number is > 0 and var n; i = (i + 1) & table.Mask)
        {
            if (ReferenceEquals(table.Entries[n - 1], entry))
            {
                Volatile.Write(ref table.Entries[n - 1], null);
                _count--;
                return;
            }
        }
    }

    /// <summary>Makes a table with room for so many more, without the places of entries that are gone.</summary>
    public void Reserve(int more)
    {
        int size = Least;
        while (size / 4 * 3 < _count + more)
        {
            size *= 2;
        }

        var table = new Table(size);
        foreach (var entry in _table.Entries)
        {
            if (entry is not null)
            {
                Put(table, entry);
            }
        }

        Volatile.Write(ref _table, table);
    }

    private void Put(Table table, PatternEntry entry)
    {
        uint hash = Hash(entry.Text), i = hash & table.Mask;
        while (table.Places[i].Number > 0)
        {
            i = (i + 1) & table.Mask;
        }

        table.Entries[table.Written++] = entry;
        table.Places[i].Hash = hash;
        Volatile.Write(ref table.Places[i].Number, table.Written);
    }

    private uint Hash(ReadOnlySpan<byte> key)
    {
        uint h = 2166136261;
        if (fold)
        {
            foreach (byte b in key)
            {
                h = (h ^ AsciiFold.Lower(b)) * 16777619;
            }
        }
        else
        {
            foreach (byte b in key)
            {
                h = (h ^ b) * 16777619;
            }
        }

        return h ^ (h >> 15);
    }
}
