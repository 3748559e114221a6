using Buoy.Network.Rules;

namespace Buoy.Network.Local;

/// <summary>
/// Manages IPv4's sysctl accept_local. Without that setting, a node on which a floating IP is local drops what another
/// node sends from that address. An empty nftables table for each interface tells the next daemon that it may turn the
/// setting off.
/// </summary>
/// <param name="tables">The names of the tables that a previous daemon has left.</param>
internal sealed class AcceptLocal(NetworkStack stack, HashSet<string> tables)
{
    public const string TablePrefix = "buoy-accept_local/";

    /// <summary>The interfaces on which Buoy has turned accept_local on.</summary>
    private readonly HashSet<int> _on = [.. stack.View.Links()
        .Where(l => tables.Contains(TablePrefix + l.Index) && !IsOff(l.Name)).Select(static l => l.Index)];

    /// <summary>
    /// The interfaces on which Buoy may turn accept_local on. Their marker tables are made in advance, because a
    /// takeover makes no nf_tables transaction.
    /// </summary>
    private readonly HashSet<int> _free = [];

    public string[] Marks(bool isNeeded) =>
        [.. _on.Union(isNeeded ? _free : []).Select(static link => TablePrefix + link)];

    /// <summary>
    /// Takes control of the setting on an interface. Returns false if the administrator has turned it on.
    /// </summary>
    public bool Claim(int link, string name, bool turnsOn)
    {
        bool isOff = IsOff(name) && IsOff("all");
        if (isOff && turnsOn)
        {
            Write(link, 1);
            _on.Add(link);
        }

        if (isOff || _on.Contains(link))
        {
            _free.Add(link);
        }
        else
        {
            _free.Remove(link);
        }

        return _free.Contains(link);
    }

    public void Restore(bool keepsLoopback)
    {
        var links = _on.Where(link => !(keepsLoopback && link == LocalRules.LoopbackIndex)).ToList();
        _on.ExceptWith(links);
        links.FindAll(link => stack.Link(link) is not null).ForEach(link => Write(link, 0));
    }

    /// <summary>Writes the setting through netlink, because a container's /proc/sys is read-only.</summary>
    private void Write(int link, uint value) =>
        stack.Change(s => NetlinkCodec.AcceptLocal(s, link, value), "accept_local");

    /// <summary>
    /// Returns whether the setting is off. Returns false if the interface has just gone, or has no IPv4.
    /// </summary>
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
