using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>The name of this machine.</summary>
public static unsafe partial class HostName
{
    private const int MaxLength = 64;

    /// <summary>
    /// gethostname(2), as it was when it was first asked for. With its domain where it has one: Environment.MachineName
    /// ends at the first dot, and peers, nodes and logs would have another name than with the originals.
    /// </summary>
    public static string Full { get; } = Read();

    private static string Read()
    {
        byte* name = stackalloc byte[MaxLength + 1];
        if (gethostname(name, MaxLength + 1) < 0)
        {
            throw new LinuxException("gethostname", Marshal.GetLastPInvokeError());
        }

        return Encoding.UTF8.GetString(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(name));
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int gethostname(byte* name, nuint length);
}
