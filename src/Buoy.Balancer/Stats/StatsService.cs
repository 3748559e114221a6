using System.Security.Cryptography;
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
    /// <summary>What the page's script accepts when it asks for the cluster's panel.</summary>
    internal const string PanelType = "text/x-buoy-panel";

    /// <summary>The header by which that script tells the response from another program's.</summary>
    internal const string PanelHeader = "buoy-panel";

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

        public ServerFilter Filter => new(Up, NoMaintenance);
    }

    /// <inheritdoc/>
    public bool Matches(int proxy, ReadOnlySpan<byte> target) =>
        _uris[proxy] is { } uri && Path(target).StartsWith(uri);

    /// <inheritdoc/>
    public void Respond(LocalRequest request, Action<LocalReply> reply) =>
        _plane.Post(() => _plane.AfterTurn(() => RespondNow(request, reply)));

    /// <inheritdoc/>
    public void Scrape(LocalRequest request, Action<IEnumerable<ReadOnlyMemory<byte>>> reply) =>
        _plane.Post(() => _plane.AfterTurn(() => reply(_metrics.Respond(request))));

    /// <summary>A page that <c>stats scope</c> limits to some proxies does not show the cluster either.</summary>
    internal static ClusterPanel? PanelOf(ControlPlane plane, StatsConfig stats) =>
        stats.Scopes.Count == 0 ? plane.Options.Cluster : null;

    private void RespondNow(LocalRequest request, Action<LocalReply> reply)
    {
        var proxy = _plane.State.Config.Proxies[request.Proxy];
        var stats = proxy.Stats!;
        if (stats.Auth.Count > 0 && !Authorized(request, stats))
        {
            string realm = stats.Realm.Replace("\"", "\\\"", StringComparison.Ordinal);
            string challenge = $"www-authenticate: Basic realm=\"{realm}\"\r\n";
            reply(new(PageReply.Error(request, "401 Unauthorized", HaproxyTexts.PageText(401), challenge), true));
            return;
        }

        bool close = proxy.HttpConnection == HttpConnectionMode.Close || PageReply.Closes(request);
        if (WantsPanel(request) && PanelOf(_plane, stats) is { } panel)
        {
            panel.Ask(_loop, html => SendPanel(request, html, close, reply));
            return;
        }

        var wanted = Parse(request.Target, stats.Uri);
        bool admin = StatsAdmin.Allowed(stats, request);
        if (request.Method == "POST")
        {
            var response = new LocalReply(Act(request, proxy, wanted, admin, close), close);
            if (_plane.Cli.Replica?.Confirm(() => reply(response)) != true)
            {
                reply(response);
            }

            return;
        }

        string type = wanted.Format switch
        {
            "csv" or "typed" => "text/plain",
            "json" or "json-schema" => "application/json",
            _ => "text/html",
        };
        string refresh = stats.Refresh is > 0 && !wanted.NoRefresh ? $"refresh: {stats.Refresh}\r\n" : "";
        new PageStream(request, Body(proxy, wanted, admin), _plane.Post, reply).Begin(type, refresh, close);
    }

    private static bool WantsPanel(LocalRequest request) => request.Method == "GET"
        && (request.Target.EndsWith(";cluster", StringComparison.Ordinal) || request.Headers.Any(
            static h => h.Value == PanelType && h.Key.Equals("accept", StringComparison.OrdinalIgnoreCase)));

    /// <summary>The page fetches the panel separately, so that its tables never wait for the daemon.</summary>
    private void SendPanel(LocalRequest request, string? html, bool close, Action<LocalReply> reply)
    {
        const string Headers = $"{PanelHeader}: 1\r\nvary: accept\r\n";
        if (html is null)
        {
            const string Silent = "The cluster daemon does not answer.";
            reply(new(PageReply.Error(request, "503 Service Unavailable", Silent, Headers), close));
            return;
        }

        new PageStream(request, Listing.Of(html), _plane.Post, reply)
            .Begin("text/html; charset=utf-8", Headers, close);
    }

    /// <summary>Carries a form out, and returns the redirect to its result.</summary>
    private byte[] Act(LocalRequest request, ProxyConfig proxy, Request wanted, bool admin, bool close)
    {
        string result = admin && StatsAdmin.IsSameSite(request)
            ? StatsAdmin.Act(_plane, proxy, ByteText.Of(request.Body)) : "DENY";

        // HAProxy does not keep a scope of one letter.
        string scope = wanted.Scope is { Length: > 1 } part
            ? "?scope=" + Uri.EscapeDataString(ByteText.ToSystem(part)) : "";
        string upOption = wanted.Up ? ";up" : "";
        string closeHeader = close ? "connection: close\r\n" : "";
        return ByteText.Bytes(
            "HTTP/1.1 303 See Other\r\ncache-control: no-cache\r\ncontent-type: text/plain\r\ncontent-length: 0\r\n"
            + $"location: {proxy.Stats!.Uri};st={result}{upOption}{scope}\r\n{closeHeader}\r\n");
    }

    private Listing Body(ProxyConfig page, Request wanted, bool admin)
    {
        var stats = page.Stats!;
        var spare = new StatRow();
        var tables = _plane.Proxies.Where(p => IsInScope(p.Config, page, wanted))
            .Select(p => _plane.Cli.Rows(stats.ShowLegends, p, spare).Where(wanted.Filter.Shows));
        var rows = tables.SelectMany(static table => table);
        return wanted.Format switch
        {
            "csv" => StatFormats.Csv(rows),
            "typed" => StatFormats.Typed(rows),
            "json" => StatFormats.Json(rows),
            "json-schema" => Listing.Of(Control.Cli.JsonSchema.Text + "\n"),
            _ => new(text => StatsPage.Write(text, _plane, stats, wanted, tables, admin)),
        };
    }

    /// <summary>Is the proxy within the <c>stats scope</c> of that section's page?</summary>
    internal static bool Shows(ProxyConfig page, ProxyConfig proxy) => page.Stats!.Scopes.Count == 0
        || page.Stats.Scopes.Any(name => name == "." ? proxy.Index == page.Index : proxy.Name == name);

    private static bool IsInScope(ProxyConfig proxy, ProxyConfig page, Request wanted) =>
        Shows(page, proxy) && proxy.Name.Contains(wanted.Scope ?? "", StringComparison.OrdinalIgnoreCase);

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
