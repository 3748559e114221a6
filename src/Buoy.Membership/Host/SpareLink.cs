using System.Globalization;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// An extra link beyond those in corosync.conf. It uses the network segment of a floating address, on which members
/// also have their own addresses. It carries the ring while the configured links are down, so that a cut ring network
/// does not split the cluster. Members exchange their addresses in total order. The latest ones are stored in a file,
/// because a node that starts while the ring network is cut needs them most.
/// </summary>
internal sealed class SpareLink
{
    private const int MaxLinks = 8;
    private readonly string _file;
    private readonly RingNode _node;
    private readonly SortedDictionary<uint, SpareAddress> _addresses = [];
    private SpareLinkCrypto? _crypto;

    /// <summary>Loads the stored addresses from <c>spare_link</c> in the state directory.</summary>
    public SpareLink(string directory, RingNode node)
    {
        _file = Path.Combine(directory, "spare_link");
        _node = node;
        Load();
    }

    /// <summary>The cluster's floating addresses.</summary>
    public IReadOnlyCollection<FloatingAddress> Floating { get; private set; } = [];

    /// <summary>Sets the floating addresses from the cluster's configuration. Returns true if they changed.</summary>
    public bool Use(IReadOnlyCollection<FloatingAddress> floating)
    {
        if (Floating.ToHashSet().SetEquals(floating))
        {
            return false;
        }

        Floating = [.. floating];
        Save();
        return true;
    }

    /// <summary>
    /// Records the spare address that a member has reported, or null if it has none. Returns true if it changed.
    /// </summary>
    public bool Take(uint node, SpareAddress? address)
    {
        bool had = _addresses.TryGetValue(node, out var known);
        if (address is null ? !had : had && known!.Encode().AsSpan().SequenceEqual(address.Encode()))
        {
            return false;
        }

        if (address is not null)
        {
            _addresses[node] = address;
        }
        else
        {
            _addresses.Remove(node);
        }

        Save();
        return true;
    }

    /// <summary>
    /// Drops the addresses that a configured link uses, and returns true if there were any. The link may have been
    /// added since an address was stored.
    /// </summary>
    public bool Forget(Func<UdpAddress, bool> isConfigured)
    {
        uint[] nodes = [.. _addresses.Where(a => isConfigured(a.Value.Address)).Select(static a => a.Key)];
        if (nodes.Length == 0)
        {
            return false;
        }

        Array.ForEach(nodes, node => _addresses.Remove(node));
        Save();
        return true;
    }

    /// <summary>Returns the spare address that a member last reported.</summary>
    public SpareAddress? AddressOf(uint node) => _addresses.GetValueOrDefault(node);

    /// <summary>
    /// Returns the configuration with the spare link added as its last link. It is unchanged if the spare link is
    /// turned off, if this node or all others have no address for it, or if all link numbers are in use.
    /// </summary>
    public CorosyncConfig Extend(CorosyncConfig config, uint self, NodeSettings? own)
    {
        int number = config.Links.Count;
        if (!config.HasSpareLink || number >= MaxLinks || !_addresses.ContainsKey(self) || _addresses.Count < 2)
        {
            return config;
        }

        _crypto?.Dispose();
        _crypto = config.Crypto.Enabled
            ? null : new SpareLinkCrypto(_addresses[self].Key, _addresses.Values.Select(a => (a.Address, a.Key)));

        // Without a node list, or with one that lacks node IDs, members are known only from their reported addresses.
        bool hasAllIds = config.Nodes.All(n => n.NodeId != 0) && config.Nodes.Count > 0;
        IEnumerable<NodeSettings> unlisted = [];
        if (!hasAllIds)
        {
            unlisted = _addresses.Keys.Where(id => config.Nodes.All(n => n.NodeId != id)).Select(id => new NodeSettings
            {
                NodeId = id, Name = "",
                Addresses = id == self && own is not null ? own.Addresses : [.. Enumerable.Repeat("", number)],
            });
        }

        return config with
        {
            Links = [.. config.Links, config.Links[0] with
            {
                LinkNumber = number, IsSpare = true, SpareCrypto = _crypto, IsAbsent = false, BindNetAddr = null,
                McastAddr = null,
                Broadcast = false,
            }],
            Nodes = [.. config.Nodes.Concat(unlisted).Select(n => n with
            {
                Addresses = [.. n.Addresses, _addresses.TryGetValue(n.NodeId, out var a) ? a.Address.ToString() : ""],
            })],
        };
    }

    private void Load()
    {
        try
        {
            if (!File.Exists(_file))
            {
                return;
            }

            var floating = new List<FloatingAddress>();
            foreach (string line in File.ReadLines(_file))
            {
                switch (line.Split(' '))
                {
                    case ["floating", var text, .. var on] when UdpAddress.Parse(text) is { } address:
                        floating.Add(new FloatingAddress(address, on.FirstOrDefault()));
                        break;
                    case ["node", var id, var text, var key] when uint.TryParse(
                        id, CultureInfo.InvariantCulture, out uint node)
                        && UdpAddress.Parse(text) is { } address && key.Length == 2 * SpareLinkCrypto.KeySize:
                        _addresses[node] = new SpareAddress(address, Convert.FromHexString(key));
                        break;
                    default:
                        _node.Warn(
                            $"{_file}: '{line}'; expected 'floating ADDRESS [INTERFACE]' or 'node ID ADDRESS KEY'");
                        break;
                }
            }

            Floating = floating;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            _node.Warn($"cannot access {_file}, the addresses of the spare link: {e.Message}");
        }
    }

    private void Save()
    {
        var lines = Floating.Select(static f => $"floating {f.Address} {f.Interface}".TrimEnd()).Concat(
            _addresses.Select(static a => $"node {a.Key} {a.Value.Address} {Convert.ToHexString(a.Value.Key)}"));
        string text = string.Concat(lines.Select(static l => l + '\n'));
        _node.Write(_file, () =>
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_file)!);
            AtomicFile.Write(_file, text, AtomicFile.OwnerOnly);
        });
    }
}

/// <summary>
/// A member's address for the spare link, and the key that protects its datagrams on that link if the ring has no key.
/// </summary>
internal sealed record SpareAddress(UdpAddress Address, byte[] Key)
{
    /// <summary>
    /// Encodes the wire format: the address length, the address and the key. A length of 0 means no address. Receivers
    /// ignore any further bytes.
    /// </summary>
    public byte[] Encode()
    {
        byte[] bytes = new byte[Address.IsV6 ? 16 : 4];
        Address.Write(bytes);
        return [(byte)bytes.Length, .. bytes, .. Key];
    }

    /// <summary>
    /// Decodes an address, which is null if the member has none. Returns false if the message is malformed.
    /// </summary>
    public static bool TryDecode(ReadOnlySpan<byte> from, out SpareAddress? address)
    {
        address = null;
        if (from.Length == 0 || from[0] is not (0 or 4 or 16)
            || (from[0] > 0 && from.Length < 1 + from[0] + SpareLinkCrypto.KeySize))
        {
            return false;
        }

        if (from[0] != 0)
        {
            address = new SpareAddress(
                UdpAddress.Of(new System.Net.IPAddress(from.Slice(1, from[0]))),
                from.Slice(1 + from[0], SpareLinkCrypto.KeySize).ToArray());
        }

        return true;
    }
}
