using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary><c>http-request forward-auth BACKEND PATH [login URL] [header NAME]...</c></summary>
internal sealed class ForwardAuthParser(LoadingContext context) : ConfigurationExtension
{
    private const string Usage = "expects <backend> <path> [login <url>] [header <name>]...";

    private readonly AuthExtension _extension = new();
    private readonly List<(ProxyBuilder Proxy, string Backend, AuthAction Action, SourcePlace Place)> _actions = [];

    /// <summary>The headers that each section's lines fetch. Those of defaults have no section.</summary>
    private readonly HashSet<(ProxyBuilder? Proxy, string Name)> _fetched = [];

    public override IEnumerable<IExtension> Parts => _actions.Count == 0 ? [] : [_extension];

    public override Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) =>
        (ruleset, name) is ("http-request", "forward-auth") ? ReadAction : null;

    public override void SeeLine(ProxyBuilder? proxy)
    {
        foreach (string word in context.Words)
        {
            if (word.Contains("hdr", StringComparison.Ordinal))
            {
                _fetched.UnionWith(FetchedHeaders(word).Select(name => (proxy, name)));
            }
        }
    }

    public override void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
        foreach (var (proxy, name, action, place) in _actions)
        {
            if (proxies.FirstOrDefault(p => p.HasBackend && p.Name == name) is not { } backend)
            {
                context.AlertAt(place, $"'forward-auth' needs the backend of its service, and there is no '{name}'.");
                continue;
            }

            action.Backend = backend.Index;
            backend.IsLoginService = true;
            RefuseUnsupported(backend);
            RefuseWayAround(proxy, name, action, place);
            var condition = proxy.Settings.Rules.Request.Find(rule => rule.Action == action)?.Condition;
            action.Guarded.UnionWith(GuardedBackends.Of(proxy, condition, proxies).Select(static p => p.Index));
            WarnOfLostCredentials(action, place, ReachedWithout(proxy, condition, proxies), proxies);
        }

        foreach (var (proxy, _, _, place) in _actions.DistinctBy(static used => used.Proxy))
        {
            proxy.Settings.Rules.AfterResponse.Insert(0, new Rule(new AuthCookieAction(_extension), null, place));
        }

        if (_actions is not [var first, ..])
        {
            return;
        }

        // An application believes these headers on whichever way a request comes, and any section may lead to it.
        foreach (var proxy in proxies)
        {
            if (proxy.Settings.Mode == ProxyMode.Http || proxy.Settings.Rules.SwitchesMode)
            {
                AddHiddenRules(proxy, proxies, first.Place);
            }
        }
    }

    private void AddHiddenRules(ProxyBuilder proxy, IReadOnlyList<ProxyBuilder> proxies, SourcePlace place)
    {
        var rules = proxy.Settings.Rules;
        foreach (var (index, rule) in rules.Request.Index().ToList())
        {
            if (rule.Action is HeaderAction setter && setter.Name.SequenceEqual("x-forwarded-proto"u8))
            {
                rules.Request[index] = rule with { Action = new NoteSchemeAction(_extension, setter) };
            }
        }

        bool hasRoutes = proxy.HasFrontend && (rules.Backends.Count > 0 || proxy.Settings.DefaultBackend is not null);
        int? backend = proxy.HasBackend && !hasRoutes ? proxy.Index : null;
        var noting = new NoteClaimsAction(_extension, HiddenFrom(proxy, proxies), backend);
        rules.Request.Insert(0, new(noting, null, place));
        if (proxy.HasBackend)
        {
            rules.BeforeServer.Insert(0, new(new DropClaimsAction(_extension, proxy.Index), null, place));
        }
    }

    /// <summary>
    /// A frontend's rules cannot tell whether its login has applied to a request. They see no claim if they fetch one,
    /// or if no site there could miss it.
    /// </summary>
    private IdentityHeaders? HiddenFrom(ProxyBuilder frontend, IReadOnlyList<ProxyBuilder> proxies)
    {
        IdentityHeaders? hidden = null;
        foreach (var (_, _, action, _) in _actions.Where(used => used.Proxy == frontend))
        {
            bool guardsAll = GuardedBackends.Of(frontend, null, proxies)
                .TrueForAll(backend => action.Guarded.Contains(backend.Index) || backend.Index == action.Backend);
            var names = from fetched in _fetched
                        where fetched.Proxy is null || fetched.Proxy == frontend
                        select ByteText.Bytes(fetched.Name);
            if (guardsAll || names.Any(name => action.Identity.Has(name) && !IdentityHeaders.IsCredential(name)))
            {
                (hidden ??= new()).Add(action.Identity);
            }
        }

        return hidden;
    }

    private static List<ProxyBuilder> ReachedWithout(
        ProxyBuilder section, Condition? condition, IReadOnlyList<ProxyBuilder> proxies) =>
        condition is null ? [] : GuardedBackends.Of(section, new(!condition.Unless, condition.Terms), proxies);

    /// <summary>Requests without the login cannot keep their tokens on a way to a guarded server.</summary>
    /// <param name="open">The backends that the requests reach which the rule's condition leaves out.</param>
    private void WarnOfLostCredentials(
        AuthAction action, SourcePlace place, List<ProxyBuilder> open, IReadOnlyList<ProxyBuilder> proxies)
    {
        if (!action.Identity.Has("authorization"u8))
        {
            return;
        }

        var guarded = proxies.Where(proxy => action.Guarded.Contains(proxy.Index)).ToList();
        var servers = new GuardedServers(guarded.SelectMany(static proxy => proxy.Servers),
            static server => (server.Address, server.Port));
        var losing = from proxy in proxies.Except(guarded).Union(open)
                     where proxy.Index != action.Backend && proxy.Servers.Exists(servers.Has)
                     select $"'{proxy.Name}'";
        if (losing.ToList() is [_, ..] names)
        {
            context.Advise($"config : parsing [{place}] : 'header Authorization' also drops the tokens of requests "
                + $"without this login in {string.Join(", ", names)}, because guarded requests can reach the same "
                + "servers. To avoid that, put the rule into a backend that has servers or ports of its own.");
        }
    }

    /// <summary>Finds the names in <c>req.fhdr(NAME,1)</c>, <c>hdr_sub(NAME)</c> and the like.</summary>
    private static IEnumerable<string> FetchedHeaders(string word) =>
        word.Split('(').Skip(1).Select(static arguments => arguments.Split(',', ')')[0].ToLowerInvariant());

    private static bool IsUrl(string text) => !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    private RuleAction? ReadAction(ActionReader r)
    {
        if (r.Section.Proxy is not { } proxy)
        {
            return r.Fail("is not allowed in 'defaults'");
        }

        if (r.Arguments() is not [var backend, var path, .. var options] || options.Length % 2 != 0)
        {
            return r.Fail(Usage);
        }

        if (!path.StartsWith('/') || !IsUrl(path))
        {
            return r.Fail($"expects a path such as /oauth2/auth after the backend, but got '{path}'");
        }

        string? login = null;
        var identity = new IdentityHeaders();
        foreach (string[] option in options.Chunk(2))
        {
            switch (option)
            {
                case ["login", [_, ..] url] when IsUrl(url):
                    login = url;
                    break;
                case ["header", var name] when IdentityHeaders.MayBe(name):
                    identity.Add(name);
                    break;
                default:
                    return r.Fail($"{Usage}, but got '{option[0]} {option[1]}'");
            }
        }

        var action = new AuthAction(_extension, path, login) { RunsOnce = true, Identity = identity };
        _extension.Identity.Add(identity);
        _extension.Actions.Add(action);
        _actions.Add((proxy, backend, action, context.Place));
        return action;
    }

    /// <summary>
    /// A rule lets the service's own pages pass without a login, because their route leads to the service. Without that
    /// route, or below another, they would reach an application, as <c>/oauth2/../admin</c>.
    /// </summary>
    private void RefuseWayAround(ProxyBuilder proxy, string service, AuthAction action, SourcePlace place)
    {
        var rules = proxy.Settings.Rules;
        if (!proxy.HasFrontend || !rules.Request.Exists(rule => rule.Action == action && rule.Condition is not null))
        {
            return;
        }

        int route = rules.Backends.FindIndex(route => route.Name == service);
        if (route > 0)
        {
            context.AlertAt(rules.Backends[route].Place, $"this 'use_backend' must be the first one of '{proxy.Name}'. "
                + $"Otherwise that of {rules.Backends[0].Place} may take requests that 'forward-auth' leaves out.");
        }

        // A login in the service's own top directory is its page. Any other may be the application's.
        string login = action.Login ?? "";
        bool isServicesPage = action.Path.Split('?')[0].Split('/') is [_, var top, _, ..]
            && login.StartsWith($"/{top}/", StringComparison.Ordinal);
        bool isOnlyBackend = proxy.Settings.DefaultBackend == service && rules.Backends.Count == 0;
        if (route < 0 && isServicesPage && !isOnlyBackend)
        {
            context.AlertAt(place, $"no 'use_backend {service}' of '{proxy.Name}' leads to the login at {login}. "
                + "Add one for the paths that 'forward-auth' leaves out, or they reach your servers.");
        }
    }

    private void RefuseUnsupported(ProxyBuilder backend)
    {
        foreach (var server in backend.Servers)
        {
            string? option = server switch
            {
                { Protocol: not (null or "h1") } => "proto",
                _ when server.Tls.IsOn && server.Tls.TrafficProtocols.Contains("h2") => "alpn h2",
                { SendProxy: > 0 } => "send-proxy",
                { Socks4: not null } => "socks4",
                _ when (server.Source ?? backend.Settings.Source) is not null => "source",
                { Namespace: not null } => "namespace",
                { SocketPair: not null } => "sockpair@",
                { Tls.TrafficName: not (null or { Fetch.Name: "str", Converters: [] }) } => "sni",
                _ => null,
            };
            if (option is not null)
            {
                context.AlertAt(server.Place, $"'{option}' is not supported for the service of 'forward-auth'.");
            }
        }
    }
}
