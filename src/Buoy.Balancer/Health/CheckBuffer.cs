using System.Buffers;

namespace Buoy.Balancer.Health;

/// <summary>What a check has received. It is pooled, because each collection of garbage stops all shards.</summary>
internal sealed class CheckBuffer(int size) : IDisposable
{
    private byte[]? _bytes;

    public int Count { get; private set; }

    public ReadOnlyMemory<byte> Memory => _bytes.AsMemory(0, Count);

    /// <summary>What does not fit is dropped.</summary>
    public void Add(ReadOnlySpan<byte> data)
    {
        data = data[..Math.Min(size - Count, data.Length)];
        data.CopyTo((_bytes ??= ArrayPool<byte>.Shared.Rent(size)).AsSpan(Count));
        Count += data.Length;
    }

    public void Clear() => Count = 0;

    public void Dispose()
    {
        if (_bytes is not null)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }

        _bytes = null;
        Count = 0;
    }
}
