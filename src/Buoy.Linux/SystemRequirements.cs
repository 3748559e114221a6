using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>What the daemon cannot do without, of the kernel and of libraries: looked for once, at the start.</summary>
public static partial class SystemRequirements
{
    private const int PidFdOpen = 434, NoSuchCall = 38;

    /// <summary>What is missing, for people, with the version that has it; null: nothing.</summary>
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

    /// <summary>OpenSSL, which .NET loads for keys and digests, and without which it ends the process.</summary>
    /// <param name="names">Any of them will do.</param>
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
