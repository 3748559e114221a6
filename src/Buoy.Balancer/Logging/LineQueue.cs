namespace Buoy.Balancer.Logging;

/// <summary>Lines in one reused buffer, oldest first and without gaps. Not thread-safe.</summary>
internal sealed class LineQueue
{
    private byte[] _bytes = [];

    /// <summary>Where each line starts, and where the last one ends.</summary>
    private int[] _bounds = new int[1];
    private int _first;

    public int Count { get; private set; }

    /// <summary>The total size of all lines, in bytes.</summary>
    public int Size => _bounds[_first + Count] - _bounds[_first];

    public ReadOnlySpan<byte> Buffer => _bytes;

    /// <summary>Offsets in <see cref="Buffer"/>: one more than there are lines.</summary>
    public ReadOnlySpan<int> Bounds => _bounds.AsSpan(_first, Count + 1);

    public ReadOnlySpan<byte> this[int line] => Buffer[Bounds[line]..Bounds[line + 1]];

    public void Add(ReadOnlySpan<byte> line)
    {
        if (_first + Count + 1 == _bounds.Length || line.Length > _bytes.Length - _bounds[_first + Count])
        {
            Compact(line.Length);
        }

        int end = _bounds[_first + Count];
        line.CopyTo(_bytes.AsSpan(end));
        Count++;
        _bounds[_first + Count] = end + line.Length;
    }

    public void RemoveFirst(int count)
    {
        Count -= count;
        _first = Count == 0 ? 0 : _first + count;
    }

    /// <summary>Moves the lines to the front. At least a third is free afterwards, so that this stays rare.</summary>
    private void Compact(int length)
    {
        const int MinBytes = 16384, MinLines = 128;
        int start = _bounds[_first];
        long needed = (long)Size + length;
        byte[] bytes = needed * 3 <= _bytes.Length * 2L ? _bytes
            : new byte[Math.Clamp(needed * 2, MinBytes, Array.MaxLength)];
        int[] bounds = (Count + 2) * 3L <= _bounds.Length * 2L ? _bounds : new int[(Count * 2) + MinLines];
        _bytes.AsSpan(start, Size).CopyTo(bytes);
        for (int i = 0; i <= Count; i++)
        {
            bounds[i] = _bounds[_first + i] - start;
        }

        _bytes = bytes;
        _bounds = bounds;
        _first = 0;
    }
}
