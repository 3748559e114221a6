namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// A hash table of entries by their exact <see cref="PatternEntry.Text"/>, with linear probing. There is one writer at
/// a time. Readers take no lock: a slot is written once, a removed entry leaves its slot occupied, and a larger table
/// is published as a whole. Entries with the same key are found in the order in which they were added.
/// </summary>
internal sealed class TextTable(bool fold)
{
    private const int MinSize = 8;
    private Table _table = new(MinSize);
    private int _count;

    private struct TextSlot
    {
        public uint Hash;

        /// <summary>The index of the slot's entry plus one, or 0 if the slot is empty.</summary>
        public int Number;
    }

    /// <summary>The number of slots is a power of two, and at least a quarter of them are empty.</summary>
    private sealed class Table(int size)
    {
        public readonly TextSlot[] Slots = new TextSlot[size];

        /// <summary>
        /// The entries in the order in which they were added, so that the garbage collector reads memory in sequence.
        /// </summary>
        public readonly PatternEntry?[] Entries = new PatternEntry?[size / 4 * 3];
        public readonly uint Mask = (uint)size - 1;
        public int Written;
    }

    /// <summary>Returns the first entry with that key, or null. Allocates nothing.</summary>
    public PatternEntry? Find(ReadOnlySpan<byte> key)
    {
        var table = Volatile.Read(ref _table);
        var places = table.Slots;
        uint hash = Hash(key);
        for (uint i = hash & table.Mask; ; i = (i + 1) & table.Mask)
        {
            int n = Volatile.Read(ref places[i].Number);
            if (n <= 0)
            {
                return null;
            }

            if (places[i].Hash == hash && table.Entries[n - 1] is { } entry && AsciiFold.Equals(key, entry.Text, fold))
            {
                return entry;
            }
        }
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
        for (uint i = Hash(entry.Text) & table.Mask; table.Slots[i].Number > 0; i = (i + 1) & table.Mask)
        {
            int n = table.Slots[i].Number;
            if (ReferenceEquals(table.Entries[n - 1], entry))
            {
                Volatile.Write(ref table.Entries[n - 1], null);
                _count--;
                return;
            }
        }
    }

    /// <summary>
    /// Rebuilds the table with space for this many more entries, and frees the slots of removed ones.
    /// </summary>
    public void Reserve(int more)
    {
        int size = MinSize;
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
        while (table.Slots[i].Number > 0)
        {
            i = (i + 1) & table.Mask;
        }

        table.Entries[table.Written++] = entry;
        table.Slots[i].Hash = hash;
        Volatile.Write(ref table.Slots[i].Number, table.Written);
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
