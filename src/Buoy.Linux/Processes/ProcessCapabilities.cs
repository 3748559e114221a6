using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>capabilities(7) that outlast a change of user.</summary>
public static unsafe partial class ProcessCapabilities
{
    private const int PrSetKeepCaps = 8;
    private const uint Version3 = 0x20080522;

    /// <summary>
    /// Changes the user of all threads. The calling thread, and threads that it starts later, keep the capabilities.
    /// Returns false if the process lacks one of them: it then keeps the others.
    /// </summary>
    /// <param name="uid">The new user.</param>
    /// <param name="wanted">One bit for each capability, by its number.</param>
    public static bool SetUserKeeping(int uid, uint wanted)
    {
        _ = prctl(PrSetKeepCaps, 1, 0, 0, 0);
        ProcessControl.SetUser(uid);
        _ = prctl(PrSetKeepCaps, 0, 0, 0, 0);

        // The six words are the effective, permitted and inheritable sets of capabilities 0 to 31, and then those of
        // the rest.
        uint* header = stackalloc uint[] { Version3, 0 };
        uint* sets = stackalloc uint[] { 0, 0, 0, 0, 0, 0 };
        uint kept = capget(header, sets) == 0 ? sets[1] & wanted : 0;
        new Span<uint>(sets, 6).Clear();
        sets[1] = kept;
        sets[0] = kept;

        // Until this call succeeds, all of root's capabilities are still permitted.
        if (capset(header, sets) != 0)
        {
            throw new LinuxException("capset", Marshal.GetLastPInvokeError());
        }

        return kept == wanted;
    }

    [LibraryImport("libc")]
    private static partial int prctl(int option, nuint a, nuint b, nuint c, nuint d);

    [LibraryImport("libc")]
    private static partial int capget(uint* header, uint* sets);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int capset(uint* header, uint* sets);
}
