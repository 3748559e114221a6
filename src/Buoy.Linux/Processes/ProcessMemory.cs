using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>What this process has in memory, beside its heap.</summary>
public static unsafe partial class ProcessMemory
{
    private const int DontNeed = 4;
    private const int HugePage = 14;
    private const nuint HugePageSize = 2 << 20;
    private const nuint FirstRegions = 32 << 20;

    /// <summary>
    /// Lets go of the pages of program and libraries (madvise(2), MADV_DONTNEED): a start runs through much code that
    /// is never needed again, and all of it stays resident. What is needed comes back from the page cache when it is
    /// touched. Only mappings that cannot be written and have no page of their own (smaps(5): Anonymous 0 kB) are
    /// touched, so nothing can be lost.
    /// </summary>
    public static void ReleaseProgramPages()
    {
        nuint from = 0, to = 0;
        bool candidate = false;
        foreach (string line in ProcSelf.Read("smaps")?.Split('\n') ?? [])
        {
            int dash = line.IndexOf('-');
            int space = line.IndexOf(' ');
            if (dash > 0 && dash < space && TryAddress(line.AsSpan(0, dash), out nuint begin)
                && TryAddress(line.AsSpan(dash + 1, space - dash - 1), out nuint end))
            {
                // "from-to rwxp offset device inode path"
                from = begin;
                to = end;
                candidate = line[space + 2] == '-' && line.Contains(" /", StringComparison.Ordinal);
            }
            else if (candidate && line.StartsWith("Anonymous:", StringComparison.Ordinal)
                && line.AsSpan(10).Trim().StartsWith("0 "))
            {
                _ = madvise((void*)from, to - from, DontNeed);
            }
        }
    }

    /// <summary>
    /// Asks for huge pages (madvise(2), MADV_HUGEPAGE) where the heap will grow next: a page of 2 MB costs one fault,
    /// the small ones in it 512. For a process that fills its heap once and ends. Where the kernel has none, nothing
    /// changes.
    /// </summary>
    /// <param name="length">How far the heap may grow, bytes.</param>
    public static void GrowInHugePages(nuint length)
    {
        // The heap has regions of 4 MB in one range, the first of them for each generation, and takes them in no order.
        object latest = new();
        nuint around = *(nuint*)Unsafe.AsPointer(ref latest) & ~(HugePageSize - 1);
        length += FirstRegions;
        _ = madvise((void*)(around - length), 2 * length, HugePage);
    }

    private static bool TryAddress(ReadOnlySpan<char> text, out nuint address) =>
        nuint.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out address);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int madvise(void* address, nuint length, int advice);
}
