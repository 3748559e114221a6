using System.Security.Cryptography;
using System.Text;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using Buoy.Shell.Top;

namespace Buoy.Features.Web;

/// <summary>The web console's URLs and their access control.</summary>
/// <param name="password">The password that clients must send, or null if none is required.</param>
/// <param name="actions">Whether the page may change the cluster.</param>
internal sealed class ConsoleSite(string? password, bool actions)
{
    /// <summary>How long all browsers share one rendering of the cluster's state, in milliseconds.</summary>
    private const int FreshMs = 900;

    /// <summary>
    /// How long the <see cref="SiteFacts"/> are cached, in milliseconds. Only a reload or a new certificate changes
    /// them, and listing thousands of names is slow.
    /// </summary>
    private const int SiteFreshMs = 5000;

    private const string Headers = "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
        + "Content-Security-Policy: default-src 'self'; img-src data:; frame-ancestors 'none'\r\n";

    private static readonly string[] Styles = ["overview.css", "console.css", "uplot.css", "history.css"];

    private readonly TrafficSection _traffic = new();
    private readonly HistoryCharts _history = new();
    private string _state = "";
    private SiteFacts? _site;
    private long _freshUntil, _siteFreshUntil;

    /// <summary>
    /// Each response has a header by which the page knows it. Behind a frontend, a changed rule can send the page's
    /// requests to another program.
    /// </summary>
    public WebReply Respond(WebRequest request)
    {
        var reply = Refusal(request) ?? Route(request);
        return reply with { Headers = reply.Headers + "Buoy-Console: 1\r\n" };
    }

    private WebReply Route(WebRequest request) => request switch
    {
        { Method: "POST" } => Act(request),
        { Method: not ("GET" or "HEAD") } => new("405 Method Not Allowed", "expected GET\n"),
        { Path: "/" } => Ok("html", Html.Asset("console.html").Replace("<!-- state -->", State())),
        { Path: "/state" } => Ok("html", State()),
        { Path: "/console.css" } => Ok("css", string.Concat(Styles.Select(Html.Asset))),
        { Path: "/console.js" } => Ok("javascript", Html.Asset("console.js") + Html.Asset("history.js")),
        { Path: "/uplot.js" } => Ok("javascript", Html.Asset("uplot.js")),
        _ when request.Path.Split('/') is ["", "history", var range] && HistoryCharts.Has(range) => History(range),
        _ => new("404 Not Found", "the console is at /\n"),
    };

    private static WebReply Ok(string type, string body) => new("200 OK", body, $"text/{type}; charset=utf-8", Headers);

    private WebReply? Refusal(WebRequest request)
    {
        // A foreign site can point its own name at loopback (DNS rebinding), but cannot hide that name.
        bool isForLoopback = Uri.TryCreate(
            $"http://{request.Headers.GetValueOrDefault("Host")}", UriKind.Absolute, out var host) && host.IsLoopback;
        if (password is null)
        {
            return isForLoopback
                ? null : new("403 Forbidden", "without a password the console accepts only requests for localhost\n");
        }

        // This comes before the browser asks for the password, which a frontend without TLS would get in the clear.
        bool isPrivate = request.Headers.TryGetValue("X-Forwarded-Proto", out string? scheme)
            ? scheme.Equals("https", StringComparison.OrdinalIgnoreCase) : isForLoopback;
        if (!isPrivate)
        {
            return new("403 Forbidden", "the console takes its password only for localhost, or from a frontend with "
                + "TLS that sets X-Forwarded-Proto: https\n");
        }

        if (HasPassword(request, password))
        {
            return null;
        }

        return new("401 Unauthorized", "the console needs its password, with any user name\n",
            Headers: "WWW-Authenticate: Basic realm=\"Buoy\", charset=\"UTF-8\"\r\n");
    }

    private static bool HasPassword(WebRequest request, string expected)
    {
        string given = request.Headers.GetValueOrDefault("Authorization", "");
        byte[] pair = new byte[given.Length];
        if (!given.StartsWith("Basic ", StringComparison.OrdinalIgnoreCase)
            || !Convert.TryFromBase64String(given["Basic ".Length..], pair, out int length))
        {
            return false;
        }

        int colon = Array.IndexOf(pair, (byte)':');
        if (colon < 0)
        {
            return false;
        }

        return CryptographicOperations.FixedTimeEquals(
            pair.AsSpan(colon + 1, length - colon - 1), Encoding.UTF8.GetBytes(expected));
    }

    private WebReply Act(WebRequest request)
    {
        if (!actions)
        {
            return new("403 Forbidden", "the console is read-only; buoy console --allow-actions changes that\n");
        }

        // A browser also sends the password with a foreign site's form, but that site cannot add a header to it.
        if (!request.Headers.ContainsKey("X-Requested-With"))
        {
            return new("403 Forbidden", "an action needs the header X-Requested-With\n");
        }

        var reply = ConsoleActions.Run([.. request.Path.Split('/').Skip(1).Select(Uri.UnescapeDataString)]);
        _freshUntil = 0;
        return reply;
    }

    private WebReply History(string range)
    {
        try
        {
            return new("200 OK", _history.Json(range), "application/json", Headers);
        }
        catch (CibException e)
        {
            return new("503 Service Unavailable", e.Message + "\n");
        }
    }

    private string State()
    {
        if (Environment.TickCount64 >= _freshUntil)
        {
            _state = RenderState().Text!;
            _freshUntil = Environment.TickCount64 + FreshMs;
        }

        return _state;
    }

    private Html RenderState()
    {
        try
        {
            return RenderState(OverviewPanel.AskFacts());
        }
        catch (CibException e)
        {
            return ConsolePage.WithoutOverview(StatusQuery.Unknown(e));
        }
    }

    private Html RenderState(ClusterFacts facts)
    {
        if (OverviewPanel.OverviewOf(facts) is not { } overview)
        {
            return ConsolePage.WithoutOverview(FaultFindings.Summarize(facts, DateTimeOffset.Now, []));
        }

        var rows = BalancerState.AskAll(facts.Cib);
        long now = Environment.TickCount64;
        bool isActive = BalancerState.Places(overview.Resources).Contains(facts.Membership.NodeName);
        _traffic.Sample(isActive ? rows : [], now);
        if (_site is null || now >= _siteFreshUntil)
        {
            _site = rows.Count > 0 ? SiteFacts.Ask(facts.Cib) : SiteFacts.Parse("", "");
            _siteFreshUntil = rows.Count > 0 ? now + SiteFreshMs : 0;
        }

        return new ConsolePage(overview, rows, _site, actions).Main(_traffic);
    }
}
