using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary><c>http-request forward-auth BACKEND PATH [login URL] [header NAME]...</c></summary>
internal sealed class ForwardAuthParser(LoadingContext context) : ConfigurationExtension
{
    private const string Usage = "expects <backend> <path> [login <url>] [header <name>]...";

    private readonly AuthExtension _extension = new();
    private readonly List<(ProxyBuilder Proxy, string Backend, AuthAction Action, SourcePlace Place)> _actions = [];

    public override IEnumerable<IExtension> Parts => _actions.Count == 0 ? [] : [_extension];

    public override Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) =>
        (ruleset, name) is ("http-request", "forward-auth") ? ReadAction : null;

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
        foreach (var settings in proxies.Select(static proxy => proxy.Settings))
        {
            if (settings.Mode == ProxyMode.Http || settings.Rules.SwitchesMode)
            {
                settings.Rules.Request.Insert(0, new Rule(new DropIdentityAction(_extension), null, first.Place));
            }
        }
    }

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
        foreach (string[] option in options.Chunk(2))
        {
            switch (option)
            {
                case ["login", [_, ..] url] when IsUrl(url):
                    login = url;
                    break;
                case ["header", var name] when IdentityHeaders.MayBe(name):
                    _extension.Identity.Add(name);
                    break;
                default:
                    return r.Fail($"{Usage}, but got '{option[0]} {option[1]}'");
            }
        }

        var action = new AuthAction(_extension, path, login) { RunsOnce = true };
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
