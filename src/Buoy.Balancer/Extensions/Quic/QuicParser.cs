using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// Parses QUIC's global settings, by their names in HAProxy 3.2 and later, and <c>quic-initial</c>.
/// </summary>
internal sealed class QuicParser(LoadingContext context) : ConfigurationExtension
{
    private const int MaxStreams = 10_000;

    private QuicSettings _settings = new();
    private IReadOnlyList<ProxyBuilder> _proxies = [];

    public override IEnumerable<IExtension> Parts
    {
        get
        {
            if (!context.Quic.Any)
            {
                return [];
            }

            return [new QuicService(_settings, [.. _proxies.Select(static p => p.Settings.InitialRules)])];
        }
    }

    public override void Finish(IReadOnlyList<ProxyBuilder> proxies) => _proxies = proxies;

    public override bool ParseGlobal()
    {
        try
        {
            if (context.Keyword is "no-quic" or "tune.quic.listen")
            {
                context.Quic.IsOff = context.Keyword == "no-quic" || !IsOn();
                return true;
            }

            var changed = Apply(_settings);
            _settings = changed ?? _settings;
            return changed is not null;
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'{context.Keyword}' {e.Message}.");
            return true;
        }
    }

    private QuicSettings? Apply(QuicSettings s) => context.Keyword.Replace("tune.quic.", ".") switch
    {
        "cluster-secret" => s with
        {
            Secret = context.Words is [_, [_, ..] secret] ? secret
                : throw new ConfigurationException("expects one word"),
        },
        "harden.reject-privileged-ports.quic" => s with { RejectsPrivilegedPorts = IsOn() },
        ".disable-tx-pacing" => s with { Paces = false },
        ".fe.tx.pacing" => s with { Paces = IsOn() },
        ".disable-udp-gso" => s with { Segments = false },
        ".fe.tx.udp-gso" => s with { Segments = IsOn() },
        ".frontend.glitches-threshold" or ".fe.sec.glitches-threshold" => s with { MaxGlitches = Number(0) },
        ".frontend.max-idle-timeout" or ".fe.max-idle-timeout" => s with { IdleMs = Time() },
        ".frontend.max-streams-bidi" or ".fe.stream.max-concurrent" => s with { Streams = Streams() },
        ".fe.stream.max-total" => s with { TotalStreams = Number(0) },
        ".frontend.max-data-size" or ".fe.stream.rxbuf" => s with { ReceiveWindow = Size() },
        ".frontend.stream-data-ratio" or ".fe.stream.data-ratio" => s with { StreamPercent = Number(0, 100) },
        ".frontend.default-max-window-size" or ".fe.cc.max-win-size" =>
            s with { SendWindow = QuicBinds.SendWindow(Value) ?? throw Expected("a size from 10k to 4g") },
        ".frontend.max-tx-mem" or ".mem.tx-max" => s with { SendMemory = Size() },
        ".retry-threshold" or ".fe.sec.retry-threshold" => s with { RetryThreshold = Number(0) },
        _ => null,
    };

    private string Value => string.Join(' ', context.Words.Skip(1));

    private ConfigurationException Expected(string what) => new($"expects {what}, but got '{Value}'");

    private bool IsOn()
    {
        if (Value is "on" or "off")
        {
            return Value == "on";
        }

        throw Expected("'on' or 'off'");
    }

    private long Size() => Units.Size(Value) ?? throw Expected("a size below 4g");

    private int Time()
    {
        if (Value.Length > 0 && context.Duration(Value, out _) is { } ms)
        {
            return ms;
        }

        throw Expected("a time");
    }

    private int Streams()
    {
        int streams = Number(1);
        if (streams <= MaxStreams)
        {
            return streams;
        }

        context.Ignored(context.Keyword, $"a connection has at most {MaxStreams} streams");
        return _settings.Streams;
    }

    private int Number(int min, int max = int.MaxValue)
    {
        int number = Value is [>= '0' and <= '9', ..] ? context.Number(Value) : -1;
        if (number >= min && number <= max)
        {
            return number;
        }

        throw Expected($"a number from {min} to {max}");
    }

    public override bool ParseProxy(RuleSection section)
    {
        if (context.Keyword != "quic-initial")
        {
            return false;
        }

        var rule = new QuicInitialRule(context.Place);
        context.Quic.Rules[context.Place] = rule;
        context.Quic.Resolve(context.Place, () => Read(rule, section));
        section.Settings.InitialRules = [.. section.Settings.InitialRules, rule];
        return true;
    }

    private void Read(QuicInitialRule rule, RuleSection section)
    {
        int action = Array.IndexOf(["accept", "dgram-drop", "reject", "send-retry"], context[1]);
        if (!section.HasFrontend)
        {
            throw new ConfigurationException($"{section.Title} is no frontend");
        }

        if (action < 0 || context[2] is not ("" or "if" or "unless"))
        {
            throw Expected("'accept', 'dgram-drop', 'reject' or 'send-retry', and perhaps a condition");
        }

        if (context[2].Length == 0)
        {
            rule.Condition = null;
        }
        else
        {
            var condition = AclParser.Condition(
                section, context.Words, 2, SamplePlaces.FrontendConnection, context.Keyword, out string error);
            rule.Condition = condition ?? throw new ConfigurationException(error);
        }

        rule.Action = (QuicInitialAction)action;
    }
}
