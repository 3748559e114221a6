using System.Globalization;
using System.Text;

namespace Buoy.Metrics;

/// <summary>
/// Builds Prometheus' text format, version 0.0.4. The format requires all samples of a metric to be together under its
/// HELP and TYPE lines, but sources may add theirs in any order. Metrics appear in the order of their first sample.
/// </summary>
public sealed class MetricText
{
    /// <summary>The format's media type, for the response's <c>Content-Type</c>.</summary>
    public const string MediaType = "text/plain; version=0.0.4";

    private readonly Dictionary<string, StringBuilder> _byName = [];
    private readonly List<StringBuilder> _inOrder = [];

    /// <summary>Selects metrics by name. The samples of a metric for which it returns false are dropped.</summary>
    public Func<string, bool> Includes { get; init; } = static _ => true;

    /// <summary>Adds a sample.</summary>
    /// <param name="metric">The metric that the sample belongs to.</param>
    /// <param name="value">Its value, in the unit that its name ends with.</param>
    /// <param name="labels">A value for each of the metric's labels.</param>
    public void Add(Metric metric, long value, params ReadOnlySpan<string> labels) =>
        AddWritten(metric, value.ToString(CultureInfo.InvariantCulture), labels);

    /// <inheritdoc cref="Add(Metric, long, ReadOnlySpan{string})"/>
    public void Add(Metric metric, double value, params ReadOnlySpan<string> labels)
    {
        string text = value switch
        {
            double.PositiveInfinity => "+Inf",
            double.NegativeInfinity => "-Inf",
            _ => value.ToString("R", CultureInfo.InvariantCulture),
        };
        AddWritten(metric, text, labels);
    }

    /// <summary>Adds a sample whose value is already formatted as a Prometheus number.</summary>
    /// <inheritdoc cref="Add(Metric, long, ReadOnlySpan{string})"/>
    public void AddWritten(Metric metric, string value, params ReadOnlySpan<string> labels)
    {
        if (labels.Length != metric.Labels.Length)
        {
            throw new ArgumentException(
                $"{metric.Name} has {metric.Labels.Length} labels and was given {labels.Length} values",
                nameof(labels));
        }

        if (!Includes(metric.Name))
        {
            return;
        }

        AddLine(Of(metric), metric.Name, metric.Labels, labels, value);
    }

    /// <summary>Adds the samples of a histogram.</summary>
    /// <param name="buckets">Each bound, with the number of the values that do not exceed it.</param>
    public void AddHistogram(
        Metric metric, IEnumerable<(double Bound, long Count)> buckets, double sum, long count, params string[] labels)
    {
        if (!Includes(metric.Name))
        {
            return;
        }

        var text = Of(metric);
        var written = buckets.Select(static b => (b.Bound.ToString("R", CultureInfo.InvariantCulture), b.Count));
        foreach (var (bound, below) in written.Append(("+Inf", count)))
        {
            AddLine(text, $"{metric.Name}_bucket", [.. metric.Labels, "le"], [.. labels, bound], $"{below}");
        }

        AddLine(text, $"{metric.Name}_sum", metric.Labels, labels, sum.ToString("R", CultureInfo.InvariantCulture));
        AddLine(text, $"{metric.Name}_count", metric.Labels, labels, $"{count}");
    }

    private static void AddLine(
        StringBuilder text, string name, ReadOnlySpan<string> names, ReadOnlySpan<string> labels, string value)
    {
        text.Append(name);
        for (int i = 0; i < labels.Length; i++)
        {
            text.Append(i == 0 ? '{' : ',').Append(names[i]).Append("=\"").Append(LabelValue(labels[i]));
            text.Append('"');
        }

        text.Append(labels.Length > 0 ? "} " : " ").Append(value).Append('\n');
    }

    /// <summary>Returns the text of all metrics.</summary>
    public override string ToString()
    {
        var all = new StringBuilder(_inOrder.Sum(t => t.Length));
        foreach (var text in _inOrder)
        {
            all.Append(text);
        }

        return all.ToString();
    }

    /// <summary>Returns the text of a metric, which is created with its HELP and TYPE lines on first use.</summary>
    private StringBuilder Of(Metric metric)
    {
        if (!_byName.TryGetValue(metric.Name, out var text))
        {
            text = new StringBuilder(Header(metric));
            _byName.Add(metric.Name, text);
            _inOrder.Add(text);
        }

        return text;
    }

    /// <summary>Returns the HELP and TYPE lines that precede a metric's samples.</summary>
    public static string Header(Metric metric) => $"# HELP {metric.Name} {Escape(metric.Help)}\n"
        + $"# TYPE {metric.Name} {NameOf(metric.Kind)}\n";

    /// <summary>Escapes a label's value for use between quotes.</summary>
    public static string LabelValue(string text) => Escape(text).Replace("\"", "\\\"", StringComparison.Ordinal);

    private static string NameOf(MetricKind kind) => kind switch
    {
        MetricKind.Counter => "counter",
        MetricKind.Histogram => "histogram",
        _ => "gauge",
    };

    private static string Escape(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);
}
