using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// Random numbers from the kernel, getrandom(2): needs no library and no file, and so works inside a chroot.
/// </summary>
public static unsafe partial class KernelRandom
{
    /// <summary>Up to 256 bytes always come whole.</summary>
    private const int Batch = 128;

    [ThreadStatic]
    private static ushort[]? _numbers;

    [ThreadStatic]
    private static int _left;

    /// <summary>A number from 0 to 65535 that others cannot guess.</summary>
    public static ushort UInt16()
    {
        _numbers ??= new ushort[Batch];
        if (_left == 0)
        {
            Fill(_numbers);
            _left = Batch;
        }

        return _numbers[--_left];
    }

    private static void Fill(ushort[] numbers)
    {
        int length = numbers.Length * sizeof(ushort);
        fixed (ushort* first = numbers)
        {
            if (getrandom(first, length, 0) != length)
            {
                throw new LinuxException("getrandom", Marshal.GetLastPInvokeError());
            }
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint getrandom(void* buffer, nint length, uint flags);
}
