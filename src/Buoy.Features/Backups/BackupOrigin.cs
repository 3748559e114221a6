using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;

namespace Buoy.Features.Backups;

/// <summary>The node that made a backup.</summary>
/// <param name="Address">
/// The node's address in the node list, or empty if it has none. It is needed because machines can share a host name.
/// </param>
internal sealed record BackupOrigin(string Name, string Address)
{
    public static BackupOrigin OfThisNode() => new(HostName.Full,
        ExistingCluster.Find().NodeAddresses.FirstOrDefault(static a => !LocalAddress.IsMissing(a))?.ToString() ?? "");

    public bool IsThisMachine()
    {
        bool lacksAddress = System.Net.IPAddress.TryParse(Address, out var own) && LocalAddress.IsMissing(own);
        return Name == HostName.Full && !lacksAddress;
    }
}
