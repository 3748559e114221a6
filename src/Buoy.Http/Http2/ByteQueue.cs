using System.Buffers;

namespace Buoy.Http.Http2;

/// <summary>A first-in, first-out queue of bytes. It holds no memory while it is empty.</summary>
/// <param name="spare">
/// The pool for small buffers. If it is null, they come from the shared pool, as large ones do.
/// </param>
public class ByteQueue(SpareBuffers? spare = null)
{
    private byte[] _bytes = [];
    private int _start;
    private int _end;

    public int Length => _end - _start;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(_start, Length);

    /// <summary>
    /// Returns space for this many bytes. Call <see cref="Add"/> afterwards with the number that were written.
    /// </summary>
    public Span<byte> Reserve(int size)
    {
        if (_end + size > _bytes.Length)
        {
            Grow(size);
        }

        return _bytes.AsSpan(_end, size);
    }

    private void Grow(int size)
    {
        byte[] from = _bytes;
        int length = Length;
        if (length + size > from.Length)
        {
            int wanted = Math.Max(SpareBuffers.Size, length + size + (length / 2));
            _bytes = (wanted == SpareBuffers.Size ? spare?.Take() : null) ?? ArrayPool<byte>.Shared.Rent(wanted);
        }

        if (length > 0)
        {
            from.AsSpan(_start, length).CopyTo(_bytes);
        }

        _start = 0;
        _end = length;
        if (from != _bytes)
        {
            Return(from);
        }
    }

    private void Return(byte[] bytes)
    {
        if (bytes.Length > 0 && spare?.Keep(bytes) != true)
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }

    public void Add(int written) => _end += written;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Reserve(bytes.Length));
        _end += bytes.Length;
    }

    /// <summary>Removes this many bytes from the front, after they were sent.</summary>
    public void Skip(int count)
    {
        _start += count;
        if (_start == _end)
        {
            Clear();
        }
    }

    public void Clear()
    {
        if (_bytes.Length > 0)
        {
            Return(_bytes);
            _bytes = [];
            _end = 0;
            _start = 0;
        }
    }
}

/// <summary>
/// One thread's pool of small buffers. The shared pool keeps only one buffer of each size per thread and takes a lock
/// for the others, while an iteration of the loop needs one for each of its messages.
/// </summary>
public sealed class SpareBuffers
{
    public const int Size = 512;

    /// <summary>
    /// Each buffer is wrapped in a struct, because a store into an array of references costs a type check.
    /// </summary>
    private readonly ValueTuple<byte[]>[] _kept = new ValueTuple<byte[]>[256];
    private int _count;

    public byte[]? Take() => _count > 0 ? _kept[--_count].Item1 : null;

    /// <summary>Takes a buffer back. Returns false if it has another size, or the pool is full.</summary>
    public bool Keep(byte[] bytes)
    {
        if (bytes.Length != Size || _count == _kept.Length)
        {
            return false;
        }

        _kept[_count++].Item1 = bytes;
        return true;
    }
}
