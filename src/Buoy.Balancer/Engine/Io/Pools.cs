using System.Runtime.InteropServices;
using Buoy.Linux.Memory;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// One shard's buffers for unsent bytes and incomplete headers, in a few sizes. Only a limited number of free blocks is
/// kept. A block is a pointer to its first byte, with its length stored in front, so that a connection without a block
/// pays only for one pointer.
/// </summary>
internal sealed unsafe class BufferPool : IDisposable
{
    private const int KeepPerSize = 64;

    /// <summary>The small sizes are for the headers of queued requests, of which there may be thousands.</summary>
    private static readonly int[] Sizes = [128, 256, 512, 1024, 2048, 4096, 16384, 65536, 262144];
    private readonly Stack<nint>[] _free = Array.ConvertAll(Sizes, static _ => new Stack<nint>(KeepPerSize));

    /// <summary>Stored in front of a block's bytes, which begin at <see cref="Start"/>.</summary>
    private struct Header
    {
        public byte* Start;
        public int Capacity;
        public int Length;
    }

    /// <summary>The total size of the blocks in use that are larger than all pooled sizes.</summary>
    public long LargeBytes { get; private set; }

    /// <summary>Returns the number of bytes in a block, or 0 for null.</summary>
    public static int Length(byte* block) => block == null ? 0 : Of(block)->Length;

    /// <summary>The first byte that is left in a block.</summary>
    public static byte* Start(byte* block) => Of(block)->Start;

    /// <summary>Takes bytes off the beginning.</summary>
    public static void Skip(byte* block, int count)
    {
        Of(block)->Start += count;
        Of(block)->Length -= count;
    }

    /// <summary>
    /// Replaces the content of a block, which may be null. Returns that block, or a new one if the bytes do not fit.
    /// </summary>
    public byte* Fill(byte* block, byte* data, int length)
    {
        if (block != null && Of(block)->Capacity < length)
        {
            Return(block);
            block = null;
        }

        if (block == null)
        {
            block = Rent(length);
        }

        Buffer.MemoryCopy(data, block, Of(block)->Capacity, length);
        Of(block)->Start = block;
        Of(block)->Length = length;
        return block;
    }

    /// <summary>
    /// Appends bytes to a block, which may be null. Returns that block, or a new one if the bytes do not fit.
    /// </summary>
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
            if (i < 0)
            {
                LargeBytes -= Of(block)->Capacity;
            }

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
            if (i == Sizes.Length)
            {
                LargeBytes += capacity;
            }
        }

        var block = (byte*)kept;
        Of(block)->Start = block;
        Of(block)->Length = 0;
        return block;
    }
}

/// <summary>
/// Pipes of 256 KB for splice; a pipe is held only while bytes are in it. They are optional: without one, bytes are
/// copied.
/// </summary>
internal sealed unsafe class PipePool(ShardContext shard) : IDisposable
{
    /// <summary>
    /// 256 KB performs like 1 MB and locks less memory. With the 64 KB default, Buoy is slower than HAProxy.
    /// </summary>
    public const int PipeSize = 256 * 1024;
    private readonly List<Pipe> _pipes = [];
    private readonly Stack<int> _free = [];

    /// <summary>Numbers whose pipe is closed.</summary>
    private readonly Stack<int> _empty = [];
    private int _used;

    /// <summary>
    /// Pipes are refused after a failure until that time (ms), so that exhausted descriptors cost nothing.
    /// </summary>
    private long _refusedUntil;

    private struct Pipe
    {
        public int Read, Write;

        /// <summary>The link whose bytes the pipe carries, or null while the pipe is free.</summary>
        public Link* Source;
    }

    /// <summary>Whether the configuration allows splicing through pipes.</summary>
    public bool IsOn { get; } = !shard.Config.Global.Kept.Keys.Any(
        static k => k is "nosplice" or "tune.disable-fast-forward" or "tune.disable-zero-copy-forwarding");

    private ref Pipe this[int pipe] => ref CollectionsMarshal.AsSpan(_pipes)[pipe];

    /// <summary>
    /// Returns a pipe's number, or -1 if no descriptors or pipe memory can be spared. The caller then copies the bytes.
    /// </summary>
    public int Rent(Link* source)
    {
        if (!_free.TryPop(out int pipe))
        {
            pipe = Open();
            if (pipe < 0)
            {
                return -1;
            }
        }

        this[pipe].Source = source;
        _used++;
        UpdateGauge();
        return pipe;
    }

    private int Open()
    {
        if (shard.Now < _refusedUntil || shard.IsShortOfDescriptors)
        {
            return -1;
        }

        int* fds = stackalloc int[2];
        if (pipe2(fds, SOCK_NONBLOCK | SOCK_CLOEXEC) < 0)
        {
            _refusedUntil = shard.Now + 1000;
            return -1;
        }

        if (!_empty.TryPop(out int pipe))
        {
            pipe = _pipes.Count;
            _pipes.Add(default);
        }

        this[pipe] = new Pipe { Read = fds[0], Write = fds[1] };
        if (fds[1] >= shard.Config.Global.PipeDescriptors)
        {
            Close(pipe);
            _refusedUntil = shard.Now + 1000;
            return -1;
        }

        _ = fcntl(fds[1], F_SETPIPE_SZ, PipeSize);
        return pipe;
    }

    public int ReadEnd(int pipe) => this[pipe].Read;

    public int WriteEnd(int pipe) => this[pipe].Write;

    /// <summary>Gives an empty pipe back.</summary>
    public void Return(int pipe)
    {
        this[pipe].Source = null;
        _free.Push(pipe);
        _used--;
        UpdateGauge();
    }

    /// <summary>Gives back a pipe with bytes left in it.</summary>
    public void Discard(int pipe)
    {
        Close(pipe);
        _used--;
        UpdateGauge();
    }

    /// <summary>Frees the descriptors. Bytes that wait in a pipe for a slow receiver go on waiting in memory.</summary>
    public void CloseAll(BufferPool buffers, byte* scratch, int scratchSize)
    {
        for (int pipe = 0; pipe < _pipes.Count; pipe++)
        {
            var source = this[pipe].Source;

            // A message in the outbox must be sent first, and a link that has one must have no other pending output.
            if (source == null || source->Peer == null || source->Peer->Parcel != 0)
            {
                continue;
            }

            while (source->PipeBytes > 0)
            {
                nint count = read(this[pipe].Read, scratch, scratchSize);
                if (count <= 0)
                {
                    break;
                }

                source->Peer->Out = buffers.Append(source->Peer->Out, scratch, (int)count);
                source->PipeBytes -= (int)count;
            }

            if (source->PipeBytes == 0)
            {
                source->Pipe = -1;
                Return(pipe);
            }
        }

        while (_free.TryPop(out int pipe))
        {
            Close(pipe);
        }

        UpdateGauge();
    }

    public void Dispose()
    {
        for (int pipe = 0; pipe < _pipes.Count; pipe++)
        {
            if (this[pipe].Read >= 0)
            {
                Close(pipe);
            }
        }

        _pipes.Clear();
        _free.Clear();
        _empty.Clear();
        _used = 0;
        UpdateGauge();
    }

    private void Close(int pipe)
    {
        _ = close(this[pipe].Read);
        _ = close(this[pipe].Write);
        this[pipe] = new Pipe { Read = -1, Write = -1 };
        _empty.Push(pipe);
    }

    private void UpdateGauge() => shard.Plane.State.Pipes.Set(shard.Id, _used, _free.Count);
}
