using System.Runtime.InteropServices;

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

        return MissingLibrary("libssl.so.3", "libssl.so.1.1");
    }

    /// <summary>
    /// Returns a message if OpenSSL cannot be loaded, or else null. .NET loads it for keys and digests, and aborts the
    /// process without it.
    /// </summary>
    /// <param name="names">The library's possible file names, of which one is enough.</param>
    public static string? MissingLibrary(params string[] names)
    {
        if (Array.Exists(names, static n => NativeLibrary.TryLoad(n, out _)))
        {
            return null;
        }

        return $"{names[0]} cannot be loaded: OpenSSL 3 is needed, package libssl3 (Debian, Ubuntu) or openssl-libs "
            + $"(Fedora, RHEL)";
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint a, nint b);
}
