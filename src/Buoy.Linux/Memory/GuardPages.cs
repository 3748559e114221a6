using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Buoy.Linux.Memory;

/// <summary>
/// An allocator for tests. Each block ends at a protected page, so an overrun by one byte crashes the process. A freed
/// block is overwritten or unmapped.
/// </summary>
public static unsafe partial class GuardPages
{
    /// <summary>
    /// The byte that fills freed memory. Eight of them make an invalid pointer, and four a negative length.
    /// </summary>
    public const byte Freed = 0xDD;

    /// <summary>Each block takes two of the 65,530 mappings that Linux allows by default.</summary>
    private const int MaxBlocks = 20_000;

    /// <summary>
    /// Freed one-page blocks are reused, oldest first, once there are more than this many. Otherwise fuzzers would
    /// spend their time in mmap.
    /// </summary>
    private const int Quarantine = 256;

    private const int ReadWrite = 3, PrivateAnonymous = 0x22, CacheLine = 64;

    /// <summary>The native compiler makes this a constant, so the released program has none of this code.</summary>
    [FeatureSwitchDefinition("Buoy.GuardPages")]
    public static bool IsOn { get; } = AppContext.TryGetSwitch("Buoy.GuardPages", out bool on) && on;

    private static nuint Page => (nuint)Environment.SystemPageSize;

    internal static bool TryTake(nuint bytes, nuint alignment, out void* block, bool zeroed = false)
    {
        // A larger alignment is only for speed, unless the size is a multiple of it, and then it holds anyway.
        alignment = Math.Min(alignment, CacheLine);
        nuint size = (bytes + alignment - 1) & ~(alignment - 1), room = SpaceFor(size);
        block = null;
        lock (BlockRegistry.Sizes)
        {
            if (BlockRegistry.Sizes.Count == MaxBlocks)
            {
                return false;
            }

            bool isUsed = room == Page && BlockRegistry.Free.Count > Quarantine;
            byte* start = isUsed ? (byte*)BlockRegistry.Free.Dequeue() : Map(room);
            block = start + room - size;
            NativeMemory.Clear(block, isUsed && zeroed ? size : 0);
            BlockRegistry.Sizes.Add((nint)block, size);
            return true;
        }
    }

    internal static nuint? SizeOf(void* block)
    {
        lock (BlockRegistry.Sizes)
        {
            if (!BlockRegistry.Sizes.TryGetValue((nint)block, out nuint size))
            {
                return null;
            }

            return size;
        }
    }

    internal static bool TryReturn(void* block)
    {
        lock (BlockRegistry.Sizes)
        {
            if (!BlockRegistry.Sizes.Remove((nint)block, out nuint size))
            {
                return false;
            }

            nuint room = SpaceFor(size);
            byte* start = (byte*)block + size - room;
            if (room == Page && BlockRegistry.Free.Count < 8 * Quarantine)
            {
                NativeMemory.Fill(block, size, Freed);
                BlockRegistry.Free.Enqueue((nint)start);
            }
            else
            {
                _ = munmap(start, room + Page);
            }

            return true;
        }
    }

    private static nuint SpaceFor(nuint size) => Math.Max(Page, (size + Page - 1) & ~(Page - 1));

    private static byte* Map(nuint room)
    {
        var start = (byte*)mmap(null, room + Page, ReadWrite, PrivateAnonymous, -1, 0);
        if (start != (byte*)-1 && mprotect(start + room, Page, 0) == 0)
        {
            return start;
        }

        throw new InsufficientMemoryException();
    }

    /// <summary>The collections start at their full capacity, because tests count what a request allocates.</summary>
    private static class BlockRegistry
    {
        public static readonly Dictionary<nint, nuint> Sizes = new(MaxBlocks);
        public static readonly Queue<nint> Free = new(8 * Quarantine);
    }

    [LibraryImport("libc")]
    private static partial void* mmap(void* address, nuint length, int protection, int flags, int fd, long offset);

    [LibraryImport("libc")]
    private static partial int mprotect(void* address, nuint length, int protection);

    [LibraryImport("libc")]
    private static partial int munmap(void* address, nuint length);
}
