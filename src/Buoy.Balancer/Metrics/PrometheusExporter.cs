using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Metrics;

namespace Buoy.Balancer.Metrics;

/// <summary>
/// The service <c>prometheus-exporter</c> (configuration manual 4.2, <c>http-request use-service</c>): the statistics
/// in Prometheus' text format, with HAProxy's names and types. A <see cref="ScrapeQuery"/> selects among them.
/// <c>scope=buoy</c> adds the metrics that HAProxy does not have (<see cref="BuoyMetrics"/>). Control thread only.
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
    private static readonly Exported[] Frontends = Named("frontend", MetricTable.Frontend, "ssl", "h2", "h1");
    private static readonly Exported[] Listeners = Named("listener", MetricTable.Listener, "ssl");
    private static readonly Exported[] Backends = Named("backend", MetricTable.Backend, "ssl", "h2", "h1");
    private static readonly Exported[] Servers = Named("server", MetricTable.Server, "ssl");

    private static readonly (Metric Metric, Func<StickTable, int> Value)[] Tables =
    [
        (new("haproxy_sticktable_size", MetricKind.Gauge, "Stick table size.", "name", "type"), t => t.Config.Size),
        (new("haproxy_sticktable_used", MetricKind.Gauge, "Entries that the stick table holds now.",
            "name", "type"),
            t => t.Used),
    ];

    /// <summary>One metric of <see cref="MetricTable"/>, with the source of its value.</summary>
    private sealed class Exported
    {
        public Exported(string scope, string[] row, string? module = null)
        {
            Module = module;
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
                .. module is null ? (string[])[] : ["mod"],
            ];
            Metric = new Metric(
                $"haproxy_{scope}_{row[0]}", row[1] == "c" ? MetricKind.Counter : MetricKind.Gauge, row[3], labels);
        }

        public Metric Metric { get; }

        /// <summary>The module of a metric of <c>extra-counters</c>, or null for any other metric.</summary>
        public string? Module { get; }

        public string Source { get; }

        public char Sign { get; }

        public bool Seconds { get; }
    }

    /// <summary>Turns the statistics rows of one scope, such as all servers, into samples.</summary>
    private sealed class Section
    {
        private static readonly int AgentStatus = StatFields.Position["agent_status"];
        private readonly List<(Exported Metric, int Field, string[] States, ScrapeTable.Column Column)> _columns = [];

        /// <param name="statuses">The values of the "state" label of the scope's "status" metric.</param>
        public Section(Exported[] metrics, string[] statuses, ScrapeQuery query)
        {
            foreach (var m in metrics.Where(m => query.Wants(m.Metric.Name)))
            {
                if (m.Module is { } module)
                {
                    if (query.HasExtraCounters)
                    {
                        AddColumn(m, m.Source, [module]);
                    }

                    continue;
                }

                if (m.Source == "code")
                {
                    Array.ForEach(Codes, code => AddColumn(m, "hrsp_" + code, [code]));
                    continue;
                }

                AddColumn(m, m.Source, m.Sign != '!' ? []
                    : m.Source switch { "status" => statuses, "agg_status" => ServerStates, _ => CheckStates });
            }
        }

        public ScrapeTable Table { get; } = new();

        /// <param name="servers">How many servers of the row's proxy have each state and each check status.</param>
        public void Add(StatRow r, Dictionary<string, int> servers)
        {
            string proxy = MetricText.LabelValue(r.Proxy.Name);
            string name = MetricText.LabelValue(r["svname"] ?? "");
            Table.AddRow(r.Type switch
            {
                StatObject.Server => $"{{proxy=\"{proxy}\",server=\"{name}\"",
                StatObject.Listener => $"{{proxy=\"{proxy}\",listener=\"{name}\"",
                _ => $"{{proxy=\"{proxy}\"",
            });
            foreach (var (m, field, states, column) in _columns)
            {
                if (!Concerns(m, r))
                {
                    column.SkipRow();
                }
                else if (m.Source is "agg_status" or "agg_check")
                {
                    foreach (string state in states)
                    {
                        column.Add(servers.GetValueOrDefault(state).ToString(CultureInfo.InvariantCulture));
                    }
                }
                else if (m.Source is "status" or "check_status" or "agent_status")
                {
                    string? present = m.Source == "status" ? StateOf(r) : LastResult(r[field]);
                    foreach (string state in states)
                    {
                        column.Add(state == present ? "1" : "0");
                    }
                }
                else
                {
                    column.Add(Value(m, r[field]));
                }
            }
        }

        private void AddColumn(Exported m, string field, string[] variants) => _columns.Add(
            (m, StatFields.Position.GetValueOrDefault(field, -1), variants, Table.AddColumn(m.Metric, variants)));

        /// <summary>Returns true if the metric has a sample for this row.</summary>
        private static bool Concerns(Exported m, StatRow r) => m switch
        {
            { Sign: '^' } or { Source: "code" } => r.Proxy.Mode == ProxyMode.Http,
            _ when m.Source.StartsWith("agent_", StringComparison.Ordinal) => r[AgentStatus] is not null,
            { Sign: '?' } or { Source: "check_status" } => r.Checked,
            _ => true,
        };

        private static string Value(Exported m, string? text) => text switch
        {
            null => m.Sign == '?' || m.Module is not null ? "0" : "NaN",
            _ when !m.Seconds => text,
            "0" => "0.000000",
            _ => (long.Parse(text, CultureInfo.InvariantCulture) / 1000m).ToString("F6", CultureInfo.InvariantCulture),
        };
    }

    /// <summary>
    /// Builds the response from the current values. Any thread may enumerate its parts. Each part is valid until the
    /// next one is requested.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Respond(LocalRequest request)
    {
        if (ScrapeQuery.Parse(request.Target) is not { } query)
        {
            return [PageReply.Error(request, "400 Bad request", HaproxyTexts.PageText(400))];
        }

        long now = EventLoop.Now;
        var scopes = query.Scopes;
        MetricText before = new() { Includes = query.Wants };
        MetricText after = new() { Includes = query.Wants };
        if ((scopes & ScrapeScopes.Global) != 0)
        {
            WriteProcess(before, plane.Info.Items(plane.Situation(), now));
        }

        var tables = ReadProxies(query);
        if ((scopes & ScrapeScopes.Resolver) != 0)
        {
            WriteResolvers(after);
        }

        if ((scopes & ScrapeScopes.StickTable) != 0)
        {
            WriteTables(after, plane.State.Tables);
        }

        if ((scopes & ScrapeScopes.Own) != 0)
        {
            new BuoyMetrics(plane).Write(after);
        }

        byte[] first = ByteText.Bytes(before.ToString());
        byte[] last = ByteText.Bytes(after.ToString());
        return PageReply.Page(
            request, MetricText.MediaType, tables.SelectMany(static t => t.Parts()).Prepend(first).Append(last),
            first.Length + tables.Sum(static t => t.Length) + last.Length);
    }

    private ScrapeTable[] ReadProxies(ScrapeQuery query)
    {
        Section frontends = new(Frontends, ProxyStates, query);
        Section listeners = new(Listeners, ListenerStates, query);
        Section backends = new(Backends, ProxyStates, query);
        Section servers = new(Servers, ServerStates, query);
        var counts = new Dictionary<string, int>();
        foreach (var r in plane.Statistics.Rows(details: false))
        {
            var (section, scope) = r.Type switch
            {
                StatObject.Frontend => (frontends, ScrapeScopes.Frontend),
                StatObject.Listener => (listeners, ScrapeScopes.Listener),
                StatObject.Backend => (backends, ScrapeScopes.Backend),
                _ => (servers, ScrapeScopes.Server),
            };
            string state = StateOf(r);
            bool isLeftOut = (query.Scopes & scope) == 0 || (query.SkipsMaintenance && state == "MAINT");
            if (!isLeftOut)
            {
                section.Add(r, counts);
            }

            // A backend's row comes right after those of its servers.
            if (r.Type == StatObject.Server)
            {
                Count(state);
                Count(LastResult(r["check_status"]) ?? "");
            }
            else
            {
                counts.Clear();
            }
        }

        return [frontends.Table, listeners.Table, backends.Table, servers.Table];

        void Count(string state) => counts[state] = counts.GetValueOrDefault(state) + 1;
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

    /// <summary>Splits a table of <see cref="MetricTable"/> into rows of name, kind, source and help text.</summary>
    private static IEnumerable<string[]> Rows(string table) =>
        table.Split('\n').Select(line => line.Split('|', 4));

    /// <param name="modules">The modules whose statistics columns are the scope's <c>extra-counters</c>.</param>
    private static Exported[] Named(string scope, string names, params string[] modules) =>
    [
        .. names.Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(n => new Exported(scope, OfProxies[n])),
        .. from module in modules
           from column in StatFields.All.Select(static f => f.Name)
           where column.StartsWith(module + '_', StringComparison.Ordinal)
           select new Exported(scope, [column, "c", column, $"The column {column} of show stat"], module),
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

    /// <summary>
    /// Returns the status of the last finished check. While a check is running, the column has it with the prefix "* ".
    /// </summary>
    private static string? LastResult(string? status) => status?.TrimStart('*', ' ');

    private static string StateOf(StatRow r)
    {
        string status = r["status"] ?? "";
        return r.Type switch
        {
            StatObject.Frontend => status is "STOP" ? "DOWN" : "UP",
            StatObject.Listener => status,
            StatObject.Backend => status == "DOWN" ? "DOWN" : "UP",
            _ when status.StartsWith("MAINT", StringComparison.Ordinal) => "MAINT",
            _ when status.StartsWith("DRAIN", StringComparison.Ordinal) => "DRAIN",
            _ when status.StartsWith("NOLB", StringComparison.Ordinal) => "NOLB",
            _ when status.StartsWith("DOWN", StringComparison.Ordinal) => "DOWN",
            _ => "UP",
        };
    }
}
