using System.Runtime.InteropServices;
using Buoy.Balancer.State;
using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Blocks for unsent rests and incomplete heads, in a few sizes; one shard's own. Kept blocks are bounded. A block is
/// where its first byte is; how many it has stands before it, so that who has none pays one pointer.
/// </summary>
internal sealed unsafe class BufferPool : IDisposable
{
    private const int KeepPerSize = 64;

    /// <summary>The small ones are for heads of requests that wait in a queue, by the thousand.</summary>
    private static readonly int[] Sizes = [128, 256, 512, 1024, 2048, 4096, 16384, 65536, 262144];
    private readonly Stack<nint>[] _free = Array.ConvertAll(Sizes, static _ => new Stack<nint>(KeepPerSize));

    /// <summary>Before the bytes of a block, which begin at <see cref="Start"/>.</summary>
    private struct Header
    {
        public byte* Start;
        public int Capacity;
        public int Length;
    }

    /// <summary>In the blocks that are larger than all pooled ones.</summary>
    public long LargeBytes { get; private set; }

    /// <summary>Bytes in a block; null has none.</summary>
    public static int Length(byte* block) => block == null ? 0 : Of(block)->Length;

    /// <summary>The first byte that is left in a block.</summary>
    public static byte* Start(byte* block) => Of(block)->Start;

    /// <summary>Takes bytes off the beginning.</summary>
    public static void Skip(byte* block, int count)
    {
        Of(block)->Start += count;
        Of(block)->Length -= count;
    }

    /// <summary>The block (null = none yet) with the given bytes instead of its own, or another one.</summary>
    public byte* Fill(byte* block, byte* data, int length)
    {
        if (block != null && Of(block)->Capacity < length)
        {
            Return(block);
            block = null;
        }

        block = block == null ? Rent(length) : block;
        Buffer.MemoryCopy(data, block, Of(block)->Capacity, length);
        Of(block)->Start = block;
        Of(block)->Length = length;
        return block;
    }

    /// <summary>The block (null = none yet) with more bytes at its end, or another one.</summary>
    public byte* Append(byte* block, byte* data, int length)
    {
        int have = Length(block);
        if (block == null || Start(block) - block + have + length > Of(block)->Capacity)
        {
            var larger = Rent(have + length);
            if (block != null)
            {
                Buffer.MemoryCopy(Start(block), larger, Of(larger)->Capacity, have);
                Return(block);
            }

            block = larger;
            Of(block)->Length = have;
        }

        Buffer.MemoryCopy(data, Start(block) + have, length, length);
        Of(block)->Length += length;
        return block;
    }

    public void Return(byte* block)
    {
        int i = Array.IndexOf(Sizes, Of(block)->Capacity);
        if (i >= 0 && _free[i].Count < KeepPerSize && !GuardPages.IsOn)
        {
            _free[i].Push((nint)block);
        }
        else
        {
            LargeBytes -= i < 0 ? Of(block)->Capacity : 0;
            NativeMemory.Free(Of(block));
        }
    }

    public void Dispose()
    {
        foreach (var stack in _free)
        {
            while (stack.TryPop(out nint b))
            {
                NativeMemory.Free(Of((byte*)b));
            }
        }
    }

    private static Header* Of(byte* block) => (Header*)block - 1;

    /// <summary>An empty block with room for that many bytes.</summary>
    private byte* Rent(int size)
    {
        int i = 0;
        while (i < Sizes.Length && Sizes[i] < size)
        {
            i++;
        }

        if (i == Sizes.Length || !_free[i].TryPop(out nint kept))
        {
            int capacity = i == Sizes.Length ? size : Sizes[i];
            kept = (nint)((Header*)NativeMemory.Alloc((nuint)(capacity + sizeof(Header))) + 1);
            Of((byte*)kept)->Capacity = capacity;
            LargeBytes += i == Sizes.Length ? capacity : 0;
        }

        var block = (byte*)kept;
        Of(block)->Start = block;
        Of(block)->Length = 0;
        return block;
    }
}

/// <summary>Pipes of 256 KB for splice; a pipe is held only while bytes are in it.</summary>
internal sealed unsafe class PipePool(PipeGauge gauge, int shard) : IDisposable
{
    /// <summary>
    /// A quarter of 1 MB costs the same and locks less memory; the 64 KB default is slower than HAProxy.
    /// </summary>
    public const int PipeSize = 256 * 1024;
    private readonly List<(int Read, int Write)> _pipes = [];
    private readonly Stack<int> _free = [];

    /// <summary>Numbers whose pipe could not be replaced.</summary>
    private readonly Stack<int> _empty = [];
    private int _used;

    /// <summary>
    /// Pipes are refused after a failure until that time (ms), so that exhausted descriptors cost nothing.
    /// </summary>
    private long _refusedUntil;

    /// <summary>A pipe's number, or -1 where descriptors or pipe memory are exhausted: then one copies.</summary>
    public int Rent(long now)
    {
        if (_free.TryPop(out int pipe))
        {
            _used++;
            Tell();
            return pipe;
        }

        if (now < _refusedUntil)
        {
            return -1;
        }

        int* fds = stackalloc int[2];
        if (pipe2(fds, SOCK_NONBLOCK | SOCK_CLOEXEC) < 0)
        {
            _refusedUntil = now + 1000;
            return -1;
        }

        _ = fcntl(fds[1], F_SETPIPE_SZ, PipeSize);
        _used++;
        Tell();
        if (_empty.TryPop(out int slot))
        {
            _pipes[slot] = (fds[0], fds[1]);
            return slot;
        }

        _pipes.Add((fds[0], fds[1]));
        return _pipes.Count - 1;
    }

    public int ReadEnd(int pipe) => _pipes[pipe].Read;

    public int WriteEnd(int pipe) => _pipes[pipe].Write;

    /// <summary>Gives an empty pipe back.</summary>
    public void Return(int pipe)
    {
        _free.Push(pipe);
        _used--;
        Tell();
    }

    /// <summary>Gives back a pipe with bytes left in it: it is emptied by replacing it.</summary>
    public void Discard(int pipe)
    {
        var (read, write) = _pipes[pipe];
        _ = close(read);
        _ = close(write);
        _used--;
        int* fds = stackalloc int[2];
        if (pipe2(fds, SOCK_NONBLOCK | SOCK_CLOEXEC) < 0)
        {
            _pipes[pipe] = (-1, -1);
            _empty.Push(pipe);
            Tell();
            return;
        }

        _ = fcntl(fds[1], F_SETPIPE_SZ, PipeSize);
        _pipes[pipe] = (fds[0], fds[1]);
        _free.Push(pipe);
        Tell();
    }

    public void Dispose()
    {
        foreach (var (read, write) in _pipes)
        {
            if (read >= 0)
            {
                _ = close(read);
                _ = close(write);
            }
        }

        _pipes.Clear();
        _free.Clear();
        _empty.Clear();
        _used = 0;
        Tell();
    }

    private void Tell() => gauge.Set(shard, _used, _free.Count);
}
