using System.Text.Json;
using Buoy.Cib;
using Buoy.Features.Traffic;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Web;

/// <summary>The console's charts of what clients have got on all nodes.</summary>
internal sealed class HistoryCharts
{
    /// <summary>All browsers share a response for so long, because each one makes all nodes write their counts.
    /// </summary>
    private const int FreshMs = 10_000, MaxIncidents = 10;

    private static readonly Dictionary<string, (TimeSpan Length, int StepSeconds)> Ranges = new()
    {
        ["hour"] = (TimeSpan.FromHours(1), 60),
        ["day"] = (TimeSpan.FromDays(1), 600),
        ["week"] = (TimeSpan.FromDays(7), 3600),
    };

    private readonly Dictionary<string, (string Json, long FreshUntil)> _cached = [];

    public static Html Section { get; } = Html.Of($"""
        <section id="history" data-own><h2>What clients got</h2>
        <div class="ranges" role="group" aria-label="Time range">{Ranges.Keys.Select(Button)}</div>
        <p class="summary">…</p><div class="charts"></div><ul class="incidents"></ul></section>
        """);

    public static bool Has(string range) => Ranges.ContainsKey(range);

    /// <summary>Throws <see cref="CibException"/>.</summary>
    public string Json(string range)
    {
        if (Environment.TickCount64 >= _cached.GetValueOrDefault(range).FreshUntil)
        {
            string json = JsonSerializer.Serialize(Ask(range), TrafficOutput.Default.ChartData);
            _cached[range] = (json, Environment.TickCount64 + FreshMs);
        }

        return _cached[range].Json;
    }

    private static Html Button(string range) =>
        Html.Of($"<button data-range=\"{range}\" aria-pressed=\"false\">Last {range}</button>");

    private static ChartData Ask(string range)
    {
        var (length, step) = Ranges[range];
        var now = DateTimeOffset.Now;
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(3));
        var answer = TrafficClient.Ask(daemon, new(now - length, now) { StepSeconds = step });
        answer = TrafficClient.WithEvents(daemon, answer);
        var text = new TrafficText(TimeZoneInfo.Local, now);
        var all = answer.All;
        string summary = all.Availability is { } served
            ? $"{TrafficText.Percent(served)} served: {all.Failed} of {all.Total} failed, and 95 % waited "
                + $"{TrafficText.Time(all.P95Ms ?? 0)} at most."
            : "No request was counted.";
        var incidents = all.Incidents.Reverse().Take(MaxIncidents).Select(incident => text.Describe(incident, answer));
        return new(summary, step, answer.From, answer.Series!, answer.Events!, answer.Outages, [.. incidents]);
    }
}
