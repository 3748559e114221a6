using Buoy.Linux.Memory;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>Copies of an input that end at a protected page. They last until this thread's next input.</summary>
internal static unsafe class Guarded
{
    [ThreadStatic]
    private static List<nint>? _blocks;

    public static byte* Room(int length)
    {
        (_blocks ??= []).Add((nint)NativeHeap.Alloc((nuint)length));
        return (byte*)_blocks[^1];
    }

    public static byte* Pointer(ReadOnlySpan<byte> bytes)
    {
        byte* copy = Room(bytes.Length);
        bytes.CopyTo(new(copy, bytes.Length));
        return copy;
    }

    public static ReadOnlySpan<byte> Copy(ReadOnlySpan<byte> bytes) => new(Pointer(bytes), bytes.Length);

    /// <summary>For a reader that must not keep the pieces before this one.</summary>
    public static ReadOnlySpan<byte> Next(ReadOnlySpan<byte> bytes)
    {
        FreeAll();
        return Copy(bytes);
    }

    public static void FreeAll()
    {
        _blocks?.ForEach(static block => NativeHeap.Free((void*)block));
        _blocks?.Clear();
    }
}
