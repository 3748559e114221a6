using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Setup;

namespace Buoy.Migrate;

/// <summary>
/// The three files of a cluster that does what a keepalived.conf says: its addresses, its balanced services, its two
/// machines. What cannot be carried over is named with its line.
/// </summary>
internal sealed class KeepalivedPlan : IMigrationPlan
{
    /// <summary>Keywords whose effect is there without them, or is the cluster's own matter.</summary>
    private static readonly HashSet<string> Covered =
    [
        "state", "interface", "virtual_router_id", "advert_int", "priority", "virtual_ipaddress",
        "virtual_ipaddress_excluded", "unicast_src_ip", "unicast_peer", "garp_master_delay", "garp_master_repeat",
        "garp_master_refresh", "garp_master_refresh_repeat", "garp_lower_prio_delay", "garp_lower_prio_repeat",
        "smtp_alert", "mcast_src_ip", "version", "nopreempt", "debug", "dont_track_primary", "native_ipv6", "accept",
    ];

    /// <summary>What others mean here.</summary>
    private static readonly Dictionary<string, string> Reasons = new()
    {
        ["authentication"] = "the ring has a key of its own (/etc/corosync/authkey)",
        ["track_script"] = "the cluster watches the balancer itself; for another program add a resource (crm ra list)",
        ["track_interface"] = "an address goes to the other node by itself when its interface loses its carrier",
        ["track_process"] = "the cluster watches what it runs; for another program add a resource (crm ra list)",
        ["notify_master"] = "an alert calls a program: crm configure alert ID \"PATH\"",
        ["notify_backup"] = "an alert calls a program: crm configure alert ID \"PATH\"",
        ["notify_fault"] = "an alert calls a program: crm configure alert ID \"PATH\"",
        ["notify_stop"] = "an alert calls a program: crm configure alert ID \"PATH\"",
        ["notify"] = "an alert calls a program: crm configure alert ID \"PATH\"",
        ["virtual_routes"] = "add a resource of ocf:heartbeat:Route for each",
        ["virtual_rules"] = "there is no agent for rules",
        ["use_vmac"] = "the address has the link address of the node that holds it; a switch that lets only the "
            + "virtual one pass must learn both nodes'",
        ["preempt_delay"] = "an address stays where it is unless a location constraint says otherwise",
    };

    private readonly KeepalivedStatement _file;
    private readonly List<(int Line, string Text)> _left = [];

    public KeepalivedPlan(KeepalivedStatement file)
    {
        _file = file;
        HaproxyCfg = Balancer();
        ClusterCrm = Resources();
        CorosyncConf = Ring();
    }

    public string CorosyncConf { get; }

    public string HaproxyCfg { get; }

    public string ClusterCrm { get; }

    public string Advice =>
        "Stop keepalived on both machines before the cluster starts: an address that it still holds is not taken.";

    public IEnumerable<(int Line, string Text)> Left => _left.OrderBy(static l => l.Line);

    private IEnumerable<KeepalivedStatement> Instances => _file.Inner.Where(static s => s.Name == "vrrp_instance");

    private string Ring()
    {
        string[] nodes = [.. Instances.SelectMany(static i => (i.Find("unicast_src_ip") is { } own ? [own.Value]
            : (string[])[]).Concat(i.Find("unicast_peer")?.Inner.Select(static p => p.Name) ?? [])).Distinct()];
        string first = nodes.FirstOrDefault() ?? "ADDRESS-OF-THIS-NODE";
        string text = StarterFiles.CorosyncConf("cluster", "node1", first);
        foreach (string node in nodes.Skip(1).DefaultIfEmpty("ADDRESS-OF-THE-OTHER-NODE"))
        {
            text = StarterFiles.WithNode(text, $"node{(text.Split("nodeid:").Length)}", node);
        }

        if (nodes.Length == 0)
        {
            _left.Add((0, "the machines' own addresses are not in the file: write them into corosync.conf"));
        }

        return text;
    }

    private string Resources()
    {
        var text = new StringBuilder("property stonith-enabled=no\n"
            + "primitive haproxy ocf:heartbeat:haproxy op monitor interval=20s timeout=60s\n");
        foreach (var instance in Instances)
        {
            var names = new List<string>();
            foreach (var address in (instance.Find("virtual_ipaddress")?.Inner ?? [])
                .Concat(instance.Find("virtual_ipaddress_excluded")?.Inner ?? []))
            {
                names.Add(Address(text, instance, address, names.Count));
            }

            if (names.Count == 0)
            {
                _left.Add((instance.Line, $"vrrp_instance {instance.Value} has no address"));
                continue;
            }

            string id = names[0];
            if (names.Count > 1)
            {
                id = Id(instance.Value) + "-addresses";
                text.Append(CultureInfo.InvariantCulture, $"group {id} {string.Join(' ', names)}\n");
            }

            text.Append(CultureInfo.InvariantCulture, $"colocation {id}-with-haproxy inf: {id} haproxy\n");
            text.Append(CultureInfo.InvariantCulture, $"order {id}-then-haproxy inf: {id} haproxy\n");
            foreach (var s in instance.Inner.Where(static s => !Covered.Contains(s.Name)))
            {
                _left.Add((s.Line, $"{s.Name}: " + Reasons.GetValueOrDefault(s.Name, "nothing here does that")));
            }

            if (instance.Find("nopreempt") is null && instance.Find("priority") is { } priority)
            {
                _left.Add((priority.Line, "priority: an address stays where it is after a failover; to have it go "
                    + $"back: crm configure location {id}-home {id} 200: NODE"));
            }
        }

        foreach (var s in _file.Inner.Where(static s =>
            s.Name is not ("vrrp_instance" or "virtual_server" or "vrrp_script" or "global_defs")))
        {
            _left.Add((s.Line, s.Name == "vrrp_sync_group"
                ? "vrrp_sync_group: both instances are with the balancer, and so on one node"
                : $"{s.Name}: nothing here does that"));
        }

        return text.ToString();
    }

    private string Address(
        StringBuilder text, KeepalivedStatement instance, KeepalivedStatement address, int number)
    {
        string[] parts = address.Name.Split('/');
        string name = Id(instance.Value) + (number == 0 ? "" : $"-{number + 1}");
        if (!IPAddress.TryParse(parts[0], out var ip))
        {
            throw new FormatException($"line {address.Line}: '{address.Name}' is no address");
        }

        int dev = address.Words.ToList().IndexOf("dev");
        string nic = dev > 0 && dev + 1 < address.Words.Count ? address.Words[dev + 1]
            : instance.Find("interface")?.Value ?? "";

        // Without a length keepalived adds the address alone; the agent would take the interface's own length.
        string length = parts.Length > 1 ? parts[1] : ip.AddressFamily == AddressFamily.InterNetwork ? "32" : "128";
        text.Append(CultureInfo.InvariantCulture, $"primitive {name} ocf:heartbeat:IPaddr2 params ip={ip} "
            + $"cidr_netmask={length}{(nic.Length > 0 ? $" nic={nic}" : "")} op monitor interval=20s timeout=20s\n");
        return name;
    }

    private string Balancer()
    {
        var servers = _file.Inner.Where(static s => s.Name == "virtual_server").ToList();
        if (servers.Count == 0)
        {
            return "";
        }

        var text = new StringBuilder(StarterFiles.HaproxyDefaults);
        foreach (var s in servers)
        {
            Service(text, s);
        }

        return text.ToString();
    }

    private void Service(StringBuilder text, KeepalivedStatement s)
    {
        if (s.Words.Count < 3 || s.Value is "fwmark" or "group")
        {
            _left.Add((s.Line, $"{string.Join(' ', s.Words)}: expected an address and a port"));
            return;
        }

        if (s.Find("protocol") is { Value: not "TCP" } protocol)
        {
            _left.Add((protocol.Line, $"protocol {protocol.Value}: the balancer passes TCP on"));
            return;
        }

        string address = s.Value.Contains(':') ? $"[{s.Value}]" : s.Value;
        text.Append(
            CultureInfo.InvariantCulture, $"listen {Id(s.Value)}-{s.Words[2]}\n  bind {address}:{s.Words[2]}\n");
        string balance = (s.Find("lb_algo") ?? s.Find("lvs_sched"))?.Value switch
        {
            "lc" or "wlc" or "sed" or "nq" or "lblc" or "lblcr" => "leastconn",
            "sh" or "mh" => "source",
            _ => "roundrobin",
        };
        text.Append(CultureInfo.InvariantCulture, $"  balance {balance}\n");
        if (s.Find("persistence_timeout") is { } persistence)
        {
            string seconds = persistence.Value.Length > 0 ? persistence.Value : "360";
            text.Append(CultureInfo.InvariantCulture,
                $"  stick-table type ip size 200k expire {seconds}s\n  stick on src\n");
        }

        if ((s.Find("lb_kind") ?? s.Find("lvs_method")) is { Value: "DR" or "TUN" } kind)
        {
            _left.Add((kind.Line, $"{kind.Name} {kind.Value}: servers now see the balancer as their client and answer "
                + $"through it; take {s.Value} off their own interfaces"));
        }

        var real = s.Inner.Where(static r => r.Name == "real_server" && r.Words.Count > 2).ToList();
        if (real.Select(static r => r.Find("HTTP_GET") ?? r.Find("SSL_GET")).OfType<KeepalivedStatement>()
            .FirstOrDefault() is { } check)
        {
            text.Append(CultureInfo.InvariantCulture,
                $"  option httpchk GET {check.Find("url")?.Find("path")?.Value ?? "/"}\n");
            if (check.Find("url")?.Find("status_code") is { } code)
            {
                text.Append(CultureInfo.InvariantCulture, $"  http-check expect status {code.Value}\n");
            }
        }

        foreach (var (r, i) in real.Concat(s.Inner.Where(static r => r.Name == "sorry_server" && r.Words.Count > 2))
            .Select(static (r, i) => (r, i)))
        {
            Server(text, s, r, i + 1);
        }

        text.Append('\n');
    }

    private void Server(StringBuilder text, KeepalivedStatement service, KeepalivedStatement r, int number)
    {
        string host = r.Value.Contains(':') ? $"[{r.Value}]" : r.Value;
        var check = r.Inner.Find(static c => c.Name is "TCP_CHECK" or "HTTP_GET" or "SSL_GET");
        string every = service.Find("delay_loop") is { } loop ? $" inter {loop.Value}s" : "";
        text.Append($"  server s{number} {host}:{r.Words[2]}"
            + (r.Find("weight") is { } weight ? $" weight {weight.Value}" : "")
            + (check is null ? "" : $" check{every}{(check.Name == "SSL_GET" ? " check-ssl verify none" : "")}")
            + (check?.Find("connect_port") is { } port ? $" port {port.Value}" : "")
            + $"{(r.Name == "sorry_server" ? " backup" : "")}\n");
        foreach (var c in r.Inner.Where(static c => c.Name is "MISC_CHECK" or "SMTP_CHECK" or "DNS_CHECK"
            or "notify_up" or "notify_down"))
        {
            _left.Add((c.Line, $"{c.Name}: the balancer has checks of its own (docs/haproxy-keywords.md)"));
        }
    }

    private static string Id(string name) =>
        string.Concat(name.Select(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' ? c : '-')).Trim('-');
}
