using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>Collects the status that corosync-quorumtool, corosync-cfgtool and corosync-cmapctl show.</summary>
internal static class RingStatus
{
    public static EngineStatus Of(
        CorosyncConfig config, TotemCore? core, VoteQuorum? quorum, RingTransport transport,
            IReadOnlyList<SyncRecord> records,
        uint self, string selfName, IReadOnlyDictionary<string, long> own, int waiting, int overhead)
    {
        var nodes = new SortedDictionary<uint, (uint, string, int, bool, string[])>();
        foreach (var node in config.Nodes.Where(n => n.NodeId != 0))
        {
            nodes[node.NodeId] = (node.NodeId, node.Name, node.Votes, false, [.. node.Addresses]);
        }

        foreach (var record in records)
        {
            uint id = record.Quorum.NodeId;
            string[] addresses = nodes.TryGetValue(id, out var known) ? known.Item5 : [record.Address];
            nodes[id] = (id, record.Name, record.Quorum.Votes, true, addresses);
        }

        var counters = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var (name, value) in own.Concat(core?.Counters ?? new Dictionary<string, long>()).Where(c =>
            !c.Key.StartsWith(TotemCore.Entered, StringComparison.Ordinal)
            && !c.Key.StartsWith(TotemCore.TokenLost, StringComparison.Ordinal)))
        {
            counters[name] = counters.GetValueOrDefault(name) + value;
        }

        foreach (var (name, value) in core?.Statistics(EventLoop.Now) ?? [])
        {
            counters["stats.srp." + name] = value;
        }

        long epoch = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - EventLoop.Now;
        foreach (var ((at, delay), n) in (core?.Pauses ?? []).Select((p, n) => (p, n)))
        {
            counters[$"stats.schedmiss.{n}.timestamp"] = epoch + at;
            counters[$"stats.schedmiss.{n}.delay"] = delay;
        }

        counters["send.errors"] = transport.SendErrors;
        counters["queue.waiting"] = waiting;
        var links = new List<(int, string, IReadOnlyList<(uint, string)>)>();
        var mtus = new Dictionary<(int, uint), int>();
        foreach (var link in transport.Links.Where(l => !l.IsAbsent))
        {
            var peers = new List<(uint, string)> { (self, "localhost") };
            var watched = transport.Monitor.Paths.Where(p => p.Link == link.Number).Select(p => p.NodeId).ToHashSet();
            if (transport.IsMonitored)
            {
                foreach (var path in transport.Monitor.Paths.Where(p => p.Link == link.Number))
                {
                    peers.Add((path.NodeId, path.IsUp ? "connected" : "disconnected"));
                    mtus[(link.Number, path.NodeId)] = path.Mtu - overhead;
                    string prefix = $"stats.knet.node{path.NodeId}.link{path.Link}.";
                    counters[prefix + "connected"] = path.IsUp ? 1 : 0;
                    counters[prefix + "up_count"] = path.UpCount;
                    counters[prefix + "down_count"] = path.DownCount;
                    counters[prefix + "enabled"] = 1;
                    counters[prefix + "latency_ave"] = (long)(path.Latency * 1000);
                    counters[prefix + "latency_min"] = path.Samples == 0 ? uint.MaxValue : path.MinLatency * 1000;
                    counters[prefix + "latency_max"] = path.MaxLatency * 1000;
                    counters[prefix + "latency_samples"] = path.Samples;
                    counters[prefix + "tx_ping_packets"] = path.Pings;
                    counters[prefix + "rx_pong_packets"] = path.Pongs;
                    counters[prefix + "mtu"] = path.Mtu;
                }
            }

            if (core is not null && config.Transport is not TransportKind.Knet && !link.IsSpare)
            {
                peers.AddRange(
                    core.PeerStates(EventLoop.Now).Where(p => !transport.IsMonitored || !watched.Contains(p.NodeId))
                    .Select(p => (p.NodeId, p.Reachable ? "connected" : "disconnected")));
            }

            peers.Sort();
            links.Add((link.Number, link.Local.IsNone ? "" : link.Local.ToString(), peers));
        }

        return new EngineStatus
        {
            Transport = config.Transport switch { TransportKind.Multicast => "udp", TransportKind.Unicast => "udpu",
                _ => "knet" },
            State = core?.State.ToString().ToLowerInvariant() ?? "waiting for an interface",
            RingId = core?.InstalledRingId ?? default,
            Quorate = quorum?.Quorate ?? false,
            ExpectedVotes = quorum?.ExpectedVotes ?? config.Quorum.ExpectedVotes,
            HighestExpected = quorum?.HighestExpected ?? config.Quorum.ExpectedVotes,
            TotalVotes = quorum?.TotalVotes ?? 0,
            Quorum = quorum?.Quorum ?? 0,
            Flags = quorum?.Flags ?? [],
            Dispensable = quorum?.Dispensable.ToList(),
            Nodes = [.. nodes.Values],
            Links = links,
            SpareLink = transport.Links.FirstOrDefault(l => l.IsSpare)?.Number,
            LinkMtus = mtus,
            Counters = counters,
            ConfigVersions = records.ToDictionary(r => r.Quorum.NodeId, r => r.ConfigVersion),
            WaitsForAll = quorum?.Flags.Contains("WaitForAll") == true ? quorum.WaitForAllArmed : null,
        };
    }
}
