using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.TlsParsers;

namespace Buoy.Balancer.Loading;

/// <summary>
/// <c>bind quic4@…</c> and <c>quic6@…</c>. HTTP/3 clients fall back to TCP, so a bind that this balancer cannot serve
/// is skipped with a warning, unless nothing else would listen.
/// </summary>
internal sealed class QuicBinds(LoadingContext context)
{
    private readonly List<(BindConfig Bind, string Why)> _skipped = [];

    /// <summary>no-quic.</summary>
    public bool IsOff { get; set; }

    /// <summary>Whether at least one QUIC bind will listen. Valid after <see cref="Finish"/>.</summary>
    public bool Any { get; private set; }

    public IReadOnlyList<string> Skipped => _skipped.ConvertAll(static s => $"bind {s.Bind.Text}: {s.Why}");

    public Dictionary<SourcePlace, QuicInitialRule> Rules { get; } = [];

    /// <summary>
    /// Runs parsing work for the line at a place. If that line is a <c>quic-initial</c> rule, an error marks the
    /// rule as invalid, which turns the QUIC binds of its frontend off.
    /// </summary>
    public void Resolve(SourcePlace place, Action work)
    {
        if (!Rules.TryGetValue(place, out var rule))
        {
            work();
        }
        else if (context.Attempt(work) is { } problem)
        {
            rule.Action = null;
            context.Mistake($"invalid 'quic-initial' rule: {problem}.", place);
        }
    }

    public static bool IsQuic(string address) => address.StartsWith("quic4@", StringComparison.Ordinal)
        || address.StartsWith("quic6@", StringComparison.Ordinal);

    /// <summary>The same address for TCP, which the address parser knows.</summary>
    public static string AsTcp(string address) => "ipv" + address["quic".Length..];

    /// <summary>
    /// Returns the number of words of the QUIC-only option at <paramref name="i"/>, or 0 if it is another option.
    /// </summary>
    public int OptionLength(int i) => context[i] switch
    {
        "quic-force-retry" => 1,
        "quic-cc-algo" or "quic-socket" => 2,
        "proto" when context[i + 1] == "quic" => 2,
        _ => 0,
    };

    /// <summary>Applies the QUIC-only option at <paramref name="i"/>.</summary>
    public BindConfig Option(BindConfig bind, int i)
    {
        string value = context[i + 1];
        if (context[i] == "quic-socket" && value is not ("connection" or "listener"))
        {
            context.Mistake($"'quic-socket' expects connection or listener, but got '{value}'.");
        }

        return context[i] switch
        {
            "quic-force-retry" => bind with { Quic = bind.Quic! with { ForcesRetry = true } },
            "quic-cc-algo" => bind with { Quic = Congestion(bind.Quic!, value) },
            _ => bind,
        };
    }

    private QuicBind Congestion(QuicBind quic, string text)
    {
        string[] parts = text.EndsWith(')') ? text[..^1].Split('(', 2) : [text];
        int algorithm = Array.IndexOf(["newreno", "cubic", "bbr"], parts[0]);
        long? window = parts is [_, [_, ..] size] ? SendWindow(size) ?? 0 : null;
        if (algorithm >= 0 && window != 0)
        {
            return quic with { Congestion = (QuicCongestion)algorithm, SendWindow = window };
        }

        if (parts[0] == "nocc" && context.Rules.Experimental)
        {
            context.Ignored($"quic-cc-algo {text}", "congestion control cannot be turned off");
            return quic;
        }

        context.Mistake(
            $"'quic-cc-algo' expects cubic, newreno or bbr, and perhaps a window from 10k to 4g, but got '{text}'.");
        return quic;
    }

    /// <summary>Parses a size from 10k to 4g. Returns null for anything else.</summary>
    public static long? SendWindow(string text)
    {
        if (text == "4g")
        {
            return 1L << 32;
        }

        long? size = Units.Size(text);
        return size >= 10240 ? size : null;
    }

    /// <summary>
    /// Adds the usable QUIC binds after the other binds, so that those keep their numbers in logs and statistics.
    /// </summary>
    public void Finish(List<ProxyBuilder> proxies, BindTlsFinisher tls)
    {
        var enabled = proxies.FindAll(static p => !p.Settings.Disabled);
        if (!IsOff)
        {
            foreach (var proxy in enabled)
            {
                foreach (var (bind, problem) in proxy.QuicBinds)
                {
                    AddOrSkip(proxy, bind, problem, tls);
                }
            }
        }

        bool listens = enabled.Exists(static p => p.Binds.Count > 0);
        foreach (var (bind, why) in _skipped)
        {
            if (listens)
            {
                context.Ignored($"bind {bind.Text}", $"{why}, so clients must use TCP", bind.Place);
            }
            else
            {
                context.AlertAt(bind.Place, $"'bind {bind.Text}' : {why}, and there is no 'bind' for TCP.");
            }
        }
    }

    private void AddOrSkip(ProxyBuilder proxy, BindConfig bind, string? mistake, BindTlsFinisher tls)
    {
        mistake ??= Contradiction(proxy, bind);
        if (mistake is null && Obstacle(proxy, bind) is { } why)
        {
            _skipped.Add((bind, why));
            return;
        }

        mistake ??= context.Attempt(() => Add(proxy, bind, tls));
        if (mistake is null)
        {
            return;
        }

        context.Mistake($"'bind {bind.Text}' : {mistake}.", bind.Place);
        if (context.SurvivesMistakes)
        {
            _skipped.Add((bind, mistake));
        }
    }

    private static string? Contradiction(ProxyBuilder proxy, BindConfig bind) => bind switch
    {
        { Tls: not { IsOn: true } } => "QUIC needs 'ssl' and a certificate",
        _ when proxy.Settings.Mode != ProxyMode.Http => "QUIC needs 'mode http'",
        { Protocol: { } protocol } => $"QUIC cannot carry 'proto {protocol}'",
        { AcceptProxy: true } or { NetScalerMagic: not null } => "QUIC has no place for a PROXY or NetScaler header",
        { Id: > 0 } when proxy.Binds.Exists(b => b.Id == bind.Id && b.Place != bind.Place) =>
            $"another bind has the id {bind.Id}",
        _ => null,
    };

    private string? Obstacle(ProxyBuilder proxy, BindConfig bind) => bind switch
    {
        { Tls.Settings.Protocols: { } alpn } when !alpn.Split(',').Contains("h3") => "QUIC needs 'h3' in 'alpn'",

        // Without the invalid rule, the bind would serve clients that the rule is meant to keep out.
        _ when proxy.Settings.InitialRules.FirstOrDefault(static r => r.Action is null) is { } bad =>
            $"the 'quic-initial' rule at {bad.Place} is wrong",
        _ => context.QuicProblem(),
    };

    private void Add(ProxyBuilder proxy, BindConfig bind, BindTlsFinisher tls)
    {
        proxy.Binds.Add(tls.FinishQuic(proxy, bind));
        Any = true;
    }
}
