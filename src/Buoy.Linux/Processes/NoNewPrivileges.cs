using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>no_new_privs of prctl(2): programs that this process starts gain nothing from a setuid bit.</summary>
public static unsafe partial class NoNewPrivileges
{
    /// <summary>
    /// Sets the flag. Returns false if the kernel refuses it for the calling thread, from which later threads inherit
    /// it.
    /// </summary>
    public static bool Set()
    {
        const int SetNoNewPrivs = 38, SetModeFilter = 1, AllThreads = 1, KeepSpeculation = 4;
        if (prctl(SetNoNewPrivs, 1, 0, 0, 0) != 0)
        {
            return false;
        }

        // The flag is per thread, and only seccomp(2) copies it to the threads that the runtime has already started.
        // The filter is "return ALLOW". A kernel without seccomp leaves those threads as they are, but they start no
        // programs.
        ulong allow = 0x7fff0000_00000006;
        nint* program = stackalloc nint[] { 1, (nint)(&allow) };
        int seccomp = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 277 : 317;
        _ = syscall(seccomp, SetModeFilter, AllThreads | KeepSpeculation, program);
        return true;
    }

    [LibraryImport("libc")]
    private static partial int prctl(int option, nuint a, nuint b, nuint c, nuint d);

    [LibraryImport("libc")]
    private static partial nint syscall(nint number, nint operation, nint flags, nint* program);
}
