using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>Reads one engine's scope of an SPOE file (SPOE.txt, section 2).</summary>
/// <param name="engine">The name of the scope to read, or null for a file without scopes.</param>
internal sealed class SpoeFile(LoadingContext context, ProxyBuilder proxy, string? engine)
{
    /// <summary>The names of the events, in the order in which they occur for a stream.</summary>
    /// <remarks>The order must match that of <see cref="Rules.StreamEvent"/>.</remarks>
    public static readonly string[] Events =
    [
        "on-client-session", "on-frontend-tcp-request", "on-frontend-http-request", "on-backend-tcp-request",
        "on-backend-http-request", "on-server-session", "on-tcp-response", "on-http-response",
    ];

    private readonly Dictionary<string, SpoeMessage> _messages = [];
    private readonly Dictionary<string, List<(string Name, SourcePlace Place)>> _groups = [];
    private readonly List<(string Name, SourcePlace Place)> _agentMessages = [], _agentGroups = [];
    private readonly List<(string Use, string Name, SourcePlace Place)> _variables = [];
    private Func<string?> _section = static () => "expects 'spoe-agent', 'spoe-message' or 'spoe-group' first";

    public ProxyBuilder Proxy => proxy;

    public string? Engine => engine ?? Agent?.Name;

    public SpoeAgent? Agent { get; private set; }

    public (string Name, SourcePlace Place) Backend { get; private set; }

    public SpoeMessage[] EventMessages { get; private set; } = [];

    public Dictionary<string, SpoeMessage[]> Groups { get; } = [];

    public void Read(string path, ReadOnlySpan<byte> content)
    {
        var outer = (context.Place, context.Words, context.Negated);
        var blocks = new ConditionalBlocks(context);
        string? scope = null;
        string text = ByteText.Of(content);
        foreach (var (index, line) in text.Split('\n').Index())
        {
            context.Place = new SourcePlace(path, index + 1);
            (context.Words, string? error, _) = LineReader.Split(line, context.Variable);
            if (error is not null)
            {
                context.Alert($"{error}.");
            }
            else if (context.Words.Count == 0 || blocks.Directive(context.Keyword) || blocks.Skipping)
            {
                continue;
            }
            else if (context.Words is [['[', .. var name, ']']])
            {
                scope = name;
            }
            else if (scope == engine && ReadLine() is { Length: > 0 } wrong)
            {
                context.Alert($"'{string.Join(' ', context.Words)}' : {wrong}.");
            }
        }

        blocks.End();
        (context.Place, context.Words, context.Negated) = outer;
        if (Agent is null)
        {
            context.Alert($"'{path}' has no 'spoe-agent' {(engine is null ? "outside of scopes" : $"in [{engine}]")}.");
        }
        else
        {
            Resolve(Agent);
        }
    }

    private string? ReadLine()
    {
        context.Negated = context.Words is ["no", "option" or "log", ..];
        context.Words.RemoveRange(0, context.Negated ? 1 : 0);
        switch (context.Words)
        {
            case ["spoe-agent", var name] when Agent is null:
                Agent = new SpoeAgent(name);
                Backend = ("", context.Place);
                _section = () => ReadAgent(Agent);
                return null;
            case ["spoe-message", var name] when _messages.TryAdd(name, new(name)):
                var section = new RuleSection(context, proxy, new() { Mode = proxy.Settings.Mode }, false);
                _section = () => ReadMessage(_messages[name], section);
                return null;
            case ["spoe-group", var name] when _groups.TryAdd(name, []):
                _section = () => context.Keyword == "messages" ? AddNames(_groups[name]) : "expects 'messages'";
                return null;
            case ["spoe-agent" or "spoe-message" or "spoe-group", ..]:
                return "expects one name that is new, and one agent in a scope";
            default:
                return _section();
        }
    }

    private string? AddNames(List<(string, SourcePlace)> names)
    {
        names.AddRange(context.Words.Skip(1).Select(name => (name, context.Place)));
        return null;
    }

    private string? ReadAgent(SpoeAgent agent)
    {
        switch (context.Words)
        {
            case ["messages" or "groups", ..]:
                return AddNames(context.Keyword == "groups" ? _agentGroups : _agentMessages);
            case ["use-backend", var name]:
                Backend = (name, context.Place);
                return null;
            case ["timeout", "processing", var time]:
                bool isTime = context.Time(time, out int ms, out _) == Units.TimeError.None;
                agent.Timeout = ms > 0 ? ms : null;
                return isTime ? null : "expects a time, such as 500ms";
            case ["max-frame-size", var size]:
                agent.FrameSize = context.Number(size);
                if (agent.FrameSize < SpopSession.MinFrame)
                {
                    return "expects a size from 256 on";
                }

                return null;
            case ["log", ..] when context.Negated:
                agent.Logs.Clear();
                return null;
            case ["log", ..]:
                agent.Logs.AddRange(LogParser.Parse(context, agent.Logs, () => context.GlobalLogs) ?? []);
                return null;
            case ["register-var-names", .. var names]:
                _variables.AddRange(names.Select(name => ("", name, context.Place)));
                return null;

            // HAProxy has ignored these since 3.1, and agents' files still have them.
            case ["timeout", "hello" or "idle", _] or ["maxconnrate" or "maxerrrate" or "max-waiting-frames", _]:
            case ["option", "async" or "send-frag-payload"]:
                return null;
            case ["option", ..]:
                return ReadOption(agent, !context.Negated);
            default:
                return "'spoe-agent' expects 'messages', 'groups', 'use-backend <name>', 'timeout processing <time>', "
                    + "'max-frame-size <size>', 'register-var-names', 'log' or 'option'";
        }
    }

    private string? ReadOption(SpoeAgent agent, bool isOn)
    {
        switch (context.Words)
        {
            case [_, "pipelining"]:
                agent.Pipelines = isOn;
                return null;
            case [_, "continue-on-error"]:
                agent.ContinuesOnError = isOn;
                return null;
            case [_, "force-set-var"]:
                agent.CreatesProcessVariables = isOn;
                return null;
            case [_, "dontlog-normal"]:
                agent.LogsOnlyErrors = isOn;
                return null;
            case [_, "var-prefix", var prefix] when isOn:
                agent.Prefix = prefix;
                _ = VariableName.Parse($"txn.{prefix}", out string error, maxNames: 0);
                return error;
            case [_, "set-on-error" or "set-process-time" or "set-total-time", var name] when isOn:
                _variables.Add((context[1], name, context.Place));
                return null;
            default:
                return "expects 'pipelining', 'continue-on-error', 'force-set-var', 'dontlog-normal', or with a name "
                    + "'var-prefix', 'set-on-error', 'set-process-time' or 'set-total-time'";
        }
    }

    private string? ReadMessage(SpoeMessage message, RuleSection section)
    {
        string error = "";
        switch (context.Words)
        {
            case ["acl", ..]:
                new RuleParser(section).Parse();
                return null;
            case ["args", .. var arguments]:
                foreach (string argument in arguments)
                {
                    int sign = argument.Split('(')[0].IndexOf('=');
                    var samples = section.Samples(SamplePlaces.None, "SPOE message");
                    if (SampleParser.Parse(argument[(sign + 1)..], samples, out error) is not { } value)
                    {
                        return error;
                    }

                    message.Arguments.Add((ByteText.Bytes(argument[..Math.Max(0, sign)]), value));
                }

                if (message.Arguments.Count > byte.MaxValue)
                {
                    return "a message has at most 255 arguments";
                }

                return null;
            case ["event", _] or ["event", _, "if" or "unless", ..] when Events.Contains(context[1]):
                message.Event = context[1];
                if (context.Words.Count == 2)
                {
                    message.Condition = null;
                    return error;
                }

                message.Condition =
                    AclParser.Condition(section, context.Words, 2, SamplePlaces.None, "event", out error);
                return error;
            default:
                return $"'spoe-message' expects 'acl', 'args', or 'event' with one of {string.Join(", ", Events)}";
        }
    }

    private void Resolve(SpoeAgent agent)
    {
        EventMessages = Find(_agentMessages, _messages, "spoe-message");
        _ = Find(_agentGroups, _groups, "spoe-group");
        foreach (var (name, _) in _agentGroups)
        {
            Groups[name] = Find(_groups.GetValueOrDefault(name, []), _messages, "spoe-message");
        }

        foreach (var (use, name, place) in _variables)
        {
            var variable = VariableName.Parse($"txn.{agent.Prefix}.{name}", out string error);
            if (use == "set-on-error")
            {
                agent.ErrorVariable = variable;
            }

            if (use == "set-process-time")
            {
                agent.TimeVariable = variable;
            }

            if (use == "set-total-time")
            {
                agent.TotalTimeVariable = variable;
            }

            if (variable is null)
            {
                context.AlertAt(place, $"variable '{agent.Prefix}.{name}' : {error}.");
            }
        }
    }

    private T[] Find<T>(List<(string Name, SourcePlace Place)> names, Dictionary<string, T> sections, string kind)
    {
        foreach (var (name, place) in names.Where(n => !sections.ContainsKey(n.Name)))
        {
            context.AlertAt(place, $"unable to find the {kind} '{name}'.");
        }

        return [.. names.Select(static n => n.Name).Distinct().Where(sections.ContainsKey).Select(n => sections[n])];
    }
}
