using System.Buffers.Binary;

namespace Buoy.Replication;

/// <summary>Frames that wait to be sent, as a stream of bytes. Bodies are not copied until they are due.</summary>
public sealed class FrameWriter
{
    private readonly Queue<Frame> _frames = [];
    private ReadOnlyMemory<byte> _header, _body;
    private long _queued;

    /// <summary>About how many bytes wait.</summary>
    public long Backlog => _queued + _header.Length + _body.Length;

    public bool IsEmpty => _frames.Count == 0 && _header.IsEmpty && _body.IsEmpty;

    public void Add(Frame frame)
    {
        _frames.Enqueue(frame);
        _queued += frame.Size;
    }

    /// <summary>Moves the next bytes of the stream into a buffer, and returns their number.</summary>
    public int Fill(Span<byte> into)
    {
        int filled = 0;
        while (filled < into.Length && !IsEmpty)
        {
            if (_header.IsEmpty && _body.IsEmpty)
            {
                var next = _frames.Dequeue();
                _queued -= next.Size;
                _header = next.Header();
                _body = next.Body;
            }

            ref var part = ref _header.IsEmpty ? ref _body : ref _header;
            int n = Math.Min(part.Length, into.Length - filled);
            part.Span[..n].CopyTo(into[filled..]);
            part = n == part.Length ? default : part[n..];
            filled += n;
        }

        return filled;
    }
}

/// <summary>Cuts a stream of bytes into frames.</summary>
public sealed class FrameReader
{
    private readonly byte[] _length = new byte[sizeof(int)];
    private byte[]? _frame;
    private int _filled;

    /// <summary>
    /// Consumes bytes and calls back for each complete frame. Returns false if the stream is damaged, and nothing more
    /// of it can be read.
    /// </summary>
    public bool Take(ReadOnlySpan<byte> bytes, Action<Frame> came)
    {
        while (!bytes.IsEmpty)
        {
            byte[] into = _frame ?? _length;
            int n = Math.Min(bytes.Length, into.Length - _filled);
            bytes[..n].CopyTo(into.AsSpan(_filled));
            bytes = bytes[n..];
            _filled += n;
            if (_filled < into.Length)
            {
                break;
            }

            _filled = 0;
            if (_frame is null)
            {
                int length = BinaryPrimitives.ReadInt32LittleEndian(_length);
                if (length is <= 0 or > Frame.MaxLength)
                {
                    return false;
                }

                _frame = GC.AllocateUninitializedArray<byte>(length);
                continue;
            }

            _frame = null;
            if (Frame.Read(into) is not { } frame)
            {
                return false;
            }

            came(frame);
        }

        return true;
    }
}
