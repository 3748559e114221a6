using Buoy.Balancer.State;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Stats;

/// <summary>
/// Implements <c>stats-file</c> and <c>dump stats-file</c>: the totals of every object that has a GUID, in HAProxy's
/// format. Rates, ages and the counts of health checks are not saved.
/// </summary>
internal static class StatsFile
{
    private static readonly Dictionary<string, Counter> Columns = new()
    {
        ["stot"] = Counter.SessionsTotal, ["bin"] = Counter.BytesIn, ["bout"] = Counter.BytesOut,
        ["dreq"] = Counter.DeniedRequests, ["dresp"] = Counter.DeniedResponses, ["ereq"] = Counter.RequestErrors,
        ["econ"] = Counter.ConnectErrors, ["eresp"] = Counter.ResponseErrors, ["wretr"] = Counter.Retries,
        ["wredis"] = Counter.Redispatches, ["lbtot"] = Counter.Selected, ["hrsp_1xx"] = Counter.Http1xx,
        ["hrsp_2xx"] = Counter.Http2xx, ["hrsp_3xx"] = Counter.Http3xx, ["hrsp_4xx"] = Counter.Http4xx,
        ["hrsp_5xx"] = Counter.Http5xx, ["hrsp_other"] = Counter.HttpOther, ["req_tot"] = Counter.Requests,
        ["cli_abrt"] = Counter.ClientAborts, ["srv_abrt"] = Counter.ServerAborts, ["comp_in"] = Counter.CompressedIn,
        ["comp_out"] = Counter.CompressedOut, ["comp_byp"] = Counter.CompressionBypassed,
        ["comp_rsp"] = Counter.CompressedResponses, ["conn_tot"] = Counter.ConnectionsTotal,
        ["intercepted"] = Counter.Intercepted, ["dcon"] = Counter.DeniedConnections, ["dses"] = Counter.DeniedSessions,
        ["wrew"] = Counter.FailedRewrites, ["connect"] = Counter.ConnectAttempts, ["reuse"] = Counter.Reused,
        ["cache_lookups"] = Counter.CacheLookups, ["cache_hits"] = Counter.CacheHits,
    };

    public static string Dump(BalancerState state) => string.Join('\n', ((string[])["#fe", "#be"]).Select(side =>
        $"{side} guid,{string.Join(',', Columns.Keys)},\n" + string.Concat(Named(state, side).Select(one =>
            $"{one.Guid},{string.Join(',', Columns.Values.Select(c => state.Counters.Sum(one.Entity, c)))},\n"))));

    /// <summary>
    /// Loads the counters before the shards run, and returns warnings. A missing or damaged file does not stop the
    /// start.
    /// </summary>
    public static List<string> Load(BalancerState state, string path)
    {
        try
        {
            return Read(state, InputFile.ReadLines(path)).ConvertAll(problem => $"stats-file '{path}': {problem}.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [$"Can't load stats-file '{path}': {e.Message}"];
        }
    }

    public static unsafe List<string> Read(BalancerState state, IEnumerable<string> lines)
    {
        var problems = new List<string>();
        var names = Array.Empty<string>();
        ILookup<string, int>? entities = null;
        foreach (var (index, line) in lines.Index().Where(static l => l.Item.Trim() is not ("" or ['/', '/', ..])))
        {
            string[] cells = line.TrimEnd(',', ' ').Split(',', StringSplitOptions.TrimEntries);
            if (cells[0] is "#fe guid" or "#be guid")
            {
                names = cells;
                entities = Named(state, cells[0][..3]).ToLookup(static n => n.Guid, static n => n.Entity);
                continue;
            }

            var values = names.Zip(cells).Where(static c => c.Second != "" && Columns.ContainsKey(c.First))
                .Select(static c => (Column: Columns[c.First], Value: long.TryParse(c.Second, out long n) ? n : -1))
                    .ToList();
            if (entities is null || values.Exists(static v => v.Value < 0))
            {
                problems.Add($"line {index + 1} is skipped: expected '#fe guid', '#be guid' or a GUID with numbers");
                continue;
            }

            foreach (int entity in entities[cells[0]])
            {
                values.ForEach(v => state.Counters.Block(0, entity)[(int)v.Column] = v.Value);
            }
        }

        return problems;
    }

    private static IEnumerable<(string Guid, int Entity)> Named(BalancerState state, string side)
    {
        var proxies = state.Config.Proxies;
        var counters = state.Counters;
        IEnumerable<(string?, int)> all;
        if (side == "#be")
        {
            all = proxies.Where(static p => p.HasBackend).SelectMany(
                p => p.Servers.Select(s => (s.Guid, counters.Server(s.Index)))
                    .Append((p.Guid, counters.Backend(p.Index))));
        }
        else
        {
            var frontends = proxies.Where(static p => p.HasFrontend).Select(p => (p.Guid, counters.Frontend(p.Index)));
            var listeners = state.Config.Binds.GroupBy(static b => b.GuidPrefix).SelectMany(
                line => line.Select((b, i) => (line.Key is null ? null : $"{line.Key}-{i}", counters.Bind(b.Index))));
            all = frontends.Concat(listeners);
        }

        return all.Where(static one => one.Item1 is not null).Select(static one => (one.Item1!, one.Item2));
    }
}
