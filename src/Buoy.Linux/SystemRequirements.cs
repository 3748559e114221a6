using System.Runtime.InteropServices;
using Buoy.Linux.Processes;

namespace Buoy.Linux;

/// <summary>Checks at start-up for the kernel features and libraries that the daemon cannot run without.</summary>
public static partial class SystemRequirements
{
    private const int PidFdOpen = 434, NoSuchCall = 38;

    /// <summary>
    /// Returns a message that names what is missing and the version needed, or null if nothing is missing.
    /// </summary>
    public static string? Missing()
    {
        nint fd = syscall(PidFdOpen, Environment.ProcessId, 0);
        if (fd < 0 && Marshal.GetLastPInvokeError() == NoSuchCall)
        {
            return $"the kernel has no pidfd_open, without which no resource can be started: Linux 5.3 or later is "
                + $"needed, this is "
                + $"{Environment.OSVersion.Version}";
        }

        if (fd >= 0)
        {
            ProcessControl.Close((int)fd);
        }

        return PlatformCryptography.Problem;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint a, nint b);
}
