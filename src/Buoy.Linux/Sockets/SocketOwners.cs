using System.Globalization;

namespace Buoy.Linux;

/// <summary>
/// Which processes have a socket open, as /proc tells (proc(5)); those of other users and containers cannot be seen.
/// </summary>
internal static class SocketOwners
{
    private const string LinkPrefix = "socket:[";

    /// <summary>Looks through all processes, so not for a loop's thread.</summary>
    /// <param name="inodes">The sockets' numbers, as sock_diag(7) and /proc/net name them.</param>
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
            // The process has ended, or is none of ours.
        }

        return found;
    }
}
