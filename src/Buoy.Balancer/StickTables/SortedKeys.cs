using System.Buffers;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// Sorts any number of keys in short steps: runs are sorted as they fill, and merged as they are read. A run takes only
/// two arrays, however many keys it has.
/// </summary>
internal sealed class SortedKeys
{
    private const int RunLength = 4096;
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private readonly List<(int Start, int Length)> _keys = [];
    private readonly PriorityQueue<Run, Key> _runs = new();

    /// <summary>Adds a key. It only copies the bytes, so the caller may hold a lock.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        _keys.Add((_bytes.WrittenCount, key.Length));
        _bytes.Write(key);
    }

    /// <summary>Sorts what was added, if that fills a run.</summary>
    public void SortSome()
    {
        if (_keys.Count >= RunLength)
        {
            EndRun();
        }
    }

    /// <summary>All keys in the order of their bytes, each once.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Drain()
    {
        EndRun();
        Key? previous = null;
        while (_runs.TryPeek(out var run, out var key))
        {
            _ = ++run.At < run.Keys.Length ? _runs.DequeueEnqueue(run, run.Keys[run.At]) : _runs.Dequeue();
            if (previous?.CompareTo(key) != 0)
            {
                previous = key;
                yield return key.Memory;
            }
        }
    }

    private void EndRun()
    {
        if (_keys.Count == 0)
        {
            return;
        }

        byte[] bytes = _bytes.WrittenSpan.ToArray();
        Key[] keys = [.. _keys.Select(key => new Key(bytes, key.Start, key.Length))];
        Array.Sort(keys);
        _runs.Enqueue(new Run(keys), keys[0]);
        _bytes.ResetWrittenCount();
        _keys.Clear();
    }

    private sealed class Run(Key[] keys)
    {
        public Key[] Keys => keys;

        public int At { get; set; }
    }

    private readonly struct Key(byte[] bytes, int start, int length) : IComparable<Key>
    {
        public ReadOnlyMemory<byte> Memory => new(bytes, start, length);

        private ReadOnlySpan<byte> Span => new(bytes, start, length);

        public int CompareTo(Key other) => Span.SequenceCompareTo(other.Span);
    }
}
