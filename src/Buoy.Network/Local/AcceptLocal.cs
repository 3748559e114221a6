using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Local;

/// <summary>
/// IPv4's accept_local. Without it a node on which a floating IP is local drops what another node sends from that
/// address. An empty table for each interface tells the next daemon that it may turn it off.
/// </summary>
public static class AcceptLocal
{
    private const string Mark = LeaseRules.Prefix + "accept_local/";

    /// <summary>Turns it off where Buoy has turned it on, once no floating IP has <see cref="LocalRules"/>.</summary>
    /// <param name="keepsLoopback">A floating IP serves on without a daemon, and so do its protected connections.
    /// </param>
    public static void Restore(NetworkStack stack, NftSession? session, bool keepsLoopback = false)
    {
        var tables = session?.NetdevTables() ?? [];
        var marks = tables.FindAll(t => t.StartsWith(Mark, StringComparison.Ordinal)
            && !(keepsLoopback && t == Mark + LocalRules.LoopbackIndex));
        if (marks.Count > 0 && !tables.Exists(LocalRules.IsTable))
        {
            stack.Links().Where(l => marks.Contains(Mark + l.Index)).ToList().ForEach(l => Write(stack, l.Index, 0));
            session!.Must(s => ForwardRules.Lift(s, marks), "accept_local");
        }
    }

    /// <summary>False: the administrator had turned it on.</summary>
    internal static bool TurnOn(NetworkStack stack, NftSession session, int link, string name)
    {
        if (Read(name) != "0" || Read("all") != "0")
        {
            return session.NetdevTables().Contains(Mark + link);
        }

        session.Must(s =>
        {
            var b = ForwardRules.Lift(s, [Mark + link]);
            b.AddTable(NftBatch.FamilyNetdev, Mark + link, session.TableFlags);
            return b;
        }, "accept_local");
        Write(stack, link, 1);
        return true;
    }

    /// <summary>By netlink, because a container's /proc/sys is read-only.</summary>
    private static void Write(NetworkStack stack, int link, uint value) =>
        stack.Change(s => NetlinkCodec.AcceptLocal(s, link, value), "accept_local");

    /// <summary>Null: the interface has just gone, or has no IPv4.</summary>
    private static string? Read(string link)
    {
        try
        {
            return File.ReadAllText($"/proc/sys/net/ipv4/conf/{link}/accept_local").Trim();
        }
        catch (IOException)
        {
            return null;
        }
    }
}
