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
        "PART" => ("half", "Only some servers were changed.<br>The others were not found. Reload the page, and try "
            + "again."),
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

    /// <summary>Does what the form asks; returns DONE, NONE, PART, DENY or ERRP.</summary>
    public static string Act(ControlPlane plane, ProxyConfig page, string form)
    {
        var fields = form.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(f => f.Split('=', 2))
            .Select(f => (Key: Decode(f[0]), Value: f.Length > 1 ? Decode(f[1]) : "")).ToList();
        string? action = Last("action"), backend = Last("b");
        var servers = fields.Where(f => f.Key == "s").Select(f => f.Value).ToList();
        if (action is not null && Command(action, "") is null)
        {
            return "ERRP";
        }

        var found = backend is null ? null : plane.FindProxyOrId(ProxySide.Backend, backend);
        if (backend is not null && found is null)
        {
            return "ERRP";
        }

        if (found is not null && !StatsService.Shows(page, found.Config))
        {
            return "DENY";
        }

        if (action is null || found is null || servers.Count == 0)
        {
            return "NONE";
        }

        int known = 0, done = 0;
        foreach (string name in servers)
        {
            if (found.Servers.Find(s => s.Config.Name == name) is { } server)
            {
                known++;
                if (AppliesTo(action, server))
                {
                    plane.Cli.Run(Command(action, server.FullName)!);
                    done++;
                }
            }
        }

        plane.Flush();
        if (known < servers.Count)
        {
            if (done > 0)
            {
                return "PART";
            }

            return "ERRP";
        }

        if (done > 0)
        {
            return "DONE";
        }

        return "NONE";

        string? Last(string key) => fields.FindLast(f => f.Key == key).Value;
    }

    /// <summary>
    /// Returns whether the action applies to the server: it has health checks or agent checks, or is not yet in the
    /// requested state.
    /// </summary>
    private static bool AppliesTo(string action, ServerRuntime server) => action switch
    {
        "enable" or "disable" => server.Health.InMaintenance == (action == "enable"),
        "dhlth" or "ehlth" => server.Config.Check,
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

    private static string Decode(string text) => ByteText.FromSystem(WebUtility.UrlDecode(text));
}
