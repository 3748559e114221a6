namespace Buoy.Features.Alerts.Planning;

/// <summary>Knows for how long the status, and each of its marks, has been as it is now.</summary>
internal sealed class StatusWatch
{
    public const long ProblemMs = 30_000, RecoveryMs = 10_000;

    /// <summary>When each mark has last come or gone.</summary>
    private readonly Dictionary<string, long> _changedAt = [];
    private IReadOnlyList<string> _marks = [];
    private long? _beganAt;
    private long _stateSince, _now;

    /// <summary>Whether the status has been OK, or has not been OK, for long enough to say so.</summary>
    public bool IsSettled => _now - _stateSince >= (_marks.Count == 0 ? RecoveryMs : ProblemMs);

    public void Note(IReadOnlyList<string> marks, long nowMs)
    {
        if (_beganAt is null || (marks.Count == 0) != (_marks.Count == 0))
        {
            _stateSince = nowMs;
        }

        foreach (string mark in Differences(marks, _marks))
        {
            _changedAt[mark] = nowMs;
        }

        _beganAt ??= nowMs;
        _marks = marks;
        _now = nowMs;
    }

    /// <summary>Whether the status differs from a message with these marks, and has done so for long enough.</summary>
    public bool HasOutdated(IReadOnlyList<string> told)
    {
        if (!IsSettled)
        {
            return false;
        }

        if (_marks.Count == 0 || told.Count == 0)
        {
            return _marks.Count != told.Count;
        }

        return Differences(_marks, told).Any(
            mark => _now - _changedAt.GetValueOrDefault(mark, _beganAt ?? _now) >= ProblemMs);
    }

    private static IEnumerable<string> Differences(IReadOnlyList<string> one, IReadOnlyList<string> other) =>
        one.Except(other).Concat(other.Except(one));
}
