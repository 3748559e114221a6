using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Buoy.Balancer.Peers;

namespace Buoy.Balancer.Control.Cli;

/// <summary>show peers (management manual 9.3).</summary>
internal static class CliPeers
{
    public static CliReply Show(CliContext c, string[] words)
    {
        string? only = words.Skip(2).FirstOrDefault(w => w is not ("dict" or "-"));
        var sections = c.Plane.Peers.Sections.Where(s => only is null || s.Config.Name == only).ToList();
        if (only is not null && sections.Count == 0)
        {
            return CliReply.Error("No such peers");
        }

        var s = new StringBuilder();
        foreach (var section in sections)
        {
            int disabled = section.Config.Disabled ? 1 : 0;
            s.Append(CultureInfo.InvariantCulture,
                $"0x{Address(section)}: [{Linux.LocalTime.Now:dd/MMM/yyyy:HH:mm:ss}] id={section.Config.Name} ")
                .Append(CultureInfo.InvariantCulture, $"disabled={disabled} ")
                .Append(section.Synchronized ? "resync_timeout=<PAST>\n" : "resync_timeout=5s\n");
            foreach (var peer in section.Peers)
            {
                Peer(s, section, peer);
            }
        }

        return new CliReply(s.ToString());
    }

    private static void Peer(StringBuilder s, PeerService.Section section, PeerService.Peer peer)
    {
        bool local = peer.Config.Name == section.Config.Local;
        bool up = peer.Link?.Session is not null;
        var address = peer.Config.Server.Address ?? section.Config.Binds.FirstOrDefault()?.EndPoint;
        string location = local ? "local" : "remote";
        string activity = up ? "active" : "inactive";
        string status = up ? "ESTA" : "NONE";
        s.Append(CultureInfo.InvariantCulture, $"  0x{Address(peer)}: id={peer.Config.Name}({location},")
            .Append(CultureInfo.InvariantCulture, $"{activity}) addr={address} ")
            .Append(CultureInfo.InvariantCulture, $"last_status={status} new_conn={peer.Handshakes}\n")
            .Append("        shared tables:\n");
        int id = 0;
        foreach (var (table, name) in section.Tables)
        {
            s.Append(CultureInfo.InvariantCulture, $"          0x{Address(table)} local_id={++id} id={name}\n");
        }
    }

    private static string Address(object o) =>
        RuntimeHelpers.GetHashCode(o).ToString("x12", CultureInfo.InvariantCulture);
}
