using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Resolvers;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Runs the checks and the numbering that need all files to have been read: references between sections, settings that
/// do not fit the mode, timeouts, names, IDs and indexes.
/// </summary>
internal sealed class ConfigurationFinisher(
    LoadingContext context, List<ProxyBuilder> proxies, List<ResolversParser> resolvers, List<UserListParser> userLists)
{
    private readonly ProxyIndex _byName = new(proxies);

    public BalancerConfig? Finish(GlobalConfig global)
    {
        context.Lines.Finish(global);
        var ids = ProxyIds();
        var tls = new CheckTlsFinisher(context, global);
        var binds = new TlsParsers.BindTlsFinisher(context, global);
        foreach (var proxy in proxies)
        {
            HealthCheckParser.Finish(context, proxy);
            Check(proxy);
            CheckFinisher.Check(context, proxy, global);
            tls.Finish(proxy);
            binds.Finish(proxy);
        }

        new TrackingChains(context, proxies).Check();
        BalanceParser.LimitRings(proxies);
        new Loading.RuleParsers.RuleFinisher(context, proxies, userLists).Finish();
        context.Quic.Finish(proxies, binds);
        userLists.ForEach(list => list.Check());
        FindResolvers();
        if (context.Alerts > 0)
        {
            return null;
        }

        foreach (var r in resolvers.Where(r => r.Build().NameServers.Count == 0))
        {
            context.Add(Severity.Warning, $"config : resolvers '{r.Name}' [{r.Place}] has no nameservers configured!");
        }

        var built = new List<ProxyConfig>();
        var servers = new List<ServerConfig>();
        var addresses = new List<BindConfig>();
        foreach (var proxy in proxies)
        {
            Number(proxy, servers, addresses);
        }

        // Internal servers (for dispatch, transparent and services) come last, because use-server rules already refer
        // to the others by index.
        foreach (var proxy in proxies)
        {
            int? backend = null;
            if (proxy.Settings.DefaultBackend is { } name && proxy.HasFrontend)
            {
                backend = _byName.Backend(name)!.Index;
            }
            else if (proxy.Kind == ProxyKind.Listen)
            {
                backend = proxy.Index;
            }

            int dispatch = -1;
            if (proxy is { HasBackend: true, Settings: var s }
                && (s.Dispatch ?? (s.Switch("transparent") ? Anywhere(proxy) : null)) is { } unseen)
            {
                dispatch = servers.Count;
                servers.Add(unseen with { Index = dispatch, Proxy = proxy.Index });
            }

            built.Add(proxy.Build(ids[proxy], backend, dispatch));
        }

        foreach (var proxy in proxies)
        {
            foreach (var rule in proxy.Settings.Rules.Content.Concat(proxy.Settings.Rules.Request))
            {
                if (rule.Action is LocalServerAction service)
                {
                    servers.Add(service.Adopt(Anywhere(proxy) with { Index = servers.Count }));
                }
            }
        }

        SharedPorts.Warn(context, built);
        return new BalancerConfig
        {
            Global = global, Proxies = built, Servers = servers, Binds = addresses,
            SavedServers = ServerStateFile.Load(context, proxies, global),
            Resolvers = [.. resolvers.Select(r => r.Build()).Concat(DefaultResolvers())
                .Select(r => r with { Family = global.DnsFamily })],
            UserLists = [.. userLists.Select(u => u.Build())],
            Certificates = context.Certificates, Tickets = context.Tickets, Patterns = context.Patterns,
            Variables = context.Rules.Variables, HealthChecks = context.HealthChecks,
        };
    }

    /// <summary>
    /// Returns the implicit "default" resolvers section, unless the configuration has one of that name (configuration
    /// manual 5.3.2).
    /// </summary>
    private ResolversConfig[] DefaultResolvers()
    {
        if (resolvers.TrueForAll(r => r.Name != "default") && ResolversParser.Default(context) is { } section)
        {
            return [section with { IsImplicit = true }];
        }

        return [];
    }

    /// <summary>
    /// Assigns proxy IDs as HAProxy does: each section uses up a number, even if it has an explicit <c>id</c>.
    /// </summary>
    private Dictionary<ProxyBuilder, int> ProxyIds()
    {
        var ids = new Dictionary<ProxyBuilder, int>();
        var taken = proxies.Select(p => p.Id).OfType<int>().ToHashSet();
        int next = 1;
        foreach (var p in proxies)
        {
            if (p.Index == context.RuntimeProxyAt)
            {
                next++;
            }

            while (p.Id is null && !taken.Add(next))
            {
                next++;
            }

            ids[p] = p.Id ?? next;
            next++;
        }

        return ids;
    }

    /// <summary>Finds the resolvers section of each do-resolve action, and sets the action's timeout from it.</summary>
    private void FindResolvers()
    {
        foreach (var proxy in proxies)
        {
            var rules = proxy.Settings.Rules;
            foreach (var action in rules.Request.Concat(rules.Content).Select(r => r.Action)
                .OfType<Rules.Actions.ResolveAction>())
            {
                var section = resolvers.Find(r => r.Name == action.Resolvers)?.Build()
                    ?? DefaultResolvers().FirstOrDefault(r => r.Name == action.Resolvers);
                if (section is null)
                {
                    context.Add(Severity.Alert,
                        $"config : Proxy '{proxy.Name}': do-resolve names the resolvers section '{action.Resolvers}', "
                        + "which does not exist.");
                    continue;
                }

                action.TimeoutMs = section.TimeoutRetry * Math.Max(1, section.ResolveRetries);
            }
        }
    }

    /// <summary>
    /// Returns the internal server for <c>option transparent</c>, which stands for the address that the client
    /// connected to.
    /// </summary>
    private static ServerConfig Anywhere(ProxyBuilder proxy) => new()
    {
        Index = -1, Proxy = proxy.Index, Id = 0, Name = "", Host = "0.0.0.0", Port = 0, Place = proxy.Place,
        Unseen = true,
        Address = System.Net.IPAddress.Any, MapPort = true,
    };

    private static void Number(ProxyBuilder proxy, List<ServerConfig> servers, List<BindConfig> binds)
    {
        var taken = proxy.Servers.Select(s => s.Id).Where(id => id > 0).ToHashSet();
        int next = 1;
        for (int i = 0; i < proxy.Servers.Count; i++, next++)
        {
            int id = proxy.Servers[i].Id;
            if (id == 0)
            {
                while (!taken.Add(next))
                {
                    next++;
                }

                id = next;
            }

            var server = proxy.Servers[i];
            if (server.MinConn > 0 && (server.MaxConn ?? 0) < server.MinConn)
            {
                proxy.Servers[i] = server with { MaxConn = server.MinConn };
            }

            proxy.Servers[i] = proxy.Servers[i] with { Id = id, Index = servers.Count, Proxy = proxy.Index };
            servers.Add(proxy.Servers[i]);
        }

        for (int i = 0; i < proxy.Binds.Count; i++)
        {
            var b = proxy.Binds[i];
            proxy.Binds[i] = b with { Index = binds.Count, Id = b.Id > 0 ? b.Id : i + 1 };
            binds.Add(proxy.Binds[i]);
        }
    }

    private void Check(ProxyBuilder proxy)
    {
        var s = proxy.Settings;
        if (s.Disabled)
        {
            return;
        }

        if (proxy.HasFrontend && proxy.Binds.Count + proxy.QuicBinds.Count == 0 && proxy.Kind == ProxyKind.Frontend)
        {
            context.Add(Severity.Warning, $"config : no client can reach {proxy.TypeName} '{proxy.Name}'. Give it a "
                + "'bind' line, or make it a backend.");
        }

        UdpSectionParser.Finish(context, proxy);
        HttpLog(proxy);
        DefaultBackend(proxy);
        Timeouts(proxy);
        DuplicateServers(proxy);
        proxy.Formats = LogFormatParser.Compile(context, proxy);
        if (context.Alerts == 0 && s.LogFormat != LogFormatKind.None && s.Logs.Count == 0 && proxy.HasFrontend)
        {
            context.Add(Severity.Warning,
                $"config : {proxy.TypeName} '{proxy.Name}' has a log format, but logs nothing. Add 'log global' or "
                + "another target.");
        }

        ModeMatters(proxy);
        Protocols(proxy);
        BalanceParser.HashKey(context, proxy);
        Cookies(proxy);
        Sticks(proxy);
        foreach (var server in proxy.Servers)
        {
            if (server.Resolvers is { } name && resolvers.TrueForAll(r => r.Name != name)
                && (name != "default" || DefaultResolvers().Length == 0))
            {
                context.Add(Severity.Alert,
                    $"config : {proxy.TypeName} '{proxy.Name}', server '{server.Name}': the resolvers section '{name}' "
                    + "does not exist.");
            }
        }
    }

    private void DefaultBackend(ProxyBuilder proxy)
    {
        if ((proxy.HasFrontend ? proxy.Settings.DefaultBackend : proxy.StrayBackend) is not { } name)
        {
            return;
        }

        var target = _byName.Backend(name);
        if (target is null)
        {
            context.Add(Severity.Alert,
                $"config : Proxy '{proxy.Name}': default_backend names the backend '{name}', which does not exist.");
        }
        else if (target == proxy)
        {
            context.Add(Severity.Alert, $"config : Proxy '{proxy.Name}': default_backend names '{name}', which is this "
                + "section itself.");
        }
        else if (target.Settings.Mode != proxy.Settings.Mode
            && !(proxy.Settings.Mode == ProxyMode.Tcp && target.Settings.Mode == ProxyMode.Http))
        {
            context.Add(Severity.Alert,
                $"config : {proxy.TypeName} '{proxy.Name}' ({proxy.Place}) is in mode {Mode(proxy)}, but its default "
                + $"{target.TypeName} '{target.Name}' ({target.Place}) is in mode {Mode(target)}. Give both the same "
                + "'mode'.");
        }
    }

    private static string Mode(ProxyBuilder p) => p.Settings.Mode == ProxyMode.Tcp ? "tcp" : "http";

    private void DuplicateServers(ProxyBuilder proxy)
    {
        var seen = new Dictionary<string, ServerConfig>(StringComparer.Ordinal);
        foreach (var server in proxy.Servers)
        {
            if (!seen.TryAdd(server.Name, server))
            {
                context.Add(Severity.Alert,
                    $"config : parsing [{server.Place}] : {proxy.TypeName} '{proxy.Name}' already has a server "
                    + $"'{server.Name}' in line {seen[server.Name].Place.Line}. Rename one of them.");
            }
        }
    }

    /// <summary>
    /// Checks that <c>proto</c> fits the proxy's mode, and that <c>check-proto</c> fits the kind of health check.
    /// </summary>
    private void Protocols(ProxyBuilder proxy)
    {
        string[] usable = proxy.Settings.Mode == ProxyMode.Http ? ["h1", "h2", "fcgi"] : ["none"];
        foreach (var bind in proxy.Binds.Where(b => b.Protocol is { } given && !usable.Contains(given)))
        {
            context.Add(Severity.Alert,
                $"config : {proxy.TypeName} '{proxy.Name}' : the proto '{bind.Protocol}' of 'bind {bind.Text}' at "
                + $"[{bind.Place}] does not fit the section's mode.");
        }

        foreach (var server in proxy.Servers)
        {
            if (server.Protocol is { } given && !usable.Contains(given))
            {
                context.Add(Severity.Alert,
                    $"config : {proxy.TypeName} '{proxy.Name}' : the proto '{given}' of server '{server.Name}' at "
                    + $"[{server.Place}] does not fit the section's mode.");
            }

            bool checksWithHttp = (server.HealthCheck ?? proxy.Settings).Check == CheckKind.Http;
            if (server.Check && server.CheckProtocol is { } check && checksWithHttp == (check == "none"))
            {
                context.Add(Severity.Alert,
                    $"config : proxy '{proxy.Name}': the check-proto of server '{server.Name}' cannot carry this kind "
                    + "of health check.");
            }
        }
    }

    private void Cookies(ProxyBuilder proxy)
    {
        if (proxy.Settings.Mode == ProxyMode.Http)
        {
            return;
        }

        foreach (var server in proxy.Servers.Where(s => s.Cookie is not null))
        {
            context.Add(Severity.Warning, $"config : {proxy.TypeName} '{proxy.Name}' : the cookie of server "
                + $"'{server.Name}' has no effect without 'mode http'.");
        }
    }

    private void Sticks(ProxyBuilder proxy)
    {
        foreach (var rule in proxy.Settings.Rules.Sticks)
        {
            string name = rule.Table ?? proxy.Name;
            var table = context.Rules.FindTable(proxies, name).Table;
            if (table is null)
            {
                context.Add(Severity.Alert, $"config : Proxy '{proxy.Name}': unable to find stick-table '{name}'.");
            }
            else if (!SampleCasts.Possible(rule.Key.Type, StickTables.StickKeys.TypeOf(table.Type)))
            {
                context.Add(Severity.Alert,
                    $"config : Proxy '{proxy.Name}': a stick rule's sample cannot be converted to a key of the table "
                    + $"'{name}'.");
            }
        }
    }

    private void ModeMatters(ProxyBuilder proxy)
    {
        var s = proxy.Settings;
        if (s.Mode == ProxyMode.Http)
        {
            return;
        }

        if (s.Stats is not null)
        {
            context.Add(Severity.Warning,
                $"config : {proxy.TypeName} '{proxy.Name}' has no statistics page without 'mode http'.");
        }

        if (proxy.Servers.Exists(v => (v.Source ?? s.Source)?.Header is not null))
        {
            context.Ignored("usesrc hdr_ip", "it needs 'mode http'", proxy.Place);
        }

        if (s.Cookie is not null && proxy.HasBackend)
        {
            context.Add(Severity.Warning,
                $"config : {proxy.TypeName} '{proxy.Name}' handles no cookie without 'mode http'.");
        }

        foreach (string option in (string[])["prefer-last-server", "idle-close-on-response"])
        {
            if (s.Switch(option) && (option[0] == 'p' ? proxy.HasBackend : proxy.HasFrontend))
            {
                context.Add(Severity.Warning,
                    $"config : 'option {option}' has no effect in {proxy.TypeName} '{proxy.Name}' without 'mode "
                    + "http'.");
            }
        }

        foreach (string option in (string[])["forwardfor", "originalto"])
        {
            if ((option == "forwardfor" ? s.ForwardFor : s.OriginalTo) is not null && !_byName.MaySeeHttp(proxy))
            {
                context.Add(Severity.Warning,
                    $"config : 'option {option}' has no effect in {proxy.TypeName} '{proxy.Name}' without 'mode "
                    + "http'.");
            }
        }
    }

    private void HttpLog(ProxyBuilder proxy)
    {
        var s = proxy.Settings;
        bool own = s.LogFormatPlace.File == proxy.Place.File && s.LogFormatPlace.Line > proxy.Place.Line;
        if (s.Mode == ProxyMode.Tcp && s.LogFormat is LogFormatKind.Http or LogFormatKind.HttpClf
            && (proxy.HasFrontend || own))
        {
            context.Add(Severity.Warning, $"config : parsing [{s.LogFormatPlace}] : 'option httplog' needs 'mode "
                + $"http', so {proxy.TypeName} '{proxy.Name}' logs as with 'option tcplog'.");
            s.LogFormat = LogFormatKind.Tcp;
        }
    }

    private void Timeouts(ProxyBuilder proxy)
    {
        var t = proxy.Settings.Timeouts;
        bool frontendMissesOne = proxy.HasFrontend && t.Client is null && proxy.Binds.Count > 0;
        bool backendMissesOne = proxy.HasBackend && (t.Connect is null || t.Server is null) && proxy.Servers.Count > 0;
        if (frontendMissesOne || backendMissesOne)
        {
            context.Add(Severity.Warning, $"config : {proxy.TypeName} '{proxy.Name}' lacks a timeout, so a dead peer "
                + "can hold a connection for ever. Set 'timeout client', 'timeout connect' and 'timeout server', best "
                + "in a defaults section.");
        }
    }
}
