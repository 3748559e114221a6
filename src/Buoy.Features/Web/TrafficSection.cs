using Buoy.Service.Verdicts;
using Buoy.Shell.Top;

namespace Buoy.Features.Web;

/// <summary>
/// The live traffic figures of this node's balancer. Samples are taken only while someone views the page.
/// </summary>
internal sealed class TrafficSection
{
    private const int WindowMs = 120_000;

    private readonly TrafficMeter _meter = new();
    private readonly List<Reading> _readings = [];
    private bool _responds, _hasRates;

    private sealed record Reading(long At, long Open, long New, TrafficRates Rates);

    /// <param name="rows">The statistics of this node's balancer; empty unless it is active.</param>
    /// <param name="now">The current time, in milliseconds.</param>
    public void Sample(IReadOnlyList<ServerRow> rows, long now)
    {
        _readings.RemoveAll(r => r.At < now - WindowMs);
        var rates = _meter.Read(rows, now);
        _responds = rows.Count > 0;
        _hasRates = rates is not null;
        if (rates is not null)
        {
            var frontends = rows.Where(static r => r.IsFrontend).ToList();
            _readings.Add(new(now, frontends.Sum(static f => f.Sessions), frontends.Sum(static f => f.Rate), rates));
        }
    }

    public Html Section(ClusterOverview overview)
    {
        Html figures;
        if (_responds)
        {
            figures = Html.Of($"""
                <div class="figures">{Figure("Requests/s", static r => r.Rates.Requests)}
                {Figure("Errors/s", static r => r.Rates.Errors)}{Figure("Open sessions", static r => r.Open)}
                {Figure("New sessions/s", static r => r.New)}</div>
                """);
        }
        else
        {
            figures = PageParts.Note(Absence(overview));
        }

        return Html.Of($"<section id=\"traffic\"><h2>Traffic</h2>{figures}</section>");
    }

    private static string Absence(ClusterOverview overview) => BalancerState.Places(overview.Resources) switch
    {
        [] => "The cluster runs no balancer.",
        var nodes when nodes.Contains(overview.Facts.Membership.NodeName) =>
            "The balancer's figures cannot be read: haproxy.cfg needs a stats socket that this console's user may use.",
        var nodes => $"The balancer runs on {nodes[0]}. That node's console has its figures.",
    };

    private Html Figure(string title, Func<Reading, double> value)
    {
        double peak = _readings.Select(value).DefaultIfEmpty().Max();
        long start = _readings.FirstOrDefault()?.At ?? 0;
        long span = Math.Max(1, (_readings.LastOrDefault()?.At ?? 0) - start);
        string path = string.Concat(_readings.Select((r, i) => (Continues(i) ? "L" : "M")
            + $"{100.0 * (r.At - start) / span:0.#} {100 - (95.0 * value(r) / Math.Max(1, peak)):0.#}"));
        return Html.Of($"""
            <figure><figcaption>{title}</figcaption><b>{(_hasRates ? TrafficRates.Text(value(_readings[^1])) : "…")}</b>
            <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="{path}"/></svg>
            <small>peak {TrafficRates.Text(peak)} in {span / 1000} s</small></figure>
            """);

        bool Continues(int i) => i > 0 && _readings[i].At - _readings[i - 1].At < TrafficMeter.MaxGapMs;
    }
}
