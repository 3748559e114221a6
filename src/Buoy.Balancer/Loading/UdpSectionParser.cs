using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Parses the lines of a <c>udp-lb</c> section (docs/udp.md). Keywords that it shares with a <c>listen</c> section are
/// passed to the proxy parser.
/// </summary>
internal sealed class UdpSectionParser(LoadingContext context, ProxyBuilder proxy, ProxyParser shared)
{
    private static readonly string[] SharedKeywords = ("server default-server server-template id guid description "
        + "disabled enabled maxconn hash-type hash-balance-factor source log log-tag log-format log-format-sd "
        + "tcp-check http-check external-check email-alert load-server-state-from-file server-state-file-name")
        .Split(' ');

    private static readonly string[] ServerOptions = ("addr backup ca-file check crl-file crt disabled downinter "
        + "enabled error-limit fall fastinter guid hash-key id init-addr init-state inter maxconn no-agent-check "
        + "no-backup no-check no-check-ssl observe on-error on-marked-down on-marked-up port resolvers rise slowstart "
        + "source track verify verifyhost weight").Split(' ');

    public static ProxySettings Defaults() => new()
    {
        Timeouts = new() { Client = UdpConfig.DefaultClientMs, Server = UdpConfig.DefaultServerMs, Connect = 5000 },
    };

    public static bool IsServerOption(string option) =>
        ServerOptions.Contains(option) || option.Split('-') is ["agent" or "check" or "resolve", _, ..];

    public static string? Problem(ServerConfig server)
    {
        if (server.UnixPath is not null)
        {
            return "a UDP server needs an IP address or a name.";
        }

        return Problem(server.Source);
    }

    private static string? Problem(SourceConfig? source)
    {
        if (source is null or { Port: 0, Use: UseSource.None, Interface: null })
        {
            return null;
        }

        return "'source' takes only an address in a 'udp-lb' section.";
    }

    public void Parse()
    {
        var udp = proxy.Udp!;
        switch (context.Words)
        {
            case [not ("option" or "log"), ..] or [_, "udp-check"] when context.Negated:
                context.Alert($"'{string.Join(' ', context.Words)}' cannot be negated.");
                break;
            case ["dgram-bind", ..]:
                proxy.Udp = udp with { Binds = [.. udp.Binds, .. ReadBinds()] };
                break;
            case ["proxy-requests", ..]:
                proxy.Udp = udp with { Requests = ReadCount() };
                break;
            case ["proxy-responses", ..]:
                proxy.Udp = udp with { Responses = ReadCount() };
                break;
            case ["option", "udp-check"]:
                proxy.Udp = udp with { HasUdpChecks = true };
                context.Words[1] = "tcp-check";
                shared.Parse();
                break;
            case ["udp-check", ..]:
                context.Words[0] = "tcp-check";
                shared.Parse();
                break;
            case ["log-format" or "log-format-sd", var format] when HasSample(format):
                context.Alert($"'{context.Keyword}' takes variables but no samples in a 'udp-lb' section.");
                break;
            case ["option", "tcp-check" or "httpchk" or "external-check", ..]:
                proxy.Udp = udp with { HasUdpChecks = false };
                shared.Parse();
                break;
            case ["option", "allbackups" or "tcplog" or "dontlog-normal" or "log-separate-errors", ..]:
            case ["option", "log-health-checks", ..] or ["timeout", "client" or "server" or "connect" or "check", ..]:
            case ["balance", var name, ..] when name.Split('(')[0] is "roundrobin" or "static-rr" or "leastconn"
                or "first" or "random" or "source" or "sticky":
            case [var keyword, ..] when SharedKeywords.Contains(keyword):
                shared.Parse();
                break;
            default:
                string k = context.Keyword;
                string what = k is "option" or "timeout" or "balance" ? $"{k} {context[1]}" : k;
                context.Alert(
                    $"'{what}' does not apply in a 'udp-lb' section{(k == "bind" ? "; use 'dgram-bind'" : "")}.");
                break;
        }
    }

    private static bool HasSample(string format) =>
        LogFormat.Parse(format, static (_, _, out error) => (error = "").Length, out _) is { } parsed
        && parsed.Needs.HasFlag(LogNeeds.Samples);

    private int ReadCount()
    {
        if (!int.TryParse(context[1], out int count) || count < 0 || context.Words.Count != 2)
        {
            context.Alert($"'{context.Keyword}' expects one number, 0 or more, but got '{context[1]}'.");
        }

        return count;
    }

    private List<BindConfig> ReadBinds()
    {
        try
        {
            return context.Lines.Bind(LineKind.Datagrams, proxy.Name, context[1], context.Words.Skip(2), "'dgram-bind'")
                .ConvertAll(bind =>
                {
                    if (bind.EndPoint is null)
                    {
                        throw new ConfigurationException($"'dgram-bind' : '{bind.Text}' is no UDP address");
                    }

                    return bind with { Proxy = proxy.Index };
                });
        }
        catch (ConfigurationException e)
        {
            context.Alert(e.Message);
            return [];
        }
    }

    public static void Finish(LoadingContext context, ProxyBuilder proxy)
    {
        if (proxy is not { Udp: { } udp, Settings: var s })
        {
            return;
        }

        bool checksWithTcp = s.CheckRules.Tcp.Any(static r => r is CheckConnect { Tls: true }
                or CheckConnect { SendProxy: true })
            || proxy.Servers.Exists(static v => v.Tls.Always || v.CheckSendProxy);
        string? error;
        if (udp.Binds.Count == 0)
        {
            error = "it has no 'dgram-bind'.";
        }
        else if (s.Timeouts is not { Client: > 0, Server: > 0 })
        {
            error = "a flow needs a time-out, so 0 is not allowed.";
        }
        else if (udp.HasUdpChecks && checksWithTcp)
        {
            error = "'option udp-check' has neither TLS nor the PROXY protocol.";
        }
        else
        {
            error = Problem(s.Source);
        }

        if (error is not null)
        {
            context.AlertAt(proxy.Place, $"udp-lb '{proxy.Name}' : {error}");
        }

        if (s is { LogFormat: LogFormatKind.None, Logs.Count: > 0 })
        {
            s.LogFormat = LogFormatKind.Tcp;
        }
    }
}
