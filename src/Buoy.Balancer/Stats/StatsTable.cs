using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using static Buoy.Balancer.Stats.StatsPage;

namespace Buoy.Balancer.Stats;

/// <summary>One proxy's table on the statistics page.</summary>
internal static class StatsTable
{
    private const string Force =
        $" <label><input type=\"checkbox\" name=\"{StatsAdmin.ForceField}\"> also if no server is left</label>";

    private static readonly (string Group, (string Title, Column Field)[] Columns)[] Groups =
    [
        ("Queue", [("Cur", Column.Qcur), ("Max", Column.Qmax), ("Limit", Column.Qlimit)]),
        ("Session rate", [("Cur", Column.Rate), ("Max", Column.RateMax), ("Limit", Column.RateLim)]),
        ("Sessions",
            [("Cur", Column.Scur), ("Max", Column.Smax), ("Limit", Column.Slim), ("Total", Column.Stot),
                ("LbTot", Column.Lbtot), ("Last", Column.Lastsess)]),
        ("Bytes", [("In", Column.Bin), ("Out", Column.Bout)]),
        ("Denied", [("Req", Column.Dreq), ("Resp", Column.Dresp)]),
        ("Errors", [("Req", Column.Ereq), ("Conn", Column.Econ), ("Resp", Column.Eresp)]),
        ("Warnings", [("Retr", Column.Wretr), ("Redis", Column.Wredis)]),
        ("Server",
            [("Status", Column.Status), ("LastChk", Column.CheckStatus), ("Wght", Column.Weight), ("Act", Column.Act),
                ("Bck", Column.Bck), ("Chk", Column.Chkfail), ("Dwn", Column.Chkdown), ("Dwntme", Column.Downtime),
                ("Thrtle", Column.Throttle)]),
    ];

    private static readonly Column[] Columns = [.. Groups.SelectMany(static g => g.Columns, static (_, c) => c.Field)];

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
    /// <param name="offersForce">The last form was refused, because it would have left no server.</param>
    public static IEnumerable<ListingStep> Write(
        StringBuilder s, IEnumerable<StatRow> rows, StatsConfig stats, bool admin, bool offersForce)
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
            End(s, proxy, form, offersForce);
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

    private static void End(StringBuilder s, ProxyConfig p, bool form, bool offersForce)
    {
        s.Append("</table></div>\n");
        if (form)
        {
            s.Append(Actions).Append($"<input type=\"hidden\" name=\"b\" value=\"{EscapeHtml(p.Name)}\">");
            s.Append($"<input type=\"hidden\" name=\"{StatsAdmin.PageField}\" value=\"1\">");
            s.Append(offersForce ? Force : "").Append("&nbsp;<input type=\"submit\" value=\"Apply\"></form>\n");
        }
    }

    private static void Row(StringBuilder s, StatRow r, StatsConfig stats, bool form)
    {
        string total = r.Type == StatObject.Server ? "" : " total";
        s.Append($"<tr class=\"{Class(r)}{total}\"><td");
        if (stats.ShowLegends && r[Column.Addr] is { } address)
        {
            s.Append(CultureInfo.InvariantCulture, $" title=\"{EscapeHtml(address)}, id #{r.Id}\"");
        }

        s.Append($" data-state=\"{EscapeHtml(r[Column.Status] ?? "")}\"><label>");
        if (form && r.Type == StatObject.Server)
        {
            s.Append($"<input class='{EscapeHtml(r.Proxy.Name)}-checkbox' type=\"checkbox\" name=\"s\" ");
            s.Append($"value=\"{EscapeHtml(r[Column.Svname]!)}\">");
        }

        s.Append(EscapeHtml(Name(r))).Append("</label></td>");
        foreach (var field in Columns)
        {
            s.Append(field == Column.Status ? "<td class=\"s\"" : "<td");
            if (r.Has((int)field))
            {
                StatTooltips.Append(s, r, field);
            }

            Value(s.Append('>'), r, field).Append("</td>");
        }

        s.Append("</tr>\n");
    }

    private static string Name(StatRow r) => r.Type switch
    {
        StatObject.Frontend => "Frontend",
        StatObject.Backend => "Backend",
        _ => r[Column.Svname]!,
    };

    private static string Class(StatRow r) => (r[Column.Status] ?? "") switch
    {
        "no check" or "STOP" or "PAUSED" => "off",
        "UP" or "OPEN" => "up",
        var status when status.StartsWith("MAINT", StringComparison.Ordinal) => "off",
        var status when status.StartsWith("DOWN", StringComparison.Ordinal) => "down",
        _ => "half",
    };

    private static StringBuilder Value(StringBuilder s, StatRow r, Column field) =>
        (field, r.Number(field)) switch
        {
            (Column.RateLim, null or 0) => s.Append('-'),
            (Column.Status, _) => Status(s, r),
            (Column.CheckStatus, _) => LastCheck(s, r),
            (_, null) => s,
            (Column.Weight, long weight) => s.Append(weight).Append('/').Append(r[Column.Uweight]),
            (Column.Lastsess, -1) => s.Append('?'),
            (Column.Lastsess or Column.Downtime, long seconds) => Ago(s, seconds),
            (Column.Act or Column.Bck, long flag) when r.Type == StatObject.Server => s.Append(flag == 1 ? 'Y' : '-'),
            (Column.Throttle, long percent) => s.Append(percent).Append('%'),
            (_, long number) => s.AppendCount(number),
        };

    private static StringBuilder Status(StringBuilder s, StatRow r)
    {
        if (r.Type != StatObject.Frontend && r.Number(Column.Lastchg) is { } seconds)
        {
            Ago(s, seconds).Append(' ');
        }

        return s.Append(EscapeHtml(r[Column.Status] ?? ""));
    }

    private static StringBuilder LastCheck(StringBuilder s, StatRow r)
    {
        s.Append(r[Column.CheckStatus]);
        if (r.Number(Column.CheckCode) is { } code)
        {
            s.Append('/').Append(code);
        }

        return r.Number(Column.CheckDuration) is { } ms ? s.Append(" in ").Append(ms).Append("ms") : s;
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
