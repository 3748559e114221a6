using System.Globalization;

namespace Buoy.Linux.Sockets;

/// <summary>Finds the process that owns a UDP port that cannot be bound, from /proc (proc(5)).</summary>
public static class UdpPortOwner
{
    /// <summary>
    /// Returns the program that has bound <paramref name="at"/>, such as "corosync (process 812)". Returns null if it
    /// is not visible, as with a process of another user or container.
    /// </summary>
    public static string? Find(UdpEndpoint at)
    {
        try
        {
            var inodes = Sockets("/proc/net/udp", at,
                v6: false).Concat(Sockets("/proc/net/udp6", at, v6: true)).ToHashSet();
            if (inodes.Count == 0)
            {
                return null;
            }

            return SocketOwners.Of(inodes)
                .Select(static h =>
                    $"{File.ReadAllText($"/proc/{h.Process}/comm").Trim()} (process {h.Process})").FirstOrDefault();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Inodes of the sockets of one family that have the port at this address, or at all addresses.</summary>
    private static IEnumerable<uint> Sockets(string table, UdpEndpoint at, bool v6)
    {
        if (!File.Exists(table))
        {
            yield break;
        }

        string any = new('0', v6 ? 32 : 8);
        string port = at.Port.ToString("X4", CultureInfo.InvariantCulture);
        string address = v6 == at.Address.IsV6 ? Hex(at.Address) : any;
        foreach (string line in File.ReadLines(table).Skip(1))
        {
            // sl local_address:port remote_address:port st queues tr:tm retrnsmt uid timeout inode …
            string[] fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (fields.Length > 9 && fields[1].Split(':') is [var local, var its] && its == port
                && (local == address || local == any))
            {
                yield return uint.Parse(fields[9], CultureInfo.InvariantCulture);
            }
        }
    }

    /// <summary>Formats an address as /proc/net/udp does: each 32 bits as a hex number in host byte order.</summary>
    private static string Hex(UdpAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.Write(bytes);
        string text = "";
        for (int at = 0; at < (address.IsV6 ? 16 : 4); at += 4)
        {
            text += BitConverter.ToUInt32(bytes[at..]).ToString("X8", CultureInfo.InvariantCulture);
        }

        return text;
    }
}
