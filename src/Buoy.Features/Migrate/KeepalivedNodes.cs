using System.Net;
using Buoy.Features.Setup;

namespace Buoy.Features.Migrate;

/// <summary>A machine of the cluster.</summary>
/// <param name="Address">Its address, or null if no file names it.</param>
/// <param name="File">Its keepalived.conf, or null if that was not given.</param>
internal sealed record KeepalivedNode(string Name, string? Address, KeepalivedStatement? File);

/// <summary>Finds the machines in keepalived.conf's unicast addresses, and writes their corosync.conf.</summary>
internal static class KeepalivedNodes
{
    private const int MaxLinks = 8;

    /// <summary>
    /// Returns the nodes with their files. If <paramref name="given"/> is empty they are sorted by address, so that
    /// each machine's file yields the same list. A file that names no address of its own is assigned to the next node
    /// that has no file.
    /// </summary>
    public static List<KeepalivedNode> Find(
        IReadOnlyList<KeepalivedStatement> files, IReadOnlyList<(string Name, string Address)> given)
    {
        var networks = files.Select(static f => Networks(f).FirstOrDefault((null, []))).ToList();
        List<KeepalivedNode> nodes;
        if (given.Count > 0)
        {
            nodes = [.. given.Select(static n => new KeepalivedNode(n.Name, n.Address, null))];
        }
        else
        {
            var addresses = networks.SelectMany(static n => n.Peers.Prepend<string?>(n.Own)).OfType<string>()
                .Distinct()
                .OrderBy(static a => Convert.ToHexString(IPAddress.Parse(a).GetAddressBytes()), StringComparer.Ordinal);
            nodes = [.. addresses.Select(static (a, i) => new KeepalivedNode($"node{i + 1}", a, null))];
        }

        int Add()
        {
            if (given.Count > 0)
            {
                throw new FormatException("the files name more machines than --node does");
            }

            nodes.Add(new KeepalivedNode($"node{nodes.Count + 1}", null, null));
            return nodes.Count - 1;
        }

        foreach (var (file, (own, peers)) in files.Zip(networks))
        {
            int at = nodes.FindIndex(n => n.Address is not null && n.Address == own);
            if (at >= 0 && nodes[at].File is not null)
            {
                throw new FormatException($"two files have unicast_src_ip {own}: expected one file for each machine");
            }

            if (at < 0)
            {
                at = nodes.FindIndex(n => n.File is null && !peers.Contains(n.Address));
            }

            // A list of peers may hold the machine itself.
            if (at < 0 && (given.Count > 0 || files.Count != 1))
            {
                at = nodes.FindIndex(static n => n.File is null);
            }

            if (at < 0)
            {
                at = Add();
            }

            nodes[at] = nodes[at] with { File = file };
        }

        if (nodes.Count == 1 && given.Count == 0)
        {
            Add();
        }

        return nodes;
    }

    /// <summary>Two machines that share further networks get a link on each.</summary>
    public static string CorosyncConf(IReadOnlyList<KeepalivedNode> nodes)
    {
        string Address(KeepalivedNode n) => n.Address ?? $"ADDRESS-OF-{n.Name.ToUpperInvariant()}";
        string text = nodes.Skip(1).Aggregate(StarterFiles.CorosyncConf("cluster", nodes[0].Name, Address(nodes[0])),
            (before, n) => StarterFiles.WithNode(before, n.Name, Address(n)));
        var known = nodes.First(static n => n.File is not null);
        var used = nodes.Select(static n => n.Address).ToHashSet();
        var links = Networks(known.File!).Where(n => nodes.Count == 2 && n is { Own: not null, Peers: [var peer] }
            && used.Add(n.Own) && used.Add(peer)).Take(MaxLinks - 1).ToList();
        foreach (var node in nodes)
        {
            string name = $"    name: {node.Name}\n";
            text = text.Replace(name, string.Concat(links.Select((link, i) =>
                $"    ring{i + 1}_addr: {(node == known ? link.Own : link.Peers[0])}\n")) + name,
                StringComparison.Ordinal);
        }

        return text;
    }

    private static List<(string? Own, string[] Peers)> Networks(KeepalivedStatement file) =>
    [
        .. file.Inner.Where(static s => s.Name == "vrrp_instance").Select(static instance =>
        {
            var source = instance.TakeAll("unicast_src_ip", "mcast_src_ip").LastOrDefault();
            string? own = source is null ? null : $"{source.Address(source.Value.Split('/')[0])}";
            return (Own: own, Peers: instance.TakeEntries("unicast_peer").Select(static p => $"{p.Address(p.Name)}")
                .Where(p => p != own).Distinct().ToArray());
        }).Where(static n => n.Own is not null || n.Peers.Length > 0),
    ];
}
