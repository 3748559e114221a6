using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary>A log-forward section (configuration manual 3.10).</summary>
internal sealed class LogForwardParser(
    LoadingContext context, string name, Func<IReadOnlyList<LogTargetConfig>> globalLogs)
{
    private readonly List<ListenerConfig> _datagrams = [];
    private readonly List<ListenerConfig> _streams = [];
    private readonly List<LogTargetConfig> _logs = [];
    private LogForwardConfig _section = new() { Name = name, Place = context.Place };

    public string Name => name;

    public SourcePlace Place => _section.Place;

    public LogForwardConfig Build() => _section with { Datagrams = _datagrams, Streams = _streams, Logs = _logs };

    /// <summary>Runs the checks that need the whole section.</summary>
    public void End()
    {
        if (_datagrams.Count + _streams.Count == 0)
        {
            context.Add(Severity.Warning,
                $"config : no sender can reach the log-forward section '{name}'. Give it a 'bind' or 'dgram-bind' "
                + "line.");
        }
    }

    public void Parse()
    {
        string k = context.Keyword;
        string a = context[1];
        switch (k)
        {
            case "bind" or "dgram-bind":
                Listen(a, k == "bind");
                break;
            case "log" when context.Negated:
                _logs.Clear();
                break;
            case "log":
                if (LogParser.Parse(context, _logs, globalLogs) is { } logs)
                {
                    _logs.AddRange(logs);
                }

                break;
            case "maxconn" or "backlog" when a.Length == 0:
                context.Alert($"'{k}' expects an integer argument.");
                break;
            case "maxconn":
                _section = _section with { MaxConn = context.Number(a) };
                break;
            case "backlog":
                break;
            case "option" when a == "assume-rfc6587-ntf":
                _section = _section with { ReadsLines = !context.Negated };
                break;
            case "option" when a == "dont-parse-log":
                _section = _section with { KeepsText = !context.Negated };
                break;
            case "option" when context.Words is [_, "host", "keep" or "fill" or "replace" or "append"]:
                _section = _section with { Host = context[2] };
                break;
            case "option" when a == "host":
                context.Alert($"'option host' expects 'keep', 'fill', 'replace' or 'append' but got '{context[2]}'.");
                break;
            case "timeout" when a != "client":
                context.Alert($"unknown keyword 'timeout {a}' in log-forward section.");
                break;
            case "timeout" when context[2].Length == 0:
                context.Alert("missing timeout client value.");
                break;
            case "timeout":
                if (context.Time(context[2], out int ms, out string bad) != Units.TimeError.None)
                {
                    context.Alert($"unexpected character '{bad}' in 'timeout client'");
                    break;
                }

                _section = _section with { ClientTimeout = ms == 0 ? null : ms };
                break;
            default:
                context.Abort($"unknown keyword '{k}' in log-forward section.");
                break;
        }
    }

    private void Listen(string text, bool stream)
    {
        try
        {
            var listeners = stream ? _streams : _datagrams;
            var kind = stream ? LineKind.ForwardBind : LineKind.Datagrams;
            listeners.AddRange(context.Lines.Bind(
                kind, name, text, context.Words.Skip(2), $"'{context.Keyword} {text}'", "log-forward"));
        }
        catch (ConfigurationException e)
        {
            context.Alert(e.Message);
        }
    }
}
