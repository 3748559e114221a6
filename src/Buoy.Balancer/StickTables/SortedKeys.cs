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
    private readonly List<Range> _keys = [];
    private readonly PriorityQueue<Run, ReadOnlyMemory<byte>> _runs =
        new(Comparer<ReadOnlyMemory<byte>>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span)));

    /// <summary>Adds a key. It only copies the bytes, so the caller may hold a lock.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        _keys.Add(_bytes.WrittenCount..(_bytes.WrittenCount + key.Length));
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
        ReadOnlyMemory<byte>? previous = null;
        while (_runs.TryDequeue(out var run, out var key))
        {
            Enqueue(run with { At = run.At + 1 });
            if (previous?.Span.SequenceEqual(key.Span) != true)
            {
                previous = key;
                yield return key;
            }
        }
    }

    private void EndRun()
    {
        byte[] bytes = _bytes.WrittenSpan.ToArray();
        _keys.Sort((a, b) => bytes.AsSpan(a).SequenceCompareTo(bytes.AsSpan(b)));
        Enqueue(new Run(bytes, [.. _keys], 0));
        _bytes.ResetWrittenCount();
        _keys.Clear();
    }

    private void Enqueue(Run run)
    {
        if (run.At < run.Keys.Length)
        {
            _runs.Enqueue(run, run.Bytes.AsMemory(run.Keys[run.At]));
        }
    }

    private readonly record struct Run(byte[] Bytes, Range[] Keys, int At);
}
