using System.Security.Cryptography;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Language;
using Buoy.Balancer.Metrics;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Linux;

namespace Buoy.Balancer.Stats;

/// <summary>
/// Serves the statistics over HTTP (configuration manual 4.2, <c>stats uri</c>, <c>stats auth</c>, …). Options after a
/// ';' select CSV, JSON or typed lines in place of the page.
/// </summary>
public sealed class StatsService : ILocalService
{
    private static readonly string[] Formats = ["json-schema", "csv", "json", "typed"];

    private readonly ControlPlane _plane;
    private readonly EventLoop _loop;
    private readonly byte[]?[] _uris;
    private readonly PrometheusExporter _metrics;

    internal StatsService(ControlPlane plane, EventLoop loop)
    {
        _loop = loop;
        _plane = plane;
        _metrics = new PrometheusExporter(plane);
        _uris = [.. plane.State.Config.Proxies.Select(p => p.Stats is { } s ? ByteText.Bytes(s.Uri) : null)];
    }

    /// <summary>The options that follow the <c>stats uri</c> in a request's target.</summary>
    internal sealed record Request(string Format, bool NoRefresh, bool Up, bool NoMaintenance, string? Scope)
    {
        /// <summary>The result of the preceding admin action, as in <c>;st=DONE</c>.</summary>
        public string? Result { get; init; }
    }

    /// <inheritdoc/>
    public bool Matches(int proxy, ReadOnlySpan<byte> target) =>
        _uris[proxy] is { } uri && Path(target).StartsWith(uri);

    /// <inheritdoc/>
    public void Respond(LocalRequest request, Action<byte[], bool> reply) => _plane.Post(() => _plane.AfterTurn(() =>
    {
        if (RespondWithPanel(request, reply))
        {
            return;
        }

        var (bytes, close) = Response(request);
        if (request.Method != "POST" || _plane.Cli.Replica?.Confirm(() => reply(bytes, close)) != true)
        {
            reply(bytes, close);
        }
    }));

    /// <inheritdoc/>
    public void Scrape(LocalRequest request, Action<IEnumerable<ReadOnlyMemory<byte>>> reply) =>
        _plane.Post(() => _plane.AfterTurn(() => reply(_metrics.Respond(request))));

    /// <summary>A page that <c>stats scope</c> limits to some proxies does not show the cluster either.</summary>
    internal static ClusterPanel? PanelOf(ControlPlane plane, StatsConfig stats) =>
        stats.Scopes.Count == 0 ? plane.Options.Cluster : null;

    /// <summary>
    /// Answers <c>;cluster</c>, and returns false for other requests. The page fetches the panel separately, so that
    /// its tables never wait for the cluster daemon.
    /// </summary>
    private bool RespondWithPanel(LocalRequest request, Action<byte[], bool> reply)
    {
        var proxy = _plane.State.Config.Proxies[request.Proxy];
        var stats = proxy.Stats!;
        if (request.Method != "GET" || !request.Target.EndsWith(";cluster", StringComparison.Ordinal)
            || PanelOf(_plane, stats) is not { } panel || (stats.Auth.Count > 0 && !Authorized(request, stats)))
        {
            return false;
        }

        panel.Ask(_loop, html =>
        {
            byte[] response = html is null
                ? PageReply.Error(request, "503 Service Unavailable", "The cluster daemon does not answer.")
                : PageReply.Page(request, "text/html; charset=utf-8", html);
            bool close = proxy.HttpConnection == HttpConnectionMode.Close || PageReply.Closes(request);
            reply(response, close);
        });
        return true;
    }

    private (byte[] Bytes, bool Close) Response(LocalRequest request)
    {
        var proxy = _plane.State.Config.Proxies[request.Proxy];
        var stats = proxy.Stats!;
        bool close = proxy.HttpConnection == HttpConnectionMode.Close || PageReply.Closes(request);
        if (stats.Auth.Count > 0 && !Authorized(request, stats))
        {
            string realm = stats.Realm.Replace("\"", "\\\"", StringComparison.Ordinal);
            return (PageReply.Error(
                request, "401 Unauthorized", HaproxyTexts.PageText(401),
                $"www-authenticate: Basic realm=\"{realm}\"\r\n"), true);
        }

        var wanted = Parse(request.Target, stats.Uri);
        bool admin = StatsAdmin.Allowed(stats, request);
        if (request.Method == "POST")
        {
            string result = admin && StatsAdmin.IsSameSite(request)
                ? StatsAdmin.Act(_plane, proxy, ByteText.Of(request.Body)) : "DENY";
            // HAProxy does not keep a scope of one letter.
            string scope = wanted.Scope is { Length: > 1 } part
                ? "?scope=" + Uri.EscapeDataString(ByteText.ToSystem(part)) : "";
            string upOption = wanted.Up ? ";up" : "";
            string closeHeader = close ? "connection: close\r\n" : "";
            return (ByteText.Bytes(
                "HTTP/1.1 303 See Other\r\ncache-control: no-cache\r\ncontent-type: text/plain\r\ncontent-length: 0\r\n"
                + $"location: {stats.Uri};st={result}{upOption}{scope}\r\n"
                + $"{closeHeader}\r\n"), close);
        }

        string type = wanted.Format switch
        {
            "csv" or "typed" => "text/plain",
            "json" or "json-schema" => "application/json",
            _ => "text/html",
        };
        string refresh = stats.Refresh is > 0 && !wanted.NoRefresh
            ? FormattableString.Invariant($"refresh: {stats.Refresh}\r\n") : "";
        return (PageReply.Page(request, type, Body(proxy, stats, wanted, admin), refresh), close);
    }

    private string Body(ProxyConfig proxy, StatsConfig stats, Request wanted, bool admin)
    {
        long now = EventLoop.Now;
        var rows = _plane.Cli.Rows(now, stats.ShowLegends).Where(r => InScope(r, proxy, wanted)).ToList();
        var s = new StringBuilder();
        switch (wanted.Format)
        {
            case "csv":
                s.Append(StatFormats.CsvHeader());
                rows.ForEach(r => StatFormats.Csv(s, r));
                break;
            case "typed":
                rows.ForEach(r => StatFormats.Typed(s, r));
                break;
            case "json":
                s.Append('[');
                rows.ForEach(r =>
                {
                    s.Append(s.Length > 1 ? "," : "");
                    StatFormats.Json(s, r);
                });
                s.Append(']');
                break;
            case "json-schema":
                s.Append(Control.Cli.JsonSchema.Text).Append('\n');
                break;
            default:
                StatsPage.Write(s, _plane, stats, wanted, rows, now, admin);
                break;
        }

        return s.ToString();
    }

    /// <summary>Is the proxy within the <c>stats scope</c> of that section's page?</summary>
    internal static bool Shows(ProxyConfig page, ProxyConfig proxy) => page.Stats!.Scopes.Count == 0
        || page.Stats.Scopes.Any(name => name == "." ? proxy.Index == page.Index : proxy.Name == name);

    private static bool InScope(StatRow r, ProxyConfig own, Request wanted)
    {
        if (!Shows(own, r.Proxy))
        {
            return false;
        }

        if (wanted.Scope is { Length: > 0 } part && !r.Proxy.Name.Contains(part, StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        if (r.Type != StatObject.Server)
        {
            return true;
        }

        string status = r["status"] ?? "";
        bool maintenance = status.StartsWith("MAINT", StringComparison.Ordinal);
        bool hiddenAsDown = wanted.Up && (maintenance || status.StartsWith("DOWN", StringComparison.Ordinal));
        bool hiddenAsMaintenance = wanted.NoMaintenance && maintenance;
        return !hiddenAsDown && !hiddenAsMaintenance;
    }

    internal static Request Parse(string target, string uri)
    {
        string path = ByteText.Of(Path(ByteText.Bytes(target)));
        string rest = path.Length >= uri.Length ? path[uri.Length..] : "";
        var options = rest.Split(';', '?', '&');
        string format = Formats.FirstOrDefault(options.Contains, "html");
        string? scope = options.FirstOrDefault(o => o.StartsWith("scope=", StringComparison.Ordinal))?[6..];
        return new Request(format, options.Contains("norefresh"), options.Contains("up"), options.Contains("no-maint"),
            scope is null ? null : ByteText.FromSystem(Uri.UnescapeDataString(ByteText.ToSystem(scope))))
        {
            Result = options.FirstOrDefault(o => o.StartsWith("st=", StringComparison.Ordinal))?[3..],
        };
    }

    /// <summary>The path of a target that may be an absolute URI.</summary>
    private static ReadOnlySpan<byte> Path(ReadOnlySpan<byte> target) => new TargetParts(target).OriginForm;

    private static bool Authorized(LocalRequest request, StatsConfig stats)
    {
        string? value =
            request.Headers.FirstOrDefault(h => h.Key.Equals("authorization", StringComparison.OrdinalIgnoreCase))
                .Value;
        if (value is null || !value.StartsWith("Basic ", StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        Span<byte> decoded = new byte[value.Length];
        if (!Convert.TryFromBase64String(value[6..].Trim(), decoded, out int n))
        {
            return false;
        }

        bool good = false;
        foreach (var (user, password) in stats.Auth)
        {
            good |= CryptographicOperations.FixedTimeEquals(decoded[..n], ByteText.Bytes($"{user}:{password}"));
        }

        return good;
    }
}
