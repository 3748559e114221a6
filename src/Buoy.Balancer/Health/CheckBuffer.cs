using System.Buffers;

namespace Buoy.Balancer.Health;

/// <summary>
/// The bytes that a health check has received. The array is pooled, because each garbage collection pauses all shards.
/// </summary>
internal sealed class CheckBuffer(int size) : IDisposable
{
    private byte[]? _bytes;

    public int Count { get; private set; }

    public ReadOnlyMemory<byte> Memory => _bytes.AsMemory(0, Count);

    /// <summary>Appends the bytes, and drops those that do not fit.</summary>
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
