using System.Globalization;

namespace Buoy.Linux.Sockets;

/// <summary>
/// Finds the processes that have a socket open, from /proc (proc(5)). Processes of other users and containers are not
/// visible.
/// </summary>
internal static class SocketOwners
{
    private const string LinkPrefix = "socket:[";

    /// <summary>Scans all processes, so do not call it on an event loop's thread.</summary>
    /// <param name="inodes">The sockets' inode numbers, as in sock_diag(7) and /proc/net.</param>
    public static IEnumerable<(int Process, int Descriptor, uint Inode)> Of(IReadOnlySet<uint> inodes)
    {
        foreach (string directory in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(
                Path.GetFileName(directory), NumberStyles.None, CultureInfo.InvariantCulture, out int process))
            {
                continue;
            }

            foreach (var (descriptor, inode) in Sockets(directory).Where(s => inodes.Contains(s.Inode)))
            {
                yield return (process, descriptor, inode);
            }
        }
    }

    private static List<(int Descriptor, uint Inode)> Sockets(string process)
    {
        var found = new List<(int, uint)>();
        try
        {
            foreach (string file in Directory.EnumerateFileSystemEntries(process + "/fd"))
            {
                string? target = new FileInfo(file).LinkTarget;
                int at = target?.LastIndexOf(LinkPrefix, StringComparison.Ordinal) ?? -1;
                if (at >= 0 && uint.TryParse(target.AsSpan()[(at + LinkPrefix.Length)..^1], out uint inode)
                    && int.TryParse(Path.GetFileName(file), out int descriptor))
                {
                    found.Add((descriptor, inode));
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or belongs to another user.
        }

        return found;
    }
}
