using System.Buffers;

namespace Buoy.Http.Http2;

/// <summary>Bytes that wait, first come, first gone; holds no memory while there are none.</summary>
/// <param name="spare">Where small buffers come from and go to; null = the shared pool, like large ones.</param>
public class ByteQueue(SpareBuffers? spare = null)
{
    private byte[] _bytes = [];
    private int _start;
    private int _end;

    public int Length => _end - _start;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(_start, Length);

    /// <summary>Room for that many bytes, of which <see cref="Add"/> says how many were written.</summary>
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

    /// <summary>So many bytes were sent.</summary>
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
            _start = _end = 0;
        }
    }
}

/// <summary>
/// One thread's small buffers. The shared pool keeps only one of a size per thread and locks for the others, while a
/// turn needs one for each of its messages.
/// </summary>
public sealed class SpareBuffers
{
    public const int Size = 512;

    /// <summary>In a struct, because a store into an array of references checks the type.</summary>
    private readonly ValueTuple<byte[]>[] _kept = new ValueTuple<byte[]>[256];
    private int _count;

    public byte[]? Take() => _count > 0 ? _kept[--_count].Item1 : null;

    /// <summary>False where it is too large, or there are enough.</summary>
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
