using Buoy.Linux;

namespace Buoy.Membership;

/// <summary>
/// What a node is called that corosync.conf gives no name: as with Corosync and Pacemaker, what uname -n says.
/// </summary>
internal static class HostNames
{
    /// <summary>This host's name, whole: with its domain where it has one.</summary>
    public static string Own => HostName.Full;

    /// <summary>A node's name from its ring0_addr; empty for an address, which names no node.</summary>
    public static string InAddress(string? ring0)
    {
        if (ring0 is null || UdpAddress.Parse(ring0) is not null)
        {
            return "";
        }

        return ring0;
    }

    /// <summary>What earlier versions of this program called a node that has no name in corosync.conf.</summary>
    public static IReadOnlyList<string> Former(string name, string? ring0)
    {
        string host = name.Split('.')[0];
        return [.. (string[])[ring0 ?? "", host.Length < name.Length ? host : ""] is var all
            ? all.Where(n => n.Length > 0) : []];
    }
}
