using System.Net;
using System.Text;

namespace Buoy.Network.Guard;

/// <summary>
/// The MAC addresses of each cluster node and the IP addresses of those interfaces, as the node last reported them. A
/// node's report is text: its name, then a line for each interface.
/// </summary>
public sealed class NodeMacTable
{
    /// <summary>The maximum number of interfaces that a node reports.</summary>
    public const int MaxMacs = 256;

    private readonly SortedDictionary<uint, Node> _nodes = [];

    private sealed record Node(string Name, IReadOnlyDictionary<MacAddress, IPAddress[]> Interfaces)
    {
        public string Text { get; } = Write(Name, Interfaces);
    }

    /// <summary>Returns the report that a node sends to the others.</summary>
    public static string Write(string name, IReadOnlyDictionary<MacAddress, IPAddress[]> macs)
    {
        var text = new StringBuilder(name).Append('\n');
        foreach (var (mac, addresses) in macs.OrderBy(static s => s.Key))
        {
            text.Append(mac).Append(' ').AppendJoin(' ', addresses.Select(static a => a.ToString())).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>
    /// Stores a node's report. Returns whether it changes the table, or null if the text cannot be parsed.
    /// </summary>
    public bool? Receive(uint node, string text)
    {
        if (Read(text) is not { } reported)
        {
            return null;
        }

        bool news = !_nodes.TryGetValue(node, out var old) || old.Text != reported.Text;
        _nodes[node] = reported;

        // Remove the entries of the same machine under another id, because they would send checks to its old address.
        // Without a node list, a machine gets a new id with a new address.
        bool IsSameMachine(Node other) =>
            other.Name == reported.Name && other.Interfaces.Keys.Any(reported.Interfaces.ContainsKey);
        var formerIds = _nodes.Where(n => n.Key != node && IsSameMachine(n.Value)).Select(static n => n.Key).ToList();
        formerIds.ForEach(id => _nodes.Remove(id));
        return news || formerIds.Count > 0;
    }

    /// <summary>Returns the MAC addresses of all nodes, for each <see cref="AddressGuard"/>.</summary>
    /// <param name="view">The nodes in the current view.</param>
    public Dictionary<MacAddress, GuardMember> Members(IReadOnlyCollection<uint> view)
    {
        var members = new Dictionary<MacAddress, GuardMember>();
        foreach (var (id, node) in _nodes)
        {
            foreach (var mac in node.Interfaces.Keys)
            {
                members[mac] = new GuardMember(node.Name, view.Contains(id));
            }
        }

        return members;
    }

    /// <summary>
    /// Returns an IP address of the interface with this MAC address, at which its daemon can be queried about
    /// <paramref name="about"/>. Both are of the same family. Returns null if there is none.
    /// </summary>
    public IPAddress? AddressOf(MacAddress mac, IPAddress about) => _nodes.Values.SelectMany(static n => n.Interfaces)
        .Where(s => s.Key == mac).SelectMany(static s => s.Value)
        .FirstOrDefault(a => a.AddressFamily == about.AddressFamily && !a.Equals(about) && !a.IsIPv6LinkLocal);

    /// <summary>
    /// Returns the node with this MAC address, the IP addresses of that interface, and those of its other interfaces.
    /// Returns null if the MAC address is unknown.
    /// </summary>
    public (uint Node, IPAddress[] Own, IPAddress[] Others)? Find(MacAddress mac) => _nodes
        .Where(n => n.Value.Interfaces.ContainsKey(mac))
        .Select(n => ((uint, IPAddress[], IPAddress[])?)(n.Key, n.Value.Interfaces[mac],
            [.. n.Value.Interfaces.Where(s => s.Key != mac).SelectMany(static s => s.Value)])).FirstOrDefault();

    /// <summary>All addresses, each with its node.</summary>
    public IEnumerable<(uint Node, IPAddress Address)> AddressesOfNodes() =>
        _nodes.SelectMany(static n => n.Value.Interfaces.Values.SelectMany(static a => a), static (n, a) => (n.Key, a));

    /// <summary>Returns the IP addresses of all interfaces of all nodes.</summary>
    public IEnumerable<IPAddress> Addresses() =>
        _nodes.Values.SelectMany(static n => n.Interfaces.Values).SelectMany(static a => a);

    /// <summary>Returns the whole table as text, to be stored for a start without a ring.</summary>
    public string Save() => string.Join('\n', _nodes.Select(static n => $"{n.Key}\n{n.Value.Text}"));

    /// <summary>Loads the text from <see cref="Save"/>. Returns the parts that cannot be parsed.</summary>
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
