namespace Buoy.Shell.Overview;

/// <summary>How much attention something needs, least first.</summary>
public enum Health
{
    Neutral,
    Good,
    Warning,
    Critical,
}

/// <summary>An answer to one of an operator's questions.</summary>
/// <param name="Title">The answer in a few words.</param>
/// <param name="Text">What it means, or why.</param>
public sealed record Finding(Health Health, string Title, string Text)
{
    /// <summary>An agent's own message. It can quote a configuration file, so not every reader gets it.</summary>
    public string? Quote { get; init; }

    /// <summary>What to do, where the text does not say it.</summary>
    public string? Advice { get; init; }
}
