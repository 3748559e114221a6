using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Stats;

/// <summary>
/// Runs the actions of the statistics page's form on the selected servers (configuration manual 4.2, <c>stats
/// admin</c>). The response redirects to the page, with the result in the URL (<c>;st=DONE</c>).
/// </summary>
internal static class StatsAdmin
{
    /// <summary>
    /// The field that marks a form as the page's own. It is refused where <c>buoy server</c> refuses. A form without it
    /// is a script's, and is carried out as HAProxy does.
    /// </summary>
    public const string PageField = "page";

    /// <summary>The field that does what <c>--force</c> does for <c>buoy server</c>.</summary>
    public const string ForceField = "force";

    /// <summary>The result of a form that would leave its backend without a server.</summary>
    public const string LastServer = "LAST";

    /// <summary>The actions and their titles, in the order of the form.</summary>
    public static IReadOnlyList<(string Action, string Title)> Actions { get; } =
    [
        ("ready", "Set state to READY"), ("drain", "Set state to DRAIN"), ("maint", "Set state to MAINT"),
        ("dhlth", "Health: disable checks"), ("ehlth", "Health: enable checks"), ("hrunn", "Health: force UP"),
        ("hnolb", "Health: force NOLB"), ("hdown", "Health: force DOWN"), ("dagent", "Agent: disable checks"),
        ("eagent", "Agent: enable checks"), ("arunn", "Agent: force UP"), ("adown", "Agent: force DOWN"),
        ("shutdown", "Kill Sessions"),
    ];

    /// <summary>Returns the CSS class and the HTML text with which the page shows a result.</summary>
    public static (string Kind, string Html)? Message(string? result) => result switch
    {
        null => null,
        "DONE" => ("up", "Action processed successfully."),
        "NONE" => ("half", "Nothing has changed."),
        "PART" => ("half", "Only some servers were changed.<br>The others were not found, or the action does not apply "
            + "to them."),
        LastServer => ("down", "<b>Nothing was changed, because the backend would have no server for new clients.</b>"
            + "<br>If you want that, select the servers again, and tick the box beside Apply."),
        "ERRP" =>
            ("down", "Nothing was changed, because the form names no known action, backend or server.<br>Reload the "
                + "page, and try again."),
        "EXCD" =>
            ("down", "<b>Nothing was changed, because the form is too large.<br>Select fewer servers.</b>"),
        "DENY" => ("down", "<b>Action denied.</b>"),
        _ => ("off", "Unexpected result."),
    };

    /// <summary>
    /// Returns whether the request may act on servers. Any matching <c>stats admin</c> rule allows it.
    /// </summary>
    public static bool Allowed(StatsConfig stats, LocalRequest request)
    {
        return request.Admin || stats.Admin.Any(rule => Holds(rule.Condition) != rule.Unless);

        bool Holds(string condition) => condition switch
        {
            "TRUE" => true,
            "LOCALHOST" => request.Client is IPEndPoint { Address: var a } && IPAddress.IsLoopback(a),
            _ => false,
        };
    }

    /// <summary>
    /// Returns false if Origin or Referer names another site. A form of another site must not act with the credentials
    /// that a browser has stored.
    /// </summary>
    public static bool IsSameSite(LocalRequest request)
    {
        if ((Field("origin") ?? Field("referer")) is not { } from)
        {
            return true;
        }

        return from.Split("://", 2) is [_, var rest]
            && rest.Split('/')[0].Equals(Field("host"), StringComparison.OrdinalIgnoreCase);

        string? Field(string name) =>
            request.Headers.FirstOrDefault(h => h.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;
    }

    /// <summary>Does what the form asks; returns DONE, NONE, PART, DENY, ERRP or <see cref="LastServer"/>.</summary>
    public static string Act(ControlPlane plane, ProxyConfig page, string body)
    {
        var form = new Form(body);
        if (form.Action is not null && Command(form.Action, "") is null)
        {
            return "ERRP";
        }

        var backend = form.Backend is null ? null : Find(plane, form.Backend, form.IsFromPage);
        if (form.Backend is not null && backend is null)
        {
            return "ERRP";
        }

        if (backend is not null && !StatsService.Shows(page, backend.Config))
        {
            return "DENY";
        }

        if (form.Action is null || backend is null || form.Servers.Count == 0)
        {
            return "NONE";
        }

        return Act(plane, form, form.Action, backend);
    }

    /// <summary>The page names its backend, because a reload gives the numbers to others.</summary>
    private static ProxyRuntime? Find(ControlPlane plane, string name, bool isFromPage) =>
        isFromPage ? plane.FindProxy(ProxySide.Backend, name) : plane.FindProxyOrId(ProxySide.Backend, name);

    private static string Act(ControlPlane plane, Form form, string action, ProxyRuntime backend)
    {
        var known = form.Servers.Select(name => backend.Servers.Find(s => s.Config.Name == name))
            .OfType<ServerRuntime>().ToList();
        bool hasUnknown = known.Count < form.Servers.Count;
        if (form.IsFromPage && hasUnknown)
        {
            return "ERRP";
        }

        var affected = known.FindAll(server => AppliesTo(action, server));
        if (form is { IsFromPage: true, IsForced: false } && TakesOut(action) && AreLast(affected, backend))
        {
            return LastServer;
        }

        int done = affected.Count(server => !plane.Cli.Run(Command(action, server.FullName)!).IsError);
        plane.Flush();
        if (done == 0)
        {
            return hasUnknown ? "ERRP" : "NONE";
        }

        // HAProxy does not count a server to which the action does not apply, and scripts expect that.
        int expected = form.IsFromPage ? known.Count : affected.Count;
        return hasUnknown || done < expected ? "PART" : "DONE";
    }

    private static bool TakesOut(string action) =>
        action is "drain" or "maint" or "disable" or "hnolb" or "hdown" or "adown";

    /// <summary>Whether these servers and their trackers are the last that take the backend's new clients.</summary>
    private static bool AreLast(List<ServerRuntime> servers, ProxyRuntime backend)
    {
        bool Goes(ServerRuntime server) => servers.Contains(server) || (server.Tracked is { } tracked && Goes(tracked));
        var serving = backend.Servers.FindAll(static server => server.Counts);
        return serving.Count > 0 && serving.TrueForAll(Goes);
    }

    /// <summary>
    /// Returns whether the action applies to the server: it has health checks or agent checks, tracks no other server,
    /// or is not yet in the requested state.
    /// </summary>
    private static bool AppliesTo(string action, ServerRuntime server) => action switch
    {
        "enable" or "disable" => server.Health.InMaintenance == (action == "enable"),
        "dhlth" or "ehlth" => server.Config.Check,
        "hrunn" or "hnolb" or "hdown" => server.Tracked is null,
        "dagent" or "eagent" or "arunn" or "adown" => server.Agent is not null,
        _ => true,
    };

    /// <summary>Returns the equivalent command of the runtime API, or null if the action is unknown.</summary>
    private static string[]? Command(string action, string server) => action switch
    {
        "ready" or "drain" or "maint" => ["set", "server", server, "state", action],
        "enable" => ["set", "server", server, "state", "ready"],
        "disable" => ["set", "server", server, "state", "maint"],
        "dhlth" => ["disable", "health", server],
        "ehlth" => ["enable", "health", server],
        "hrunn" => ["set", "server", server, "health", "up"],
        "hnolb" => ["set", "server", server, "health", "stopping"],
        "hdown" => ["set", "server", server, "health", "down"],
        "dagent" => ["disable", "agent", server],
        "eagent" => ["enable", "agent", server],
        "arunn" => ["set", "server", server, "agent", "up"],
        "adown" => ["set", "server", server, "agent", "down"],
        "shutdown" => ["shutdown", "sessions", "server", server],
        _ => null,
    };

    private sealed class Form
    {
        public Form(string body)
        {
            var fields = body.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(static f => f.Split('=', 2))
                .ToLookup(static f => Decode(f[0]), static f => f.Length > 1 ? Decode(f[1]) : "");
            Action = fields["action"].LastOrDefault();
            Backend = fields["b"].LastOrDefault();
            Servers = [.. fields["s"]];
            IsFromPage = fields.Contains(PageField);
            IsForced = fields.Contains(ForceField);
        }

        public string? Action { get; }

        public string? Backend { get; }

        public List<string> Servers { get; }

        public bool IsFromPage { get; }

        public bool IsForced { get; }

        private static string Decode(string text) => ByteText.FromSystem(WebUtility.UrlDecode(text));
    }
}
