using System.IO.Hashing;
using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// A shard's last results of pattern lists (<c>tune.pattern.cache-size</c>). A text has one slot, by its hash, and is
/// compared in full: a collision costs time, never a wrong result.
/// </summary>
internal sealed unsafe class PatternCache(int size)
{
    public const int MaxText = 240, MaxEntries = 1 << 20;

    /// <summary>
    /// The last hash seen for each slot. A text gets its slot only the second time, so texts that never repeat touch
    /// only this small array.
    /// </summary>
    private uint[]? _seen;

    /// <summary>Zeroed by the kernel, so only the pages in use are resident.</summary>
    private Slot* _slots;

    ~PatternCache() => NativeMemory.Free(_slots);

    /// <summary>The calling thread's cache, or null if it has none.</summary>
    [field: ThreadStatic]
    public static PatternCache? Current { get; private set; }

    public struct Slot
    {
        private long _version;
        private int _length;
        public int Result;
        private Text _text;

        public readonly bool Holds(long version, ReadOnlySpan<byte> text) =>
            _version == version && text.SequenceEqual(_text[.._length]);

        public void Set(long version, ReadOnlySpan<byte> text, int result)
        {
            _version = version;
            _length = text.Length;
            Result = result;
            text.CopyTo(_text);
        }
    }

    [InlineArray(MaxText)]
    private struct Text
    {
        private byte _first;
    }

    /// <summary>Gives the calling thread a cache with this many entries, or none if the size is not positive.</summary>
    public static void Use(int size) => Current = size > 0 ? new(Math.Min(size, MaxEntries)) : null;

    /// <summary>
    /// Returns the text's slot, whatever it holds. Returns an empty span if the text is too long or is seen for the
    /// first time.
    /// </summary>
    /// <param name="version">Identifies one state of one list. It is never 0.</param>
    public Span<Slot> SlotOf(long version, ReadOnlySpan<byte> text)
    {
        if (text.Length > MaxText)
        {
            return default;
        }

        ulong hash = XxHash3.HashToUInt64(text, version);
        int at = (int)(((hash >> 32) * (uint)size) >> 32);
        ref uint seen = ref (_seen ??= new uint[size])[at];
        bool isNew = seen != (uint)hash;
        seen = (uint)hash;
        if (!isNew && _slots == null)
        {
            _slots = (Slot*)NativeMemory.AllocZeroed((nuint)size, (nuint)sizeof(Slot));
        }

        return isNew ? default : new(_slots + at, 1);
    }
}
