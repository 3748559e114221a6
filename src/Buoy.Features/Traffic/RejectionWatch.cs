using Buoy.Replication;

namespace Buoy.Features.Traffic;

/// <summary>
/// Detects that the clients which a port used to serve are all being rejected there. It does no I/O. verdict.md,
/// "Clients that are refused", has the reasons.
/// </summary>
internal sealed class RejectionWatch
{
    private const int MaxRegulars = 32, BadSeconds = 3, ForgetMs = 30_000, Crowd = 8;

    /// <summary>A success from before a change may still be reported this long after the change.</summary>
    private const int ReportMs = 3000;

    /// <summary>A single host that begins to fail later than this after a change has a problem of its own.</summary>
    private const int EffectMs = 60_000;

    private readonly Queue<uint> _regulars = [];
    private readonly List<(uint Client, long At)> _failures = [];
    private long _servedAt;

    public bool IsFailing { get; private set; }

    /// <summary>Updates <see cref="IsFailing"/>. Called once a second.</summary>
    /// <param name="changedAt">When the balancer or one of its certificates was last replaced, or one expired.</param>
    public void Poll(IReadOnlyList<RejectionCounts> counts, long changedAt, long now)
    {
        if (counts.FirstOrDefault(static c => c.Served > 0) is { Served: > 0 } good)
        {
            _servedAt = now;
            IsFailing = false;
            _failures.Clear();
            _regulars.Enqueue(good.LastServed);
            if (_regulars.Count > MaxRegulars)
            {
                _regulars.Dequeue();
            }

            return;
        }

        _failures.AddRange(counts.Where(static c => c.Failed > 0).Select(c => (c.LastFailed, now)));
        _failures.RemoveAll(f => now - f.At > ForgetMs);
        HashSet<uint> sources = [.. _failures.Select(static f => f.Client)];
        bool areUsual = 2 * _regulars.Count(sources.Contains) >= _regulars.Count
            && _failures.Where(f => _regulars.Contains(f.Client)).DistinctBy(static f => f.At).Count() >= BadSeconds;
        bool areMany = sources.Count >= Crowd && (IsFailing || now - _servedAt < ForgetMs);
        bool areSeveral = areMany || sources.Count(_regulars.Contains) > 1;
        bool hasCause = changedAt >= _servedAt - ReportMs && (IsFailing || areSeveral || changedAt > now - EffectMs);
        IsFailing = _regulars.Count > 0 && hasCause && (areUsual || areMany);
    }
}
