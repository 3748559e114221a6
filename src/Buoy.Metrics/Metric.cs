namespace Buoy.Metrics;

/// <summary>What a metric's values mean.</summary>
public enum MetricKind
{
    /// <summary>A value that starts at 0 with its process and only increases. Its name ends in <c>_total</c>.</summary>
    Counter,

    /// <summary>Goes up and down.</summary>
    Gauge,

    /// <summary>Counters of the values up to each bound, with their sum and number.</summary>
    Histogram,
}

/// <summary>
/// The definition of a metric. It is declared once, as a static field beside what it counts, and passed whenever a
/// value is written.
/// </summary>
/// <param name="Name">
/// The name, by Prometheus' conventions: the program's prefix, what is measured, the base unit (<c>_seconds</c>,
/// <c>_bytes</c>), and <c>_total</c> for a counter, as in <c>buoy_view_changes_total</c>.
/// </param>
/// <param name="Kind">Counter or gauge.</param>
/// <param name="Help">One sentence for people who see the name for the first time.</param>
/// <param name="Labels">The labels' names; each sample gives their values in this order.</param>
public sealed record Metric(string Name, MetricKind Kind, string Help, params string[] Labels);

/// <summary>A part of the program that reports metrics.</summary>
public interface IMetricSource
{
    /// <summary>Writes the present values.</summary>
    void Write(MetricText to);
}
