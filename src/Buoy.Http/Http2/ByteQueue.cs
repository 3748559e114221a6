using System.Buffers;

namespace Buoy.Http.Http2;

/// <summary>Bytes that wait, first come, first gone; holds no memory while there are none.</summary>
public class ByteQueue
{
    private const int Least = 512;
    private byte[] _bytes = [];
    private int _start;
    private int _end;

    public int Length => _end - _start;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(_start, Length);

    /// <summary>Room for that many bytes, of which <see cref="Add"/> says how many were written.</summary>
    public Span<byte> Room(int size)
    {
        if (_end + size > _bytes.Length)
        {
            byte[] from = _bytes;
            int length = Length;
            if (length + size > from.Length)
            {
                _bytes = ArrayPool<byte>.Shared.Rent(Math.Max(Least, length + size + (length / 2)));
            }

            from.AsSpan(_start, length).CopyTo(_bytes);
            (_start, _end) = (0, length);
            if (from != _bytes && from.Length > 0)
            {
                ArrayPool<byte>.Shared.Return(from);
            }
        }

        return _bytes.AsSpan(_end, size);
    }

    public void Add(int written) => _end += written;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Room(bytes.Length));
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
            ArrayPool<byte>.Shared.Return(_bytes);
        }

        _bytes = [];
        _start = _end = 0;
    }
}
