using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary><c>filter spoe</c> and <c>send-spoe-group</c>.</summary>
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
        path = context.FilePath(path);
        if (!ReferencedFiles.Exists(path))
        {
            context.Alert($"'filter spoe' expects [engine <name>] config <file>, and there is no file '{path}'.");
            return true;
        }

        var file = new SpoeFile(context, proxy, engine);
        file.Read(path, ReferencedFiles.ReadUtf8(path));
        if (_files.Exists(f => f.Proxy == proxy && f.Engine == file.Engine))
        {
            context.Alert($"{section.Title} has an SPOE engine '{file.Engine}' already.");
        }

        _files.Add(file);
        return true;
    }

    public override Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name)
    {
        if (name == "send-spoe-group" && ActionTable.MayWait(ruleset))
        {
            return ReadAction;
        }

        return null;
    }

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

            action.Agent = file.Agent!;
            action.Messages = messages;
        }

        _files.ForEach(AddEvents);
    }

    private void FindBackend(SpoeFile file, IReadOnlyList<ProxyBuilder> proxies)
    {
        var agent = file.Agent!;
        var (name, place) = file.Backend;
        if (proxies.FirstOrDefault(p => p.HasBackend && p.Name == name) is not { } backend)
        {
            context.AlertAt(place, $"the agent '{agent.Name}' needs 'use-backend', and there is no backend '{name}'.");
            return;
        }

        agent.Backend = backend.Index;
        agent.LogRoute = proxies.Count + context.OtherLogs.Count;
        context.OtherLogs.Add(agent.Logs);
        foreach (var server in backend.Servers)
        {
            string? option = server switch
            {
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
                context.AlertAt(server.Place, $"'{option}' is not supported yet for an SPOE agent.");
            }
        }

        if (backend.Settings.Rules is { Content: [_, ..] } or { Servers: [_, ..] } or { Sticks: [_, ..] })
        {
            context.Ignored($"rules of {name}", "only 'balance' chooses an agent's server", backend.Place);
        }
    }

    private void AddEvents(SpoeFile file)
    {
        var own = file.Proxy;
        foreach (var messages in file.EventMessages.Where(static m => m.Event is not null).GroupBy(static m => m.Event))
        {
            var when = (StreamEvent)Array.IndexOf(SpoeFile.Events, messages.Key);

            // A TCP frontend's stream may become HTTP later, but not a TCP backend's.
            if (!own.HasFrontend && (when < StreamEvent.BackendTcpRequest || (own.Settings.Mode != ProxyMode.Http
                && when is StreamEvent.BackendHttpRequest or StreamEvent.HttpResponse)))
            {
                context.Ignored($"event {messages.Key}", $"it never occurs in {own.TypeName} '{own.Name}'", own.Place);
                continue;
            }

            var action = new SpoeAction($"EVENT:{messages.Key}")
            {
                Agent = file.Agent!, Messages = [.. messages], IsEvent = true,
            };
            own.Settings.Rules.Events.Add((when, new Rule(action, null, own.Place)));
        }
    }
}
