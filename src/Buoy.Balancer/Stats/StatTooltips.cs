using System.Text;

namespace Buoy.Balancer.Stats;

/// <summary>
/// The tooltips of the statistics page, which show details of a number that have no column of their own.
/// </summary>
internal struct StatTooltips(StringBuilder s, StatRow r)
{
    private const int Percent = 100;

    private static readonly (string Title, string Field)[] Classes =
        [.. ((string[])["1xx", "2xx", "3xx", "4xx", "5xx", "other"]).Select(k => ($"- answered {k}", $"hrsp_{k}"))];

    private static readonly (string Title, string Most, string Average)[] Times =
    [
        ("Queue time, most and average", "qtime_max", "qtime"),
        ("Connect time, most and average", "ctime_max", "ctime"),
        ("Response time, most and average", "rtime_max", "rtime"),
        ("Total time, most and average", "ttime_max", "ttime"),
    ];

    private bool _isOpen;

    /// <summary>Appends the attribute <c>title</c>, unless the column has no details.</summary>
    public static void Append(StringBuilder s, StatRow r, string field)
    {
        var tip = new StatTooltips(s, r);
        tip.Lines(field);
        if (tip._isOpen)
        {
            s.Append('"');
        }
    }

    private void Lines(string field)
    {
        switch (field)
        {
            case "rate" when r.Type == StatObject.Frontend:
                Line("Connections per second", "conn_rate");
                Line("Sessions per second", "rate");
                Line("Requests per second", "req_rate");
                break;
            case "rate_max" when r.Type == StatObject.Frontend:
                Line("Most connections per second", "conn_rate_max");
                Line("Most sessions per second", "rate_max");
                Line("Most requests per second", "req_rate_max");
                break;
            case "scur" when r.Type == StatObject.Server:
                Line("Connections in use", "used_conn_cur");
                Line("Idle connections", "srv_icur");
                Line("- safe to use again", "safe_conn_cur");
                Line("Connections needed, estimated", "need_conn_est");
                break;
            case "stot":
                Totals();
                break;
            case "bout" when r.Number("comp_in") > 0:
                Line("Bytes compressed", "comp_in");
                Line("Bytes that came of them", "comp_out");
                Line("Bytes not compressed", "comp_byp");
                break;
            case "eresp":
                Line("Transfers ended by the client", "cli_abrt");
                Line("Transfers ended by the server", "srv_abrt");
                break;
            case "check_status" when r["check_desc"] is { Length: > 0 }:
                Report("", "check_desc", "last_chk");
                Report("Agent: ", "agent_desc", "last_agt");
                break;
            case "chkfail":
                Line("Failed health checks", "chkfail");
                Line("Errors seen in traffic", "hanafail");
                break;
        }
    }

    private void Totals()
    {
        Line("Connections", "conn_tot");
        Line("Sessions", "stot");
        Line("New connections", "connect");
        Line("Reused connections", "reuse");
        Line("HTTP requests", "req_tot");
        long requests = r.Number("req_tot") ?? 0;
        foreach (var (title, field) in Classes)
        {
            if (Line(title, field) is { } part && requests > 0)
            {
                s.Append(" (").Append(part * Percent / requests).Append("%)");
            }
        }

        Line("Answered by the balancer", "intercepted");
        if (r.Number("cache_lookups") > 0)
        {
            Line("Cache look-ups", "cache_lookups");
            Line("Cache hits", "cache_hits");
        }

        foreach (var (title, most, average) in Times)
        {
            if (Line(title, most) is not null)
            {
                s.Append(" / ").Append(r.Number(average) ?? 0).Append(" ms");
            }
        }
    }

    private void Report(string title, string description, string words)
    {
        if (r[description] is not { Length: > 0 } about)
        {
            return;
        }

        NextLine().Append(title).Append(StatsPage.EscapeHtml(about));
        if (r[words] is { Length: > 0 } last)
        {
            s.Append(": ").Append(StatsPage.EscapeHtml(last));
        }
    }

    /// <summary>Returns the number, or null if the row has none and so gets no line.</summary>
    private long? Line(string title, string field)
    {
        if (r.Number(field) is not { } number)
        {
            return null;
        }

        NextLine().Append(title).Append(": ").Append(number);
        return number;
    }

    private StringBuilder NextLine()
    {
        s.Append(_isOpen ? "\n" : " title=\"");
        _isOpen = true;
        return s;
    }
}
