namespace Buoy.Scheduler.Output;

/// <summary>The most notable thing about a primitive. The first that applies counts.</summary>
public enum ResourceCondition { FailureIgnored, FailedOrStopped, Unmanaged, MultipleActive, Ok }

/// <summary>A line of a status, with what a page needs to mark it up. Plain text converts to a line.</summary>
public sealed record StatusLine(string Text)
{
    /// <summary>The condition of the primitive that the line shows, or null if it shows none.</summary>
    public ResourceCondition? Condition { get; init; }

    /// <summary>The text after the bullet, in the pieces that a page marks up, or null if it is one piece.</summary>
    public IReadOnlyList<StatusSpan>? Spans { get; init; }

    public static implicit operator StatusLine(string text) => new(text);
}

public sealed record StatusSpan(string Text, bool IsBold = false);
