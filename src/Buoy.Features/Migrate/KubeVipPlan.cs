using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Features.Kubernetes;
using Buoy.Features.Setup;

namespace Buoy.Features.Migrate;

/// <summary>
/// Converts kube-vip's settings for a control plane's address into the cluster's files. kube-vip moves the address off
/// a machine whose API server has died. Here the balancer skips that server instead, so the result always has a
/// balancer.
/// </summary>
internal sealed class KubeVipPlan : IMigrationPlan
{
    /// <summary>The settings that are converted, or that the cluster's membership protocol replaces.</summary>
    private static readonly HashSet<string> Covered =
    [
        "address", "vip_address", "vip_interface", "vip_cidr", "vip_subnet", "port", "cp_enable", "lb_enable",
        "lb_port", "vip_arp", "vip_nodename", "cp_namespace", "vip_leaderelection", "vip_leasename", "dns_mode",
        "dhcp_mode", "vip_routingtable",
    ];

    private readonly Dictionary<string, KubeVipSetting> _settings = [];
    private readonly List<(int Line, string Text)> _left = [];
    private readonly bool _isRouted;

    /// <param name="nodes">The control plane's machines, which a manifest does not name.</param>
    /// <exception cref="FormatException">A setting is wrong, or there is no address.</exception>
    public KubeVipPlan(IEnumerable<KubeVipSetting> settings, IReadOnlyList<(string Name, string Address)> nodes)
    {
        var all = settings.ToList();
        all.ForEach(s => _settings[s.Name] = s);
        bool hasBgp = IsOn("bgp_enable");
        _isRouted = hasBgp || IsOn("vip_routingtable");
        foreach (var s in all)
        {
            if (!Covered.Contains(s.Name) && s.Value is not ("" or "false")
                && !(hasBgp && KubeVipBgp.Covered.Contains(s.Name))
                && (s.Name, s.Value) != ("vip_routingtableid", "198"))
            {
                _left.Add((s.Line, $"{s.Name}: {Reason(s.Name)}"));
            }
        }

        if (nodes.Count == 0)
        {
            _left.Add((0, "the machines are not in the file: name each with --node NAME=ADDRESS"));
            nodes = [.. Enumerable.Range(1, 3).Select(static n => ($"node{n}", $"ADDRESS-OF-NODE-{n}"))];
        }

        var addresses = Addresses();
        int port = Port("port");
        int front = IsOn("lb_enable") ? Port("lb_port") : port;
        CorosyncConf = nodes.Skip(1).Aggregate(StarterFiles.CorosyncConf("cluster", nodes[0].Name, nodes[0].Address),
            static (text, n) => StarterFiles.WithNode(text, n.Name, n.Address));
        var listener = new ApiListener(addresses, front, SharesPort: front == port);
        ClusterCrm = listener.Resources(Parameters, _isRouted);
        if (hasBgp)
        {
            var nodeAddresses = nodes.Select(static n => IPAddress.TryParse(n.Address, out var a) ? a : null);
            BirdConf = new KubeVipBgp(Find, IsOn).BirdConf(addresses, [.. nodeAddresses.OfType<IPAddress>()]);
        }

        HaproxyCfg = StarterFiles.HaproxyDefaults
            + listener.Text([.. nodes.Select(n => (n.Name, ApiListener.Endpoint(n.Address, port)))]);
        string portAdvice = front == port
            ? $"The API servers keep port {port}: port_map in cluster.crm leads clients to the balancer.\n"
            : "";
        string birdAdvice = hasBgp ? $"Install bird2 on each machine, with bird.conf as {BirdFile.Path}.\n" : "";
        string routedAdvice = _isRouted ? "One node is active at a time; docs/routed.md shows how all can be.\n" : "";
        Advice = portAdvice
            + "Without anonymous access /readyz responds with 401, which counts as ready while none gives 200.\n"
            + birdAdvice + routedAdvice
            + "Remove kube-vip from all machines before the cluster starts: an address that it still holds is not "
            + "taken.";
    }

    public string CorosyncConf { get; }

    public string HaproxyCfg { get; }

    public string ClusterCrm { get; }

    public string? BirdConf { get; }

    public string Advice { get; }

    public IEnumerable<(int Line, string Text)> Left => _left.OrderBy(static l => l.Line);

    private static string Reason(string name) => name switch
    {
        "vip_leaseduration" or "vip_renewdeadline" or "vip_retryperiod" =>
            "the token of corosync.conf says when a node is lost",
        "prometheus_server" => "the balancer has metrics under other names (docs/monitoring.md)",
        "lb_fwdmethod" => "API servers see the balancer as their client and answer through it",
        "vip_ddns" => "the address is fixed; nothing asks a DHCP server",
        "envFrom" => "these settings are not in the file: write them under env",
        ['-', ..] => "arguments are not read: write the setting under env",
        "vip_wireguard" => "the address is announced by ARP or by a route, on an Ethernet interface",
        "vip_routingtableid" => "the route is in table 198: have the routing daemon read that",
        _ when name.StartsWith("bgp_", StringComparison.Ordinal) =>
            "it needs bgp_enable=true, or a line of your own in bird.conf",
        _ when name.StartsWith("svc_", StringComparison.Ordinal) || name is "vip_servicesinterface" =>
            "nothing here watches Services; keep a kube-vip with cp_enable=false for them",
        _ => "nothing here does that",
    };

    private static FormatException Wrong(KubeVipSetting s, string expected) => new(
        $"line {s.Line}: {s.Name} is {(s.Value is null ? "not in the file" : $"'{s.Value}'")}, expected {expected}");

    private KubeVipSetting? Find(string name) => _settings.GetValueOrDefault(name) switch
    {
        { Value: null } s => throw Wrong(s, "its value in the place of valueFrom"),
        { Value: "" } => null,
        var s => s,
    };

    private bool IsOn(string name) => Find(name) is { } s && s.Value!.ToLowerInvariant() switch
    {
        "true" or "t" or "1" => true,
        "false" or "f" or "0" => false,
        _ => throw Wrong(s, "true or false"),
    };

    private int Port(string name)
    {
        if (Find(name) is not { } s)
        {
            return ApiListener.DefaultPort;
        }

        if (ushort.TryParse(s.Value, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) && port > 0)
        {
            return port;
        }

        throw Wrong(s, "a port");
    }

    private List<IPAddress> Addresses()
    {
        if (!IsOn("cp_enable") || (Find("address") ?? Find("vip_address")) is not { } s)
        {
            throw new FormatException("this kube-vip keeps no address of a control plane: expected cp_enable=true and "
                + "address under env");
        }

        return [.. s.Value!.Split(',', StringSplitOptions.TrimEntries).Select(text =>
            KeepalivedFile.ParseAddress(text) is { } a && !a.Equals(IPAddress.Any)
                ? a : throw Wrong(s, "a fixed IP address"))];
    }

    /// <summary>
    /// Returns an address's cidr_netmask parameter. If two lengths are given, the first is for IPv4 and the last for
    /// IPv6.
    /// </summary>
    private string Length(IPAddress address)
    {
        int bits = address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;
        if ((Find("vip_subnet") ?? Find("vip_cidr")) is not { } s)
        {
            return $" cidr_netmask={bits}";
        }

        string text = s.Value!.Split(',')[bits == 32 ? 0 : ^1].Trim(' ', '/');
        if (text == "auto")
        {
            return "";
        }

        if (byte.TryParse(text, out byte n) && n > 0 && n <= bits)
        {
            return $" cidr_netmask={n}";
        }

        throw Wrong(s, $"a length from 1 to {bits}");
    }

    private string Parameters(IPAddress address)
    {
        // With BGP kube-vip keeps the address on lo, where no neighbour would find it.
        string nic = "";
        if (Find("vip_interface") is { Value: not "lo" } s)
        {
            if (!s.Value!.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_'))
            {
                throw Wrong(s, "the name of an interface");
            }

            nic = $" nic={s.Value}";
        }

        string announce = _isRouted ? " announce=route" : "";

        // With the default lifetime, an IPv6 address would be the source of all that the node sends.
        string lifetime = address.AddressFamily == AddressFamily.InterNetwork ? "" : " preferred_lft=0";
        return Length(address) + nic + announce + lifetime;
    }
}
