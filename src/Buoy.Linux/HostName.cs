using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>The name of this machine.</summary>
public static unsafe partial class HostName
{
    private const int MaxLength = 64;

    /// <summary>
    /// The result of gethostname(2) at first use, including any domain. Environment.MachineName stops at the first dot,
    /// which would give peers, nodes and logs other names than HAProxy and Pacemaker do.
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
