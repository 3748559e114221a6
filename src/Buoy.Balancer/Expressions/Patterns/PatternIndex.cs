using System.Buffers.Binary;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// The patterns of one set and version, arranged for its method. There is one writer at a time. Lookups take no lock
/// and allocate nothing, apart from what a regex engine allocates.
/// </summary>
internal abstract class PatternIndex
{
    /// <summary>Whether <c>get map</c> reports the index as a tree, and not as a list.</summary>
    public virtual bool IsTree => false;

    public static PatternIndex Create(MatchMethod method, bool ignoreCase) => method switch
    {
        MatchMethod.Str => new ExactIndex(ignoreCase),
        MatchMethod.Bin => new ExactIndex(ignoreCase: false, tree: false),
        MatchMethod.Beg => new PrefixIndex(ignoreCase),
        MatchMethod.End => new SuffixIndex(ignoreCase),
        MatchMethod.Int or MatchMethod.Len or MatchMethod.Version => new RangeIndex(),
        MatchMethod.Ip => new NetworkIndex(),
        MatchMethod.Found or MatchMethod.Bool => new NoIndex(),
        _ => new ScanIndex(method, ignoreCase),
    };

    /// <summary>Returns the entry that matches the text or bytes, or null.</summary>
    public virtual PatternEntry? Find(ReadOnlySpan<byte> text) => null;

    /// <summary>The matching entry for a number.</summary>
    public virtual PatternEntry? Find(long number) => null;

    public abstract void Add(PatternEntry entry);

    public abstract void Remove(PatternEntry entry);

    /// <summary>Prepares for this many entries to be added.</summary>
    public virtual void Reserve(int count)
    {
    }

    /// <summary>Called after a batch of changes, for work that would cost too much after each one.</summary>
    public virtual void Optimize()
    {
    }

    /// <summary>The index for found and bool, which ignore patterns.</summary>
    private sealed class NoIndex : PatternIndex
    {
        public override void Add(PatternEntry entry)
        {
        }

        public override void Remove(PatternEntry entry)
        {
        }
    }

    /// <summary>The index for str and bin.</summary>
    private sealed class ExactIndex(bool ignoreCase, bool tree = true) : PatternIndex
    {
        private readonly TextTable _table = new(ignoreCase);

        public override bool IsTree => tree && !ignoreCase;

        public override PatternEntry? Find(ReadOnlySpan<byte> text) => _table.Find(text);

        public override void Reserve(int count) => _table.Reserve(count);

        public override void Add(PatternEntry entry) => _table.Add(entry);

        public override void Remove(PatternEntry entry) => _table.Remove(entry);
    }

    /// <summary>
    /// The index for beg. It finds the longest prefix, or, if case is ignored, the first one listed, as HAProxy does.
    /// </summary>
    private sealed class PrefixIndex(bool ignoreCase) : PatternIndex
    {
        private readonly PrefixTree _tree = new(ignoreCase, backwards: false);

        public override bool IsTree => !ignoreCase;

        public override PatternEntry? Find(ReadOnlySpan<byte> text) =>
            ignoreCase ? _tree.FindFirst(text) : _tree.FindLongest(text);

        public override void Add(PatternEntry entry) => _tree.Add(entry);

        public override void Remove(PatternEntry entry) => _tree.Remove(entry);
    }

    /// <summary>The index for end. It finds the first matching suffix that was listed.</summary>
    private sealed class SuffixIndex(bool ignoreCase) : PatternIndex
    {
        private readonly PrefixTree _tree = new(ignoreCase, backwards: true);

        public override PatternEntry? Find(ReadOnlySpan<byte> text) => _tree.FindFirst(text);

        public override void Add(PatternEntry entry) => _tree.Add(entry);

        public override void Remove(PatternEntry entry) => _tree.Remove(entry);
    }

    /// <summary>
    /// The index for int and len. It finds the first listed range that contains the number. Single numbers are in a
    /// hash table, and ranges are scanned.
    /// </summary>
    private sealed class RangeIndex : PatternIndex
    {
        private readonly TextTable _single = new(fold: false);
        private readonly EntryList _ranges = new();

        public override PatternEntry? Find(ReadOnlySpan<byte> text) => Find(text.Length);

        public override PatternEntry? Find(long number)
        {
            Span<byte> key = stackalloc byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(key, number);
            var single = _single.Find(key);
            foreach (var entry in _ranges.Entries)
            {
                var e = (RangeEntry)entry;
                if (number >= e.Low && number <= e.High)
                {
                    if (single is not null && single.Element.Order < e.Element.Order)
                    {
                        return single;
                    }

                    return e;
                }
            }

            return single;
        }

        public override void Add(PatternEntry entry)
        {
            if (entry.Text.Length > 0)
            {
                _single.Add(entry);
            }
            else
            {
                _ranges.Add(entry);
            }
        }

        public override void Remove(PatternEntry entry)
        {
            if (entry.Text.Length > 0)
            {
                _single.Remove(entry);
            }
            else
            {
                _ranges.Remove(entry);
            }
        }
    }

    /// <summary>
    /// The index for ip. It finds the smallest network, in the address's own family first (manual 7.1.6), and then
    /// tries non-contiguous masks. Single addresses, which are all that most lists have, are in a hash table.
    /// </summary>
    private sealed class NetworkIndex : PatternIndex
    {
        private const ulong MappedTag = 0xffff00000000;
        private readonly TextTable _single = new(fold: false);
        private readonly NetworkTree _v4 = new();
        private readonly NetworkTree _v6 = new();
        private readonly EntryList _holes = new();
        private volatile bool _has6;

        public override bool IsTree => true;

        public override PatternEntry? Find(ReadOnlySpan<byte> text)
        {
            if (text.Length == 4)
            {
                uint address = BinaryPrimitives.ReadUInt32BigEndian(text);
                return Find4(text, address) ?? (_has6 ? Find6(new UInt128(0, MappedTag | address)) : null)
                    ?? Holes(address);
            }

            if (text.Length != 16)
            {
                return null;
            }

            var six = BinaryPrimitives.ReadUInt128BigEndian(text);
            if (_has6 && Find6(six) is { } entry)
            {
                return entry;
            }

            bool six4 = text[0] == 0x20 && text[1] == 2;
            if (!six4 && six >> 32 != UInt128.Zero && six >> 32 != 0xffff)
            {
                return null;
            }

            var four = six4 ? text[2..6] : text[12..];
            uint inside = BinaryPrimitives.ReadUInt32BigEndian(four);
            return Find4(four, inside) ?? Holes(inside);
        }

        public override void Add(PatternEntry entry)
        {
            _has6 |= entry.Text.Length != 4;
            if (entry.Bits < 0)
            {
                _holes.Add(entry);
            }
            else if (entry.Bits == entry.Text.Length * 8)
            {
                _single.Add(entry);
            }
            else
            {
                (entry.Text.Length == 4 ? _v4 : _v6).Add(entry);
            }
        }

        public override void Remove(PatternEntry entry)
        {
            if (entry.Bits < 0)
            {
                _holes.Remove(entry);
            }
            else if (entry.Bits == entry.Text.Length * 8)
            {
                _single.Remove(entry);
            }
            else
            {
                (entry.Text.Length == 4 ? _v4 : _v6).Remove(entry);
            }
        }

        private PatternEntry? Find4(ReadOnlySpan<byte> text, uint address) =>
            _single.Find(text) ?? _v4.Find((UInt128)address << 96);

        private PatternEntry? Find6(UInt128 address)
        {
            Span<byte> text = stackalloc byte[16];
            BinaryPrimitives.WriteUInt128BigEndian(text, address);
            return _single.Find(text) ?? _v6.Find(address);
        }

        private PatternEntry? Holes(uint address)
        {
            foreach (var e in _holes.Entries)
            {
                if ((address & ((NetworkEntry)e).Mask) == BinaryPrimitives.ReadUInt32BigEndian(e.Text))
                {
                    return e;
                }
            }

            return null;
        }
    }

    /// <summary>An ordered list of entries, of which readers see a snapshot.</summary>
    private sealed class EntryList
    {
        private PatternEntry[] _entries = [];
        private Slice _slice = new([], 0);

        private sealed record Slice(PatternEntry[] Entries, int Count);

        public ReadOnlySpan<PatternEntry> Entries
        {
            get
            {
                var slice = Volatile.Read(ref _slice);
                return slice.Entries.AsSpan(0, slice.Count);
            }
        }

        public void Add(PatternEntry entry)
        {
            int count = _slice.Count;
            if (count == _entries.Length)
            {
                Array.Resize(ref _entries, Math.Max(4, count * 2));
            }

            _entries[count] = entry;
            Volatile.Write(ref _slice, new Slice(_entries, count + 1));
        }

        public void Remove(PatternEntry entry)
        {
            PatternEntry[] rest = [.. Entries.ToArray().Where(e => !ReferenceEquals(e, entry))];
            _entries = rest;
            Volatile.Write(ref _slice, new Slice(rest, rest.Length));
        }
    }
}
