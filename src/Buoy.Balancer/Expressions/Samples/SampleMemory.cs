using System.Numerics;
using Buoy.Linux.Memory;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// Temporary memory for the results of fetches, converters and rewrites while rules run. It has one owner, and is
/// emptied at the start of each evaluation. Blocks never move, so that earlier pointers stay valid when it grows.
/// </summary>
internal sealed unsafe class SampleMemory(SampleScope scope) : IDisposable
{
    private const int BlockSize = 65536, MinLimit = 64 << 20;
    private readonly List<(nint Start, long Size)> _blocks = [];
    private int _block;
    private nint _replaced;
    private long _used, _total;

    ~SampleMemory() => Free();

    /// <summary>
    /// Allocates bytes that stay valid until <see cref="Reset"/>. At the limit, it fails the scope and returns null.
    /// </summary>
    public byte* Take(int length)
    {
        if (length < 0 || (_total + length > MinLimit && _total + length > 64L * scope.BufferSize))
        {
            _ = scope.Fail("the rules of one request need more than 64 MB and 64 times tune.bufsize");
            return null;
        }

        if (GuardPages.IsOn)
        {
            return TakeGuarded(length);
        }

        long size = (length + 7L) & ~7;
        while (_block < _blocks.Count && _used + size > _blocks[_block].Size)
        {
            _block++;
            _used = 0;
        }

        if (_block == _blocks.Count)
        {
            // The size is rounded up, because otherwise each slightly longer sample would add a block.
            ulong block = BitOperations.RoundUpToPowerOf2((ulong)Math.Max(BlockSize, size));
            _blocks.Add(((nint)NativeMemory.Alloc((nuint)block), (long)block));
            _used = 0;
        }

        var p = (byte*)_blocks[_block].Start + _used;
        _used += size;
        _total += size;
        return p;
    }

    /// <summary>How much is taken. Setting an earlier value frees what was taken since.</summary>
    public (int Block, long Used, long Total) Mark
    {
        get => (_block, _used, _total);
        set => (_block, _used, _total) = value;
    }

    /// <summary>Begins an evaluation: all that was taken is free again, and nothing has failed.</summary>
    public void Reset()
    {
        Mark = default;
        scope.Failure = null;
    }

    public void Dispose()
    {
        Free();
        GC.SuppressFinalize(this);
    }

    /// <summary>
    /// Gives each allocation a block of its own. The replaced block is freed only at the next call, because
    /// <see cref="ScratchText"/> still copies from it.
    /// </summary>
    private byte* TakeGuarded(int length)
    {
        if (_block == _blocks.Count)
        {
            _blocks.Add(default);
        }

        NativeMemory.Free((void*)_replaced);
        _replaced = _blocks[_block].Start;
        _blocks[_block] = ((nint)NativeMemory.Alloc((nuint)length), length);
        _total += (length + 7L) & ~7;
        return (byte*)_blocks[_block++].Start;
    }

    private void Free()
    {
        NativeMemory.Free((void*)_replaced);
        _replaced = 0;
        foreach (var (start, _) in _blocks)
        {
            NativeMemory.Free((void*)start);
        }

        _blocks.Clear();
        Reset();
    }
}
