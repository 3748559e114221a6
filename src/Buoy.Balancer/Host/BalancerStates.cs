using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host;

/// <summary>Makes the shared state that a configuration starts with.</summary>
public static class BalancerStates
{
    /// <summary>
    /// Creates zeroed counters, and the server table with the initial addresses. A server is eligible if it has an
    /// address and is not disabled.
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
    /// The descriptors needed besides connections: each shard's poller, wake-up and log sockets, and the standard
    /// streams.
    /// </summary>
    private const int PerShard = 4;
    private const int Spare = 32;
    private const long MaxFiles = 1 << 20;

    /// <summary>
    /// Fills in maxconn for the process (each connection needs two descriptors) and for proxies that have none, and
    /// raises the limit of open files. If the limit cannot be raised as far as maxconn needs, it writes an alert and
    /// returns null. With <c>no strict-limits</c> it lowers maxconn to fit instead, because enough descriptors must
    /// remain for health checks, or servers would be marked down.
    /// </summary>
    internal static BalancerConfig? Apply(BalancerConfig config, int? maxConn, int? proxyMaxConn, Messages messages)
    {
        long maxFiles = config.Global.Tuning.Files > 0 ? config.Global.Tuning.Files : MaxFiles;
        long hard = Math.Min(config.Global.UlimitN ?? ProcessControl.OpenFilesHardLimit(), maxFiles);
        int shards = config.Global.NbThread ?? Environment.ProcessorCount;
        int checks = config.Servers.Count(s => s.Check);
        long own = Spare + (PerShard * shards) + config.Binds.Count + checks;

        // UDP flows have descriptors of their own, so that a flood of datagrams cannot lock TCP clients out.
        var udp = config.Proxies.Where(p => p.Udp is not null && !p.Disabled).ToList();
        int Flows(ProxyConfig p)
        {
            if (p.MaxConn > 0)
            {
                return p.MaxConn;
            }

            return (int)Math.Clamp(hard / 8 / Math.Max(1, udp.Count), 1, UdpConfig.DefaultFlows);
        }

        long flows = udp.Sum(p => Flows(p) + ((long)shards * UdpConfig.SpareSockets(Flows(p), shards)));
        own += flows + udp.Sum(p => (long)shards * p.Udp!.Binds.Count);

        // Each shard has its own socket for a port. HAProxy configurations assume one socket, so the others come on top
        // of ulimit-n, as far as the hard limit allows.
        long copies = (shards - 1L) * config.Binds.Count(b => b.Quic is not null
            || ListenerFactory.PerShard(config, b));
        long ceiling = Math.Min(ProcessControl.OpenFilesHardLimit(), maxFiles);
        long room = Math.Clamp(ceiling - copies, hard - copies, hard) - own;

        // The control thread's descriptors come on top too, so that they never keep a configuration from starting.
        long services = Math.Min(ServiceDescriptors(config), Math.Max(0, room / 4));
        int max;
        if (maxConn is > 0)
        {
            max = maxConn.Value;
        }
        else if (config.Global.MaxConn is > 0)
        {
            max = config.Global.MaxConn.Value;
        }
        else
        {
            max = (int)Math.Max(1, (room - services) / 2);
        }

        long needed = config.Global.UlimitN ?? (2L * max) + own;
        try
        {
            long allowed = ProcessControl.OpenFilesHardLimit();
            long wanted = needed + copies + (config.Global.UlimitN is null ? services : 0);
            long min = needed > allowed ? wanted : Math.Min(wanted, allowed);
            if (config.Global.UlimitN is null)
            {
                // The descriptors that maxconn does not need are used for pipes, idle connections and HTTP/2 streams.
                long inherited = config.Global.Tuning.Files > 0 ? 0 : ControlSocket.DescriptorLimit();
                DescriptorBudget.RaiseTo(Math.Max(min, Math.Max(ceiling, inherited)), forChildren: min);
            }
            else
            {
                ProcessControl.SetOpenFiles(min);
            }
        }
        catch (LinuxException)
        {
            long limit = ProcessControl.OpenFilesHardLimit();
            bool strict = config.Global.Kept.GetValueOrDefault(GlobalParser.StrictLimits) != "no";
            messages.Write(strict ? Severity.Alert : Severity.Warning,
                $"[haproxy.main()] The balancer needs {needed} file descriptors, but may open only {limit}. Raise "
                + "LimitNOFILE=, or lower 'maxconn'.");
            if (strict)
            {
                return null;
            }

            ProcessControl.SetOpenFiles(limit);
            int possible = (int)Math.Clamp((limit - own - copies - services) / 2, 1, max);
            messages.Write(
                Severity.Alert, $"[haproxy.main()] 'maxconn {max}' needs {needed} file descriptors, but only {limit} "
                    + $"are allowed, so at most {possible} clients are served at once. Raise 'ulimit-n'.");
            max = possible;
        }

        // Traffic may use the descriptors below the mark. Those above it are reserved for the control thread, and for
        // what the shards open before they learn that the mark is reached.
        long files = Math.Min(ControlSocket.DescriptorLimit(), int.MaxValue);
        long control = Spare + checks + services;
        bool fits = files >= (2L * max) + own + copies;
        long mark = files - (fits ? control : Math.Min(control, files / 4));
        long permanent = Math.Min(mark, own - Spare - checks + copies - flows);
        mark -= Math.Min((mark - permanent) / 4, (2L * shards) + ((mark - permanent) / 16));

        int proxyDefault = proxyMaxConn is > 0 ? proxyMaxConn.Value : max;
        ProxyConfig WithMaxConn(ProxyConfig p)
        {
            if (p.MaxConn > 0 || !p.HasFrontend)
            {
                return p;
            }

            return p with { MaxConn = p.Udp is null ? proxyDefault : Flows(p) };
        }

        return config with
        {
            Global = config.Global with
            {
                MaxConn = max, TrafficDescriptors = (int)mark, PipeDescriptors = (int)((permanent + mark) / 2),
            },
            Proxies = [.. config.Proxies.Select(WithMaxConn)],
        };
    }

    /// <summary>
    /// Counts the descriptors that the control thread needs apart from health checks, and the sockets to log servers.
    /// </summary>
    private static long ServiceDescriptors(BalancerConfig config)
    {
        int logTargets = config.Proxies.SelectMany(static p => p.Logs).Concat(config.Global.Logs)
            .Concat(config.OtherLogs.SelectMany(static l => l)).DistinctBy(static l => l with { Place = default })
            .Count();
        return config.Servers.Count(static s => s.Agent is not null)
            + config.Global.StatsSockets.Count + (config.Global.StatsMaxConn ?? 0)
            + config.Peers.Sum(static p => p.Binds.Count + (2L * p.Peers.Count))
            + config.Resolvers.Sum(static r => 2L * r.NameServers.Count)
            + config.Rings.Sum(static r => 1L + r.Servers.Count)
            + config.LogForwards.Sum(static f => (long)f.Datagrams.Count + f.Streams.Count + f.MaxConn)
            + logTargets;
    }
}
