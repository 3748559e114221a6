using Buoy.Balancer.Configuration;
using Buoy.Metrics.Traffic;

namespace Buoy.Balancer.State;

/// <summary>A <see cref="RequestEnd"/> as indexes. Backend and server are -1 if none was chosen.</summary>
internal readonly record struct EndIndexes(int Site, int Backend, int Server, RequestOutcome Outcome, short Status);

/// <summary>What the clients of all shards have got since the last report to the daemon.</summary>
internal sealed class TrafficTallies(BalancerConfig config, int shards)
{
    /// <summary>The control thread replaces it.</summary>
    public SiteNames Sites { get; set; } = SiteNames.Of(config);

    public ShardTally[] Shards { get; } = [.. Enumerable.Range(0, shards).Select(static _ => new ShardTally())];

    /// <summary>Returns what was counted, and begins anew. Control thread only.</summary>
    public CountsFrame Take()
    {
        var frame = new CountsFrame();
        foreach (var shard in Shards)
        {
            var taken = shard.Swap();
            AddCounts(taken, frame.Summary);
            foreach (var (end, failure) in taken.Failures)
            {
                var kind = NamesOf(end);
                frame.Summary.Add(kind, new(failure.Count, failure.Example.Example()));
                frame.FailedClients.AddRange(failure.Clients.Select(client => (kind, client)));
            }

            foreach (var ((end, client), count) in taken.Sample)
            {
                ulong line = end.Server < 0 ? 0 : config.Servers[end.Server].LineDigest;
                frame.Sample.Add(new(NamesOf(end), client, line, TimeoutsOf(end), count));
            }

            taken.Clear();
        }

        return frame;
    }

    private void AddCounts(ShardTally.Counted taken, TrafficSummary summary)
    {
        foreach (var (site, counts) in taken.Sites.Used())
        {
            summary[TrafficSubject.All].Add(counts);
            summary[new(SubjectKind.Site, Sites[site])].Add(counts);
        }

        foreach (var (backend, counts) in taken.Backends.Used())
        {
            summary[new(SubjectKind.Backend, config.Proxies[backend].Name)].Add(counts);
        }

        foreach (var (server, counts) in taken.Servers.Used())
        {
            summary[new(SubjectKind.Backend, config.Proxies[config.Servers[server].Proxy].Name)].Add(counts);
            if (NameOf(server) is [_, ..] name)
            {
                summary[new(SubjectKind.Server, name)].Add(counts);
            }
        }
    }

    private RequestEnd NamesOf(EndIndexes end) => new(
        Sites[end.Site], end.Backend < 0 ? "" : config.Proxies[end.Backend].Name, NameOf(end.Server), end.Outcome,
        end.Status);

    private string NameOf(int index)
    {
        if (index < 0 || config.Servers[index] is not { Unseen: false } server)
        {
            return "";
        }

        return $"{config.Proxies[server.Proxy].Name}/{server.Name}";
    }

    /// <summary>The digest must be the same in the next process, which GetHashCode's is not.</summary>
    private uint TimeoutsOf(EndIndexes end)
    {
        if (end.Server < 0)
        {
            return 0;
        }

        var t = config.Proxies[end.Backend].Timeouts;
        uint digest = 0;
        foreach (int? ms in (ReadOnlySpan<int?>)[t.Connect, t.Server, t.Queue, t.Tunnel])
        {
            digest = (digest * 1_000_003) + (uint)(ms ?? 0);
        }

        return digest;
    }
}
