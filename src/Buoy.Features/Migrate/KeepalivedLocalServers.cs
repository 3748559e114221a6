using System.Globalization;
using System.Net;

namespace Buoy.Features.Migrate;

/// <summary>
/// A virtual server whose only real server is the node itself balances nothing. It exists for its check, whose
/// notify_down stops keepalived. Before the conversion begins, this class rewrites it as an equivalent vrrp_script.
/// </summary>
internal static class KeepalivedLocalServers
{
    /// <summary>The prefix of each such check's name.</summary>
    public const string Prefix = "port-";

    private const int MaxFailures = 1000;

    /// <summary>
    /// With this weight, any node that passes the check outranks one that fails, and the floating IP stays if none
    /// passes.
    /// </summary>
    private const int LowestWeight = -253;

    private static readonly string[] Checks = ["TCP_CHECK", "MISC_CHECK", "HTTP_GET", "SSL_GET"];

    /// <summary>The load-balancing keywords, which have no effect with a single server.</summary>
    private static readonly string[] Balancing =
        ["lb_algo", "lvs_sched", "lb_kind", "lvs_method", "persistence_timeout", "protocol", "weight", "nat_mask"];

    /// <param name="directory">The directory of keepalived.conf, which may hold its scripts too.</param>
    public static void ReplaceWithChecks(IReadOnlyList<KeepalivedNode> nodes, HaproxyService haproxy, string directory)
    {
        // In this case the local server is the built-in balancer, which the cluster monitors itself.
        bool isBalancer = haproxy is { HasListener: true, IsKept: false, HasOwnServerCheck: false }
            && !nodes.Any(static n => HasChecks(n.File));
        if (isBalancer)
        {
            return;
        }

        // A node that got another node's check would fail together with that node.
        var found = nodes.SelectMany(Find).Where(own => !IsForwarded(own, haproxy.ConvertedCfg ?? "")).ToList();
        foreach (var same in found.GroupBy(static own => (own.Service.Value, own.Service.Words[2])))
        {
            bool suitsAnyNode = same.All(static own => own.IsLoopback);
            int needed = nodes.Count(n => n.File is not null || !suitsAnyNode);
            if (same.DistinctBy(static own => own.Node).Count() == needed)
            {
                same.ToList().ForEach(own => Replace(own, directory));
            }
        }
    }

    /// <summary>
    /// Returns whether an earlier conversion made a listener for this virtual server. Its real server was then bound to
    /// loopback, so clients can reach it only through that listener.
    /// </summary>
    private static bool IsForwarded(LocalVirtualServer own, string cfg) => own.IsLoopback && cfg.Contains(
        $" bind {new IPEndPoint(own.Service.Address(own.Service.Value), Port(own.Service))}\n",
        StringComparison.Ordinal);

    private static int Port(KeepalivedStatement service) => service.Number(1, 65535, service.Words[2]);

    private static bool HasChecks(KeepalivedStatement? file) =>
        file?.All().Any(static s => s.Name is "track_script" or "track_process") == true;

    private static IEnumerable<LocalVirtualServer> Find(KeepalivedNode node) =>
        from service in node.File?.Inner ?? []
        where service is { Name: "virtual_server", Words: [_, _, not "0", ..] }
        let instance = node.File!.Inner.Find(i => i.Name == "vrrp_instance" && HasAddress(i, service.Value))
        where instance is not null
        let server = OwnServer(service, node)
        let check = server?.Find(Checks)
        where check is not null
        select new LocalVirtualServer(node, instance, service, server, check);

    private static void Replace(LocalVirtualServer own, string directory)
    {
        var file = own.Node.File!;
        var service = own.Service;
        string stem = $"{Prefix}{Port(service)}";
        string name = Enumerable.Range(1, int.MaxValue).Select(n => n == 1 ? stem : $"{stem}-{n}")
            .First(free => file.Inner.TrueForAll(s => s.Value != free));
        file.Inner.Remove(service);

        // keepalived ignores a script that is defined after its instance.
        file.Inner.Insert(0, Script(name, own, directory));
        var tracking = At(service, "track_script");
        tracking.Inner.Add(At(service, name));
        own.Instance.Inner.Add(tracking);
    }

    private static bool HasAddress(KeepalivedStatement instance, string address) => instance.Inner
        .Where(static s => s.Name is "virtual_ipaddress" or "virtual_ipaddress_excluded")
        .SelectMany(static list => list.Inner).Any(entry => entry.Name.Split('/')[0] == address);

    /// <summary>
    /// Returns the real server if it is the node itself. Returns null if the virtual server has another one, or
    /// forwards to another port or protocol.
    /// </summary>
    private static KeepalivedStatement? OwnServer(KeepalivedStatement service, KeepalivedNode node)
    {
        bool isTcp = service.Find("protocol")?.Value.ToUpperInvariant() is null or "TCP";
        if (!isTcp || service.Inner.FindAll(static s => s.Name is "real_server" or "sorry_server")
            is not [{ Name: "real_server" } server])
        {
            return null;
        }

        // With NAT, a server on loopback needs the forwarding.
        var address = server.Address(server.Value);
        bool isDirect = service.Find("lb_kind", "lvs_method")?.Value == "DR";
        bool isHere = $"{address}" == node.Address || (isDirect && IPAddress.IsLoopback(address));
        if (isHere && (server.Words.ElementAtOrDefault(2) ?? service.Words[2]) == service.Words[2])
        {
            return server;
        }

        return null;
    }

    private static KeepalivedStatement Script(string name, LocalVirtualServer own, string directory)
    {
        var (_, _, service, server, check) = own;

        // A vrrp_script has one interval. It must fail for as long as keepalived's retries would take.
        var times = KeepalivedCheckTimes.Of(service, server, check);
        int intervalMs = times.Retries == 0 ? times.LoopMs : Math.Min(times.LoopMs, times.RetryMs);
        long fall = Math.Min(MaxFailures, 1 + ((((long)times.Retries * times.RetryMs) + intervalMs - 1) / intervalMs));
        int timeoutMs = check.Name == "MISC_CHECK" ? check.Take("misc_timeout")?.Milliseconds() ?? times.LoopMs
            : times.TimeoutMs;

        var down = server.Find("notify_down");
        bool endsKeepalived = down is not null && KeepalivedScripts.PlaceOfKeepalived(down, directory) is not null;

        // Nearly all such scripts stop keepalived, so one that cannot be read is assumed to do so.
        bool isFault = endsKeepalived || (down is not null && KeepalivedScripts.NamesMissingFile(down, directory));
        var script = At(service, "vrrp_script", name) with { ChecksService = true };
        string effect = isFault
            ? "notify_down no longer runs: the floating IP leaves a node while the check fails there"
            : "It is the check of the service, with the lowest weight";
        script.Remark = $"{name} is made from this virtual_server, whose only real server is the node itself. {effect}";
        script.Inner.AddRange(
        [
            At(check, "script", Command(service, server, check)), At(check, "interval", Seconds(intervalMs)),
            At(check, "timeout", Seconds(timeoutMs)), At(check, "fall", $"{fall}"),
            .. isFault ? Array.Empty<KeepalivedStatement>() : [At(check, "weight", $"{LowestWeight}")],
        ]);

        if (check.Name != "MISC_CHECK")
        {
            script.Inner.Add(At(check, "user", "root"));
        }

        // The remaining lines are reported like any other line that is not converted.
        KeepalivedStatement?[] used = [server, check, endsKeepalived ? down : null];
        script.Inner.AddRange(service.Inner.Concat(server.Inner).Concat(check.Inner)
            .Where(s => !s.IsTaken && !Balancing.Contains(s.Name) && !used.Contains(s)));
        return script;
    }

    private static string Command(KeepalivedStatement service, KeepalivedStatement server, KeepalivedStatement check)
    {
        if (check.Name == "MISC_CHECK")
        {
            return check.Take("misc_path")?.Value ?? throw check.Wrong("no misc_path", "its command");
        }

        var ip = check.Take("connect_ip") ?? server;
        var port = check.Take("connect_port");
        int number = port?.Number(1, 65535) ?? Port(service);
        check.Find("url")?.Refuse("the check now only connects. For a request, give it a script with curl");
        return $"bash -c ': </dev/tcp/{ip.Address(ip.Value)}/{number}'";
    }

    private static string Seconds(int ms) => (ms / 1000m).ToString(CultureInfo.InvariantCulture);

    private static KeepalivedStatement At(KeepalivedStatement place, params string[] words) =>
        new(words, place.Line) { IncludedFile = place.IncludedFile };

    /// <summary>A virtual server in one node's file, and the instance that has its address.</summary>
    private sealed record LocalVirtualServer(
        KeepalivedNode Node, KeepalivedStatement Instance, KeepalivedStatement Service,
        KeepalivedStatement Server, KeepalivedStatement Check)
    {
        public bool IsLoopback
        {
            get
            {
                var line = Check.Find("connect_ip") ?? Server;
                return IPAddress.IsLoopback(line.Address(line.Value));
            }
        }
    }
}
