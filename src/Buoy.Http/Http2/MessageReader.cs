using System.Buffers.Text;

namespace Buoy.Http.Http2;

/// <summary>What a peer said on a stream and nobody read yet, as HTTP/1.1 writes it.</summary>
public sealed class MessageReader : ByteQueue
{
    /// <summary>
    /// Smaller parts of a body share a chunk while nobody reads: else single bytes take six times their size.
    /// </summary>
    private const int Crumb = 64;

    /// <summary>A body goes on as bytes, without chunks: its length is known, or it is a tunnel.</summary>
    private bool _plain;

    /// <summary>Bytes of a body that belong behind all others and are in no chunk yet.</summary>
    private ByteQueue? _crumbs;

    public void TakeHead(ReadOnlySpan<byte> head, bool plain)
    {
        _plain = plain;
        Append(head);
    }

    /// <summary>A part of the body came, or its end.</summary>
    public void Take(ReadOnlySpan<byte> data, bool ended, ReadOnlySpan<byte> trailers)
    {
        if (_plain)
        {
            Append(data);
            return;
        }

        if (data.Length < Crumb && !ended && Length > 0)
        {
            (_crumbs ??= new ByteQueue()).Append(data);
            return;
        }

        Gather();
        AppendChunk(data);
        if (ended)
        {
            Append("0\r\n"u8);
            Append(trailers);
            Append("\r\n"u8);
        }
    }

    /// <summary>Before it is read: all that came is in <see cref="ByteQueue.Bytes"/> then.</summary>
    public void Gather()
    {
        if (_crumbs is { Length: > 0 })
        {
            AppendChunk(_crumbs.Bytes);
            _crumbs.Clear();
        }
    }

    /// <summary>Nobody will read it.</summary>
    public void Drop()
    {
        _crumbs?.Clear();
        Clear();
    }

    private void AppendChunk(ReadOnlySpan<byte> data)
    {
        if (!data.IsEmpty)
        {
            Span<byte> size = stackalloc byte[16];
            _ = Utf8Formatter.TryFormat((uint)data.Length, size, out int digits, 'x');
            Append(size[..digits]);
            Append("\r\n"u8);
            Append(data);
            Append("\r\n"u8);
        }
    }
}
