using System.Globalization;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Lets the totals of the statistics page continue where the previous active node left off. Prometheus gets each
/// process's own counters, because it handles counter resets and would otherwise count twice.
/// </summary>
internal sealed class SharedTotals(ControlPlane plane)
{
    /// <summary>
    /// In a statistics row this field is an age. Here it is stored as a point in time, and the later one wins.
    /// </summary>
    private const string LastSession = "lastsess";

    private static readonly string[] Maxima =
    [
        "smax", "qmax", "rate_max", "req_rate_max", "conn_rate_max", "qtime_max", "ctime_max", "rtime_max", "ttime_max",
        LastSession,
    ];

    /// <summary>Nodes exchange the values by position, so new fields go to the end.</summary>
    private static readonly string[] Fields =
    [
        .. Maxima, "stot", "lbtot", "bin", "bout", "dreq", "dresp", "dcon", "dses", "ereq", "econ", "eresp", "wretr",
        "wredis", "wrew", "req_tot", "conn_tot", "intercepted", "cli_abrt", "srv_abrt", "connect", "reuse", "hrsp_1xx",
        "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx", "hrsp_other", "comp_in", "comp_out", "comp_byp", "comp_rsp",
        "cache_lookups", "cache_hits", "ssl_sess", "ssl_reused_sess", "ssl_failed_handshake", "h1_total_connections",
        "h1_total_streams", "h1_bytes_in", "h1_bytes_out", "h2_total_connections", "h2_backend_total_streams",
        "sess_other", "h1sess", "h2sess", "h3sess", "req_other", "h1req", "h2req", "h3req", "ssl_ocsp_staple",
        "ssl_failed_ocsp_staple",
    ];

    /// <summary>
    /// The values that the active node last reported, by row name. They stay text, since only a takeover needs them.
    /// </summary>
    private readonly Dictionary<string, string> _last = [];

    /// <summary>The values that this process adds to its own counters, by row name.</summary>
    private readonly Dictionary<string, long[]> _added = [];
    private readonly Dictionary<int, long> _activity = [];

    /// <summary>
    /// Caches each server's part of the last change, because most servers of a large site get no request in a given
    /// second.
    /// </summary>
    private readonly Dictionary<ServerRuntime, (long Fingerprint, string[] Words)> _sent = [];

    private static long Second => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    /// <summary>Adds what other processes have counted.</summary>
    public StatRow Complete(StatRow row)
    {
        if (_added.Count > 0 && _added.TryGetValue(NameOf(row), out long[]? added))
        {
            long[] own = ValuesOf(row);
            for (int i = 0; i < Fields.Length; i++)
            {
                if (added[i] != 0 && !string.IsNullOrEmpty(row[Fields[i]]))
                {
                    long value = i < Maxima.Length ? Math.Max(own[i], added[i]) : own[i] + added[i];
                    var column = (Column)StatFields.Position[Fields[i]];
                    row.Set(column, Fields[i] == LastSession ? Math.Max(0, Second - value) : value);
                }
            }
        }

        return row;
    }

    /// <summary>Called when this node becomes active. It continues the totals of the previous active node.</summary>
    public void Continue()
    {
        _sent.Clear();
        if (_last.Count == 0)
        {
            return;
        }

        foreach (var row in plane.Statistics.Rows(details: false))
        {
            if (_last.TryGetValue(NameOf(row), out string? text))
            {
                long[] last = Parse(text);
                _added[NameOf(row)] = [.. ValuesOf(row).Select((own, i) => last[i] - (i < Maxima.Length ? 0 : own))];
            }
        }
    }

    /// <summary>One change for each proxy that has had traffic since the last call.</summary>
    public IEnumerable<Change> Changes()
    {
        var c = plane.State.Counters;
        foreach (var p in plane.Proxies)
        {
            int index = p.Config.Index;
            long activity = Activity(c.Frontend(index)) + Activity(c.Backend(index));
            if (activity == _activity.GetValueOrDefault(index))
            {
                continue;
            }

            _activity[index] = activity;
            List<string> words = ["_totals"];
            words.AddRange(plane.Statistics.Rows(details: false, only: p, withServers: false)
                .SelectMany(WordsOf));
            words.AddRange(p.Servers.SelectMany(WordsOf));
            yield return new Change(Journal.KeyOf("totals", $"{p.Config.Kind} {p.Config.Name}"), [.. words]);
        }

        long Activity(int e) => c.Sum(e, Counter.ConnectionsTotal) + c.Sum(e, Counter.SessionsTotal)
            + c.Sum(e, Counter.BytesIn) + c.Sum(e, Counter.BytesOut);
    }

    /// <summary>Runs <c>_totals [ROW VALUES]...</c>.</summary>
    /// <param name="isLate">
    /// Whether these are the final counts of the node from which this one has just taken over.
    /// </param>
    public CliReply Take(string[] words, bool isLate)
    {
        _sent.Clear();
        for (int at = 1; at + 1 < words.Length; at += 2)
        {
            if (isLate)
            {
                long[] values = Parse(words[at + 1]), before = Parse(_last.GetValueOrDefault(words[at], ""));
                long[] added = _added.GetValueOrDefault(words[at]) ?? new long[Fields.Length];
                _added[words[at]] = [.. values.Select((v, i) => added[i] + Math.Max(0, v - before[i]))];
            }

            _last[words[at]] = words[at + 1];
        }

        return CliReply.Done;
    }

    /// <summary>Handles <c>clear counters</c> by resetting the maximum values, or all values.</summary>
    public void Clear(bool all)
    {
        _activity.Clear();
        _sent.Clear();
        int cleared = all ? Fields.Length : Maxima.Length;
        foreach (long[] values in _added.Values)
        {
            Array.Clear(values, 0, cleared);
        }

        foreach (var (name, text) in _last.ToList())
        {
            long[] values = Parse(text);
            Array.Clear(values, 0, cleared);
            _last[name] = string.Join(',', values);
        }
    }

    /// <summary>A server that is added under the name of a deleted one starts from zero.</summary>
    public void Forget(string server)
    {
        _last.Remove($"{StatObject.Server} {server}");
        _added.Remove($"{StatObject.Server} {server}");
        _sent.Clear();
    }

    private string[] WordsOf(ServerRuntime server)
    {
        var counters = plane.State.Counters;
        long fingerprint = counters.Fingerprint(counters.Server(server.Config.Index))
            + server.Rate.Max + ((long)server.SessionsMax << 32);
        if (!_sent.TryGetValue(server, out var sent) || sent.Fingerprint != fingerprint)
        {
            sent = (fingerprint, WordsOf(plane.Statistics.Row(server, EventLoop.Now)));
            _sent[server] = sent;
        }

        return sent.Words;
    }

    /// <summary>The row's name and values, or nothing if all are 0.</summary>
    private string[] WordsOf(StatRow row)
    {
        long[] values = ValuesOf(Complete(row));
        string name = NameOf(row);
        string text = string.Join(',', values);
        _last[name] = text;
        return values.AsSpan().ContainsAnyExcept(0) ? [name, text] : [];
    }

    /// <summary>Another release may send fewer or more values.</summary>
    private static long[] Parse(string text)
    {
        long[] values = [.. text.Split(',').Select(Number)];
        Array.Resize(ref values, Fields.Length);
        return values;
    }

    private static string NameOf(StatRow row) => $"{row.Type} {row["pxname"]}/{row["svname"]}";

    private static long[] ValuesOf(StatRow row) => [.. Fields.Select(field => ValueOf(row, field))];

    private static long ValueOf(StatRow row, string field)
    {
        if (field != LastSession)
        {
            return Number(row[field]);
        }

        return row[field] is null or "" or "-1" ? 0 : Second - Number(row[field]);
    }

    private static long Number(string? text) => long.TryParse(text, CultureInfo.InvariantCulture, out long n) ? n : 0;
}
