using Buoy.Membership.Configuration;

namespace Buoy.Membership.Host;

/// <summary>
/// Reads corosync.conf and the key, and decides what a reload may change. The rules are Corosync's: cluster_name,
/// transport, ip_version and netmtu keep their values, with a warning, and a changed link address is refused.
/// </summary>
internal sealed class RingFiles(RingNode node)
{
    /// <summary>
    /// Reads corosync.conf and the key, and checks them against the running configuration. It applies nothing.
    /// </summary>
    public (CorosyncConfig? Fresh, byte[] Key, string? Error) ReadFresh(bool hasBegun)
    {
        try
        {
            var fresh = CorosyncConfig.Load(node.Options.ConfigPath);
            if (Refusal(fresh, hasBegun) is { } refused)
            {
                return (null, [], refused);
            }

            return (fresh, ReadKey(fresh), null);
        }
        catch (Exception e) when (e is IOException or CorosyncConfigException or UnauthorizedAccessException)
        {
            return (null, [], e.Message);
        }
    }

    private string? Refusal(CorosyncConfig fresh, bool hasBegun)
    {
        foreach (var entry in fresh.Nodes)
        {
            var before = node.Config.Nodes.FirstOrDefault(n => n.NodeId == entry.NodeId && n.NodeId != 0);
            int links = before is null ? 0 : Math.Min(entry.Addresses.Count, before.Addresses.Count);
            for (int link = 0; link < links; link++)
            {
                if (entry.Addresses[link] != before!.Addresses[link] && entry.Addresses[link].Length > 0
                    && before.Addresses[link].Length > 0)
                {
                    return $"{fresh.File}:{entry.Line}: link {link} runs on {before.Addresses[link]}, and a reload "
                        + $"cannot move it to {entry.Addresses[link]}. Remove the link, reload, and add it again. "
                        + "Nothing was reloaded";
                }
            }
        }

        if (hasBegun && fresh.Nodes.Count > 0 && fresh.Nodes.All(n => n.NodeId != node.Id)
            && fresh.Nodes.All(n => n.NodeId != 0))
        {
            return $"{fresh.File}: this node's id {node.Id} is not in the node list. Nothing was reloaded";
        }

        return null;
    }

    /// <summary>Reads the key that a configuration requires. Throws <see cref="IOException"/>.</summary>
    public byte[] ReadKey(CorosyncConfig config) => Authkey.Read(config, node.Options.AuthkeyPath);

    /// <summary>Warns of each setting that needs a restart, and keeps its value.</summary>
    public CorosyncConfig KeepWhatCannotChange(CorosyncConfig fresh)
    {
        var kept = fresh with
        {
            ClusterName = node.Config.ClusterName, Transport = node.Config.Transport,
            IpVersion = node.Config.IpVersion, NetMtu = node.Config.NetMtu,
        };
        foreach (var (name, changed) in ((string, bool)[])[
            ("cluster_name", fresh.ClusterName != node.Config.ClusterName),
            ("transport", fresh.Transport != node.Config.Transport),
            ("ip_version", fresh.IpVersion != node.Config.IpVersion), ("netmtu", fresh.NetMtu != node.Config.NetMtu)])
        {
            if (changed)
            {
                node.Warn($"modified entry 'totem.{name}' in {fresh.File} cannot be changed at run-time");
            }
        }

        if (kept.Transport == fresh.Transport)
        {
            return kept;
        }

        return kept with { Links = node.Config.Links };
    }
}
