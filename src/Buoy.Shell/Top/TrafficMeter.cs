using Buoy.Service.Verdicts;

namespace Buoy.Shell.Top;

/// <summary>The per-second rates of all frontends together, averaged between two readings.</summary>
/// <param name="Requests">HTTP requests, and the connections of frontends in <c>mode tcp</c>.</param>
/// <param name="Errors">Responses with 5xx, and TCP connections that found no server or that a server broke off.
/// </param>
public sealed record TrafficRates(double Requests, double Errors)
{
    /// <summary>Formats a rate. Below 10 it keeps one decimal, so that a rare error is not rounded away.</summary>
    public static string Text(double rate) => rate < 10 ? $"{rate:0.#}" : $"{rate:0}";
}

/// <summary>
/// Computes rates from the totals of successive statistics, because the statistics have no error rate.
/// </summary>
public sealed class TrafficMeter
{
    /// <summary>
    /// The longest time between two readings that yields a rate. An average over a longer time would not be the current
    /// rate.
    /// </summary>
    public const int MaxGapMs = 5000;

    private Totals? _last;

    private sealed record Totals(long At, long Requests, long FrontendErrors, long BackendErrors, long TcpErrors);

    /// <param name="rows">
    /// The statistics rows. They are empty if this node's balancer has no clients or did not respond.
    /// </param>
    /// <param name="now">The current time in milliseconds.</param>
    /// <returns>The rates, or null if there is no earlier reading to compare with.</returns>
    public TrafficRates? Read(IReadOnlyList<ServerRow> rows, long now)
    {
        var before = _last;
        _last = rows.Count == 0 ? null : Sum(rows, now);
        if (before is null || _last is not { } after || now - before.At is <= 0 or > MaxGapMs)
        {
            return null;
        }

        // A frontend in mode tcp does not count the responses of its HTTP backend, and no backend counts those that
        // a frontend makes itself.
        long http = Math.Max(after.FrontendErrors - before.FrontendErrors, after.BackendErrors - before.BackendErrors);
        long requests = after.Requests - before.Requests, tcp = after.TcpErrors - before.TcpErrors;
        bool wereCleared = requests < 0 || http < 0 || tcp < 0;
        double seconds = (now - before.At) / 1000.0;
        return wereCleared ? null : new(requests / seconds, (http + tcp) / seconds);
    }

    private static Totals Sum(IReadOnlyList<ServerRow> rows, long now)
    {
        var frontends = rows.Where(static r => r.IsFrontend).ToList();
        var backends = rows.Where(static r => r.IsBackend).ToList();
        return new(now, frontends.Sum(static f => f.Requests), frontends.Sum(static f => f.Http5xx ?? 0),
            backends.Sum(static b => b.Http5xx ?? 0),
            backends.Where(static b => b.Http5xx is null).Sum(static b => b.ServerErrors));
    }
}
