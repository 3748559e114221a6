using System.Text;

namespace Buoy.Agents;

/// <summary>
/// Splits a stream of bytes into lines. A line longer than the limit is split there, so the buffer stays bounded.
/// </summary>
internal sealed class LineBuffer(Action<string> line)
{
    private const int MaxLine = 4096;
    private readonly byte[] _buffer = new byte[MaxLine];
    private int _length;

    public void Add(ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            var fitting = data[..Math.Min(data.Length, MaxLine - _length)];
            int end = fitting.IndexOf((byte)'\n');
            var part = end < 0 ? fitting : fitting[..end];
            part.CopyTo(_buffer.AsSpan(_length));
            _length += part.Length;
            data = data[(end < 0 ? part.Length : end + 1)..];
            if (end >= 0 || _length == MaxLine)
            {
                Flush(always: true);
            }
        }
    }

    /// <summary>Called at the end of the stream. Emits a last line that has no line ending.</summary>
    public void End() => Flush(always: false);

    private void Flush(bool always)
    {
        if (always || _length > 0)
        {
            line(Encoding.UTF8.GetString(_buffer, 0, _length).TrimEnd('\r'));
            _length = 0;
        }
    }
}
