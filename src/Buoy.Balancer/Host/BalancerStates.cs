using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>Makes the shared state that a configuration starts with.</summary>
public static class BalancerStates
{
    /// <summary>
    /// Counters at zero and server slots with their first addresses; servers that have one are eligible unless
    /// disabled.
    /// </summary>
    public static BalancerState Create(BalancerConfig config, InitialAddresses addresses)
    {
        int shards = config.Global.NbThread ?? Math.Min(64, Environment.ProcessorCount);
        int room = config.Servers.Count + ServerTable.Spare;
        var counters = new Counters(shards, config.Proxies.Count, room, config.Binds.Count);
        var table = new ServerTable(room);
        foreach (var server in config.Servers)
        {
            var address = addresses.Addresses[server.Index];
            table.SetAddress(server.Index, address, server.Port);
            if (server.UnixPath is not null)
            {
                table.SetUnix(server.Index);
            }

            ref var slot = ref table[server.Index];
            slot.MapPort = server.MapPort ? 1 : 0;
            slot.Weight = server.Weight;
            slot.MaxConn = server.MaxConn ?? 0;
            slot.Backup = server.Backup ? 1 : 0;
            slot.Eligible = (address is not null || server.UnixPath is not null) && !server.Disabled ? 1 : 0;
        }

        return new BalancerState(config, counters, table, shards);
    }
}

/// <summary>
/// Connection limits that the configuration leaves to the process (configuration manual 3.2 "maxconn", "ulimit-n").
/// </summary>
public static class Limits
{
    /// <summary>
    /// Descriptors beside connections: poller, wake-up and log sockets of each shard, standard streams.
    /// </summary>
    private const int PerShard = 4;
    private const int Spare = 32;
    private const long MostFiles = 1 << 20;

    /// <summary>
    /// Fills in maxconn of the process (each connection needs two descriptors) and of proxies that have none, and
    /// raises the limit of open files accordingly. Where it may not be raised that far null is returned after an alert;
    /// with <c>no strict-limits</c> the process takes only as many connections as have descriptors: what is left over
    /// must do for health checks, or servers would count as down.
    /// </summary>
    internal static BalancerConfig? Apply(BalancerConfig config, int? maxConn, int? proxyMaxConn, Messages messages)
    {
        long most = config.Global.Tuning.Files is > 0 and var bound ? bound : MostFiles;
        long hard = Math.Min(config.Global.UlimitN ?? ProcessControl.OpenFilesHardLimit(), most);
        int shards = config.Global.NbThread ?? Environment.ProcessorCount;
        long own = Spare + (PerShard * shards) + config.Binds.Count + config.Servers.Count(s => s.Check);

        // UDP flows have descriptors of their own, so that a flood of datagrams cannot lock TCP clients out.
        var udp = config.Proxies.Where(p => p.Udp is not null && !p.Disabled).ToList();
        int Flows(ProxyConfig p) =>
            p.MaxConn > 0 ? p.MaxConn : (int)Math.Clamp(hard / 8 / Math.Max(1, udp.Count), 1, UdpConfig.DefaultFlows);
        own += udp.Sum(p =>
            Flows(p) + ((long)shards * (p.Udp!.Binds.Count + UdpConfig.SpareSockets(Flows(p), shards))));

        // Each shard has its own socket for a port. Files are written for one socket, so the others come on top of
        // ulimit-n, as far as the hard limit allows.
        long copies = (shards - 1L) * config.Binds.Count(b => b.Quic is not null
            || Engine.ListenerFactory.PerShard(config, b));
        long ceiling = Math.Min(ProcessControl.OpenFilesHardLimit(), most);
        long room = Math.Clamp(ceiling - copies, hard - copies, hard) - own;
        int max = maxConn is > 0 ? maxConn.Value
            : config.Global.MaxConn is > 0 and var set ? set : (int)Math.Max(1, room / 2);
        long needed = config.Global.UlimitN ?? (2L * max) + own;
        try
        {
            long allowed = ProcessControl.OpenFilesHardLimit();
            ProcessControl.SetOpenFiles(needed > allowed ? needed + copies : Math.Min(needed + copies, allowed));
        }
        catch (LinuxException)
        {
            long limit = ProcessControl.OpenFilesHardLimit();
            bool strict = config.Global.Kept.GetValueOrDefault(GlobalParser.StrictLimits) != "no";
            messages.Write(strict ? Severity.Alert : Severity.Warning,
                $"[haproxy.main()] Cannot raise FD limit to {needed}, limit is {limit}.");
            if (strict)
            {
                return null;
            }

            ProcessControl.SetOpenFiles(limit);
            int possible = (int)Math.Clamp((limit - own - copies) / 2, 1, max);
            messages.Write(
                Severity.Alert, $"[haproxy.main()] FD limit ({limit}) too low for maxconn={max}/maxsock={needed}. "
                + $"Please raise 'ulimit-n' to {needed} or more to avoid any trouble. "
                + $"Only {possible} connections are accepted at the same time.");
            max = possible;
        }

        int proxyDefault = proxyMaxConn is > 0 ? proxyMaxConn.Value : max;
        return config with
        {
            Global = config.Global with { MaxConn = max },
            Proxies = [.. config.Proxies.Select(
                p => p.MaxConn > 0 || !p.HasFrontend ? p
                    : p with { MaxConn = p.Udp is null ? proxyDefault : Flows(p) })],
        };
    }
}
