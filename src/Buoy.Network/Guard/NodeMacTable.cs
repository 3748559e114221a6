using System.Net;
using System.Text;

namespace Buoy.Network.Guard;

/// <summary>
/// Where the cluster's nodes are on their segments: each one's link addresses and the addresses of those interfaces, as
/// it told them last. A node's stations as text: its name, then a line for each interface.
/// </summary>
public sealed class NodeMacTable
{
    /// <summary>Interfaces that a node tells of at most.</summary>
    public const int MaxMacs = 256;

    private readonly SortedDictionary<uint, Node> _nodes = [];

    private sealed record Node(string Name, IReadOnlyDictionary<MacAddress, IPAddress[]> Stations)
    {
        public string Text { get; } = Write(Name, Stations);
    }

    /// <summary>What a node tells the others.</summary>
    public static string Write(string name, IReadOnlyDictionary<MacAddress, IPAddress[]> macs)
    {
        var text = new StringBuilder(name).Append('\n');
        foreach (var (mac, addresses) in macs.OrderBy(static s => s.Key))
        {
            text.Append(mac).Append(' ').AppendJoin(' ', addresses.Select(static a => a.ToString())).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>A node's stations; whether they are news, null: the text cannot be read.</summary>
    public bool? Receive(uint node, string text)
    {
        if (Read(text) is not { } told)
        {
            return null;
        }

        bool news = !_nodes.TryGetValue(node, out var old) || old.Text != told.Text;
        _nodes[node] = told;

        // Without a node list a new address means a new id. The former entry would send checks to the old address.
        bool IsSameMachine(Node other) => other.Name == told.Name && other.Stations.Keys.Any(told.Stations.ContainsKey);
        var formerIds = _nodes.Where(n => n.Key != node && IsSameMachine(n.Value)).Select(static n => n.Key).ToList();
        formerIds.ForEach(id => _nodes.Remove(id));
        return news || formerIds.Count > 0;
    }

    /// <summary>Whether a node has ever told its stations. The first release tells none.</summary>
    public bool Knows(uint node) => _nodes.ContainsKey(node);

    /// <summary>All stations, for the guards.</summary>
    /// <param name="view">The nodes that are here.</param>
    public Dictionary<MacAddress, GuardMember> Members(IReadOnlyCollection<uint> view)
    {
        var members = new Dictionary<MacAddress, GuardMember>();
        foreach (var (id, node) in _nodes)
        {
            foreach (var mac in node.Stations.Keys)
            {
                members[mac] = new GuardMember(node.Name, view.Contains(id));
            }
        }

        return members;
    }

    /// <summary>An address of that station that its daemon can be asked at about another one of the same family.
    /// </summary>
    public IPAddress? AddressOf(MacAddress mac, IPAddress about) => _nodes.Values.SelectMany(static n => n.Stations)
        .Where(s => s.Key == mac).SelectMany(static s => s.Value)
        .FirstOrDefault(a => a.AddressFamily == about.AddressFamily && !a.Equals(about) && !a.IsIPv6LinkLocal);

    /// <summary>The node with this MAC address: that interface's addresses, then its others. Null: unknown.</summary>
    public (uint Node, IPAddress[] Own, IPAddress[] Others)? Find(MacAddress mac) => _nodes
        .Where(n => n.Value.Stations.ContainsKey(mac))
        .Select(n => ((uint, IPAddress[], IPAddress[])?)(n.Key, n.Value.Stations[mac],
            [.. n.Value.Stations.Where(s => s.Key != mac).SelectMany(static s => s.Value)])).FirstOrDefault();

    /// <summary>All addresses, each with its node.</summary>
    public IEnumerable<(uint Node, IPAddress Address)> AddressesOfNodes() =>
        _nodes.SelectMany(static n => n.Value.Stations.Values.SelectMany(static a => a), static (n, a) => (n.Key, a));

    /// <summary>All addresses of all stations.</summary>
    public IEnumerable<IPAddress> Addresses() =>
        _nodes.Values.SelectMany(static n => n.Stations.Values).SelectMany(static a => a);

    /// <summary>All of it, to be kept for a start without a ring.</summary>
    public string Save() => string.Join('\n', _nodes.Select(static n => $"{n.Key}\n{n.Value.Text}"));

    /// <summary>Takes what <see cref="Save"/> gave; the parts that cannot be read.</summary>
    public List<string> Load(string text)
    {
        var bad = new List<string>();
        foreach (string part in text.Split("\n\n", StringSplitOptions.RemoveEmptyEntries))
        {
            int end = part.IndexOf('\n');
            if (end <= 0 || !uint.TryParse(part[..end], out uint id) || Read(part[(end + 1)..]) is not { } node)
            {
                bad.Add(part);
                continue;
            }

            _nodes[id] = node;
        }

        return bad;
    }

    private static Node? Read(string text)
    {
        string[] lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines.Length is 0 or > MaxMacs + 1)
        {
            return null;
        }

        var macs = new Dictionary<MacAddress, IPAddress[]>();
        foreach (string line in lines.Skip(1))
        {
            string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var addresses = new List<IPAddress>();
            foreach (string word in words.Skip(1))
            {
                if (!IPAddress.TryParse(word, out var address))
                {
                    return null;
                }

                addresses.Add(address);
            }

            if (words.Length == 0 || MacAddress.Parse(words[0]) is not { } mac)
            {
                return null;
            }

            macs[mac] = [.. addresses];
        }

        return new Node(lines[0], macs);
    }
}
