using System.Globalization;
using System.IO.Hashing;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Trials;

namespace Buoy.Balancer.Host;

/// <summary>
/// Lists the time-outs, limits, shares, protocols towards the servers, and the persistence of a configuration. What is
/// not set is left out.
/// </summary>
internal static class UnseenSettings
{
    private const int SecondMs = 1000, MinuteMs = 60_000, HourMs = 3_600_000;

    public static IEnumerable<UnseenSetting> Of(BalancerConfig config)
    {
        var global = config.Global;
        var ofProcess = At("the global section",
            Limit("maxconn", global.MaxConn), Limit("maxconnrate", global.ConnectionRate),
            Limit("maxsessrate", global.SessionRate), Limit("tune.bufsize", global.BufferSize),
            Time("hard-stop-after", global.HardStopAfter));
        var proxies = config.Proxies.Where(static proxy => !proxy.Disabled).ToList();
        return
        [
            .. ofProcess, .. proxies.Where(static proxy => proxy.HasFrontend).SelectMany(OfFrontend),
            .. proxies.Where(static proxy => proxy.HasBackend).SelectMany(OfBackend),
        ];
    }

    private static IEnumerable<UnseenSetting> OfFrontend(ProxyConfig proxy)
    {
        var t = proxy.Timeouts;
        var ofBinds = proxy.Binds
            .SelectMany(bind => At($"bind {bind.Text} of {proxy.Name}", Limit("maxconn", bind.MaxConn)));
        return At($"frontend {proxy.Name}",
            Time("timeout client", t.Client, t.IsClientBare), Time("timeout http-request", t.HttpRequest),
            Time("timeout http-keep-alive", t.HttpKeepAlive), Time("timeout client-fin", t.ClientFin),
            Time("timeout client-hs", t.ClientHandshake), Limit("maxconn", proxy.MaxConn),
            Limit("rate-limit sessions", proxy.SessionRate)).Concat(ofBinds);
    }

    private static IEnumerable<UnseenSetting> OfBackend(ProxyConfig proxy)
    {
        var t = proxy.Timeouts;
        var servers = proxy.Servers.Where(static server => !server.Unseen).ToList();
        int weights = servers.Where(TakesClients).Sum(static server => server.Weight);
        return At($"backend {proxy.Name}",
            Time("timeout server", t.Server, t.IsServerBare), Time("timeout tunnel", t.Tunnel, t.IsTunnelBare),
            Time("timeout connect", t.Connect), Time("timeout queue", t.Queue), Time("timeout check", t.Check),
            Time("timeout server-fin", t.ServerFin), Text("retries", $"{proxy.Retries}"),
            Text("option redispatch", proxy.Redispatch == 0 ? null : "on"), Limit("fullconn", proxy.FullConn),
            Text("balance", $"{proxy.Balance.Algorithm} {proxy.Balance.Argument}".TrimEnd()),
            Text("cookie", CookieOf(proxy.Cookie)), Limit("stick rules", proxy.StickRules.Count))
            .Concat(servers.SelectMany(server => OfServer(proxy, server, weights)));
    }

    private static IEnumerable<UnseenSetting> OfServer(ProxyConfig proxy, ServerConfig server, int weights)
    {
        string share = server switch
        {
            { Disabled: true } => "none (disabled)",
            { Backup: true } => "none (backup)",
            { Weight: 0 } => "none",
            _ => $"{Math.Max(1, Math.Round(100.0 * server.Weight / weights))} %",
        };
        string tls = server.Tls.Verify == false ? "on, not verified" : "on";
        return At($"server {proxy.Name}/{server.Name}",
            Text(UnseenSetting.Share, share), Limit("maxconn", server.MaxConn), Limit("maxqueue", server.MaxQueue),
            Text("TLS", server.Tls.IsOn ? tls : null), Text("proto", server.Protocol),
            Text("PROXY header", server.SendProxy == 0 ? null : $"version {server.SendProxy}"),
            Text("cookie", server.Cookie is null ? null : DigestOf(server.Cookie)));
    }

    /// <summary>A reload's output goes into logs, and a server's cookie lets a client choose that server.</summary>
    private static string DigestOf(string value) => $"#{Crc32.HashToUInt32(ByteText.Bytes(value)) & 0xFFFF:x4}";

    private static bool TakesClients(ServerConfig server) => server is { Backup: false, Disabled: false };

    private static string? CookieOf(CookieConfig? cookie)
    {
        if (cookie is null)
        {
            return null;
        }

        string idle = cookie.MaxIdle == 0 ? "" : $", maxidle {cookie.MaxIdle} s";
        string life = cookie.MaxLife == 0 ? "" : $", maxlife {cookie.MaxLife} s";
        return $"{cookie.Name} ({cookie.Mode.ToString().ToLowerInvariant()}{idle}{life}{cookie.Attributes})";
    }

    private static IEnumerable<UnseenSetting> At(string place, params UnseenSetting?[] settings) =>
        settings.OfType<UnseenSetting>().Prepend(new("", "", "")).Select(setting => setting with { Place = place });

    private static UnseenSetting? Text(string name, string? value) => value is null ? null : new("", name, value);

    private static UnseenSetting? Limit(string name, int? value) => Text(name, value is null or 0 ? null : $"{value}");

    private static UnseenSetting? Time(string name, int? ms, bool isBare = false) =>
        ms is { } time ? new("", name, Duration(time), isBare && time < SecondMs) : null;

    private static string Duration(int ms) => ms switch
    {
        < SecondMs => $"{ms} ms",
        _ when ms % HourMs == 0 => $"{ms / HourMs} h",
        _ when ms % MinuteMs == 0 => $"{ms / MinuteMs} min",
        _ => $"{(ms / 1000.0).ToString(CultureInfo.InvariantCulture)} s",
    };
}
