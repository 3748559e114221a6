using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Membership;

/// <summary>
/// Names a node that has no name in corosync.conf. As in Corosync and Pacemaker, the name is the output of uname -n.
/// </summary>
internal static class HostNames
{
    /// <summary>This host's full name, including its domain if it has one.</summary>
    public static string Own => HostName.Full;

    /// <summary>Returns the node name that a ring0_addr gives, or an empty string if it is an IP address.</summary>
    public static string InAddress(string? ring0)
    {
        if (ring0 is null || UdpAddress.Parse(ring0) is not null)
        {
            return "";
        }

        return ring0;
    }

    /// <summary>The other names that a stored CIB may have for a node without a name in corosync.conf.</summary>
    public static IReadOnlyList<string> Former(string name, string? ring0)
    {
        string host = name.Split('.')[0];
        string[] candidates = [ring0 ?? "", host.Length < name.Length ? host : ""];
        return [.. candidates.Where(n => n.Length > 0)];
    }
}
