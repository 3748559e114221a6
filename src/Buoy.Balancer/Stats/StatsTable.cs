using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using static Buoy.Balancer.Stats.StatsPage;

namespace Buoy.Balancer.Stats;

/// <summary>One proxy's table on the statistics page.</summary>
internal static class StatsTable
{
    private static readonly (string Group, (string Title, string Field)[] Columns)[] Groups =
    [
        ("Queue", [("Cur", "qcur"), ("Max", "qmax"), ("Limit", "qlimit")]),
        ("Session rate", [("Cur", "rate"), ("Max", "rate_max"), ("Limit", "rate_lim")]),
        ("Sessions",
            [("Cur", "scur"), ("Max", "smax"), ("Limit", "slim"), ("Total", "stot"), ("LbTot", "lbtot"),
                ("Last", "lastsess")]),
        ("Bytes", [("In", "bin"), ("Out", "bout")]),
        ("Denied", [("Req", "dreq"), ("Resp", "dresp")]),
        ("Errors", [("Req", "ereq"), ("Conn", "econ"), ("Resp", "eresp")]),
        ("Warnings", [("Retr", "wretr"), ("Redis", "wredis")]),
        ("Server",
            [("Status", "status"), ("LastChk", "check_status"), ("Wght", "weight"), ("Act", "act"), ("Bck", "bck"),
                ("Chk", "chkfail"), ("Dwn", "chkdown"), ("Dwntme", "downtime"), ("Thrtle", "throttle")]),
    ];

    private static readonly (string Field, int Position)[] Columns =
        [.. Groups.SelectMany(static g => g.Columns, static (_, c) => (c.Field, StatFields.Position[c.Field]))];

    private static readonly string Head = "<div class=\"wrap\"><table><tr><th rowspan=\"2\"></th>"
        + string.Concat(Groups.Select(static g => $"<th colspan=\"{g.Columns.Length}\">{g.Group}</th>"))
        + "</tr>\n<tr>"
        + string.Concat(Groups.SelectMany(static g => g.Columns, static (_, c) => $"<th>{c.Title}</th>"))
        + "</tr>\n";

    private static readonly string Actions = "<label>With the selected servers: <select name=action>"
        + "<option value=\"\"></option>"
        + string.Concat(StatsAdmin.Actions.Select(static a => $"<option value=\"{a.Action}\">{a.Title}</option>"))
        + "</select></label>";

    /// <param name="admin">The client may act on servers.</param>
    public static IEnumerable<ListingStep> Write(
        StringBuilder s, IEnumerable<StatRow> rows, StatsConfig stats, bool admin)
    {
        bool form = admin && rows.Any(static r => r.Type == StatObject.Server);
        ProxyConfig? proxy = null;
        foreach (var row in rows)
        {
            if (proxy is null)
            {
                proxy = row.Proxy;
                Begin(s, proxy, stats, form);
            }

            Row(s, row, stats, form);
            yield return ListingStep.Row;
        }

        if (proxy is not null)
        {
            End(s, proxy, form);
        }
    }

    private static void Begin(StringBuilder s, ProxyConfig p, StatsConfig stats, bool form)
    {
        s.Append($"<h2 id=\"{EscapeHtml(p.Name)}\">{EscapeHtml(p.Name)}</h2>\n");
        if (stats.ShowLegends)
        {
            string balance = p.HasBackend ? ", balance " + p.Balance.Algorithm : "";
            s.Append($"<div class=\"facts\">mode {p.Mode.ToString().ToLowerInvariant()}, ");
            s.Append(CultureInfo.InvariantCulture, $"id #{p.Id}{EscapeHtml(balance)}</div>\n");
        }

        s.Append(form ? "<form method=\"post\">" : "").Append(Head);
    }

    private static void End(StringBuilder s, ProxyConfig p, bool form)
    {
        s.Append("</table></div>\n");
        if (form)
        {
            s.Append(Actions).Append("<input type=\"hidden\" name=\"b\" value=\"#").Append(p.Id);
            s.Append("\">&nbsp;<input type=\"submit\" value=\"Apply\"></form>\n");
        }
    }

    private static void Row(StringBuilder s, StatRow r, StatsConfig stats, bool form)
    {
        string total = r.Type == StatObject.Server ? "" : " total";
        s.Append($"<tr class=\"{Class(r)}{total}\"><td");
        if (stats.ShowLegends && r["addr"] is { } address)
        {
            s.Append(CultureInfo.InvariantCulture, $" title=\"{EscapeHtml(address)}, id #{r.Id}\"");
        }

        s.Append($" data-state=\"{EscapeHtml(r["status"] ?? "")}\"><label>");
        if (form && r.Type == StatObject.Server)
        {
            s.Append($"<input class='{EscapeHtml(r.Proxy.Name)}-checkbox' type=\"checkbox\" name=\"s\" ");
            s.Append($"value=\"{EscapeHtml(r["svname"]!)}\">");
        }

        s.Append(EscapeHtml(Name(r))).Append("</label></td>");
        foreach (var (field, position) in Columns)
        {
            s.Append(field == "status" ? "<td class=\"s\"" : "<td");
            if (r.Has(position))
            {
                StatTooltips.Append(s, r, field);
            }

            Value(s.Append('>'), r, field, position).Append("</td>");
        }

        s.Append("</tr>\n");
    }

    private static string Name(StatRow r) => r.Type switch
    {
        StatObject.Frontend => "Frontend",
        StatObject.Backend => "Backend",
        _ => r["svname"]!,
    };

    private static string Class(StatRow r) => (r["status"] ?? "") switch
    {
        "no check" or "STOP" or "PAUSED" => "off",
        "UP" or "OPEN" => "up",
        var status when status.StartsWith("MAINT", StringComparison.Ordinal) => "off",
        var status when status.StartsWith("DOWN", StringComparison.Ordinal) => "down",
        _ => "half",
    };

    private static StringBuilder Value(StringBuilder s, StatRow r, string field, int position) =>
        (field, r.NumberAt(position)) switch
        {
            ("rate_lim", null or 0) => s.Append('-'),
            ("status", _) => Status(s, r),
            ("check_status", _) => LastCheck(s, r),
            (_, null) => s,
            ("weight", long weight) => s.Append(weight).Append('/').Append(r["uweight"]),
            ("lastsess", -1) => s.Append('?'),
            ("lastsess" or "downtime", long seconds) => Ago(s, seconds),
            ("act" or "bck", long flag) when r.Type == StatObject.Server => s.Append(flag == 1 ? 'Y' : '-'),
            ("throttle", long percent) => s.Append(percent).Append('%'),
            (_, long number) => s.Append(number),
        };

    private static StringBuilder Status(StringBuilder s, StatRow r)
    {
        if (r.Type != StatObject.Frontend && r.Number("lastchg") is { } seconds)
        {
            Ago(s, seconds).Append(' ');
        }

        return s.Append(EscapeHtml(r["status"] ?? ""));
    }

    private static StringBuilder LastCheck(StringBuilder s, StatRow r)
    {
        s.Append(r["check_status"]);
        if (r.Number("check_code") is { } code)
        {
            s.Append('/').Append(code);
        }

        return r.Number("check_duration") is { } ms ? s.Append(" in ").Append(ms).Append("ms") : s;
    }

    /// <summary>Appends a number of seconds in its two largest units.</summary>
    private static StringBuilder Ago(StringBuilder s, long seconds) => TimeSpan.FromSeconds(seconds) switch
    {
        { TotalDays: >= 1 } t => s.Append(t.Days).Append('d').Append(t.Hours).Append('h'),
        { TotalHours: >= 1 } t => s.Append(t.Hours).Append('h').Append(t.Minutes).Append('m'),
        { TotalMinutes: >= 1 } t => s.Append(t.Minutes).Append('m').Append(t.Seconds).Append('s'),
        var t => s.Append(t.Seconds).Append('s'),
    };
}
