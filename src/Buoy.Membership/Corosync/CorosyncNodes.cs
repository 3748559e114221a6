using System.Globalization;
using Buoy.Linux.Corosync;

namespace Buoy.Membership.Corosync;

/// <summary>A node of corosync's node list; its name is empty where only the node itself knows it.</summary>
internal sealed record CorosyncNode(uint NodeId, string Name, string[] Addresses);

/// <summary>The configuration of a running Corosync, as libcmap reports it (cmap_keys(7)).</summary>
internal sealed record CorosyncNodes(
    string ClusterName, string Transport, int TokenMs, IReadOnlyList<CorosyncNode> Nodes)
{
    /// <summary>True if Corosync's ring uses a cipher.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>nodelist.node.N.ringM_addr: eight links at most.</summary>
    private const int MaxLinks = 8;

    /// <summary>The token timeout to assume if Corosync does not report one.</summary>
    private const int DefaultToken = 3000;

    public static CorosyncNodes Read(CmapSession map)
    {
        var nodes = new List<CorosyncNode>();
        foreach (string key in map.Keys("nodelist.node."))
        {
            // nodelist.node.POSITION.nodeid
            string[] words = key.Split('.');
            if (words.Length != 4 || words[3] != "nodeid"
                || !uint.TryParse(map.Get(key), CultureInfo.InvariantCulture, out uint id))
            {
                continue;
            }

            string at = $"nodelist.node.{words[2]}.";
            string[] addresses =
            [
                .. Enumerable.Range(0, MaxLinks).Select(n => map.Get($"{at}ring{n}_addr")).OfType<string>(),
            ];
            nodes.Add(new CorosyncNode(
                id, map.Get(at + "name") ?? HostNames.InAddress(addresses.FirstOrDefault()), addresses));
        }

        return new CorosyncNodes(
            map.Get("totem.cluster_name") ?? "", map.Get("totem.transport") ?? "knet",
            int.TryParse(map.Get("runtime.config.totem.token"), CultureInfo.InvariantCulture, out int t)
            ? t : DefaultToken,
            [.. nodes.OrderBy(n => n.NodeId)])
        {
            IsEncrypted = map.Get("totem.crypto_cipher") is not (null or "none"),
        };
    }

    /// <summary>
    /// Returns the state of each peer on each link, from stats.knet.nodeN.linkM.connected. Without knet, every member
    /// of the ring counts as connected.
    /// </summary>
    public IReadOnlyList<(int LinkId, string Address, IReadOnlyList<(uint NodeId, string State)> Peers)> Links(
        uint self, IReadOnlyCollection<uint> present)
    {
        using var statistics = CmapSession.TryOpen(statistics: true, out _);
        string[] own = Nodes.FirstOrDefault(n => n.NodeId == self)?.Addresses ?? [];
        var links = new List<(int, string, IReadOnlyList<(uint, string)>)>();
        for (int link = 0; link < Math.Max(1, own.Length); link++)
        {
            var peers = new List<(uint, string)>();
            foreach (uint id in Nodes.Select(n => n.NodeId).Union(present).Order())
            {
                string? connected = statistics?.Get($"stats.knet.node{id}.link{link}.connected");
                bool up = connected is null ? present.Contains(id) : connected == "1";
                string state = up ? "connected" : "disconnected";
                peers.Add((id, id == self ? "localhost" : state));
            }

            links.Add((link, link < own.Length ? own[link] : "", peers));
        }

        return links;
    }
}
