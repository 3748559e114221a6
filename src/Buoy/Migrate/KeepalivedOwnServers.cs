using System.Globalization;
using System.Net;

namespace Buoy.Migrate;

/// <summary>
/// A virtual server whose only real server is the node itself balances nothing. It is there for its check, whose
/// notify_down ends keepalived. It is rewritten as the vrrp_script that does the same, before the conversion begins.
/// </summary>
internal static class KeepalivedOwnServers
{
    private const int DefaultTimeoutMs = 5000, MostFailures = 1000;

    /// <summary>Any node that passes outranks one that fails, and the floating IP stays if none passes.</summary>
    private const int LowestWeight = -253;

    private static readonly string[] Checks = ["TCP_CHECK", "MISC_CHECK", "HTTP_GET", "SSL_GET"];

    /// <summary>With one server, these change nothing.</summary>
    private static readonly string[] Balancing =
        ["lb_algo", "lvs_sched", "lb_kind", "lvs_method", "persistence_timeout", "protocol", "weight", "nat_mask"];

    /// <param name="directory">Of keepalived.conf, where its scripts may lie too.</param>
    public static void ReplaceWithChecks(IReadOnlyList<KeepalivedNode> nodes, HaproxyService haproxy, string directory)
    {
        // That server is then the built-in balancer, which the cluster watches itself.
        if (haproxy is { HasListener: true, IsKept: false } && !nodes.Any(static n => HasChecks(n.File)))
        {
            return;
        }

        foreach (var node in nodes.Where(static n => n.File is not null))
        {
            Replace(node, directory);
        }
    }

    private static bool HasChecks(KeepalivedStatement? file) =>
        file?.All().Any(static s => s.Name is "track_script" or "track_process") == true;

    private static void Replace(KeepalivedNode node, string directory)
    {
        var file = node.File!;
        foreach (var service in file.Inner.FindAll(static s => s is { Name: "virtual_server", Words.Count: > 2 }))
        {
            var instance = file.Inner.Find(i => i.Name == "vrrp_instance" && HasAddress(i, service.Value));
            if (instance is null || OwnServer(service, node) is not { } server || server.Find(Checks) is not { } check)
            {
                continue;
            }

            string stem = $"port-{service.Number(1, 65535, service.Words[2])}";
            string name = Enumerable.Range(1, int.MaxValue).Select(n => n == 1 ? stem : $"{stem}-{n}")
                .First(free => file.Inner.TrueForAll(s => s.Value != free));
            file.Inner.Remove(service);

            // keepalived ignores a script that is defined after its instance.
            file.Inner.Insert(0, Script(name, service, server, check, directory));
            var tracking = At(service, "track_script");
            tracking.Inner.Add(At(service, name));
            instance.Inner.Add(tracking);
        }
    }

    private static bool HasAddress(KeepalivedStatement instance, string address) => instance.Inner
        .Where(static s => s.Name is "virtual_ipaddress" or "virtual_ipaddress_excluded")
        .SelectMany(static list => list.Inner).Any(entry => entry.Name.Split('/')[0] == address);

    /// <summary>Null: the virtual server has another one, or forwards to another port or protocol.</summary>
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
        return isHere && (server.Words.ElementAtOrDefault(2) ?? service.Words[2]) == service.Words[2] ? server : null;
    }

    private static KeepalivedStatement Script(string name,
        KeepalivedStatement service, KeepalivedStatement server, KeepalivedStatement check, string directory)
    {
        // A vrrp_script has one interval. It must fail for as long as keepalived's retries would take.
        var times = KeepalivedCheckTimes.Of(service, server, check);
        int intervalMs = times.Retries == 0 ? times.LoopMs : Math.Min(times.LoopMs, times.RetryMs);
        long fall = Math.Min(MostFailures, 1 + ((((long)times.Retries * times.RetryMs) + intervalMs - 1) / intervalMs));
        var timeout = check.Take("connect_timeout", "misc_timeout") ?? server.Take("connect_timeout")
            ?? service.Take("connect_timeout");
        int timeoutMs = timeout?.Milliseconds() ?? (check.Name == "MISC_CHECK" ? times.LoopMs : DefaultTimeoutMs);

        var down = server.Find("notify_down");
        bool endsKeepalived = down is not null && KeepalivedScripts.PlaceOfKeepalived(down, directory) is not null;
        var script = At(service, "vrrp_script", name) with { ChecksService = true };
        script.Remark = "the only real server is this node, so its check becomes that of the service. "
            + (endsKeepalived ? "notify_down no longer runs: the floating IP leaves a node while the check fails there"
                : "The floating IP prefers a node that passes it");
        script.Inner.AddRange(
        [
            At(check, "script", Command(service, server, check)), At(check, "interval", Seconds(intervalMs)),
            At(check, "timeout", Seconds(timeoutMs)), At(check, "fall", $"{fall}"),
            .. down is null ? [At(check, "weight", $"{LowestWeight}")] : Array.Empty<KeepalivedStatement>(),
        ]);

        if (check.Name != "MISC_CHECK")
        {
            script.Inner.Add(At(check, "user", "root"));
        }

        // What remains is named as any other line that is not carried over.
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

        var (ip, port) = (check.Take("connect_ip") ?? server, check.Take("connect_port"));
        int number = port?.Number(1, 65535) ?? service.Number(1, 65535, service.Words[2]);
        check.Find("url")?.Refuse("the check now only connects. For a request, give it a script with curl");
        return $"bash -c ': </dev/tcp/{ip.Address(ip.Value)}/{number}'";
    }

    private static string Seconds(int ms) => (ms / 1000m).ToString(CultureInfo.InvariantCulture);

    private static KeepalivedStatement At(KeepalivedStatement place, params string[] words) =>
        new(words, place.Line) { IncludedFile = place.IncludedFile };
}
