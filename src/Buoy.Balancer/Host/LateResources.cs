using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Tls;

namespace Buoy.Balancer.Host;

/// <summary>
/// What .NET, libc and our libraries open only at the first use, which a client or the runtime API can bring about. By
/// then a chroot hides the file, or clients have taken the last descriptor. So every balancer and candidate loads these
/// before it serves, whatever its configuration says (balancer.md, "Privileges").
/// </summary>
internal static class LateResources
{
    /// <summary>A library that is missing stays so. Its users ask for the same problem, and report it.</summary>
    /// <param name="hidesFiles">Whether the process is about to change its root.</param>
    public static void Load(bool hidesFiles)
    {
        _ = TlsLibrary.Problem;
        _ = PlatformCryptography.Problem;
        _ = Pcre2Pattern.Load();
        _ = PasswordHash.IsAvailable;
        if (hidesFiles)
        {
            LocalTime.KeepZone();
        }

        // libc and .NET each read the time zone.
        _ = LocalTime.Now;
        _ = TimeZoneInfo.Local;
        _ = Environment.ProcessPath;
        ProcSelf.Keep();

        // A build that is not native loads its assemblies on demand.
        GC.KeepAlive(typeof(Splice.SpliceMessage));
    }
}
