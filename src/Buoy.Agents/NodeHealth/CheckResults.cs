using System.Text.RegularExpressions;

namespace Buoy.Agents.NodeHealth;

/// <summary>Derives a check's state from the results of its runs, with the thresholds rise and fall.</summary>
internal sealed partial class CheckResults
{
    /// <summary>How long the last result remains valid while runs get no response.</summary>
    public const int StandsMs = 15_000;

    /// <summary>Results in a row that contradict <see cref="IsGood"/>.</summary>
    private int _contrary;

    private long? _unansweredSince;

    /// <summary>The check's state, or null if no run has had a result yet.</summary>
    public bool? IsGood { get; private set; }

    /// <summary>
    /// Whether the check is not yet known to be good and no run has failed. With init_fail, this can last for several
    /// runs.
    /// </summary>
    public bool IsUndecided { get; private set; } = true;

    /// <summary>
    /// Returns true if a run reveals nothing about the service: it could not be started, or it only queried systemd,
    /// which did not respond. systemctl exits with 1 while systemd re-executes itself, and with 3 for an inactive unit.
    /// </summary>
    public static bool IsUnanswered(Outcome outcome, string? script)
    {
        if (outcome.Transient is { IsGuess: true })
        {
            return true;
        }

        bool gotNoReply = outcome is { Rc: 1, Status: OperationStatus.Done } or { Status: OperationStatus.Timeout };
        return gotNoReply && script is not null && script.Split("&&").All(AsksSystemd().IsMatch);
    }

    /// <summary>
    /// Records a run that got no response. Returns false if that has lasted too long, so that the run must count as a
    /// failure.
    /// </summary>
    /// <param name="began">When that run began.</param>
    public bool Excuse(long began, long now)
    {
        _unansweredSince ??= began;
        return now - _unansweredSince < StandsMs;
    }

    /// <summary>Called when a run got a response.</summary>
    public void OnResponse() => _unansweredSince = null;

    public void Count(bool succeeded, int rise, int fall, bool beginsFailed)
    {
        IsGood ??= succeeded && !beginsFailed;
        _contrary = succeeded == IsGood ? 0 : _contrary + 1;
        if (_contrary >= (succeeded ? rise : fall))
        {
            IsGood = succeeded;
            _contrary = 0;
        }

        IsUndecided &= succeeded && IsGood == false;
    }

    [GeneratedRegex(@"\A\s*([\w./-]*/)?systemctl( +-[\w=-]+)* +(is-active|status)( +[\w.:@=-]+)+"
        + @"( *[12]?>(&[12]| */dev/null))*\s*\z")]
    private static partial Regex AsksSystemd();
}
