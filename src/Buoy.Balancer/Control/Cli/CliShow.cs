using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Cli;

/// <summary>The commands that read (management manual 9.3, "show …").</summary>
internal static class CliShow
{
    /// <summary>The bits of the columns <c>srv_check_state</c> and <c>srv_agent_state</c>.</summary>
    private const int CheckInProgress = 1, CheckConfigured = 2, CheckEnabled = 4, CheckPaused = 8, CheckIsAgent = 16;

    public static CliReply Version(CliContext c, string[] words) => new(c.Plane.Options.Version + "\n");

    public static CliReply Backend(CliContext c, string[] words) => new("# name\n" + string.Concat(
        c.Plane.Proxies.Where(p => p.Config.HasBackend).Select(p => p.Config.Name + "\n")));

    public static CliReply Level(CliContext c, string[] words) => CliReply.Note(LevelName(c.Session.Level));

    public static CliReply Sockets(CliContext c, string[] words) => new("# socket lvl processes\n" + string.Concat(
        c.Plane.Cli.Sockets.Select(s => $"{s.Name} {s.Level} all\n")));

    public static CliReply Environment(CliContext c, string[] words)
    {
        if (words.Length > 2)
        {
            if (System.Environment.GetEnvironmentVariable(words[2]) is { } value)
            {
                return new CliReply($"{words[2]}={ByteText.FromSystem(value)}\n");
            }

            return CliReply.Error("Variable not found");
        }

        var s = new StringBuilder();
        foreach (System.Collections.DictionaryEntry e in System.Environment.GetEnvironmentVariables())
        {
            s.Append(e.Key).Append('=').Append(e.Value).Append('\n');
        }

        return new CliReply(ByteText.FromSystem(s.ToString()));
    }

    public static CliReply Info(CliContext c, string[] words)
    {
        var options = words.Skip(2).ToHashSet();
        return new CliReply(ProcessInfo.Print(
            c.Plane.Info.Items(c.Plane.Situation(), EventLoop.Now), options.Contains("typed"),
                options.Contains("json"), options.Contains("desc")));
    }

    /// <summary>show stat [domain proxy] [{iid|proxy} type sid] [typed|json] [up|no-maint].</summary>
    public static CliReply Stat(CliContext c, string[] words)
    {
        var rest = words.Skip(2).ToList();
        if (rest.Count > 0 && rest[0] == "domain")
        {
            if (rest.Count < 2 || rest[1] != "proxy")
            {
                return CliReply.Error("Invalid statistics domain.");
            }

            rest.RemoveRange(0, 2);
        }

        ProxyRuntime? only = null;
        int type = -1, sid = -1;
        if (rest.Count >= 3)
        {
            // As in HAProxy, three arguments are always read as proxy, type and server.
            type = Language.Units.Atoi(rest[1]);
            sid = Language.Units.Atoi(rest[2]);
            bool namesProxy = rest[0] != "-1";
            only = namesProxy ? c.Plane.FindProxyOrId(ProxySide.Either, rest[0]) : null;
            if (namesProxy && only is null)
            {
                if (!int.TryParse(rest[0], out _))
                {
                    return CliReply.Error("No such proxy.");
                }

                type = 0;
            }

            rest.RemoveRange(0, 3);
        }

        var filter = new ServerFilter(rest.Contains("up"), rest.Contains("no-maint"));
        var rows = c.Plane.Cli.Rows(c.Session.Granted >= CliLevel.Operator, only)
            .Where(r => IsAskedFor(r, type, sid) && filter.Shows(r));
        if (filter.HidesAny)
        {
            rows = rows.Select(r => WithServerCount(r, c.Plane.Proxies[r.Proxy.Index]));
        }

        if (rest.Contains("json"))
        {
            return CliReply.Of(StatFormats.Json(rows, "\n"));
        }

        return CliReply.Of(
            rest.Contains("typed") ? StatFormats.Typed(rows, rest.Contains("desc")) : StatFormats.Csv(rows));
    }

    /// <param name="types">A mask of kinds of rows, or -1 for all.</param>
    /// <param name="id">That of a server or listener, or -1 for all.</param>
    private static bool IsAskedFor(StatRow r, int types, int id)
    {
        int bit = r.Type switch { StatObject.Frontend => 1, StatObject.Backend => 2, StatObject.Listener => 8, _ => 4 };
        bool isOtherType = types >= 0 && (types & bit) == 0;
        bool isOtherId = id >= 0 && r.Type is StatObject.Server or StatObject.Listener && r.Id != id;
        return !isOtherType && !isOtherId;
    }

    /// <summary>Some servers are hidden, so a backend's row shows how many of all its servers are up.</summary>
    private static StatRow WithServerCount(StatRow r, ProxyRuntime p)
    {
        if (r.Type == StatObject.Backend)
        {
            r[Column.Status] = $"{r[Column.Status]} ({p.Active + p.Backups}/{p.Servers.Count})";
        }

        return r;
    }

    public static CliReply ServersState(CliContext c, string[] words)
    {
        const string Head = "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state " +
            "srv_uweight srv_iweight srv_time_since_last_change srv_check_status srv_check_result srv_check_health " +
            "srv_check_state srv_agent_state bk_f_forced_id srv_f_forced_id srv_fqdn srv_port srvrecord srv_use_ssl " +
            "srv_check_port srv_check_addr srv_agent_addr srv_agent_port\n";
        if (!Backends(c, words, out var backends))
        {
            return CliReply.Error("Can't find backend.");
        }

        return CliReply.Of(Listing.Of(Head, backends.SelectMany(static b => b.Servers), AppendState));
    }

    private static void AppendState(StringBuilder s, ServerRuntime v)
    {
        var invariant = CultureInfo.InvariantCulture;
        var h = v.Health;
        var agentAddress = v.Agent?.Address ?? v.Config.AgentSettings.Address;
        s.Append(invariant, $"{v.Backend.Config.Id} {v.Backend.Config.Name} {v.Config.Id} {v.Config.Name} ");
        s.Append(invariant, $"{v.Address?.ToString() ?? "-"} {(int)h.State} {(int)h.Admin} {v.UserWeight} ");
        s.Append(invariant, $"{v.Config.Weight} {(EventLoop.Now - h.LastChange) / 1000} {(int)v.CheckStatus} ");
        s.Append(invariant, $"{(int)v.CheckResult} {h.Health} {CheckStateFlags(v)} {AgentStateFlags(v)} ");
        s.Append(invariant, $"{Convert.ToInt32(v.Backend.Config.ForcedId)} {Convert.ToInt32(v.Config.ForcedId)} ");
        s.Append(invariant, $"{v.Fqdn ?? "-"} {v.Port} {v.Service ?? "-"} 0 ");
        s.Append(invariant, $"{v.CheckPort} {v.CheckAddress?.ToString() ?? "-"} ");
        s.Append(invariant, $"{agentAddress?.ToString() ?? "-"} {v.Agent?.Port ?? v.Config.AgentSettings.Port}\n");
    }

    /// <summary>Returns the value of the column <c>srv_check_state</c>.</summary>
    private static int CheckStateFlags(ServerRuntime server)
    {
        if (!server.Config.Check)
        {
            return server.Config.Disabled ? CheckPaused : 0;
        }

        int enabled = server.CheckEnabled ? CheckEnabled : 0;
        int paused = server.Health.InMaintenance && !server.Fresh ? CheckPaused : 0;
        int running = server.CheckRunning ? CheckInProgress : 0;
        return CheckConfigured | enabled | paused | running;
    }

    /// <summary>Returns the value of the column <c>srv_agent_state</c>.</summary>
    private static int AgentStateFlags(ServerRuntime server)
    {
        if (server.Agent is not { } agent)
        {
            return 0;
        }

        int enabled = agent.Enabled ? CheckEnabled : 0;
        int running = agent.Running ? CheckInProgress : 0;
        return CheckIsAgent | CheckConfigured | enabled | running;
    }

    public static CliReply ServersConn(CliContext c, string[] words)
    {
        if (!Backends(c, words, out var backends))
        {
            return CliReply.Error("Can't find backend.");
        }

        string head = "# bkname/svname bkid/svid addr port - purge_delay used_cur used_max need_est unsafe_nb safe_nb "
            + $"idle_lim idle_cur idle_per_thr[{c.Plane.State.Shards}]\n";
        var servers = backends.SelectMany(static b => b.Servers);
        return CliReply.Of(Listing.Of(head, servers, (s, v) => AppendConnections(s, v, c.Plane.State)));
    }

    private static void AppendConnections(StringBuilder s, ServerRuntime v, BalancerState state)
    {
        var invariant = CultureInfo.InvariantCulture;
        var k = state.Counters;
        int e = k.Server(v.Config.Index);
        long used = k.Sum(e, Counter.SessionsCurrent), idle = k.Sum(e, Counter.IdleConnections);
        long max = Math.Max(Math.Max(v.SessionsMax, used), v.CheckEnabled ? 1 : 0);
        long proven = k.Sum(e, Counter.ProvenConnections);
        s.Append(invariant, $"{v.FullName} {v.Backend.Config.Id}/{v.Config.Id} {v.Address?.ToString() ?? "-"} ");
        s.Append(invariant, $"{v.Port} - 5000 {used} {max} {max} {idle - proven} {proven} -1 {idle}");
        for (int i = 0; i < state.Shards; i++)
        {
            s.Append(' ').Append(Idle(k, i, e));
        }

        s.Append('\n');
    }

    public static CliReply Resolvers(CliContext c, string[] words)
    {
        var sections = c.Plane.Resolvers.Sections.Where(r => words.Length < 3 || r.Config.Name == words[2]).ToList();
        if (words.Length > 2 && sections.Count == 0)
        {
            return CliReply.Error("Can't find that resolvers section");
        }

        var s = new StringBuilder();
        foreach (var r in sections)
        {
            s.Append("Resolvers section ").Append(r.Config.Name).Append('\n');
            foreach (var n in r.NameServers)
            {
                s.Append(" nameserver ").Append(n.Name).Append(":\n");
                foreach (var (name, value) in n.Counters.All())
                {
                    s.Append(FormattableString.Invariant($"  {name + ":",-12} {value}\n"));
                }
            }
        }

        return new CliReply(s.ToString());
    }

    public static CliReply Pools(CliContext c, string[] words)
    {
        var g = GC.GetGCMemoryInfo();
        return new CliReply(FormattableString.Invariant(
            $"Dumping memory usage.\n  - Managed heap : {g.HeapSizeBytes} bytes, {g.TotalCommittedBytes} committed\n") +
            FormattableString.Invariant(
                $"Total: 1 pools, {g.TotalCommittedBytes} bytes allocated, {g.HeapSizeBytes} used.\n"));
    }

    public static CliReply Activity(CliContext c, string[] words)
    {
        var k = c.Plane.State.Counters;
        var s = new StringBuilder();
        s.Append(CultureInfo.InvariantCulture, $"thread_id: all (1..{c.Plane.State.Shards})\n");
        s.Append(
            CultureInfo.InvariantCulture, $"date_now: {DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() / 1000.0:F3}\n");
        foreach (var (name, counter) in ((string, Counter)[])[
            ("conns", Counter.ConnectionsTotal), ("sessions", Counter.SessionsTotal), ("requests", Counter.Requests)])
        {
            var shards = Enumerable.Range(0, c.Plane.State.Shards)
                .Select(i => c.Plane.Proxies.Sum(p => Cell(k, i, k.Frontend(p.Config.Index), counter))).ToList();
            s.Append(CultureInfo.InvariantCulture, $"{name}: {shards.Sum()} [ {string.Join(' ', shards)} ]\n");
        }

        return new CliReply(s.ToString());
    }

    private static bool Backends(CliContext c, string[] words, out IEnumerable<ProxyRuntime> found)
    {
        found = c.Plane.Proxies;
        if (words.Length < 4)
        {
            return true;
        }

        var one = c.Plane.FindProxyOrId(ProxySide.Backend, words[3]);
        found = one is null ? [] : [one];
        return one is not null;
    }

    private static string LevelName(CliLevel l) =>
        l switch { CliLevel.Admin => "admin", CliLevel.Operator => "operator", _ => "user" };

    private static long Idle(Counters k, int shard, int entity) => Cell(k, shard, entity, Counter.IdleConnections);

    private static unsafe long Cell(Counters k, int shard, int entity, Counter counter) =>
        Volatile.Read(ref k.Block(shard, entity)[(int)counter]);
}
