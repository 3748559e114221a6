using Buoy.Balancer.Configuration;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Service;

namespace Buoy.Features.Check;

/// <summary>A warning about a risky setting.</summary>
/// <param name="Place">File and line, or the resource.</param>
/// <param name="Text">The effect of the setting.</param>
/// <param name="Advice">How to fix it.</param>
internal sealed record ConfigWarning(string Place, string Text, string Advice);

/// <summary>Finds known pitfalls: settings that are valid, but unsuitable for a highly available service.</summary>
internal static class ConfigWarnings
{
    /// <summary>Long-lived streams (watch, logs, exec) can be idle for longer than this.</summary>
    private const int ShortSilenceMs = 10 * 60_000;

    public static IEnumerable<ConfigWarning> Of(CheckedFiles f) =>
    [
        .. f.Balancer is null ? [] : OfBalancer(f.Balancer).Concat(KubernetesWarnings.Of(f.Balancer)),
        .. f.Balancer is null ? [] : ChainWarnings.Of(f.Balancer),
        .. f.Ring is null ? [] : OfRing(f.Ring), .. OfCluster(f), .. UnknownParameters.Of(f),
    ];

    private static IEnumerable<ConfigWarning> OfBalancer(BalancerConfig c)
    {
        foreach (var p in c.Proxies.Where(static p => !p.Disabled))
        {
            if (p is { HasBackend: true, Servers.Count: > 0, Udp: null })
            {
                foreach (var warning in OfServers(c, p))
                {
                    yield return warning;
                }
            }

            if (p.Stats?.Auth.FirstOrDefault(static a => a.User == a.Password) is ({ Length: > 0 } user, _)
                && p.Binds.Any(static b => b.EndPoint is { } at && !System.Net.IPAddress.IsLoopback(at.Address)))
            {
                yield return new ConfigWarning($"{p.Place}",
                    $"the statistics page accepts the login {user}:{user}, without TLS",
                    "set another password, and bind 127.0.0.1");
            }

            foreach (var bind in p.Binds.Where(b => b.Quic is { } quic && !ListensWithTcp(c, quic.EndPoint)))
            {
                yield return new ConfigWarning($"{bind.Place}",
                    $"'bind {bind.Text}' has no TCP bind beside it: browsers begin with TCP, and return to it after a "
                    + "failover",
                    $"add a bind with 'ssl' for TCP port {bind.Quic!.EndPoint.Port}");
            }

            foreach (var s in p.Servers.Where(static s => s is { IsName: true, Resolvers: null }))
            {
                yield return new ConfigWarning(
                    $"{p.Place}", $"the name {s.Host} of server {s.Name} is looked up only at the start",
                    "add 'resolvers SECTION' to the server");
            }
        }
    }

    private static bool ListensWithTcp(BalancerConfig c, System.Net.IPEndPoint udp) =>
        c.Binds.Any(b => !c.Proxies[b.Proxy].Disabled && b.EndPoint is { } tcp && Overlaps(tcp, udp));

    private static bool Overlaps(System.Net.IPEndPoint tcp, System.Net.IPEndPoint udp) =>
        tcp.Port == udp.Port && (tcp.Equals(udp) || IsWildcard(tcp) || IsWildcard(udp));

    private static bool IsWildcard(System.Net.IPEndPoint end) => end.Address.GetAddressBytes().All(static b => b == 0);

    /// <summary>Warns of backend settings that do harm when a server fails or a connection is merely idle.</summary>
    private static IEnumerable<ConfigWarning> OfServers(BalancerConfig c, ProxyConfig p)
    {
        var clients = c.Proxies.Where(f => f.HasFrontend
            && (f.Index == p.Index || f.DefaultBackend == p.Index)).Select(f => f.Timeouts.Client);
        int? silence = p.Timeouts.Tunnel ?? MinOf(p.Timeouts.Server, clients.Aggregate((int?)null, MinOf));
        bool closesDeadConnections = p.Servers.All(static s => s.OnMarkedDown is not null || !s.Check)
            || ProtectionBlockers.KeepAliveMs(p) < ShortSilenceMs;
        if (p.Mode == ProxyMode.Tcp && silence < ShortSilenceMs)
        {
            yield return new ConfigWarning($"{p.Place}",
                $"a connection through {p.Name} that is idle for {silence / 1000} s is closed: this affects watches, "
                    + $"logs and shells",
                    $"'timeout tunnel 1h' in {p.Name}" + (closesDeadConnections ? "" : $", and with it "
                    + $"{EndSessions}"));
        }
        else if (p.Mode == ProxyMode.Tcp && !closesDeadConnections)
        {
            yield return new ConfigWarning(
                $"{p.Place}", $"a client that waits for a server of {p.Name} whose machine is gone "
                + (silence is null ? "waits for ever" : $"waits for up to {silence / 60_000} min"), EndSessions);
        }

        if (p is { TcpCheckOption: true, CheckRules.Tcp.Count: 0 })
        {
            yield return new ConfigWarning($"{p.Place}",
                $"'option tcp-check' without rules only connects: a server of {p.Name} that accepts but does not "
                    + $"respond stays UP",
                "instead of it, 'option httpchk' with 'check-ssl verify none' on the servers (for Kubernetes: "
                    + "docs/kubernetes.md); for other TLS servers 'option ssl-hello-chk'. "
                    + "Traffic can stay in mode tcp");
        }

        if (p is { Redispatch: 0, Retries: > 0 } && p.Servers.Count(static s => !s.Backup) > 1)
        {
            yield return new ConfigWarning($"{p.Place}",
                $"a new connection to a server of {p.Name} that has just died is tried {p.Retries} more times there, "
                + "and fails, until the checks notice",
                $"'option redispatch 1' in {p.Name}: the next try goes to another server");
        }
    }

    private const string EndSessions = "'default-server on-marked-down shutdown-sessions' before the servers: it "
        + "closes their connections when they are DOWN";

    private static IEnumerable<ConfigWarning> OfRing(CorosyncConfig c)
    {
        foreach (string warning in c.Warnings)
        {
            int at = warning.IndexOf(": ", StringComparison.Ordinal);
            string place = at < 0 ? c.File : warning[..at];
            string text = at < 0 ? warning : warning[(at + 2)..];
            yield return new ConfigWarning(place, text, "see corosync.conf(5)");
        }

        if (c.Transport == TransportKind.Multicast)
        {
            yield return new ConfigWarning(c.File, "the ring uses multicast, which many switches and all clouds drop",
                "add a nodelist to use unicast");
        }

        int votes = c.Nodes.Sum(static n => n.Votes);
        if (c.Nodes.Count > 0 && c.Quorum.ExpectedVotes != votes)
        {
            yield return new ConfigWarning(
                c.File, $"expected_votes is {c.Quorum.ExpectedVotes}, the node list has {votes}",
                "leave expected_votes out");
        }

        if (!c.Crypto.Enabled)
        {
            yield return new ConfigWarning(c.File,
                c.AdmitsAnyone
                    ? "cluster traffic is not authenticated, and without a nodelist Buoy's ring does not start"
                    : "cluster traffic is not authenticated",
                "set crypto_cipher: aes256 and crypto_hash: sha256, and create an authkey with corosync-keygen");
        }
    }

    private static IEnumerable<ConfigWarning> OfCluster(CheckedFiles f)
    {
        const string properties = "cluster properties";
        if (f.Cib is null)
        {
            yield break;
        }

        foreach (string problem in Cib.SbdDisks.Problems(f.Cib.Root))
        {
            yield return new ConfigWarning("fencing", problem, "the device is never used: delete it");
        }

        foreach (var pattern in f.Cib.Root.Descendants().SelectMany(static e => e.Attributes())
            .Where(static a => a.Name.LocalName is "rsc-pattern" or "target-pattern"))
        {
            string? problem = PosixRegex.Problem(pattern.Value);
            if (problem is null && pattern.Value.Contains(@"\d", StringComparison.OrdinalIgnoreCase))
            {
                problem = $@"in '{pattern.Value}', \d is a letter and no digit";
            }

            if (problem is not null)
            {
                yield return new ConfigWarning($"{pattern.Parent!.Attribute("id")?.Value}", problem,
                    "write it as for grep -E, with [0-9] for a digit");
            }
        }

        // Only an explicit "ignore" counts. serve-alone does not, because it stops applying once a resource could be
        // damaged.
        bool ignores = Cib.ClusterProperties.Find(f.Cib.Root, "no-quorum-policy")?.Value == "ignore";
        if (!Cib.ClusterProperties.Fences(f.Cib.Root) && ignores)
        {
            yield return new ConfigWarning(properties, "a network partition causes split brain: "
                + "stonith-enabled=no with no-quorum-policy=ignore",
                "a floating IP keeps one owner only while the nodes share its network segment; add a witness or "
                    + "fencing");
        }

        bool hasArbiter = f.Cib.Property("quorum-witness") is { Length: > 0 } || f.Ring?.Device is not null
            || Cib.ClusterProperties.Fences(f.Cib.Root);
        if (!ignores && !hasArbiter && f.Ring?.Quorum.TwoNode == true)
        {
            yield return new ConfigWarning(
                "corosync.conf", "a network partition causes split brain: a pair has no witness",
                "run buoy witness on a third machine, and then: crm cluster witness add HOST CODE");
        }

        if (ignores && f.Ring?.Quorum is { TwoNode: true, WaitForAll: true })
        {
            yield return new ConfigWarning(
                properties, "two_node turns wait_for_all on, which no-quorum-policy=ignore undoes: a "
                + "node that starts alone starts everything",
                "leave no-quorum-policy out: with two_node one node is enough anyway");
        }

        foreach (var resource in f.Resources!.Primitives
            .Where(static p => !p.IsBuiltInFloatingIp && p.Type != "haproxy" && p.Provider != "buoy"))
        {
            foreach (string interval in resource.MonitorIntervals)
            {
                yield return new ConfigWarning(
                    resource.Id, $"its failure is seen at the next monitor, after up to {interval}",
                    "set a shorter interval; only the built-in agents report a failure at once");
            }
        }

        var floating = f.Resources.Primitives.Where(static p => p.IsBuiltInFloatingIp).ToList();
        foreach (var shared in floating.Where(static p => p.IsSharedFloatingIp && p.Value("protection") != "off"))
        {
            if (floating.Count(static p => !p.IsSharedFloatingIp) < Math.Max(1, f.Ring?.Nodes.Count ?? 0))
            {
                yield return new ConfigWarning(
                    shared.Id, "all nodes are active, and one without a floating IP of its own "
                    + "protects no connection", "give each node a return address: buoy scale out IP...");
            }
        }

        if (f.Ring?.Nodes.Count > AllActive.MaxSharingNodes
            && floating.Find(static p => p.IsSharedFloatingIp && p.Meta("clone-max") is null) is { } crowded)
        {
            yield return new ConfigWarning(crowded.Id, $"with more than {AllActive.MaxSharingNodes} active nodes, "
                + "connections end when the router's hash changes", "keep the further nodes in standby");
        }

        foreach (var c in f.Cib.Section("constraints")?.Elements("rsc_colocation") ?? [])
        {
            if (f.Resources.Find(c.ResourceRef) is { IsFloatingIp: true }
                && c.Score == "INFINITY"
                // Buoy's own commands write it under this name, on purpose.
                && c.Id != $"{c.ResourceRef}-with-haproxy")
            {
                yield return new ConfigWarning(c.Id ?? "colocation",
                    $"{c.ResourceRef} follows {c.WithResourceRef}, not the other way "
                        + $"round: if that cannot run, the floating IP stops",
                    "right for a load balancer; swap the two if the floating IP must stay");
            }
        }
    }

    private static int? MinOf(int? a, int? b)
    {
        if (a is null)
        {
            return b;
        }

        if (b is null)
        {
            return a;
        }

        return Math.Min(a.Value, b.Value);
    }
}
