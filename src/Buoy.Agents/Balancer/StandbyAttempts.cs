using Buoy.Linux;

namespace Buoy.Agents.Balancer;

/// <summary>Knows why a standby balancer does not start, and when its next start is due.</summary>
internal sealed class StandbyAttempts
{
    private const int FirstPauseMs = 200, LastPauseMs = 10_000;

    private int _pauseMs = FirstPauseMs;

    /// <summary>Why the last start has failed. Null if a balancer has listened since.</summary>
    public string? Problem { get; private set; }

    /// <summary>Since when there has been a <see cref="Problem"/>, if there is one.</summary>
    public DateTimeOffset FailsSince { get; private set; }

    /// <summary>A time of <see cref="EventLoop.Now"/>.</summary>
    public long NotBefore { get; private set; }

    /// <summary>The pause also follows a success, so that a process that keeps dying starts in no tight loop.</summary>
    /// <param name="problem">Null if the start has succeeded.</param>
    public void NoteStart(string? problem)
    {
        if (Problem is null)
        {
            FailsSince = DateTimeOffset.UtcNow;
        }

        Problem = problem;
        NotBefore = EventLoop.Now + _pauseMs;
        _pauseMs = problem is null ? FirstPauseMs : Math.Min(2 * _pauseMs, LastPauseMs);
    }

    public void NoteListening() => Problem = null;

    /// <summary>New files deserve a start at once.</summary>
    public void EndPause()
    {
        NotBefore = 0;
        _pauseMs = FirstPauseMs;
    }
}
