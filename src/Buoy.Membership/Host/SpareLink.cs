using System.Globalization;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// One link more than corosync.conf has: over the segment of a floating address, where members have addresses of their
/// own. It carries the ring while the configured links do not, so that a cut ring network is no fault. Members tell
/// each other their addresses in the total order; the last ones are kept in a file, because a node that starts while
/// the ring network is cut needs them most.
/// </summary>
internal sealed class SpareLink
{
    private const int MaxLinks = 8;
    private readonly string _file;
    private readonly RingNode _node;
    private readonly SortedDictionary<uint, SpareAddress> _addresses = [];
    private SpareLinkCrypto? _crypto;

    /// <summary>Reads what is known from <c>spare_link</c> of the state folder.</summary>
    public SpareLink(string directory, RingNode node)
    {
        _file = Path.Combine(directory, "spare_link");
        _node = node;
        Load();
    }

    /// <summary>The addresses that the cluster moves.</summary>
    public IReadOnlyCollection<FloatingAddress> Floating { get; private set; } = [];

    /// <summary>The floating addresses of the cluster's configuration. True: they are others than before.</summary>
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

    /// <summary>What a member says of its address on the segment; null: it has none. True: that is news.</summary>
    public bool Take(uint node, SpareAddress? address)
    {
        bool had = _addresses.TryGetValue(node, out var known);
        if (address is null ? !had : had && known!.Encode().AsSpan().SequenceEqual(address.Encode()))
        {
            return false;
        }

        if (address is { } told)
        {
            _addresses[node] = told;
        }
        else
        {
            _addresses.Remove(node);
        }

        Save();
        return true;
    }

    /// <summary>
    /// Drops the addresses that a configured link uses. Version 0.5.0 stored such ones, and a link may have been added
    /// since. True: there were some.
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

    /// <summary>A member's address as it told it last.</summary>
    public SpareAddress? AddressOf(uint node) => _addresses.GetValueOrDefault(node);

    /// <summary>
    /// The configuration with the spare link as its last one; unchanged where it is turned off, where this node has no
    /// address for it, or where all numbers are taken.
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

        // Without a node list, or with one that has no ids, a member is known by what it told.
        var told = config.Nodes.All(n => n.NodeId != 0) && config.Nodes.Count > 0 ? []
            : _addresses.Keys.Where(id => config.Nodes.All(n => n.NodeId != id)).Select(id => new NodeSettings
            {
                NodeId = id, Name = "",
                Addresses = id == self && own is not null ? own.Addresses : [.. Enumerable.Repeat("", number)],
            });
        return config with
        {
            Links = [.. config.Links, config.Links[0] with
            {
                LinkNumber = number, IsSpare = true, SpareCrypto = _crypto, IsAbsent = false, BindNetAddr = null,
                McastAddr = null,
                Broadcast = false,
            }],
            Nodes = [.. config.Nodes.Concat(told).Select(n => n with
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
/// A member's address for the spare link, and the key that protects what it sends there where the ring has none.
/// </summary>
internal sealed record SpareAddress(UdpAddress Address, byte[] Key)
{
    /// <summary>
    /// As members tell it: length of the address, the address, the key; a length of 0: none. More may follow.
    /// </summary>
    public byte[] Encode()
    {
        byte[] bytes = new byte[Address.IsV6 ? 16 : 4];
        Address.Write(bytes);
        return [(byte)bytes.Length, .. bytes, .. Key];
    }

    /// <summary>Reads one; null where the member has none. False: it is malformed.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> from, out SpareAddress? address)
    {
        address = null;
        if (from.Length == 0 || from[0] is not (0 or 4 or 16)
            || (from[0] > 0 && from.Length < 1 + from[0] + SpareLinkCrypto.KeySize))
        {
            return false;
        }

        address = from[0] == 0 ? null : new SpareAddress(
            UdpAddress.Of(new System.Net.IPAddress(from.Slice(1, from[0]))),
            from.Slice(1 + from[0], SpareLinkCrypto.KeySize).ToArray());
        return true;
    }
}
