using System.Text;

namespace Buoy.Balancer.Stats;

/// <summary>
/// The tooltips of the statistics page, which show details of a number that have no column of their own.
/// </summary>
internal struct StatTooltips(StringBuilder s, StatRow r)
{
    private const int Percent = 100;

    private static readonly (string Title, Column Field)[] Classes =
    [
        ("- answered 1xx", Column.Hrsp1xx), ("- answered 2xx", Column.Hrsp2xx), ("- answered 3xx", Column.Hrsp3xx),
        ("- answered 4xx", Column.Hrsp4xx), ("- answered 5xx", Column.Hrsp5xx), ("- answered other", Column.HrspOther),
    ];

    private static readonly (string Title, Column Most, Column Average)[] Times =
    [
        ("Queue time, most and average", Column.QtimeMax, Column.Qtime),
        ("Connect time, most and average", Column.CtimeMax, Column.Ctime),
        ("Response time, most and average", Column.RtimeMax, Column.Rtime),
        ("Total time, most and average", Column.TtimeMax, Column.Ttime),
    ];

    private bool _isOpen;

    /// <summary>Appends the attribute <c>title</c>, unless the column has no details.</summary>
    public static void Append(StringBuilder s, StatRow r, Column field)
    {
        var tip = new StatTooltips(s, r);
        tip.Lines(field);
        if (tip._isOpen)
        {
            s.Append('"');
        }
    }

    private void Lines(Column field)
    {
        switch (field)
        {
            case Column.Rate when r.Type == StatObject.Frontend:
                Line("Connections per second", Column.ConnRate);
                Line("Sessions per second", Column.Rate);
                Line("Requests per second", Column.ReqRate);
                break;
            case Column.RateMax when r.Type == StatObject.Frontend:
                Line("Most connections per second", Column.ConnRateMax);
                Line("Most sessions per second", Column.RateMax);
                Line("Most requests per second", Column.ReqRateMax);
                break;
            case Column.Scur when r.Type == StatObject.Server:
                Line("Connections in use", Column.UsedConnCur);
                Line("Idle connections", Column.SrvIcur);
                Line("- safe to use again", Column.SafeConnCur);
                Line("Connections needed, estimated", Column.NeedConnEst);
                break;
            case Column.Stot:
                Totals();
                break;
            case Column.Bout when r.Number(Column.CompIn) > 0:
                Line("Bytes compressed", Column.CompIn);
                Line("Bytes that came of them", Column.CompOut);
                Line("Bytes not compressed", Column.CompByp);
                break;
            case Column.Eresp:
                Line("Transfers ended by the client", Column.CliAbrt);
                Line("Transfers ended by the server", Column.SrvAbrt);
                break;
            case Column.CheckStatus when r[Column.CheckDesc] is { Length: > 0 }:
                Report("", Column.CheckDesc, Column.LastChk);
                Report("Agent: ", Column.AgentDesc, Column.LastAgt);
                break;
            case Column.Chkfail:
                Line("Failed health checks", Column.Chkfail);
                Line("Errors seen in traffic", Column.Hanafail);
                break;
        }
    }

    private void Totals()
    {
        Line("Connections", Column.ConnTot);
        Line("Sessions", Column.Stot);
        Line("New connections", Column.Connect);
        Line("Reused connections", Column.Reuse);
        Line("HTTP requests", Column.ReqTot);
        long requests = r.Number(Column.ReqTot) ?? 0;
        foreach (var (title, field) in Classes)
        {
            if (Line(title, field) is { } part && requests > 0)
            {
                s.Append(" (").Append(part * Percent / requests).Append("%)");
            }
        }

        Line("Answered by the balancer", Column.Intercepted);
        if (r.Number(Column.CacheLookups) > 0)
        {
            Line("Cache look-ups", Column.CacheLookups);
            Line("Cache hits", Column.CacheHits);
        }

        foreach (var (title, most, average) in Times)
        {
            if (Line(title, most) is not null)
            {
                s.Append(" / ").AppendCount(r.Number(average) ?? 0).Append(" ms");
            }
        }
    }

    private void Report(string title, Column description, Column words)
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
    private long? Line(string title, Column field)
    {
        if (r.Number(field) is not { } number)
        {
            return null;
        }

        NextLine().Append(title).Append(": ").AppendCount(number);
        return number;
    }

    private StringBuilder NextLine()
    {
        s.Append(_isOpen ? "\n" : " title=\"");
        _isOpen = true;
        return s;
    }
}
