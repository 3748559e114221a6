using System.Globalization;
using Buoy.Balancer.Control;
using Buoy.Balancer.State;
using Buoy.Linux.Processes;
using Buoy.Metrics;

namespace Buoy.Balancer.Metrics;

/// <summary>
/// The metrics that HAProxy does not have. To add one, add an entry with its name, kind, help text and value function.
/// Control thread only.
/// </summary>
internal sealed class BuoyMetrics(ControlPlane plane) : IMetricSource
{
    private static readonly (Metric Metric, Func<ControlPlane, double> Value)[] All =
    [
        (new("buoy_balancer_resident_memory_bytes", MetricKind.Gauge, "Memory of the process that is in RAM."),
            _ => ResidentPages() * Environment.SystemPageSize),
        (new("buoy_balancer_open_descriptors", MetricKind.Gauge, "Descriptors that the process has open."),
            _ => ProcSelf.List("fd").Count),
        (new("buoy_balancer_pause_seconds_total", MetricKind.Counter,
            "Time that collecting garbage held up all threads since the process started."),
            _ => GC.GetTotalPauseDuration().TotalSeconds),
        (new("buoy_balancer_spliced_request_bytes_total", MetricKind.Counter,
            "Bytes of clients that went to servers through a kernel pipe since the process started."),
            p => p.Info.Sum(Counter.BytesSplicedUp)),
        (new("buoy_balancer_hedged_connections_total", MetricKind.Counter,
            "Connections that went to another server, since the process started, because the first did not answer."),
            p => p.State.Latency?.Replacements ?? 0),
        (new("buoy_balancer_regex_limits_total", MetricKind.Counter,
            "Regular expressions that reached PCRE2's step or memory limit, and so counted as no match."),
            _ => Linux.Pcre2Pattern.LimitsReached),
        (new("buoy_balancer_internal_errors_total", MetricKind.Counter,
            "Errors, limits and missing features of Buoy's own that traffic ran into. The log has the reasons."),
            p => p.State.InternalErrors.Count),
    ];

    /// <inheritdoc/>
    public void Write(MetricText to)
    {
        foreach (var (metric, value) in All)
        {
            to.Add(metric, value(plane));
        }

        plane.Extensions.ForEach(extension => (extension as IMetricSource)?.Write(to));
    }

    /// <summary>
    /// Reads the resident pages from proc_pid_statm(5) directly, because a chroot hides that file from the .NET
    /// runtime.
    /// </summary>
    private static double ResidentPages()
    {
        if (ProcSelf.Read("statm")?.Split(' ') is [_, var resident, ..])
        {
            return double.Parse(resident, CultureInfo.InvariantCulture);
        }

        return double.NaN;
    }
}
