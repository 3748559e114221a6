using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Buoy.Features.Floor;

namespace Buoy.Features.Kubernetes;

/// <summary>
/// The options that a manifest gives its pod, and the corosync.conf, haproxy.cfg and crm commands that follow from
/// them. It does no I/O.
/// </summary>
internal sealed class ControlPlane
{
    private const int MaxInterface = 15, MaxNodes = 32;

    private readonly List<(IPAddress Address, int? Length)> _addresses;
    private readonly List<(string Name, IPAddress Address)> _nodes;
    private readonly ApiListener _listener;
    private readonly string? _interface;
    private readonly int _serverPort;

    /// <exception cref="FormatException">An option is wrong. The message names it.</exception>
    public ControlPlane(
        string[] addresses, string[] nodes, string? nic, string? port, string? serverPort, string? joinPort = null)
    {
        _addresses = [.. addresses.Select(ReadFloating)];
        _nodes = [.. nodes.Select(ReadNode)];
        _serverPort = ReadPort("--server-port", serverPort) ?? ApiListener.DefaultPort;
        int front = ReadPort("--port", port) ?? _serverPort;
        _listener = new([.. _addresses.Select(static a => a.Address)], front, SharesPort: front == _serverPort)
        {
            JoinPort = ReadPort("--join-port", joinPort),
        };
        if (nic is not null && (!IsName(nic) || nic.Length > MaxInterface))
        {
            throw Wrong("--interface", nic, "the name of an interface");
        }

        _interface = nic;
        if (Conflict() is { } conflict)
        {
            throw new FormatException(conflict);
        }

        Arguments =
        [
            .. addresses.Select(static a => $"--address={a}"), .. nodes.Select(static n => $"--node={n}"),
            .. new[] { ("interface", nic), ("port", port), ("server-port", serverPort), ("join-port", joinPort) }
                .Where(static o => o.Item2 is not null).Select(static o => $"--{o.Item1}={o.Item2}"),
        ];
    }

    public IReadOnlyList<string> Arguments { get; }

    public IEnumerable<IPAddress> NodeAddresses => _nodes.Select(static n => n.Address);

    public string CorosyncConf => ManifestPod.Notice
        + "totem {\n  version: 2\n  cluster_name: kubernetes\n  crypto_cipher: aes256\n  crypto_hash: sha256\n}\n"
        + "nodelist {\n" + string.Concat(_nodes.Select(static n =>
            $"  node {{\n    ring0_addr: {n.Address}\n    name: {n.Name}\n    nodeid: {IdOf(n.Name)}\n  }}\n")) + "}\n"
        + $"quorum {{\n  provider: corosync_votequorum\n  two_node: {(_nodes.Count == 2 ? 1 : 0)}\n}}\n"
        + "logging {\n  to_stderr: yes\n  to_syslog: no\n  timestamp: on\n}\n";

    public string HaproxyCfg => ManifestPod.Notice + """
        global
          stats socket /run/haproxy/admin.sock mode 660 level admin
          user haproxy
          group haproxy

        defaults
          timeout client 1m
          timeout server 1m


        """ + _listener.Text([.. _nodes.Select(n => (n.Name, ApiListener.Endpoint($"{n.Address}", _serverPort)))]);

    public string ClusterCrm => _listener.Resources(address =>
    {
        int? length = _addresses.Find(a => a.Address.Equals(address)).Length;
        string netmask = length is null ? "" : $" cidr_netmask={length}";
        string nic = _interface is null ? "" : $" nic={_interface}";
        return netmask + nic;
    });

    /// <summary>Whether the balancer or a server behind it needs this TCP port.</summary>
    public bool Uses(int port) =>
        port == _serverPort || _listener.ApiPorts.Contains(port) || _listener.JoinPort - port is 0 or 1;

    /// <summary>
    /// Returns null unless the text is a unicast address that other hosts can reach, in its usual notation.
    /// </summary>
    public static IPAddress? ReadAddress(string text)
    {
        if (!IPAddress.TryParse(text, out var address) || IPAddress.IsLoopback(address))
        {
            return null;
        }

        bool isUsable;
        if (address.AddressFamily == AddressFamily.InterNetwork)
        {
            isUsable = $"{address}" == text && address.GetAddressBytes()[0] is > 0 and < 224;
        }
        else
        {
            isUsable = text.All(static c => char.IsAsciiHexDigit(c) || c == ':') && !address.Equals(IPAddress.IPv6Any)
                && address is { IsIPv6Multicast: false, IsIPv6LinkLocal: false, IsIPv4MappedToIPv6: false };
        }

        return isUsable ? address : null;
    }

    public static FormatException Wrong(string option, string value, string expected) =>
        new($"{option} is '{value}', expected {expected}");

    public static bool IsName(string text) => text is [var first, ..] && char.IsAsciiLetterOrDigit(first)
        && text.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');

    /// <summary>
    /// Derives a node id from the name, so that it stays the same when other nodes are added, removed or reordered in
    /// the manifest.
    /// </summary>
    private static uint IdOf(string name) =>
        (BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.ASCII.GetBytes(name))) % 999_999) + 1;

    private static (IPAddress, int?) ReadFloating(string text) => text.Split('/') switch
    {
        [var ip] when ReadAddress(ip) is { } a => (a, null),
        [var ip, var length] when ReadAddress(ip) is { } a && Number(length, a.GetAddressBytes().Length * 8) is { } n =>
            (a, n),
        _ => throw Wrong("--address", text, "an IP address, as in 192.0.2.20 or 192.0.2.20/24"),
    };

    private static (string, IPAddress) ReadNode(string text)
    {
        if (text.Split('=') is [var name, var ip] && IsName(name) && ReadAddress(ip) is { } address)
        {
            return (name, address);
        }

        throw Wrong("--node", text, "NAME=IP, as in cp1=192.0.2.21");
    }

    private static int? ReadPort(string option, string? text)
    {
        if (text is null)
        {
            return null;
        }

        return Number(text, ushort.MaxValue) ?? throw Wrong(option, text, "a port from 1 to 65535");
    }

    private static int? Number(string text, int max)
    {
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int n) && n > 0 && n <= max)
        {
            return n;
        }

        return null;
    }

    private string? Conflict()
    {
        if (_addresses.Count == 0)
        {
            return "--address is missing: expected the floating IP, as in --address 192.0.2.20";
        }

        if (_nodes.Count == 0)
        {
            return "--node is missing: name each control-plane node, as in --node cp1=192.0.2.21";
        }

        if (_listener.JoinPort is { } join && _listener.ApiPorts.Concat([0, _serverPort]).Any(p => join - p is 0 or 1))
        {
            return $"--join-port is '{join}', expected one that, like the port below it, is not the API's";
        }

        if (_nodes.Count > MaxNodes)
        {
            return $"--node is given {_nodes.Count} times, expected at most {MaxNodes}";
        }

        if (_addresses.CountBy(static a => a.Address.AddressFamily).Any(static c => c.Value > 1))
        {
            return "--address is given twice for one family, expected at most one of IPv4 and one of IPv6";
        }

        if (_nodes.DistinctBy(static n => n.Address.AddressFamily).Count() > 1)
        {
            return "--node has IPv4 and IPv6 addresses, expected one family";
        }

        if (_nodes.SelectMany(static n => (string[])[n.Name.ToLowerInvariant(), $" {n.Address}"]).CountBy(static n => n)
            .FirstOrDefault(static c => c.Value > 1).Key is { } twice)
        {
            return $"--node has {twice.Trim()} twice";
        }

        if (_nodes.GroupBy(static n => IdOf(n.Name), static n => n.Name).FirstOrDefault(static g => g.Count() > 1) is
            { } same)
        {
            return $"--node: {string.Join(" and ", same)} would get the same node id; rename one";
        }

        if (_nodes.Find(n => _listener.Addresses.Contains(n.Address)).Name is { } owner)
        {
            return $"--address is the address of node {owner}, expected one that no machine has";
        }

        return null;
    }
}
