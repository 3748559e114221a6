namespace Buoy.Balancer.Health;

/// <summary>What a server's checks since some moment say. The names are the replies of <c>check server</c>.</summary>
public enum FreshVerdict { Pending, Passed, Failed, Unchecked }

/// <summary>
/// The last row of equal results of a server's checks, with the times at which they began. A server's state cannot
/// tell whether it has come back from a restart, because that state outlasts <c>fall</c> failures. It does no I/O.
/// </summary>
public sealed class FreshChecks(int rise, int fall)
{
    /// <summary>While somebody asks, checks are at most this far apart, whatever the server's interval.</summary>
    public const int PaceMs = 1000;

    /// <summary>A server in maintenance is checked for so long after the last question.</summary>
    private const int WantedMs = 3000;

    private readonly Queue<long> _began = [];
    private bool _havePassed;
    private long _wantedUntil;
    private FreshVerdict _answer;

    /// <summary>The status of the last check. In maintenance the server's own is not updated.</summary>
    public CheckStatus Last { get; private set; } = CheckStatus.Initializing;

    private int Needed => _havePassed ? rise : fall;

    public bool AreWanted(long now) => now < _wantedUntil;

    /// <summary>Whether somebody waits for checks that the server has not passed yet.</summary>
    public bool AreAwaited(long now) => AreWanted(now) && _answer != FreshVerdict.Passed;

    public void Note(CheckStatus status, long began)
    {
        var result = status.Result();
        if (result is CheckResult.Unknown or CheckResult.Neutral)
        {
            return;
        }

        bool hasPassed = result == CheckResult.Passed;
        if (hasPassed != _havePassed)
        {
            _began.Clear();
        }

        Last = status;
        _havePassed = hasPassed;
        _began.Enqueue(began);
        if (_began.Count > Needed)
        {
            _began.Dequeue();
        }
    }

    /// <summary>Only checks that began at <paramref name="since"/> or later count.</summary>
    public FreshVerdict Ask(long since, long now)
    {
        _wantedUntil = now + WantedMs;
        _answer = Since(since);
        return _answer;
    }

    private FreshVerdict Since(long since)
    {
        if (_began.Count < Needed || _began.Peek() < since)
        {
            return FreshVerdict.Pending;
        }

        return _havePassed ? FreshVerdict.Passed : FreshVerdict.Failed;
    }
}
