using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>
/// <c>filter spoe</c> and <c>send-spoe-group</c>. It turns events into the first rules of their lists.
/// </summary>
internal sealed class SpoeParser(LoadingContext context) : ConfigurationExtension
{
    private readonly List<SpoeFile> _files = [];
    private readonly List<(ProxyBuilder? Proxy, string Engine, string Group, SpoeAction, SourcePlace)> _actions = [];

    public override IEnumerable<IExtension> Parts => _files.Select(static f => f.Agent!);

    public override bool ParseProxy(RuleSection section)
    {
        if (context.Words is not ["filter", "spoe", .. var options] || section.Proxy is not { } proxy)
        {
            return false;
        }

        var (engine, path) = options switch
        {
            ["config", var f] => (null, f),
            ["engine", var e, "config", var f] => (e, f),
            ["config", var f, "engine", var e] => (e, f),
            _ => ((string?)null, ""),
        };
        if (!NamedFiles.Exists(path = context.FilePath(path)))
        {
            context.Alert($"'filter spoe' expects [engine <name>] config <file>, and there is no file '{path}'.");
            return true;
        }

        var file = new SpoeFile(context, proxy, engine);
        file.Read(path, NamedFiles.ReadAllBytes(path));
        if (_files.Exists(f => f.Proxy == proxy && f.Engine == file.Engine))
        {
            context.Alert($"{section.Title} has an SPOE engine '{file.Engine}' already.");
        }

        _files.Add(file);
        return true;
    }

    public override Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) =>
        name == "send-spoe-group" && ActionTable.MayWait(ruleset) ? ReadAction : null;

    private RuleAction? ReadAction(ActionReader r)
    {
        if (r.Arguments() is not [var engine, var group])
        {
            return r.Fail("expects 2 arguments: <engine> <group>");
        }

        var action = new SpoeAction($"GROUP:{group}") { RunsOnce = true };
        _actions.Add((r.Section.Proxy, engine, group, action, context.Place));
        return action;
    }

    public override void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
        _files.ForEach(file => FindBackend(file, proxies));
        foreach (var (proxy, engine, group, action, place) in _actions)
        {
            var file = _files.Find(f => f.Proxy == proxy && f.Engine == engine);
            if (file?.Groups.GetValueOrDefault(group) is not { } messages)
            {
                context.AlertAt(place, $"this section has no SPOE engine '{engine}' with the group '{group}'.");
                continue;
            }

            (action.Agent, action.Messages) = (file.Agent!, messages);
        }

        // Each is put in front, so the last comes first.
        foreach (string name in Enumerable.Reverse(SpoeFile.Events))
        {
            foreach (var file in Enumerable.Reverse(_files).Where(f => f.EventMessages.Any(m => m.Event == name)))
            {
                AddEvent(file, name, proxies);
            }
        }
    }

    private void FindBackend(SpoeFile file, IReadOnlyList<ProxyBuilder> proxies)
    {
        var (agent, (name, place)) = (file.Agent!, file.Backend);
        if (proxies.FirstOrDefault(p => p.HasBackend && p.Name == name) is not { } backend)
        {
            context.AlertAt(place, $"the agent '{agent.Name}' needs 'use-backend', and there is no backend '{name}'.");
            return;
        }

        (agent.Backend, agent.LogRoute) = (backend.Index, proxies.Count + context.OtherLogs.Count);
        context.OtherLogs.Add(agent.Logs);
        foreach (var server in backend.Servers)
        {
            string? option = server.SendProxy > 0 ? "send-proxy" : server.Socks4 is not null ? "socks4"
                : (server.Source ?? backend.Settings.Source) is not null ? "source"
                : server.Namespace is not null ? "namespace" : server.SocketPair is not null ? "sockpair@"
                : server.Tls.TrafficName is not (null or { Fetch.Name: "str", Converters: [] }) ? "sni" : null;
            if (option is not null)
            {
                context.AlertAt(server.Place, $"'{option}' is not supported yet for an SPOE agent.");
            }
        }

        if (backend.Settings.Rules is { Content: [_, ..] } or { Servers: [_, ..] } or { Sticks: [_, ..] })
        {
            context.Ignored($"rules of {name}", "only 'balance' chooses an agent's server", backend.Place);
        }
    }

    private void AddEvent(SpoeFile file, string name, IReadOnlyList<ProxyBuilder> proxies)
    {
        var own = file.Proxy;
        bool ofFrontend = name is "on-client-session" or "on-frontend-tcp-request" or "on-frontend-http-request";
        bool http = name.Contains("http", StringComparison.Ordinal);
        if ((ofFrontend && !own.HasFrontend) || (http && own.Settings.Mode != ProxyMode.Http))
        {
            context.Ignored($"event {name}", $"it never occurs in {own.TypeName} '{own.Name}'", own.Place);
            return;
        }

        var action = new SpoeAction($"EVENT:{name}")
        {
            Agent = file.Agent!,
            Messages = Array.FindAll(file.EventMessages, m => m.Event == name),
            Section = own.Index,
            Side = ofFrontend ? ProxyKind.Frontend
                : name.StartsWith("on-backend", StringComparison.Ordinal) ? ProxyKind.Backend : ProxyKind.Listen,
            RunsOnce = true,
        };

        // A frontend's filter follows its streams into any backend.
        bool follows = !ofFrontend && own.HasFrontend && name != "on-http-response";
        foreach (var proxy in follows ? proxies.Where(static p => p.HasBackend) : [own])
        {
            var rules = proxy.Settings.Rules;
            var list = name == "on-http-response" ? rules.Response
                : action.Side == ProxyKind.Listen ? rules.ResponseContent
                : !http ? rules.Content : proxy.Settings.Mode == ProxyMode.Http ? rules.Request : null;
            list?.Insert(0, new Rule(action, null, own.Place));
        }
    }
}
