namespace Buoy.Balancer.Control;

/// <summary>A log line about a server or its backend.</summary>
/// <param name="Level">The syslog level.</param>
public readonly record struct ServerNotice(int Proxy, int Level, string Text)
{
    /// <summary>The level for <c>email-alert level</c>, or null if the line is never mailed.</summary>
    public int? MailLevel { get; init; }

    /// <summary>The alert that the console gets instead of a warning with <see cref="Text"/>, or null.</summary>
    public string? ConsoleAlert { get; init; }
}
