using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>What this process has in memory, beside its heap.</summary>
public static unsafe partial class ProcessMemory
{
    private const int DontNeed = 4;
    private const int HugePage = 14;
    private const nuint HugePageSize = 2 << 20;
    private const nuint FirstRegions = 32 << 20;

    /// <summary>
    /// Releases the resident pages of the program and its libraries (madvise(2), MADV_DONTNEED), because start-up runs
    /// much code that is never needed again. A page that is needed comes back from the page cache. Only read-only
    /// mappings without anonymous pages (smaps(5): Anonymous 0 kB) are released, so nothing can be lost.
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
    /// Asks for huge pages (madvise(2), MADV_HUGEPAGE) where the heap will grow next: a 2 MB page costs one fault
    /// instead of 512. It is meant for a process that fills its heap once and exits. It has no effect if the kernel has
    /// no huge pages.
    /// </summary>
    /// <param name="length">How far the heap may grow, bytes.</param>
    public static void GrowInHugePages(nuint length)
    {
        // The heap consists of 4 MB regions in one address range. Each generation starts with one, and further ones are
        // taken in no fixed order, so the advice covers both sides of a new object.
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
