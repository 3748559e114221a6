using System.Runtime.InteropServices;

namespace Buoy.Linux.Memory;

/// <summary>
/// <see cref="NativeMemory"/>, or <see cref="GuardPages"/> in tests. The projects that read client bytes get it under
/// the name NativeMemory, so that no new buffer escapes those tests.
/// </summary>
public static unsafe class NativeHeap
{
    public static void* Alloc(nuint bytes)
    {
        if (GuardPages.IsOn && GuardPages.TryTake(bytes, 1, out void* block))
        {
            return block;
        }

        return NativeMemory.Alloc(bytes);
    }

    public static void* Alloc(nuint count, nuint size) => Alloc(checked(count * size));

    public static void* AllocZeroed(nuint bytes)
    {
        if (GuardPages.IsOn && GuardPages.TryTake(bytes, 1, out void* block, zeroed: true))
        {
            return block;
        }

        return NativeMemory.AllocZeroed(bytes);
    }

    public static void* AllocZeroed(nuint count, nuint size) => AllocZeroed(checked(count * size));

    public static void* AlignedAlloc(nuint bytes, nuint alignment)
    {
        if (GuardPages.IsOn && GuardPages.TryTake(bytes, alignment, out void* block))
        {
            return block;
        }

        return NativeMemory.AlignedAlloc(bytes, alignment);
    }

    public static void* Realloc(void* block, nuint bytes)
    {
        if (!GuardPages.IsOn || GuardPages.SizeOf(block) is not { } size)
        {
            return NativeMemory.Realloc(block, bytes);
        }

        void* moved = Alloc(bytes);
        Copy(block, moved, Math.Min(size, bytes));
        Free(block);
        return moved;
    }

    public static void Free(void* block)
    {
        if (!GuardPages.IsOn || !GuardPages.TryReturn(block))
        {
            NativeMemory.Free(block);
        }
    }

    public static void AlignedFree(void* block)
    {
        if (!GuardPages.IsOn || !GuardPages.TryReturn(block))
        {
            NativeMemory.AlignedFree(block);
        }
    }

    public static void Clear(void* block, nuint bytes) => NativeMemory.Clear(block, bytes);

    public static void Copy(void* from, void* to, nuint bytes) => NativeMemory.Copy(from, to, bytes);
}
