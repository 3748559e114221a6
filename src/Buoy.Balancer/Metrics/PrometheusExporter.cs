using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Metrics;

namespace Buoy.Balancer.Metrics;

/// <summary>
/// The service <c>prometheus-exporter</c> (configuration manual 4.2, <c>http-request use-service</c>): the statistics
/// in Prometheus' text format, with the original's names, types and help. The target's query may choose:
/// <c>scope=</c> global, frontend, backend, server, listener, sticktable or * (repeated to add, empty for none),
/// <c>no-maint</c> and <c>extra-counters</c> (which adds nothing here). An unknown scope is an error 400.
/// <c>scope=buoy</c> adds the metrics that the original does not have (<see cref="OwnMetrics"/>). Control thread only.
/// </summary>
internal sealed class PrometheusExporter(ControlPlane plane)
{
    /// <summary>The service's name.</summary>
    public const string Name = "prometheus-exporter";

    private static readonly string[] CheckStates =
    [
        "HANA", "SOCKERR", "L4OK", "L4TOUT", "L4CON", "L6OK", "L6TOUT", "L6RSP", "L7TOUT", "L7RSP", "L7OK", "L7OKC",
        "L7STS", "PROCERR", "PROCTOUT", "PROCOK",
    ];

    private static readonly string[] ServerStates = ["DOWN", "UP", "MAINT", "DRAIN", "NOLB"];
    private static readonly string[] ProxyStates = ["DOWN", "UP"];
    private static readonly string[] ListenerStates = ["WAITING", "OPEN", "FULL"];
    private static readonly string[] Codes = ["1xx", "2xx", "3xx", "4xx", "5xx", "other"];
    private static readonly Exported[] Process = [.. Rows(MetricTable.Process).Select(r => new Exported("process", r))];
    private static readonly Dictionary<string, string[]> OfProxies = Rows(MetricTable.Proxies).ToDictionary(r => r[0]);
    private static readonly Exported[] Frontends = Named("frontend", MetricTable.Frontend);
    private static readonly Exported[] Listeners = Named("listener", MetricTable.Listener);
    private static readonly Exported[] Backends = Named("backend", MetricTable.Backend);
    private static readonly Exported[] Servers = Named("server", MetricTable.Server);

    private static readonly (Metric Metric, Func<StickTable, int> Value)[] Tables =
    [
        (new("haproxy_sticktable_size", MetricKind.Gauge, "Stick table size.", "name", "type"), t => t.Config.Size),
        (new("haproxy_sticktable_used", MetricKind.Gauge, "Number of entries used in this stick table.",
            "name", "type"),
            t => t.Used),
    ];

    [Flags]
    private enum Scopes
    {
        None = 0,
        Global = 1,
        Frontend = 2,
        Backend = 4,
        Server = 8,
        StickTable = 16,
        Listener = 32,
        Resolver = 128,
        OfTheOriginal = 63 | Resolver,
        Own = 64,
    }

    /// <summary>A metric of the table, and how its value is found.</summary>
    private sealed class Exported
    {
        public Exported(string scope, string[] row)
        {
            Source = row[2].TrimStart('^', '?', '!', '/');
            Sign = row[2][0] is '^' or '?' or '!' ? row[2][0] : ' ';
            Seconds = row[2].Contains('/', StringComparison.Ordinal);
            string[] labels =
            [
                .. scope switch { "process" => (string[])[], "server" or "listener" => ["proxy", scope],
                    _ => ["proxy"] },
                .. Source switch { "code" => (string[])["code"], "Build info" => ["version"],
                    "node" => ["node"],
                    _ => Sign == '!' ? ["state"] : [] },
            ];
            Metric = new Metric(
                $"haproxy_{scope}_{row[0]}", row[1] == "c" ? MetricKind.Counter : MetricKind.Gauge, row[3], labels);
        }

        public Metric Metric { get; }

        public string Source { get; }

        public char Sign { get; }

        public bool Seconds { get; }
    }

    /// <summary>The response's body; null: the query is wrong.</summary>
    public string? Answer(string target)
    {
        int question = target.IndexOf('?');
        if (!Query(question < 0 ? "" : target[(question + 1)..], out var scopes, out bool noMaintenance))
        {
            return null;
        }

        long now = EventLoop.Now;
        var to = new MetricText();
        if ((scopes & Scopes.Global) != 0)
        {
            WriteProcess(to, plane.Info.Items(plane.Situation(), now));
        }

        var rows = plane.Statistics.Rows(now, details: true).ToList();
        var servers = rows.Where(r => r.Type == StatObject.Server).ToLookup(r => r.Proxy.Index);
        if ((scopes & Scopes.Frontend) != 0)
        {
            Write(to, Frontends, [.. rows.Where(r => r.Type == StatObject.Frontend)], servers);
        }

        if ((scopes & Scopes.Listener) != 0)
        {
            Write(to, Listeners, [.. rows.Where(r => r.Type == StatObject.Listener)], servers);
        }

        if ((scopes & Scopes.Backend) != 0)
        {
            Write(to, Backends, [.. rows.Where(r => r.Type == StatObject.Backend)], servers);
        }

        if ((scopes & Scopes.Server) != 0)
        {
            Write(to, Servers,
                [.. rows.Where(r => r.Type == StatObject.Server && !(noMaintenance && StateOf(r) == "MAINT"))],
                servers);
        }

        if ((scopes & Scopes.Resolver) != 0)
        {
            WriteResolvers(to);
        }

        if ((scopes & Scopes.StickTable) != 0)
        {
            WriteTables(to, plane.State.Tables);
        }

        if ((scopes & Scopes.Own) != 0)
        {
            new OwnMetrics(plane).Write(to);
        }

        return to.ToString();
    }

    private void WriteResolvers(MetricText to)
    {
        var values = from section in plane.Resolvers.Sections
                     from server in section.NameServers
                     from counter in server.Counters.All()
                     group (Section: section.Config.Name, Server: server.Name, counter.Value) by counter.Name;
        foreach (var counter in values)
        {
            var metric = new Metric($"haproxy_resolver_{(counter.Key == "snd_error" ? "send_error" : counter.Key)}",
                MetricKind.Gauge, $"The counter {counter.Key} of show resolvers", "resolver", "nameserver");
            foreach (var (section, server, value) in counter)
            {
                to.Add(metric, value, section, server);
            }
        }
    }

    /// <summary>Size and use of all stick tables.</summary>
    private static void WriteTables(MetricText to, StickTableSet tables)
    {
        foreach (var (metric, value) in Tables)
        {
            foreach (var table in tables.All)
            {
                to.Add(metric, value(table), table.Name, table.Config.Type.ToString().ToLowerInvariant());
            }
        }
    }

    /// <summary>The complete response and whether the connection ends with it.</summary>
    public (byte[] Bytes, bool Close) Respond(LocalRequest request)
    {
        string? body = Answer(request.Target);
        return body is null
            ? (PageReply.Error(request, "400 Bad request", "Your browser sent an invalid request."), true)
            : (PageReply.Page(request, MetricText.MediaType, body), PageReply.Closes(request));
    }

    private static bool Query(string query, out Scopes scopes, out bool noMaintenance)
    {
        Scopes? chosen = null;
        noMaintenance = false;
        foreach (string part in query.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = part.IndexOf('=');
            string key = Uri.UnescapeDataString(equals < 0 ? part : part[..equals]);
            string value = equals < 0 ? "" : Uri.UnescapeDataString(part[(equals + 1)..]);
            noMaintenance |= key == "no-maint";
            if (key != "scope")
            {
                continue;
            }

            Scopes? one = value switch
            {
                "" when equals >= 0 => Scopes.None,
                "*" => Scopes.OfTheOriginal,
                "global" => Scopes.Global,
                "frontend" => Scopes.Frontend,
                "backend" => Scopes.Backend,
                "server" => Scopes.Server,
                "sticktable" => Scopes.StickTable,
                "listener" => Scopes.Listener,
                "buoy" => Scopes.Own,
                "resolver" => Scopes.Resolver,
                _ => null,
            };
            if (one is null)
            {
                scopes = Scopes.None;
                return false;
            }

            chosen = value.Length == 0 ? Scopes.None : (chosen ?? Scopes.None) | one;
        }

        scopes = chosen ?? Scopes.OfTheOriginal;
        return true;
    }

    /// <summary>A table's rows: name, kind, source, help.</summary>
    private static IEnumerable<string[]> Rows(string table) =>
        table.Split('\n').Select(line => line.Split('|', 4));

    private static Exported[] Named(string scope, string names) =>
    [
        .. names.Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(n => new Exported(scope, OfProxies[n])),
    ];

    private static void WriteProcess(MetricText to, IReadOnlyList<ProcessInfo.Item> items)
    {
        foreach (var m in Process)
        {
            string? value = items.FirstOrDefault(i => i.Name == m.Source)?.Value;
            if (m.Metric.Labels.Length > 0)
            {
                to.Add(m.Metric, 1, value ?? "");
            }
            else
            {
                to.AddWritten(m.Metric, value ?? "NaN");
            }
        }
    }

    private static void Write(MetricText to, Exported[] metrics, List<StatRow> rows, ILookup<int, StatRow> all)
    {
        foreach (var m in metrics)
        {
            var concerned = rows.Where(r => Concerns(m, r));
            if (m.Source == "code")
            {
                foreach (string code in Codes)
                {
                    foreach (var r in concerned)
                    {
                        to.AddWritten(m.Metric, r["hrsp_" + code] ?? "0", [.. Labels(r), code]);
                    }
                }

                continue;
            }

            foreach (var r in concerned)
            {
                if (m.Sign == '!')
                {
                    States(to, m, r, all);
                }
                else
                {
                    to.AddWritten(m.Metric, Value(m, r[m.Source]), Labels(r));
                }
            }
        }
    }

    /// <summary>The values of the labels that every metric of the row has.</summary>
    private static string[] Labels(StatRow r) =>
        r.Type is StatObject.Server or StatObject.Listener ? [r.Proxy.Name, r["svname"] ?? ""] : [r.Proxy.Name];

    /// <summary>Is there a line of the metric for this row?</summary>
    private static bool Concerns(Exported m, StatRow r) =>
        m.Sign == '^' || m.Source == "code" ? r.Proxy.Mode == ProxyMode.Http
        : m.Source.StartsWith("agent_", StringComparison.Ordinal) ? r["agent_status"] is not null
        : m.Sign == '?' || (m.Source == "check_status" && r.Type == StatObject.Server)
            ? r.Checked : true;

    private static string Value(Exported m, string? text) =>
        text is null ? m.Sign == '?' ? "0" : "NaN"
        : !m.Seconds ? text
        : (long.Parse(text, CultureInfo.InvariantCulture) / 1000.0).ToString("F6", CultureInfo.InvariantCulture);

    private static void States(MetricText to, Exported m, StatRow r, ILookup<int, StatRow> all)
    {
        switch (m.Source)
        {
            case "status":
                Write(
                    r.Type == StatObject.Server ? ServerStates
                        : r.Type == StatObject.Listener ? ListenerStates : ProxyStates,
                    state => StateOf(r) == state ? 1 : 0);
                break;
            case "check_status" or "agent_status":
                Write(CheckStates, state => r[m.Source]?.TrimStart('*', ' ') == state ? 1 : 0);
                break;
            case "agg_status":
                Write(ServerStates, state => all[r.Proxy.Index].Count(x => StateOf(x) == state));
                break;
            case "agg_check":
                Write(CheckStates, state => all[r.Proxy.Index].Count(x => CheckOf(x) == state));
                break;
        }

        void Write(string[] states, Func<string, int> value)
        {
            string[] labels = Labels(r);
            foreach (string state in states)
            {
                to.Add(m.Metric, value(state), [.. labels, state]);
            }
        }
    }

    /// <summary>The last check's status; a check under way shows the one before with "* " ahead.</summary>
    private static string? CheckOf(StatRow r) => r["check_status"]?.TrimStart('*', ' ');

    private static string StateOf(StatRow r)
    {
        string status = r["status"] ?? "";
        return r.Type switch
        {
            StatObject.Frontend => status is "STOP" ? "DOWN" : "UP",
            StatObject.Listener => status,
            StatObject.Backend => status == "DOWN" ? "DOWN" : "UP",
            _ => status.StartsWith("MAINT", StringComparison.Ordinal) ? "MAINT"
                : status.StartsWith("DRAIN", StringComparison.Ordinal) ? "DRAIN"
                : status.StartsWith("NOLB", StringComparison.Ordinal) ? "NOLB"
                : status.StartsWith("DOWN", StringComparison.Ordinal) ? "DOWN" : "UP",
        };
    }
}
