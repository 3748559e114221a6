using System.Text.Json;
using Buoy.Metrics;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic;

/// <summary>What this node's clients have got since its daemon started. A sum over the nodes gives the site's.
/// </summary>
internal sealed class TrafficMetrics(byte[] packed) : IMetricSource
{
    /// <summary>The store has finer ones. Each bound is one more series for each site and backend.</summary>
    private static readonly int[] BoundsMs = [5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000];

    private static readonly Metric
        SiteClients = Counter("buoy_site_requests_total", "Requests and TCP connections of a site.", "site"),
        SiteResponses = Counter("buoy_site_responses_total", "Responses of a site, by their class.", "site", "code"),
        SiteFailed = Counter("buoy_site_failed_total", "Requests and TCP connections that a site has failed.", "site"),
        SiteTimes = new("buoy_site_wait_seconds", MetricKind.Histogram,
            "The time until the response began, or until a TCP connection had its server.", "site"),
        BackendClients = Counter("buoy_backend_requests_total", "Requests and connections of a backend.", "backend"),
        BackendFailed = Counter("buoy_backend_failed_total", "Those of them that have failed.", "backend"),
        BackendTimes = new("buoy_backend_wait_seconds", MetricKind.Histogram,
            "The time until the response began, or until a TCP connection had its server.", "backend"),
        ServerClients = Counter("buoy_server_requests_total", "Requests and TCP connections of a server.", "server"),
        ServerFailed = Counter("buoy_server_failed_total", "Those of them that have failed.", "server"),
        ServerTimes = Counter("buoy_server_wait_seconds_total", "The sum of their waits.", "server"),
        Causes = Counter("buoy_failures_total", "Failed requests and TCP connections, by who has failed them and how.",
            "site", "backend", "server", "cause");

    /// <summary>The examples are left out, because the group buoy-read may have this.</summary>
    public static byte[] Pack(TrafficSummary totals)
    {
        foreach (var (end, failure) in totals.Failures.Where(static row => row.Value.Example != "").ToList())
        {
            totals.Failures[end] = failure with { Example = "" };
        }

        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        totals.WriteTotals(w);
        totals.WriteServers(w);
        return bytes.ToArray();
    }

    public void Write(MetricText to)
    {
        var totals = new TrafficSummary();
        using var r = new BinaryReader(new MemoryStream(packed));
        totals.ReadTotals(r);
        totals.ReadCounts(r);
        foreach (var ((kind, name), counts) in totals.Counts)
        {
            switch (kind)
            {
                case SubjectKind.Site:
                    WriteSite(to, name, counts);
                    break;
                case SubjectKind.Backend:
                    to.Add(BackendClients, counts.Total, name);
                    to.Add(BackendFailed, counts.Failed, name);
                    WriteTimes(to, BackendTimes, name, counts);
                    break;
                case SubjectKind.Server:
                    to.Add(ServerClients, counts.Total, name);
                    to.Add(ServerFailed, counts.Failed, name);
                    to.Add(ServerTimes, counts.SumMs / 1000.0, name);
                    break;
            }
        }

        foreach (var same in totals.Failures.GroupBy(static row => row.Key with { Status = 0 }, row => row.Value.Count))
        {
            string cause = JsonNamingPolicy.SnakeCaseLower.ConvertName($"{same.Key.Outcome}");
            to.Add(Causes, same.Sum(), same.Key.Site, same.Key.Backend, same.Key.Server, cause);
        }
    }

    private static Metric Counter(string name, string help, params string[] labels) =>
        new(name, MetricKind.Counter, help, labels);

    private static void WriteSite(MetricText to, string site, TrafficCounts counts)
    {
        to.Add(SiteClients, counts.Total, site);
        to.Add(SiteFailed, counts.Failed, site);
        for (int i = 0; i < TrafficCounts.StatusClasses && counts.Requests > 0; i++)
        {
            to.Add(SiteResponses, counts.Statuses[i], site, $"{i + 1}xx");
        }

        WriteTimes(to, SiteTimes, site, counts);
    }

    private static void WriteTimes(MetricText to, Metric metric, string name, TrafficCounts counts)
    {
        long[] buckets = [.. counts.Buckets];
        var upTo = BoundsMs.Select(ms => (ms / 1000.0, buckets.Take(TrafficCounts.BoundsMs.IndexOf(ms) + 1).Sum()));
        to.AddHistogram(metric, upTo, counts.SumMs / 1000.0, counts.Total, name);
    }
}
