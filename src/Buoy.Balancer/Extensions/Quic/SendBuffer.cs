using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// Holds a stream's bytes until they are acknowledged. ngtcp2 does not copy them and retransmits from here, so they
/// must never move.
/// </summary>
internal unsafe struct SendBuffer
{
    private SendBlock* _oldest, _newest, _next;
    private int _acknowledged, _sent;

    /// <summary>Bytes that ngtcp2 has not taken yet.</summary>
    public int Unsent { get; private set; }

    /// <summary>Bytes that are not acknowledged, sent or not.</summary>
    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes, SendBlocks blocks)
    {
        Unsent += bytes.Length;
        Length += bytes.Length;
        while (!bytes.IsEmpty)
        {
            if (_newest == null)
            {
                _newest = blocks.Rent(bytes.Length);
                _next = _newest;
                _oldest = _newest;
            }
            else if (_newest->Length == _newest->Capacity)
            {
                _newest->Next = blocks.Rent(bytes.Length);
                _newest = _newest->Next;
            }

            int part = Math.Min(bytes.Length, _newest->Capacity - _newest->Length);
            bytes[..part].CopyTo(new((byte*)(_newest + 1) + _newest->Length, part));
            _newest->Length += part;
            bytes = bytes[part..];
        }
    }

    /// <summary>Fills the vectors with the first unsent bytes. Returns the number of vectors used.</summary>
    public readonly int Peek(Span<Ngtcp2.Vector> into, out bool isAll)
    {
        int count = 0, from = _sent;
        var block = _next;
        for (; block != null && count < into.Length; block = block->Next, from = 0)
        {
            if (from < block->Length)
            {
                into[count++] = new() { Data = (byte*)(block + 1) + from, Length = block->Length - from };
            }
        }

        isAll = block == null;
        return count;
    }

    public void MarkSent(int bytes)
    {
        Unsent -= bytes;
        for (_sent += bytes; _next != _newest && _sent >= _next->Length; _next = _next->Next)
        {
            _sent -= _next->Length;
        }
    }

    /// <summary>Drops the oldest bytes, which the client has acknowledged.</summary>
    public void Acknowledge(int bytes, SendBlocks blocks)
    {
        Length -= bytes;
        if (Length == 0)
        {
            Clear(blocks);
            return;
        }

        for (_acknowledged += bytes; _oldest != _next && _acknowledged >= _oldest->Length;)
        {
            _acknowledged -= _oldest->Length;
            _oldest = blocks.Return(_oldest);
        }
    }

    public void Clear(SendBlocks blocks)
    {
        while (_oldest != null)
        {
            _oldest = blocks.Return(_oldest);
        }

        this = default;
    }
}

/// <summary>The header of a block of output. The block's bytes follow it in memory.</summary>
internal unsafe struct SendBlock
{
    public SendBlock* Next;
    public int Length, Capacity;
}

/// <summary>
/// Allocates one shard's send blocks. Some large ones are pooled, because malloc would return their pages to the kernel
/// each time.
/// </summary>
internal sealed unsafe class SendBlocks : IDisposable
{
    private const int Small = 496, Large = 16384, MaxKept = 128;

    private readonly Stack<nint> _kept = new();

    /// <summary>Bytes of the blocks that streams hold.</summary>
    public long InUse { get; private set; }

    public SendBlock* Rent(int wanted)
    {
        int capacity = wanted >= Large / 2 ? Large : Math.Max(Small, wanted);
        SendBlock* block;
        if (capacity == Large && _kept.TryPop(out nint kept))
        {
            block = (SendBlock*)kept;
        }
        else
        {
            block = (SendBlock*)NativeMemory.Alloc((nuint)(sizeof(SendBlock) + capacity));
        }

        *block = new SendBlock { Capacity = capacity };
        InUse += capacity;
        return block;
    }

    /// <summary>Frees or pools the block, and returns the next one in its list.</summary>
    public SendBlock* Return(SendBlock* block)
    {
        var next = block->Next;
        InUse -= block->Capacity;
        if (block->Capacity == Large && _kept.Count < MaxKept)
        {
            _kept.Push((nint)block);
        }
        else
        {
            NativeMemory.Free(block);
        }

        return next;
    }

    public void Dispose()
    {
        while (_kept.TryPop(out nint block))
        {
            NativeMemory.Free((void*)block);
        }
    }
}
