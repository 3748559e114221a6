using Buoy.Network.GuardHost;
using Buoy.Network.Rules;

namespace Buoy.Network.Local;

/// <summary>
/// IPv4's accept_local. Without it a node on which a floating IP is local drops what another node sends from that
/// address. An empty table for each interface tells the next daemon that it may turn it off.
/// </summary>
/// <param name="tables">Those that a previous daemon has left.</param>
internal sealed class AcceptLocal(NetworkStack stack, HashSet<string> tables)
{
    public const string TablePrefix = RuleWriter.OldPrefix + "accept_local/";

    /// <summary>Where Buoy has turned it on.</summary>
    private readonly HashSet<int> _on = [.. stack.View.Links()
        .Where(l => tables.Contains(TablePrefix + l.Index) && !IsOff(l.Name)).Select(static l => l.Index)];

    /// <summary>Where it will. The tables are made ahead, because a takeover makes no transaction.</summary>
    private readonly HashSet<int> _free = [];

    public string[] Marks(bool isNeeded) =>
        [.. _on.Union(isNeeded ? _free : []).Select(static link => TablePrefix + link)];

    /// <summary>False: the administrator has turned it on.</summary>
    public bool Claim(int link, string name, bool turnsOn)
    {
        bool isOff = IsOff(name) && IsOff("all");
        if (isOff && turnsOn)
        {
            Write(link, 1);
            _on.Add(link);
        }

        _ = isOff || _on.Contains(link) ? _free.Add(link) : _free.Remove(link);
        return _free.Contains(link);
    }

    public void Restore(bool keepsLoopback)
    {
        var links = _on.Where(link => !(keepsLoopback && link == LocalRules.LoopbackIndex)).ToList();
        _on.ExceptWith(links);
        links.FindAll(link => stack.Link(link) is not null).ForEach(link => Write(link, 0));
    }

    /// <summary>By netlink, because a container's /proc/sys is read-only.</summary>
    private void Write(int link, uint value) =>
        stack.Change(s => NetlinkCodec.AcceptLocal(s, link, value), "accept_local");

    /// <summary>False also where the interface has just gone, or has no IPv4.</summary>
    private static bool IsOff(string link)
    {
        try
        {
            return File.ReadAllBytes($"/proc/sys/net/ipv4/conf/{link}/accept_local") is [(byte)'0', ..];
        }
        catch (IOException)
        {
            return false;
        }
    }
}
