using System.Globalization;
using System.Text;

namespace Buoy.Balancer.Stats;

/// <summary>
/// The tooltips of the statistics page, which show details of a number that have no column of their own.
/// </summary>
internal static class StatTooltips
{
    private const int Percent = 100;

    /// <summary>Returns the tooltip's lines, or an empty string if the column has no details.</summary>
    public static string Of(StatRow r, string field)
    {
        var s = new StringBuilder();
        switch (field)
        {
            case "rate" when r.Type == StatObject.Frontend:
                Line("Connections per second", r["conn_rate"]);
                Line("Sessions per second", r["rate"]);
                Line("Requests per second", r["req_rate"]);
                break;
            case "rate_max" when r.Type == StatObject.Frontend:
                Line("Most connections per second", r["conn_rate_max"]);
                Line("Most sessions per second", r["rate_max"]);
                Line("Most requests per second", r["req_rate_max"]);
                break;
            case "scur" when r.Type == StatObject.Server:
                Line("Connections in use", r["used_conn_cur"]);
                Line("Idle connections", r["srv_icur"]);
                Line("- safe to use again", r["safe_conn_cur"]);
                Line("Connections needed, estimated", r["need_conn_est"]);
                break;
            case "stot":
                Totals();
                break;
            case "bout" when r["comp_in"] is not (null or "0"):
                Line("Bytes compressed", r["comp_in"]);
                Line("Bytes that came of them", r["comp_out"]);
                Line("Bytes not compressed", r["comp_byp"]);
                break;
            case "eresp" when r["cli_abrt"] is not null:
                Line("Transfers ended by the client", r["cli_abrt"]);
                Line("Transfers ended by the server", r["srv_abrt"]);
                break;
            case "check" when r["check_desc"] is { Length: > 0 } about:
                s.Append(about).Append(r["last_chk"] is { Length: > 0 } last ? $": {last}" : "");
                if (r["agent_desc"] is { Length: > 0 } agent)
                {
                    string agentReport = r["last_agt"] is { Length: > 0 } report ? $": {report}" : "";
                    Line("\nAgent", agent + agentReport);
                }

                break;
            case "chkfail":
                Line("Failed health checks", r["chkfail"]);
                Line("Errors seen in traffic", r["hanafail"]);
                break;
        }

        return s.ToString().TrimEnd('\n');

        void Line(string title, string? value) => s.Append(value is null ? "" : $"{title}: {value}\n");

        void Totals()
        {
            Line("Connections", r["conn_tot"]);
            Line("Sessions", r["stot"]);
            Line("New connections", r["connect"]);
            Line("Reused connections", r["reuse"]);
            Line("HTTP requests", r["req_tot"]);
            foreach (string kind in (string[])["1xx", "2xx", "3xx", "4xx", "5xx", "other"])
            {
                Line($"- answered {kind}", Share(r["hrsp_" + kind], r["req_tot"]));
            }

            Line("Answered by the balancer", r["intercepted"]);
            Line("Cache look-ups", r["cache_lookups"] is "0" ? null : r["cache_lookups"]);
            Line("Cache hits", r["cache_lookups"] is "0" ? null : r["cache_hits"]);
            foreach (var (title, time) in ((string, string)[])
                [("Queue", "qtime"), ("Connect", "ctime"), ("Response", "rtime"), ("Total", "ttime")])
            {
                Line($"{title} time, most and average", r[time] is null ? null : $"{r[time + "_max"]} / {r[time]} ms");
            }
        }
    }

    private static string? Share(string? part, string? all)
    {
        if (part is not null && long.TryParse(all, CultureInfo.InvariantCulture, out long sum) && sum > 0)
        {
            return FormattableString.Invariant(
                $"{part} ({long.Parse(part, CultureInfo.InvariantCulture) * Percent / sum}%)");
        }

        return part;
    }
}
