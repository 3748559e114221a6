using System.Net;
using Buoy.Features.Floor;
using Buoy.Features.Setup;
using Buoy.Linux.Processes;

namespace Buoy.Features.Migrate;

/// <summary>Makes haproxy.cfg from keepalived's virtual servers.</summary>
internal static class KeepalivedServices
{
    private const int HighestWeight = 256;

    /// <summary>Returns an empty string if no virtual server can be converted.</summary>
    public static string HaproxyCfg(KeepalivedStatement file, IReadOnlyList<KeepalivedNode> nodes)
    {
        string listeners = string.Concat(file.TakeAll("virtual_server").Select(s => Listener(file, s, nodes)));

        // IPVS keeps an idle connection for 15 minutes.
        if (listeners.Length == 0)
        {
            return "";
        }

        return StarterFiles.HaproxyDefaults.Replace(" 1m\n", " 15m\n", StringComparison.Ordinal) + listeners;
    }

    private static string Listener(KeepalivedStatement file, KeepalivedStatement s, IReadOnlyList<KeepalivedNode> nodes)
    {
        string Refuse(string why)
        {
            s.MarkAll();
            s.Refuse(why);
            return "";
        }

        if (s.Words.Count < 3 || s.Value is "fwmark" or "group" || s.Words[2] == "0")
        {
            return Refuse("expected an address and a port");
        }

        string protocol = s.Take("protocol")?.Value.ToUpperInvariant() ?? "TCP";
        if (protocol is not ("TCP" or "UDP"))
        {
            return Refuse($"the balancer forwards TCP and UDP, not {protocol}");
        }

        var address = s.Address(s.Value);
        int port = s.Number(1, 65535, s.Words[2]);
        int PortOf(KeepalivedStatement r) => r.Words.Count > 2 ? r.Number(1, 65535, r.Words[2]) : port;
        var real = s.TakeAll("real_server");
        if (real.Find(r => PortOf(r) == port && nodes.Any(n => n.Address == $"{r.Address(r.Value)}")) is { } own)
        {
            return Refuse($"{own.Value} is a node, so the balancer and its server would both need port {port}. The "
                + "active node's own server answers now. To balance, bind each server to its node's address. To "
                + "make it a check, give each machine's file, with that machine as the only real server");
        }

        var kind = s.Take("lb_kind", "lvs_method");
        string consequence = kind?.Value is "DR" or "TUN"
            ? $"servers now see the balancer as their client and answer through it; take {address} off their own "
                + "interfaces"
            : "servers now see the balancer as their client, not the client's address";
        (kind ?? s).Refuse(consequence);
        var algorithm = s.Take("lb_algo", "lvs_sched");
        bool isUdp = protocol == "UDP";
        string name = $"{CrmText.Plain($"{address}")}-{port}";
        string text = isUdp ? $"udp-lb {name}-udp\n  dgram-bind " : $"listen {name}\n  bind ";
        text += $"{Endpoint(address, port)}\n";
        text += isUdp ? KeepalivedUdp.Flows(s, port, Balance(algorithm)) : $"  balance {Balance(algorithm)}\n";
        if (!isUdp && Persistence(s) is { } persistence)
        {
            string keyType = s.Value.Contains(':') ? "ipv6" : "ip";
            int seconds = persistence.Value.Length > 0 ? persistence.Number(1, 2_000_000) : 360;
            text += $"  stick-table type {keyType} size 200k expire {seconds}s\n  stick on src\n";
        }

        bool hasUdpCheck = isUdp && real.Exists(static r => r.Find(KeepalivedUdp.Checks) is not null);
        string[] kinds = hasUdpCheck ? KeepalivedUdp.Checks : ["TCP_CHECK", "HTTP_GET", "SSL_GET"];
        text += SharedCheck(s, real, kinds);
        int heaviest = real.Select(static r => Weight(r) ?? 1).Append(HighestWeight).Max();
        var files = real.ToDictionary(static r => r, r => FileCheck(file, r));
        bool hasNumbers = files.Values.Any(static tracked => tracked is { Factor: not 0 });
        bool ignoresWeights = algorithm?.Value is "rr" or "lc";
        if (hasNumbers && (ignoresWeights || heaviest > HighestWeight))
        {
            (algorithm ?? s).Refuse($"with FILE_CHECK the servers get clients by their weights, up to {HighestWeight}");
        }

        foreach (var (r, i) in real.Concat(s.TakeAll("sorry_server")).Select(static (r, i) => (r, i + 1)))
        {
            if (PortOf(r) == port)
            {
                var at = r.Address(r.Value);
                if (IPAddress.IsLoopback(at) || nodes.Any(n => n.Address == $"{at}"))
                {
                    r.Refuse($"the balancer needs port {port} too: bind this server to {at} alone, or it cannot start");
                }
            }

            // rr and lc know no weights, but 0 takes a server out.
            int? weight = ignoresWeights && !hasNumbers && Weight(r) != 0 ? null : Weight(r);
            string scaledWeight = weight is { } w ? $" weight {((w * HighestWeight) + heaviest - 1) / heaviest}" : "";
            string backup = r.Name == "sorry_server" ? " backup" : "";
            text += $"  server s{i} {Endpoint(r.Address(r.Value), PortOf(r))}{scaledWeight}"
                + $"{Check(s, r, r.Find(kinds))}{AgentFile(files.GetValueOrDefault(r), heaviest)}{backup}\n";
        }

        return text + "\n";
    }

    /// <summary>
    /// Returns the persistence_timeout line, or null if there is none. keepalived ignores a timeout of 0.
    /// </summary>
    public static KeepalivedStatement? Persistence(KeepalivedStatement service)
    {
        if (service.Take("persistence_timeout") is not { Value: not "0" } persistence)
        {
            return null;
        }

        return persistence;
    }

    private static KeepalivedTrackFile? FileCheck(KeepalivedStatement file, KeepalivedStatement server)
    {
        if (server.Take("FILE_CHECK") is not { } check)
        {
            return null;
        }

        check.Take("dynamic");
        string name = check.Take("track_file")?.Value ?? "";
        var tracked = KeepalivedTrackFile.Find(file, name, check, check.Take("weight"));
        if (tracked is { Weight: 0, IsReversed: true })
        {
            check.Refuse("agent-file cannot take a server down at the number 0, so the file is not read");
            return null;
        }

        if (tracked is { Initial: not 0 })
        {
            check.Refuse("nothing writes the file at the start; a missing one counts as 0");
        }

        return tracked;
    }

    /// <summary>The factor shrinks as the weights do, but not to 0, which has another meaning.</summary>
    private static string AgentFile(KeepalivedTrackFile? tracked, int heaviest)
    {
        if (tracked is null)
        {
            return "";
        }

        long size = ((Math.Abs((long)tracked.Factor) * HighestWeight) + heaviest - 1) / heaviest;
        return $" agent-file {ShellWord.Quote(tracked.Path)} {Math.Sign(tracked.Factor) * size} agent-inter 1s";
    }

    private static int? Weight(KeepalivedStatement server) => server.Take("weight")?.Number(0, 65535);

    private static string Balance(KeepalivedStatement? algorithm)
    {
        if (algorithm?.Value is not (null or "rr" or "wrr" or "lc" or "wlc" or "sed" or "nq" or "sh" or "mh"))
        {
            algorithm.Refuse("the balancer has no such algorithm, and uses leastconn");
        }

        return algorithm?.Value switch
        {
            "rr" or "wrr" => "roundrobin",
            "sh" or "mh" => "source",
            _ => "leastconn",
        };
    }

    /// <summary>
    /// Returns the backend's "timeout check" line, which all servers share. Without it, a check of an unresponsive
    /// server would last as long as its interval.
    /// </summary>
    private static string SharedTimeout(KeepalivedStatement service, List<KeepalivedStatement> servers, string[] kinds)
    {
        var times = (from server in servers
                     let check = server.Find(kinds)
                     where check is not null
                     select (Line: check.Find("connect_timeout") ?? server.Find("connect_timeout"),
                         Ms: KeepalivedCheckTimes.Of(service, server, check).TimeoutMs)).ToList();
        if (times.Count == 0)
        {
            return "";
        }

        // The first explicit connect_timeout wins over any default.
        int ms = times.OrderBy(static t => t.Line is null).First().Ms;
        times.FindAll(t => t.Ms != ms).ForEach(static t => t.Line?.Refuse("a backend has one time limit for all"));
        return $"  timeout check {KeepalivedChecks.Time(ms)}\n";
    }

    /// <summary>
    /// Returns the backend's check lines, which all servers share. A server's line that differs stays unmarked, and so
    /// is reported.
    /// </summary>
    private static string SharedCheck(KeepalivedStatement service, List<KeepalivedStatement> servers, string[] kinds)
    {
        var checks = servers.Select(r => r.Take(kinds)).OfType<KeepalivedStatement>().ToList();
        static KeepalivedStatement? Common(IEnumerable<KeepalivedStatement> blocks, string name) =>
            blocks.Select(b => b.Find(name)).OfType<KeepalivedStatement>().GroupBy(static s => s.Value)
                .FirstOrDefault()?.Select(static s => s.Mark()).ToList()[0];
        string text = SharedTimeout(service, servers, kinds);
        if (kinds == KeepalivedUdp.Checks)
        {
            return text + KeepalivedUdp.Check(checks);
        }

        var urls = checks.Select(static c => c.Take("url")).OfType<KeepalivedStatement>().ToList();
        if (checks.TrueForAll(static c => c.Name == "TCP_CHECK"))
        {
            return text;
        }

        checks.FindAll(static c => c.Name == "TCP_CHECK")
            .ForEach(static c => c.Refuse("this server gets the HTTP check of the others"));
        string path = Common(urls, "path")?.Value ?? "/";
        text += $"  option httpchk GET {ShellWord.Quote(path)}\n";
        servers = servers.FindAll(r => r.Find(kinds) is not null);
        var hosts = servers.ConvertAll(r => new[] { r.Find(kinds)?.Find("url"), r.Find(kinds), r, service }
            .Select(static s => s?.Take("virtualhost")).ToList().Find(static h => h is not null));
        var host = hosts[0];
        foreach (var (other, _) in servers.Zip(hosts).Where(p => p.Second?.Value != host?.Value))
        {
            other.Refuse("its check gets the first server's Host header: a backend has one request for all");
        }

        string hostHeader;
        if (host is not null)
        {
            hostHeader = ShellWord.Quote(host.Value.Replace("%", "%%"));
        }
        else
        {
            hostHeader = servers[0].Value.Contains(':') ? "[%[bc_dst]]" : "%[bc_dst]";
        }

        text += $"  http-check send hdr Host {hostHeader}\n";
        if (Common(urls, "status_code") is not { } code)
        {
            return text + "  http-check expect status 200-299\n";
        }

        return text + $"  http-check expect status {ShellWord.Quote(string.Join(',', code.Words.Skip(1)))}\n";
    }

    private static string Check(KeepalivedStatement service, KeepalivedStatement server, KeepalivedStatement? check)
    {
        service.Take("delay_loop");
        if (check is null)
        {
            return "";
        }

        var times = KeepalivedCheckTimes.Of(service, server, check);
        string tls = check.Name == "SSL_GET" ? " check-ssl verify none" : "";
        string checkPort = check.Take("connect_port") is { } port ? $" port {port.Number(1, 65535)}" : "";
        string checkAddress = check.Take("connect_ip") is { } ip ? $" addr {ip.Address(ip.Value)}" : "";
        return $" check inter {KeepalivedChecks.Time(times.LoopMs)}{tls}{checkPort}{checkAddress}"
            + $" rise 1 fall {times.Retries + 1} fastinter {KeepalivedChecks.Time(times.RetryMs)}";
    }

    private static string Endpoint(IPAddress address, int port) => $"{new IPEndPoint(address, port)}";
}
